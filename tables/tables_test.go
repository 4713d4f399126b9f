package tables

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/web/devlink"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

type Item struct {
	ID    string   `do:"clrecv,max=24"`
	Cost  int32    `do:"default=0"`
	Price int32    `do:"clrecv,min=1"`
	Needs []string `do:"default=[]"`
}

func (i Item) Validate(all map[string]Item) error {
	for _, id := range i.Needs {
		if _, ok := all[id]; !ok {
			return fmt.Errorf("%s needs %s, which is no item", i.ID, id)
		}
	}
	return nil
}

type Level struct {
	Number uint8
	XP     int64
}

var (
	items  = Of[string, Item]("items", []byte("ID,Cost,Price,Needs\ncap,2,5,\nscarf,3,8,cap\n"))
	levels = Of[uint8, Level]("levels", []byte(`[{"Number": 1, "XP": 100}]`))
)

// capAt returns a file in which the cap has a price.
func capAt(price int) []byte {
	return fmt.Appendf(nil, "ID,Cost,Price,Needs\ncap,2,%d,\nscarf,3,8,cap\n", price)
}

func registryOf(t testing.TB, tables ...interface{ Register(*do.Registry) error }) *do.Registry {
	r := do.NewRegistry()
	for _, table := range tables {
		require.NoError(t, table.Register(r))
	}
	return r
}

type world struct {
	*otpdtest.World
	t           testing.TB
	game, other *ai.Repository
}

func newWorld(t testing.TB, options ...otpdtest.Option) *world {
	w := &world{World: otpdtest.New(t, registryOf(t, items, levels), options...), t: t}
	w.game, w.other = w.AI("game"), w.AI("other")
	return w
}

func (w *world) push(file []byte, from time.Time) {
	w.Do(w.game, func(ctx context.Context) error { return items.Push(ctx, w.game, file, from) })
	w.Advance(time.Microsecond) // so that no two start at once
}

// ask does what an operator asks of the table items.
func (w *world) ask(r tablestore.Request, file []byte) (answer tablestore.Answer, exported []byte, err error) {
	w.Do(w.game, func(ctx context.Context) error {
		k, _ := items.keeperIn(w.game)
		answer, exported, err = k.operate(ctx, r, file)
		return nil
	})
	w.Settle()
	return answer, exported, err
}

func (w *world) change(r tablestore.Request, file []byte) api.TableChange {
	answer, _, err := w.ask(r, file)
	require.NoError(w.t, err)
	return answer.Change
}

func (w *world) rollback(version int) api.TableChange {
	return w.change(tablestore.Request{Action: tablestore.Rollback, Version: version}, nil)
}

func (w *world) requireRefused(status int, text string, r tablestore.Request, file []byte) {
	w.t.Helper()
	_, _, err := w.ask(r, file)

	var refusal *tablestore.Refusal
	require.ErrorAs(w.t, err, &refusal)
	require.Contains(w.t, refusal.Text, text)
	require.Equal(w.t, status, refusal.Status)
}

// states returns the numbers and states of the versions, the newest first.
func (w *world) states() string {
	answer, _, err := w.ask(tablestore.Request{Action: tablestore.Describe}, nil)
	require.NoError(w.t, err)

	var all []string
	for _, v := range answer.Table.Versions {
		all = append(all, fmt.Sprint(v.Number, " ", v.State))
	}
	return strings.Join(all, ", ")
}

func price(r *ai.Repository) int {
	item, _ := items.Get(r, "cap")
	return int(item.Price)
}

func (w *world) requirePrice(want int) {
	w.t.Helper()
	require.Equal(w.t, []int{want, want}, []int{price(w.game), price(w.other)})
}

// connect starts a process with other tables, and returns its error.
func (w *world) connect(name string, cfg ai.Config) (*ai.Repository, error) {
	cfg.Name, cfg.Log = name, w.Log(name)
	return ai.Connect(w.Context(name), cfg)
}

func TestShippedFileIsInForceAtFirst(t *testing.T) {
	w := newWorld(t)

	scarf, ok := items.Get(w.game, "scarf")
	require.True(t, ok)
	require.Equal(t, Item{ID: "scarf", Cost: 3, Price: 8, Needs: []string{"cap"}}, scarf)
	_, ok = items.Get(w.game, "Scarf")
	require.False(t, ok)
	require.Equal(t, 2, items.Len(w.game))
	require.Equal(t, []Level{{1, 100}}, slices.Collect(levels.All(w.game)))

	scarf.Needs[0] = "changed by the game"
	again, _ := items.Get(w.game, "scarf")
	require.Equal(t, []string{"cap"}, again.Needs)
}

func TestPushReachesAllProcessesAndOutlastsThem(t *testing.T) {
	for _, shards := range []int{1, 3} {
		w := newWorld(t, otpdtest.Shards(shards))
		w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
		w.push(capAt(7), time.Time{})
		w.Advance(50 * time.Millisecond)
		w.requirePrice(7)

		w.Kill("other")
		w.RestartDaemon()

		deployed := Of[string, Item]("items", capAt(99))
		next, err := w.connect("next", ai.Config{Registry: registryOf(t, deployed), Role: "shop"})
		require.NoError(t, err)
		item, _ := deployed.Get(next, "cap") // before the loop has run, as in a game's Start
		require.EqualValues(t, 7, item.Price)
	}
}

func TestHandlerSeesOneVersion(t *testing.T) {
	w := newWorld(t)
	var seen []int
	read := func() { seen = append(seen, price(w.other)) }

	for _, readsFirst := range []bool{true, false} {
		require.NoError(t, w.other.Do(func(ctx context.Context) error {
			if readsFirst {
				read()
			}
			defer read()
			return w.other.Sleep(ctx, 2*time.Second)
		}))
	}
	w.Settle()

	w.push(capAt(7), w.Now().Add(time.Second))
	w.Advance(3 * time.Second)
	require.Equal(t, []int{5, 5, 7}, seen)
}

func TestVersionStartsAtItsTime(t *testing.T) {
	w := newWorld(t)
	friday := w.Now().Add(time.Hour)
	w.push(capAt(3), friday)
	w.push(capAt(4), friday.Add(48*time.Hour))

	fix := w.change(tablestore.Request{Action: tablestore.Push}, capAt(6))
	require.Equal(t, 1, fix.Next.Number, "the operator learns that Friday's version ends the fix")
	require.Equal(t, "3 in force, 2 waiting, 1 waiting, 0 replaced", w.states())

	w.Advance(friday.Sub(w.Now()) - time.Millisecond)
	w.requirePrice(6)
	w.Advance(time.Millisecond)
	w.requirePrice(3)

	w.Kill("other")
	w.Skip(72 * time.Hour)
	w.other = w.AI("after the downtime")
	w.requirePrice(4)
}

func TestEndOfASaleCanBePushedBeforeTheSale(t *testing.T) {
	w := newWorld(t)
	friday, monday := w.Now().Add(time.Hour), w.Now().Add(73*time.Hour)
	w.push(capAt(5), monday)
	w.push(capAt(5), monday) // a script that runs twice
	w.push(capAt(2), friday)

	w.Skip(monday.Sub(w.Now()))
	w.requirePrice(5)
	require.Equal(t, "2 replaced, 1 in force, 0 replaced", w.states())
}

func TestCorrectionReplacesTheVersionWithItsStart(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(6), time.Time{})
	friday := w.Now().Add(time.Hour)
	for price := range tablestore.MaxKept + 5 {
		w.push(capAt(100+price), friday)
	}
	require.Contains(t, w.states(), "56 waiting, 55 replaced")
	require.Contains(t, w.states(), "1 in force")

	preview := w.change(tablestore.Request{Action: tablestore.Push, DryRun: true}, capAt(7))
	require.Equal(t, 56, preview.Next.Number)
	require.Equal(t, 55, w.rollback(56).New)
}

func TestRollback(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(6), time.Time{})
	w.push(capAt(7), time.Time{})
	w.push(capAt(8), time.Time{})
	friday := w.Now().Add(time.Hour).UTC()
	w.push(capAt(1), friday)

	c := w.rollback(4)
	require.Equal(t, []any{4, 3, friday}, []any{c.Old, c.New, c.From})
	c = w.rollback(2)
	require.Equal(t, c.Old, c.New, "version 3 has replaced it")
	w.Advance(2 * time.Hour)
	w.requirePrice(8)

	preview := w.change(tablestore.Request{Action: tablestore.Rollback, Version: 3, DryRun: true}, nil)
	require.Equal(t, `[changed "cap": Price "8" to "6"]`, fmt.Sprint(preview.Diff.Rows))
	w.requirePrice(8)

	w.rollback(3)
	w.requirePrice(6)
	w.rollback(1)
	w.requirePrice(5)
	require.Equal(t, "4 taken back, 3 taken back, 2 taken back, 1 taken back, 0 in force", w.states())

	for version, status := range map[int]int{0: http.StatusBadRequest, 1: http.StatusConflict, 9: http.StatusNotFound} {
		w.requireRefused(status, "version", tablestore.Request{Action: tablestore.Rollback, Version: version}, nil)
	}
}

func TestPreviewChangesNothingAndGoesStale(t *testing.T) {
	w := newWorld(t)
	w.push(capAt(9), w.Now().Add(time.Hour))
	push := tablestore.Request{Action: tablestore.Push, DryRun: true}

	for name, meanwhile := range map[string]func(){
		"another push":     func() { w.push(capAt(2), w.Now().Add(24*time.Hour)) },
		"a version starts": func() { w.Advance(time.Hour) },
	} {
		before := price(w.game)
		preview := w.change(push, capAt(7))
		require.False(t, preview.Applied, name)
		w.requirePrice(before)

		meanwhile()
		stale := tablestore.Request{Action: tablestore.Push, Seen: preview.Seen}
		w.requireRefused(http.StatusConflict, "changed since the preview", stale, capAt(7))
	}

	fresh := tablestore.Request{Action: tablestore.Push, Seen: w.change(push, capAt(7)).Seen}
	require.True(t, w.change(fresh, capAt(7)).Applied)
	w.requirePrice(7)
}

func TestOfTwoPushesAtOnceOneIsRefused(t *testing.T) {
	w := newWorld(t)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})

	for round := range 2 { // the first creates the history's row
		var won []int
		for i, r := range []*ai.Repository{w.game, w.other} {
			require.NoError(t, r.Do(func(ctx context.Context) error {
				err := items.Push(ctx, r, capAt(10+2*round+i), time.Time{})
				if err == nil {
					won = append(won, 10+2*round+i)
				} else if !errors.Is(err, errChanged) {
					return err
				}
				return nil
			}))
		}
		w.Advance(time.Second)
		require.Len(t, won, 1)
		w.requirePrice(won[0])
	}
}

func TestBadPushChangesNothing(t *testing.T) {
	w := newWorld(t)
	push := tablestore.Request{Action: tablestore.Push}

	for file, text := range map[string]string{
		"ID,Price\ncap,7\nscarf,0":  `row 3, column B (Price): "0" is less than 1`,
		"ID,Price,Needs\ncap,7,hat": "row 2: cap needs hat, which is no item",
		"ID,Price\nCap,7":           `"Cap" was "cap" so far`,
	} {
		w.requireRefused(http.StatusUnprocessableEntity, text, push, []byte(file))
		preview := w.change(tablestore.Request{Action: tablestore.Push, DryRun: true}, []byte(file))
		require.Contains(t, preview.Problems[0].String(), text)
	}

	push.From = w.Now().Add(-time.Minute)
	w.requireRefused(http.StatusBadRequest, "has passed", push, capAt(7))
	require.Equal(t, "0 in force", w.states())
}

func TestExportPushedBackMakesNoVersion(t *testing.T) {
	w := newWorld(t)
	for _, asJSON := range []bool{false, true} {
		export := tablestore.Request{Action: tablestore.Export, Version: tablestore.InForce, JSON: asJSON}
		_, file, err := w.ask(export, nil)
		require.NoError(t, err)
		require.False(t, w.change(tablestore.Request{Action: tablestore.Push}, file).Applied)
	}
	require.Equal(t, "0 in force", w.states())
}

func TestHistoryIsLimited(t *testing.T) {
	w := newWorld(t)
	for i := range tablestore.MaxWaiting {
		w.push(capAt(100+i), w.Now().Add(time.Duration(1+i)*time.Hour))
	}
	late := tablestore.Request{Action: tablestore.Push, From: w.Now().Add(time.Minute)}
	w.requireRefused(http.StatusUnprocessableEntity, "10 versions wait", late, capAt(2))

	for i := range tablestore.MaxKept {
		w.push(capAt(200+i), time.Time{})
	}
	require.Equal(t, tablestore.MaxKept, strings.Count(w.states(), ","))
	require.Equal(t, tablestore.MaxWaiting, strings.Count(w.states(), "waiting"))

	w.Do(w.game, func(ctx context.Context) error {
		parts, err := ai.Count[tablestore.TablePart](ctx, w.game)
		require.Equal(t, tablestore.MaxKept, parts)
		return err
	})
}

func TestReleaseThatCannotUseAPushedVersionDoesNotStart(t *testing.T) {
	type Item struct {
		ID    string `do:"clrecv,max=24"`
		Cost  int32  `do:"max=10"`
		Price int32  `do:"clrecv,min=1"`
	}
	stricter := Of[string, Item]("items", []byte("ID,Cost,Price\ncap,1,5"))
	next := ai.Config{Registry: registryOf(t, stricter), Role: "shop"}
	const costly = "ID,Cost,Price\ncap,11,6"

	w := newWorld(t)
	_, err := w.connect("running", ai.Config{Registry: registryOf(t, items), Role: "shop"})
	require.NoError(t, err)
	w.push([]byte(costly), w.Now().Add(time.Hour))

	_, err = w.connect("next", next)
	require.ErrorContains(t, err,
		"version 1 of the table items was pushed by an operator, and does not fit this release")
	require.ErrorContains(t, err, `row 2, column Cost: "11" is more than 10`)

	w.rollback(1)
	w.push(capAt(7), time.Time{})
	next.Role = ""
	beside, err := w.connect("beside", next)
	require.NoError(t, err)

	w.Expect("cannot use a version, and keeps the one before it")
	w.push([]byte(costly), time.Time{})
	w.requirePrice(6)
	item, _ := stricter.Get(beside, "cap")
	require.EqualValues(t, 7, item.Price)
}

func TestProcessThatHasWaitedForItsRoleHasTheNewestVersion(t *testing.T) {
	w := newWorld(t)
	cfg := ai.Config{Registry: registryOf(t, items), Role: "shop"}
	_, err := w.connect("first", cfg)
	require.NoError(t, err)

	atStart := 0
	w.Start("standby", func(ctx context.Context) error {
		r, err := ai.Connect(ctx, cfg)
		if err != nil {
			return err
		}
		atStart = price(r)
		return r.Run(ctx)
	})
	w.Advance(5 * time.Second)

	w.push(capAt(7), time.Time{})
	w.Kill("first")
	w.Advance(5 * time.Second)
	require.Equal(t, 7, atStart)
}

func TestOtpdDevReturnsToAFileThatWasSaved(t *testing.T) {
	host, err := devlink.Listen(t.TempDir(), http.NotFoundHandler())
	require.NoError(t, err)
	defer host.Close()
	variable, value, _ := strings.Cut(host.Prepare(), "=")
	t.Setenv(variable, value)

	w := newWorld(t)
	w.push(capAt(7), time.Time{})
	require.Equal(t, 7, price(w.AI("after a change of the code")))

	saved := Of[string, Item]("items", capAt(99))
	next, err := w.connect("next", ai.Config{Registry: registryOf(t, saved)})
	require.NoError(t, err)
	item, _ := saved.Get(next, "cap")
	require.EqualValues(t, 99, item.Price)
	require.Equal(t, "1 taken back, 0 in force", w.states())

	type Item struct {
		ID    string `do:"clrecv,max=24"`
		Price int32  `do:"clrecv,min=1"`
		Size  uint8
	}
	w.push(capAt(7), time.Time{})
	_, err = w.connect("with a new column", ai.Config{Registry: registryOf(t, Of[string, Item]("items", nil))})
	require.NoError(t, err)
	require.Equal(t, "2 taken back, 1 taken back, 0 in force", w.states())
}

func TestGuestFollowsWithoutAnnouncements(t *testing.T) {
	w := newWorld(t)
	guest, err := w.connect("tool", ai.Config{Registry: registryOf(t, items), Guest: true})
	require.NoError(t, err)
	w.Settle()

	w.push(capAt(7), time.Time{})
	w.Advance(followEvery)
	require.Equal(t, 7, price(guest))
}

// player is a client that has logged in.
type player struct {
	*client.Repository
	w   *world
	dog *uberDOG[string, Item]
}

func (w *world) player(name string) player {
	p := player{Repository: w.Client(name, w.LetIn), w: w}
	w.Do(p, func(context.Context) (err error) {
		p.dog, err = client.UberDOG[uberDOG[string, Item]](p.Repository, tablestore.ID("items"))
		return err
	})
	return p
}

func (p player) pages() []string {
	names, err := otpdtest.Call(p, &p.dog.Pages, struct{}{})
	require.NoError(p.w.t, err)
	return names
}

func (p player) download() (rows []Item) {
	p.w.Do(p, func(ctx context.Context) (err error) {
		rows, err = items.Download(ctx, p.Repository)
		return err
	})
	return rows
}

func TestClientsGetOnlyTheirColumnsOfTheVersionInForce(t *testing.T) {
	w := newWorld(t)
	ann := w.player("ann")
	require.Equal(t, []Item{{ID: "cap", Price: 5}, {ID: "scarf", Price: 8}}, ann.download())
	require.NotContains(t, string(w.game.Schema().Text()), "Cost")
	first := ann.pages()

	w.push(capAt(7), w.Now().Add(time.Hour))
	k, _ := items.keeperIn(w.game)
	_, err := otpdtest.Call(ann, &ann.dog.Page, k.versions[1].names[0])
	require.ErrorIs(t, err, wire.CodeNoObject, "the version waits")

	w.Saw("ann")
	w.push([]byte("ID,Cost,Price\ncap,44,5\nscarf,55,8\n"), time.Time{})
	require.Equal(t, first, ann.pages(), "only columns for the server have changed")
	require.NotContains(t, w.Saw("ann"), "Changed")

	w.Advance(time.Hour)
	require.Contains(t, w.Saw("ann"), "Changed")
	require.EqualValues(t, 7, ann.download()[0].Price)
	_, err = otpdtest.Call(ann, &ann.dog.Page, first[0])
	require.ErrorIs(t, err, wire.CodeNoObject, "the version is replaced")

	w.Do(ann, func(ctx context.Context) error {
		_, err := levels.Download(ctx, ann.Repository)
		require.ErrorIs(t, err, wire.CodeDenied)
		return nil
	})
}

func TestClientsHaveToLogIn(t *testing.T) {
	w := newWorld(t)
	stranger := w.Client("stranger")

	var rows []Item
	var err error
	require.NoError(t, stranger.Do(func(ctx context.Context) error {
		rows, err = items.Download(ctx, stranger)
		return nil
	}))
	w.Advance(time.Second)
	require.Error(t, err)
	require.Empty(t, rows)
}

// manyItems returns a file whose first row is that of the cap.
func manyItems(rows int) []byte {
	file := []byte("ID,Price\ncap,5\n")
	for i := range rows - 1 {
		file = fmt.Appendf(file, "item-%d,%d\n", i, 1+i%997)
	}
	return file
}

func TestOneMoreRowAmongManyChangesOnePage(t *testing.T) {
	w := newWorld(t)
	ann := w.player("ann")
	file := manyItems(50_000)
	w.push(file, time.Time{})
	require.Len(t, ann.download(), 50_000)
	before := ann.pages()

	w.push([]byte(strings.Replace(string(file), "\nitem-700,", "\nnew,1\nitem-700,", 1)), time.Time{})
	after := ann.pages()
	require.Greater(t, len(after), 10)
	require.Len(t, slices.DeleteFunc(after, func(name string) bool { return slices.Contains(before, name) }), 1)
}

type wrongMethod struct{ ID string }

func (wrongMethod) Validate() error { return nil }

func TestRegisterRefusesMistakes(t *testing.T) {
	for text, table := range map[string]interface{ Register(*do.Registry) error }{
		"a name begins with a letter":           Of[uint8, Level]("Levels", nil),
		"has to have the type int32":            Of[int32, Level]("levels", nil),
		"has to be Validate(all map[string]":    Of[string, wrongMethod]("wrong", nil),
		`levels: row 2, column B (XP): "x" is`:  Of[uint8, Level]("levels", []byte("Number,XP\n1,x")),
		"each table needs a struct of its own":  Of[string, Item]("more", nil),
		"there is a table of that name already": Of[uint8, Level]("items", nil),
	} {
		require.ErrorContains(t, table.Register(registryOf(t, items)), text)
	}

	w := otpdtest.New(t, registryOf(t, levels))
	game := w.AI("game")
	require.PanicsWithError(t, "tables: items is not registered: call its method Register with the game's classes",
		func() { items.Get(game, "cap") })
}

func BenchmarkTable(b *testing.B) {
	for _, rows := range []int{5000, 50_000} {
		w := newWorld(b)
		ann := w.player("ann")
		file := manyItems(rows)
		w.push(file, time.Time{})

		b.Run(fmt.Sprint("get/", rows), func(b *testing.B) {
			for b.Loop() {
				price(w.game)
			}
		})
		b.Run(fmt.Sprint("download/", rows), func(b *testing.B) {
			for b.Loop() {
				ann.download()
				w.Advance(time.Second) // for the rate of the calls
			}
		})
		b.Run(fmt.Sprint("push/", rows), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				w.push(fmt.Appendf(file, "added,%d\n", 1+i), time.Time{})
			}
		})
	}
}
