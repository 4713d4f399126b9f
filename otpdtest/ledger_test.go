package otpdtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// Peddler is stored, and does whatever the test has planned.
type Peddler struct {
	do.Object
	Name  string              `do:"required,db,unique"`
	Coins int64               `do:"required,db,ledger"`
	Motto string              `do:"required,db,ledger,ownsend"`
	Deal  do.Call[bool, bool] `do:"ownsend"`
	Nod   do.Event[bool]      `do:"ownsend,airecv"`
}

// Booth stands on the island, or in another booth.
type Booth struct {
	do.Object `do:"persistent"`
	Coins     int64 `do:"required,db,ledger"`
}

type peddlerAI struct {
	Peddler
	f *fairground
}

func (p *peddlerAI) OnDeal(ctx context.Context, _ bool) (bool, error) {
	return true, p.f.plan(ctx, p, ai.Find[peddlerAI](p.f.game, p.f.ids["bob"]))
}

func (p *peddlerAI) OnNod(bool) { p.Coins++ }
func (p *peddlerAI) OnDisable() { p.Coins-- }

// forgetful is a database whose answers to writes can be lost.
type forgetful struct {
	*database.Memory
	loses bool
}

func (b *forgetful) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	results, err := b.Memory.Do(ctx, s, ops)
	if err == nil && b.loses && ops[0].Kind == database.OpGroup {
		return results, database.ErrUnavailable
	}
	return results, err
}

// fairground has the peddlers ann and bob in different partitions, with 100 coins each. A player owns ann.
type fairground struct {
	*islandWorld
	data   *forgetful
	ids    map[string]do.ID
	player *client.Repository
	own    *Peddler
	plan   peddling
	seen   map[do.ID]bool // entries
}

type peddling func(ctx context.Context, ann, bob *peddlerAI) error

func newFairground(t *testing.T, shards Option) *fairground {
	f := &fairground{
		islandWorld: &islandWorld{hooks: map[do.Zone]string{}}, data: &forgetful{Memory: database.NewMemory()},
		ids: map[string]do.ID{"player": do.NewID(1, 1, 1)}, seen: map[do.ID]bool{},
	}
	classes := f.classes(t, Pile{})
	require.NoError(t, classes.Class(Booth{}))
	require.NoError(t, classes.Behave(func() *peddlerAI { return &peddlerAI{f: f} }))
	f.World = New(t, classes, shards, Database(f.data), Interests("any"))
	f.join("game")

	f.player = f.Client("player", f.LetIn)
	f.Do(f.game, f.openFair)
	f.Do(f.player, func(ctx context.Context) (err error) {
		f.own, err = client.AwaitOwn[Peddler](ctx, f.player)
		return err
	})
	f.added("otpdtest.(*fairground).openFair", "ann create", "ann create >100", "bob create", "bob create >100")
	return f
}

func (f *fairground) openFair(ctx context.Context) error {
	for i, name := range []string{"ann", "bob"} {
		id, err := f.game.CreateStored(ctx, &Peddler{Name: name, Coins: 100}, ai.Place{Partition: do.Partition(1 + i)})
		if err != nil {
			return err
		}

		f.ids[name] = id
		if _, err := f.game.Activate(ctx, id, ai.Place{At: cell(1)}); err != nil {
			return err
		}
	}

	session := f.game.Session(f.player.Session().Channel())
	return errors.Join(session.SetClientID(ctx, f.ids["player"]), f.game.SetOwner(ctx, f.ids["ann"], session.Channel()))
}

func (f *fairground) deal(plan peddling) {
	f.t.Helper()
	f.plan = plan
	_, err := Call(f.player, &f.own.Deal, true)
	require.NoError(f.t, err)
}

// dealUnconfirmed is deal while the database stores nothing. The handler first has an effect, so it is not refused.
func (f *fairground) dealUnconfirmed(plan peddling) {
	f.t.Helper()
	f.plan = func(ctx context.Context, ann, bob *peddlerAI) error {
		return errors.Join(f.game.DeleteZones(ctx, ann.ID(), 1), plan(ctx, ann, bob))
	}

	_, err := Call(f.player, &f.own.Deal, true)
	require.ErrorIs(f.t, err, ai.CodeUnknown)
}

func (f *fairground) nameOf(id do.ID) string {
	for name, known := range f.ids {
		if id == known {
			return name
		}
	}
	return ""
}

// news returns the entries since its last call, the oldest first.
func (f *fairground) news() (entries []ledger.Entry) {
	f.Advance(100 * time.Millisecond)
	all, err := f.data.Ledger(context.Background(), ledger.Filter{})
	require.NoError(f.t, err)

	for _, e := range slices.Backward(all) {
		if !f.seen[e.ID] {
			entries = append(entries, e)
		}
		f.seen[e.ID] = true
	}
	return entries
}

// added checks the news, by object, and returns them. by is their handler and caller; "*" is any handler.
func (f *fairground) added(by string, want ...string) []ledger.Entry {
	f.t.Helper()
	entries := f.news()
	slices.SortStableFunc(entries, func(a, b ledger.Entry) int {
		return cmp.Compare(f.nameOf(a.Object), f.nameOf(b.Object))
	})

	var got []string
	for _, e := range entries {
		text := fmt.Sprintf("%s %s %s>%s", f.nameOf(e.Object), e.Kind, e.Old, e.New)
		got = append(got, strings.TrimSuffix(text, " >"))
		if by != "*" || e.By.Handler == "" {
			require.Equal(f.t, by, strings.TrimSpace(e.By.Handler+" "+f.nameOf(e.By.Account)), got)
		}
	}
	require.Equal(f.t, want, got)
	return entries
}

const byDeal = "Peddler.Deal player"

func payBob(_ context.Context, ann, bob *peddlerAI) error {
	ann.Coins -= 10
	bob.Coins += 10
	return nil
}

func spendCoin(_ context.Context, ann, _ *peddlerAI) error {
	ann.Coins--
	return nil
}

func TestLedgerRefusesFieldsThatItCouldNotKeep(t *testing.T) {
	type Fleeting struct {
		do.Object
		Coins int64 `do:"required,ledger"`
	}
	type Flowing struct {
		do.Object
		Coins int64 `do:"required,db,ledger,latest,broadcast"`
	}

	require.ErrorContains(t, do.NewRegistry().Class(Fleeting{}), "ledger needs db")
	require.ErrorContains(t, do.NewRegistry().Class(Flowing{}), "ledger cannot be latest")
}

func TestLedgerNamesTheCauseOfEachChange(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		f := newFairground(t, shards)

		f.deal(payBob)
		f.deal(func(ctx context.Context, ann, bob *peddlerAI) error {
			return errors.Join(payBob(ctx, ann, bob), ann.Commit(ctx))
		})
		f.deal(func(ctx context.Context, ann, bob *peddlerAI) error {
			return f.game.Transact(ctx, func() error { return payBob(ctx, ann, bob) }, &ann.Object, &bob.Object)
		})
		f.deal(func(ctx context.Context, ann, bob *peddlerAI) error {
			ann.Name = "Ann"
			return payBob(ctx, ann, bob)
		})
		entries := f.added(byDeal, "ann set 100>90", "ann set 90>80", "ann set 80>70", "ann set 70>60",
			"bob set 100>110", "bob set 110>120", "bob set 120>130", "bob set 130>140")
		for i, e := range entries[:4] {
			require.Equal(t, []do.ID{f.ids["bob"]}, e.Others)
			require.Equal(t, cell(1), e.At)
			require.Equal(t, e.Tx, entries[4+i].Tx, "payment %d", i)
			require.NotEqual(t, e.Tx, entries[1+i].Tx)
		}

		f.Do(f.player, func(context.Context) error { return f.own.Nod.Send(true) })
		f.added("Peddler.Nod player", "ann set 60>61")

		f.Do(f.player, func(context.Context) error {
			f.own.Motto = "cheap"
			return f.own.Save()
		})
		f.added("player", `ann set "">"cheap"`)

		f.Do(f.game, func(context.Context) error {
			f.game.Tick(20*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
				return ai.Atomic(ctx, func(context.Context) error {
					ai.Find[peddlerAI](f.game, f.ids["ann"]).Coins = 50
					return nil
				})
			})
			return nil
		})
		f.added("*", "ann set 61>50")
	})
}

func TestLedgerHasRowsThatAreNotInMemory(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		f := newFairground(t, shards)
		bob := f.ids["bob"]

		f.Do(f.game, func(ctx context.Context) error { return f.game.Unload(ctx, bob) })
		f.added("last save", "bob set 100>99")

		f.deal(func(ctx context.Context, _, _ *peddlerAI) error {
			row, err := ai.Load[Peddler](ctx, f.game, bob)
			require.NoError(t, err)

			row.Object.Coins = 7
			_, err = ai.Store(ctx, f.game, bob, row.Object, 0)
			return err
		})
		f.added(byDeal, "bob set 99>7")

		f.deal(func(ctx context.Context, _, _ *peddlerAI) error {
			row, err := ai.Load[Peddler](ctx, f.game, bob)
			require.NoError(t, err)

			f.ids["cy"], err = ai.Insert(f.game, &Peddler{Name: "cy", Coins: row.Object.Coins})
			return errors.Join(err, ai.Remove(f.game, row))
		})
		f.added(byDeal, "bob delete 7>", "bob delete", "cy create", "cy create >7")

		f.deal(func(ctx context.Context, _, _ *peddlerAI) error { return f.game.DeleteDisk(ctx, f.ids["cy"]) })
		f.added(byDeal, "cy delete 7>", "cy delete")
	})
}

func (f *fairground) build(name string, at do.Location, partition do.Partition) {
	f.t.Helper()
	var booth *Booth
	f.deal(func(context.Context, *peddlerAI, *peddlerAI) error {
		booth = &Booth{Coins: 5}
		return f.game.CreateAs(booth, ai.Place{At: at, Partition: partition})
	})

	f.ids[name] = booth.ID()
	require.Equal(f.t, at, f.added(byDeal, name+" create", name+" create >5")[0].At)
}

func TestLedgerHasBuildingsFromCreationToDeletion(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		f := newFairground(t, shards)
		f.build("house", cell(1), 2)
		f.build("safe", do.Location{Parent: f.ids["house"]}, 3)

		f.deal(func(context.Context, *peddlerAI, *peddlerAI) error {
			return ai.Find[Booth](f.game, f.ids["house"]).Delete()
		})
		entries := f.added("*", "house delete 5>", "house delete", "safe delete 5>", "safe delete")
		require.Equal(t, f.ids["player"], entries[1].By.Account)
		require.Equal(t, cell(1), entries[1].At)
		require.Contains(t, entries[3].Others, f.ids["house"])

		f.build("hut", cell(50), 2)
		f.Advance(10 * time.Second)
		f.deal(func(ctx context.Context, _, _ *peddlerAI) error {
			_, err := f.game.ResetZones(ctx, islandID, 50)
			return err
		})
		require.Equal(t, cell(50), f.added(byDeal, "hut delete 5>", "hut delete")[1].At)
	})
}

func TestLedgerHasEachChangeOnceWhateverTheDatabaseDoes(t *testing.T) {
	f := newFairground(t, Shards(1))
	replica := f.data.Snapshot()

	f.data.loses = true
	for range 3 {
		f.dealUnconfirmed(spendCoin)
		f.Advance(2 * time.Second)
	}
	f.data.loses = false
	f.Advance(3 * time.Second)
	entries := f.added(byDeal, "ann set 100>99", "ann set 99>98", "ann set 98>97")

	f.data.Restore(replica)
	for _, e := range entries {
		delete(f.seen, e.ID)
	}
	f.deal(spendCoin)
	f.Advance(3 * time.Second)
	f.added(byDeal, "ann set 100>99", "ann set 99>98", "ann set 98>97", "ann set 97>96")
}

func TestLedgerMergesOnlyWhileTheDatabaseIsAway(t *testing.T) {
	f := newFairground(t, Shards(1))
	spend := func(ctx context.Context, ann, _ *peddlerAI) error {
		for range 150 {
			ann.Coins--
			if err := f.game.DeleteZones(ctx, ann.ID(), 1); err != nil { // it does not wait for the disk
				return err
			}
		}
		return nil
	}

	f.deal(spend)
	require.Len(t, f.news(), 150)

	f.data.Fail(database.ErrUnavailable)
	f.dealUnconfirmed(payBob)
	f.Advance(6 * time.Second)
	f.dealUnconfirmed(spend)
	f.dealUnconfirmed(payBob)
	f.data.Fail(nil)
	f.Advance(3 * time.Second)

	entries := f.news()
	require.Len(t, entries, 100+2, "those of bob stay apart")
	merged := slices.DeleteFunc(entries, func(e ledger.Entry) bool { return !e.Merged })
	require.Len(t, merged, 1)
	require.Equal(t, []string{"-158", "-220"}, []string{merged[0].Old, merged[0].New})
	require.Equal(t, "Peddler.Deal", merged[0].By.Handler)
	require.Empty(t, merged[0].Others, "only some of the changes were payments")
}

// The process that runs the piles, and its player, do not have the keyword.
func TestLedgerBeginsWhenAnUpdateAddsTheKeyword(t *testing.T) {
	data := database.NewMemory()
	w := newIsland(t, Database(data))
	player, err := w.look("player", 1)
	require.NoError(t, err)

	marked := func() any {
		type Pile struct {
			do.Object `do:"persistent"`
			Wood      int32 `do:"required,db,ledger,broadcast"`
		}
		return Pile{}
	}
	w.Advance(time.Second)
	_, err = ai.Connect(w.Context("next"), ai.Config{Registry: w.classes(t, marked()), Name: "next"})
	require.NoError(t, err)
	w.Advance(time.Second)

	for range 2 {
		w.Do(w.game, func(context.Context) error {
			ai.In[Pile](w.game, islandID, 1)[0].Wood--
			return nil
		})
	}
	w.Advance(time.Second)

	entries, err := data.Ledger(t.Context(), ledger.Filter{})
	require.NoError(t, err)
	require.Len(t, entries, 2)
	require.Equal(t, "10", entries[1].Old)
	require.Equal(t, w.game.Channel(), entries[1].By.Caller)
	require.EqualValues(t, 8, client.Find[Pile](player, entries[0].Object).Wood)
}
