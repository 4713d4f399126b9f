package tables

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

type Book struct {
	ID   int32  `do:"clrecv"`
	Text string `do:"clrecv"`
}

var books = Of[int32, Book]("books", nil)

const bookCount = 50

// library returns a file of few rows that needs several parts, pages and pieces.
func library() []byte {
	file := []byte("ID,Text\n")
	for i := range bookCount {
		file = fmt.Appendf(file, "%d,", i)
		for range 2000 {
			file = append(file, rand.Text()...)
		}
		file = append(file, '\n')
	}
	return file
}

func TestLargeRowsTravelInPieces(t *testing.T) {
	w := otpdtest.New(t, registryOf(t, books))
	game, ann := w.AI("game"), w.Client("ann", w.LetIn)
	k, _ := books.keeperIn(game)
	send := func(p tablestore.Piece) (tablestore.Piece, error) { return otpdtest.Call(game, &k.server.Operate, p) }

	file := library()
	w.Do(game, func(ctx context.Context) error { return books.Push(ctx, game, file, time.Time{}) })
	w.Do(ann, func(ctx context.Context) error {
		rows, err := books.Download(ctx, ann)
		require.Len(t, rows, bookCount)
		return err
	})

	request, err := tablestore.Join(tablestore.Request{Action: tablestore.Export, Version: 1}, nil)
	require.NoError(t, err)
	got, err := send(tablestore.Piece{Ticket: 1, Data: request})
	answer := got.Data
	for ; got.More; answer = append(answer, got.Data...) {
		got, err = send(tablestore.Piece{Ticket: 1, Offset: uint32(len(answer)), Fetch: true})
	}
	require.NoError(t, err)
	require.Len(t, answer, len("{}\n\ufeff")+len(file))
	require.Empty(t, k.server.exchanges)

	t.Log("a process that has missed a piece does not take the rest for a file")
	_, err = send(tablestore.Piece{Ticket: 2, Offset: 7, Data: request})
	require.ErrorIs(t, err, wire.CodeNotReady)
	_, err = send(tablestore.Piece{Ticket: 3, Data: request, More: true})
	require.NoError(t, err)
	_, err = send(tablestore.Piece{Ticket: 3, Offset: uint32(len(request)) + 7})
	require.ErrorIs(t, err, wire.CodeNotReady)
}

func TestRollbackWhileAProcessLoadsTheVersion(t *testing.T) {
	const roundTrip = 100 * time.Millisecond

	for name, tell := range map[string]func(context.Context, *keeper[int32, Book]) error{
		"by another process": func(_ context.Context, k *keeper[int32, Book]) error { k.follow(); return nil },
		"by that process":    func(ctx context.Context, k *keeper[int32, Book]) error { return k.refresh(ctx) },
	} {
		w := otpdtest.New(t, registryOf(t, books))
		game := w.AI("game")
		guest, err := ai.Connect(w.Context("slow"), ai.Config{Registry: registryOf(t, books), Guest: true})
		require.NoError(t, err)
		w.Do(game, func(ctx context.Context) error { return books.Push(ctx, game, library(), time.Time{}) })

		w.SetDatabaseLink(otpdtest.Link{RoundTrip: roundTrip})
		k, _ := books.keeperIn(guest)
		k.follow()
		w.Do(guest, func(ctx context.Context) error {
			store, h, err := k.history(ctx)
			require.NoError(t, err)
			require.NoError(t, store.Save(ctx, h.Without(func(tablestore.Version) bool { return true })))
			require.True(t, k.following, name)
			return tell(ctx, k)
		})

		w.Advance(20 * roundTrip)
		require.Zero(t, books.Len(guest), name)
	}
}

func TestPushReplacesOneFromAClockThatIsAhead(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(6), time.Time{})
	w.Do(w.game, func(ctx context.Context) error {
		k, _ := items.keeperIn(w.game)
		store, h, err := k.history(ctx)
		require.NoError(t, err)
		ahead := w.Now().Add(time.Second)
		h.Versions[0].From, h.Versions[0].Pushed = ahead, ahead
		return store.Save(ctx, h)
	})

	w.push(capAt(7), time.Time{})
	w.Advance(time.Second)
	w.requirePrice(7)
}

func TestStartWaitsForTheDatabase(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(7), time.Time{})
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: time.Minute})
	w.Expect("the game waits for the database")

	atStart := 0
	w.Start("next", func(ctx context.Context) error {
		r, err := ai.Connect(ctx, ai.Config{Registry: registryOf(t, items)})
		if err != nil {
			return err
		}
		atStart = price(r)
		return r.Run(ctx)
	})
	w.Advance(40 * time.Second)
	require.Zero(t, atStart)

	w.SetDatabaseLink(otpdtest.Link{})
	w.Advance(3 * time.Minute)
	require.Equal(t, 7, atStart)
}

func TestDamagedVersionCanBeReplacedButNotReturnedTo(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(6), time.Time{})
	w.push(capAt(7), time.Time{})
	w.Do(w.game, func(ctx context.Context) error {
		parts, err := ai.Query[tablestore.TablePart](ctx, w.game, "Key", "items/1/0", 1)
		require.NoError(t, err)
		return ai.Remove(w.game, parts[0])
	})

	rollback := tablestore.Request{Action: tablestore.Rollback, Version: 2}
	w.requireRefused(http.StatusUnprocessableEntity, "the rows of version 1 are missing or changed", rollback, nil)

	w.Expect("cannot use a version")
	w.Do(w.game, func(ctx context.Context) error {
		k, _ := items.keeperIn(w.game)
		store, h, err := k.history(ctx)
		require.NoError(t, err)
		return store.Save(ctx, h.Without(func(v tablestore.Version) bool { return v.Number == 2 }))
	})
	w.Advance(followEvery)
	w.requirePrice(7)

	w.push(capAt(7), time.Time{})
	require.Equal(t, "3 in force, 2 taken back, 1 replaced, 0 replaced", w.states())
}

func TestClientsHearOfARelease(t *testing.T) {
	w := newWorld(t)
	w.player("ann")
	w.Saw("ann")

	_, err := w.connect("next", ai.Config{Registry: registryOf(t, Of[string, Item]("items", capAt(99)))})
	require.NoError(t, err)
	w.Advance(time.Second)
	require.Contains(t, w.Saw("ann"), "Changed")
}

// A browser would otherwise show the rows that it has kept, with the old name of the column.
func TestRenamedColumnGivesPagesOtherNames(t *testing.T) {
	type Tome struct {
		ID    int32  `do:"clrecv"`
		Words string `do:"clrecv"`
	}

	before, err := Of[int32, Book]("books", []byte("ID,Text\n1,a")).shipped()
	require.NoError(t, err)
	after, err := Of[int32, Tome]("books", []byte("ID,Words\n1,a")).shipped()
	require.NoError(t, err)
	require.NotEqual(t, before.names, after.names)
}
