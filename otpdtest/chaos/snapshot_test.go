package chaos

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

func TestAllHasEachObjectOnceInMemoryOrNot(t *testing.T) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		return errors.Join(
			h.repo.Create(&Chest{Gold: 1, Open: true}, town),
			h.repo.Create(&IronChest{Chest: Chest{Gold: 2, Open: true}, Locks: 3}, town),
		)
	}}.test("act")

	var open []bool
	test.Check = func(t testing.TB, s *Snapshot) {
		chests := All[Chest](s)
		require.Len(t, chests, 2)
		require.EqualValues(t, 3, chests[0].Gold+chests[1].Gold)
		require.Equal(t, town, chests[0].Location())
		open = append(open, chests[0].Open)

		require.Len(t, All[IronChest](s), 1)
		require.EqualValues(t, 3, All[IronChest](s)[0].Locks)
		require.Len(t, All[HeroAI](s), 2)
		require.Equal(t, lotteryID, All[Lottery](s)[0].ID(), "it has no row")
	}

	require.Empty(t, failureOf(t, test, act))
	require.Equal(t, []bool{true, false, false, false}, open, "the zone sleeps when the players have left")
}

func TestAllReadsMoreThanAPage(t *testing.T) {
	const perAct = 50
	test := realm{act: func(h *HeroAI, _ int64) (err error) {
		for i := 0; i < perAct && err == nil; i++ {
			_, err = ai.Insert(h.repo, &Opened{})
		}
		return err
	}}.test("act")

	steps := slices.Repeat([]step{act}, database.MaxPage/perAct+1)
	test.Check = func(t testing.TB, s *Snapshot) { require.Equal(t, 1+perAct*len(steps), len(All[Opened](s))) }
	require.Empty(t, failureOf(t, test, steps...))
}

func TestSnapshotHasNoHalfTransaction(t *testing.T) {
	test := relayEvery(0)
	w := newWorld(t, configOf(t, test))

	w.t.run(func() {
		w.open(1)
		w.take(act)
		for i := range 30 {
			w.pass(time.Duration(i) * time.Millisecond)
			audit(w.t, w.consistentSnapshot())
		}
	})
	require.Empty(t, textOf(w.t.failure))
}

func TestWaitingHasArgumentsInTheOrderOfTimes(t *testing.T) {
	var want []Message[int64]
	test := realm{act: func(h *HeroAI, _ int64) error {
		now := h.repo.Now().UTC()
		want = []Message[int64]{{h.ID(), now.Add(time.Hour), 5}, {h.ID(), now.Add(2 * time.Hour), 7}}
		return errors.Join(sendIn(h.realm, 2*time.Hour, &h.Gain, 7), sendIn(h.realm, time.Hour, &h.Gain, 5))
	}}.test("act")

	var got [][]Message[int64]
	test.Check = func(_ testing.TB, s *Snapshot) { got = append(got, Waiting[int64](s, "Hero.Gain")) }
	require.Empty(t, failureOf(t, test, act))
	require.Equal(t, [][]Message[int64]{want, want, want, want[1:]}, got)
}

func TestWaitingHasAlarms(t *testing.T) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		return h.Wake.Set(h.repo.Now().Add(2 * longestSkip))
	}}.test("act")
	test.Check = func(t testing.TB, s *Snapshot) { require.Len(t, Waiting[none](s, "Hero.Wake"), 1) }
	require.Empty(t, failureOf(t, test, act, act))
}

func TestMistakesInACheckAreExplained(t *testing.T) {
	type Stranger struct{ do.Object }

	for want, read := range map[string]func(*Snapshot){
		"Stranger is not a class":    func(s *Snapshot) { All[Stranger](s) },
		"int is not a class":         func(s *Snapshot) { All[int](s) },
		`no message "Gain", only ["`: func(s *Snapshot) { Waiting[int64](s, "Gain") },
		"is int64, not string":       func(s *Snapshot) { Waiting[string](s, "Hero.Gain") },
		`no action "at", only ["act`: func(s *Snapshot) { s.Succeeded("at") },
		"panic: oops":                func(*Snapshot) { panic("oops") },
	} {
		test := realm{}.test("act")
		test.Check = func(_ testing.TB, s *Snapshot) { read(s) }
		require.Contains(t, failureOf(t, test), want)
	}
}
