package boards_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

// abandon commits changes in a process that dies before it has applied them.
func (w *world) abandon(changes func(*ai.Repository) error) {
	w.t.Helper()
	r := w.AI("doomed")
	w.SetLink("doomed", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
	w.Do(r, func(context.Context) error { return changes(r) })
	w.Kill("doomed")
	require.NotZero(w.t, count[scores.RankedChange](w))
}

func TestTopHasWhatACrashedProcessHasLeft(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 1)
	w.requireTop(w.board, "1. p1 1/0")
	w.Advance(100 * time.Millisecond)

	w.abandon(func(r *ai.Repository) (err error) {
		for i := 2; i <= 2500 && err == nil; i++ {
			err = boards.Named(r, season).Set(scored(i, int64(i), 0))
		}
		return err
	})
	top := w.top(w.board, "", 1)
	require.Equal(t, []string{"1. p2500 2500/0"}, lines(top))
	require.EqualValues(t, 2500, top.Total)
}

func TestARankIsAtMostASecondOld(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 1)
	w.Advance(time.Second)
	require.EqualValues(t, 1, w.around(player(1), 0).Total)

	w.abandon(func(r *ai.Repository) error { return boards.Named(r, season).Set(scored(2, 2, 0)) })
	w.Advance(900 * time.Millisecond)
	require.EqualValues(t, 2, w.around(player(1), 0).Own.Rank)
}

func TestOthersFinishWhatACrashHasLeft(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 600)
	w.Advance(time.Second)
	w.abandon(func(r *ai.Repository) error { return boards.Named(r, season).Drop() })
	w.abandon(func(r *ai.Repository) error { return boards.Named(r, "\U0010ffff").Set(scored(1, 1, 0)) })

	w.Advance(2 * time.Minute)
	require.Zero(t, count[scores.RankedChange](w))
	require.Equal(t, 1, count[scores.RankedEntry](w))
}

// One process keeps writing, and so keeps the board to itself. The other one still reads all that it has written.
func TestTopIsExactBesideABusyProcess(t *testing.T) {
	w := newWorld(t)
	busy := w.AI("busy")
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 10 * time.Millisecond})
	busy.Every(5*time.Millisecond, func(context.Context) error {
		return boards.Named(busy, season).Add(scored(0, -1, 0))
	})
	w.Advance(time.Second)

	for i := 1; i <= 40; i++ {
		w.Advance(time.Duration(3*i) * time.Millisecond)
		began := w.Now()
		w.write(func() error { return w.board.Set(scored(i, int64(i), 0)) })
		if i == 20 { // while the next one is waiting
			w.write(w.board.Drop)
			continue
		}
		require.Equal(t, []string{fmt.Sprintf("1. p%d %[1]d/0", i)}, lines(w.top(w.board, "", 1)))
		require.Less(t, w.Now().Sub(began), time.Second)
	}
}

func TestReadsFailAndScoresWaitWhileTheDatabaseStalls(t *testing.T) {
	w := newWorld(t)
	w.SetLink("game", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
	w.fill(w.board, 2)
	w.SetDatabaseLink(otpdtest.Link{Loss: 1})

	err := w.game.DoWait(t.Context(), func(ctx context.Context) error {
		_, err := w.board.Top(ctx, "", 1)
		return err
	})
	require.ErrorContains(t, err, `boards: read the top of "ranked/2027-01"`)

	w.SetDatabaseLink(otpdtest.Link{})
	w.Advance(5 * time.Second)
	require.Zero(t, count[scores.RankedChange](w))
	w.requireTop(w.board, "1. p2 2/0", "2. p1 1/0")
}

func TestABoardRecoversFromChangesByHand(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 1500)
	change := func(times int) {
		for range times {
			w.write(func() error { return w.board.Add(scored(1500, 1, 0)) })
			w.Advance(time.Second)
		}
	}
	change(2)

	w.Do(w.game, func(ctx context.Context) error {
		rows, err := ai.Query[scores.RankedEntry](ctx, w.game, "Entrant", player(700), 1)
		require.NoError(t, err)
		return ai.Remove(w.game, rows[0])
	})
	change(8)
	require.EqualValues(t, 1499, w.around(player(1), 0).Own.Rank)

	w.Do(w.game, func(ctx context.Context) error {
		row := boardRow(ctx, w)
		row.Object.Counts = []byte("nonsense")
		_, err := ai.Store(ctx, w.game, row.ID, row.Object, row.Version)
		return err
	})
	w.Advance(time.Second)
	require.EqualValues(t, 1499, w.around(player(1), 0).Own.Rank)
	change(1)
	require.EqualValues(t, 1499, w.top(w.board, "", 1).Total)
}

func boardRow(ctx context.Context, w *world) ai.Row[scores.RankedBoard] {
	rows, err := ai.Query[scores.RankedBoard](ctx, w.game, "Name", season, 1)
	require.NoError(w.t, err)
	return rows[0]
}

// model is the simplest leaderboard. Its scores are only added to, so their order of arrival does not matter.
type model map[do.ID]int64

// requireEqual reads the whole board by pages, and then asks for the ranks of some entries.
func (m model) requireEqual(w *world) {
	var all []boards.Entry
	for page := w.top(w.board, "", 700); ; page = w.top(w.board, page.Next, 700) {
		require.EqualValues(w.t, len(m), page.Total)
		all = append(all, page.Entries...)
		if page.Next == "" {
			break
		}
	}

	got := model{}
	for i, e := range all {
		got[e.ID] = e.Points
		require.EqualValues(w.t, i+1, e.Rank)
	}
	require.True(w.t, maps.Equal(m, got), "the board has other points than were added")
	require.True(w.t, slices.IsSortedFunc(all, func(a, b boards.Entry) int {
		return cmp.Or(cmp.Compare(b.Points, a.Points), a.Time.Compare(b.Time))
	}))

	for i := 0; i < len(all); i += 97 {
		require.Equal(w.t, all[max(0, i-2):min(len(all), i+3)], w.around(all[i].ID, 2).Entries)
	}
}

// Three processes add points while they are killed, and while the daemon restarts. Most scores are equal.
func TestEachScoreCountsOnceThroughCrashes(t *testing.T) {
	play := func(t *testing.T, seed uint64, options ...otpdtest.Option) {
		w := newWorld(t, append(options, otpdtest.Shards(3), otpdtest.Seed(seed))...)
		random, want := rand.New(rand.NewPCG(seed, 0)), model{}
		w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond, Jitter: 2 * time.Millisecond})

		names, processes := []string{"a", "b", "c"}, map[string]*ai.Repository{}
		for step := range 60 {
			name := names[random.IntN(len(names))]
			if processes[name] == nil {
				processes[name] = w.AI(name)
			}
			want.play(w, boards.Named(processes[name], season), processes[name], random)

			w.Advance(time.Duration(random.IntN(60)) * time.Millisecond)
			if victim := names[random.IntN(len(names))]; random.IntN(4) == 0 && processes[victim] != nil {
				w.Kill(victim)
				delete(processes, victim)
			}
			if step == 30 {
				w.RestartDaemon()
				w.Advance(5 * time.Second)
			}
		}
		want.requireEqual(w)
	}

	onEachDatabase(t, func(t *testing.T, database ...otpdtest.Option) { play(t, 1, database...) })
	for seed := uint64(2); seed < 5; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) { play(t, seed) })
	}
}

// play makes some changes in one handler.
func (m model) play(w *world, b boards.Board, r *ai.Repository, random *rand.Rand) {
	w.Do(r, func(context.Context) (err error) {
		for i := random.IntN(100); i >= 0 && err == nil; i-- {
			id := player(random.IntN(3000))
			if random.IntN(20) == 0 {
				delete(m, id)
				err = b.Remove(id)
				continue
			}

			points := int64(random.IntN(10) / 9 * random.IntN(100))
			m[id] += points
			err = b.Add(id, boards.Score{Points: points})
		}
		return err
	})
}

// The cost of a rank is that of counting its range.
func TestRangesStaySmallAmongEqualScores(t *testing.T) {
	w := newWorld(t)
	for first := 0; first < 5000; first += 500 {
		w.write(func() (err error) {
			for i := first; i < first+500 && err == nil; i++ {
				err = w.board.Set(scored(i, 0, 0))
			}
			return err
		})
		w.Advance(time.Second)
	}

	var counted uint64
	w.Do(w.game, func(ctx context.Context) error {
		classes, _ := scores.ClassesIn(w.game.Schema())
		ask := func(ctx context.Context, to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
			answer, err := w.game.Request(ctx, to, build)
			if n, ok := answer.(*wire.DBCounted); ok {
				counted = max(counted, n.Count)
			}
			return answer, err
		}
		store := scores.Store{Classes: classes, Ask: ask, Now: w.game.Now}

		board, err := store.Settle(ctx, season)
		for i := 49; i < 5000 && err == nil; i += 50 {
			var page scores.Page
			page, err = store.Around(ctx, board, player(i), 0)
			require.Equal(t, i+1, page.Entries[0].Rank)
		}
		return err
	})
	require.Less(t, counted, uint64(1024))
}

// Fifty players finish one match after the other, as fast as a distant database allows.
func TestTheBoardKeepsUpWithManyWriters(t *testing.T) {
	w := newWorld(t)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 100 * time.Millisecond})

	sent, stop := 0, false
	var play func(error)
	play = func(err error) {
		if !stop {
			require.NoError(t, err)
			sent++
			id := player(sent)
			enter := func(context.Context) error { return w.board.Set(id, boards.Score{}) }
			require.NoError(t, w.game.DoThen(t.Context(), enter, play))
		}
	}
	for range 50 {
		play(nil)
	}
	w.Advance(15 * time.Second)

	saved, began := sent-50, w.Now()
	require.GreaterOrEqual(t, int(w.top(w.board, "", 1).Total), saved)
	require.Less(t, w.Now().Sub(began), 5*time.Second)
	stop = true
}

// Otherwise forty processes would do the same work, and all but one in vain.
func TestOneKeeperAppliesTheScoresOfAllProcesses(t *testing.T) {
	w := newWorld(t)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 10 * time.Millisecond, Jitter: 10 * time.Millisecond})
	for i := range 5 {
		r := w.AI(fmt.Sprint("writer", i))
		r.Every(30*time.Millisecond, func(context.Context) error {
			return boards.Named(r, season).Add(scored(i, 1, 0))
		})
	}
	w.Advance(time.Second)

	keepers := map[uint64]bool{}
	for range 20 {
		w.Advance(100 * time.Millisecond)
		w.Do(w.game, func(ctx context.Context) error {
			keepers[boardRow(ctx, w).Object.Keeper] = true
			return nil
		})
	}
	require.Len(t, keepers, 1)
}

// A keeper has died while its clock was ahead.
func TestALeaseFromTheFutureHoldsUpNoScore(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 1)
	w.Advance(time.Second)

	w.Do(w.game, func(ctx context.Context) error {
		row := boardRow(ctx, w)
		row.Object.Keeper++
		row.Object.KeptUntil = w.Now().Add(time.Hour).UnixNano()
		_, err := ai.Store(ctx, w.game, row.ID, row.Object, row.Version)
		return err
	})

	began := w.Now()
	w.fill(w.board, 2)
	w.requireTop(w.board, "1. p2 2/0", "2. p1 1/0")
	require.Less(t, w.Now().Sub(began), time.Second)
}

func TestAPlayerWhoMovesDuringAReadIsListedOnce(t *testing.T) {
	w := newWorld(t)
	w.fill(w.board, 4)

	busy, points := w.AI("busy"), int64(9)
	busy.Every(70*time.Millisecond, func(context.Context) error {
		points = -points
		return boards.Named(busy, season).Set(scored(1, points, 0))
	})
	w.SetLink("game", otpdtest.Link{RoundTrip: 30 * time.Millisecond})

	for range 20 {
		seen := map[do.ID]bool{}
		for _, e := range w.around(player(1), 4).Entries {
			require.False(t, seen[e.ID])
			seen[e.ID] = true
		}
	}
}
