package chaos

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
)

// Locker is a player's, and so are the chests in it.
type Locker struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db,index"`
}

// OnBeforeErase may leave a guild behind.
func (h *HeroAI) OnBeforeErase() error {
	if h.bequest == 0 {
		return nil
	}

	h.Gold -= h.bequest
	_, err := ai.Insert(h.repo, &Guild{Gold: h.bequest})
	return err
}

func TestDeletedPlayerGoesOnAndTheGoodsAreAccountedFor(t *testing.T) {
	var first do.ID
	test := realm{bequest: 500, act: func(h *HeroAI, _ int64) error {
		if !first.IsZero() && first != h.ID() { // it arrives when the hero is gone
			h.Gold -= 100
			return ai.To[Hero](h.repo, first).Gain.Send(100)
		}

		first = h.ID()
		locker := &Locker{Account: h.Account}
		h.Gold -= 13
		err := errors.Join(h.repo.Create(locker, town), sendIn(h.realm, day, &h.Gain, 1), h.Gain.Send(2))
		return errors.Join(err, h.repo.Create(&Chest{Gold: 10}, do.Location{Parent: locker.ID(), Zone: 1}))
	}}.test("act")

	test.Check = func(t testing.TB, s *Snapshot) {
		require.Len(t, All[Hero](s), 2)
		require.Empty(t, All[Chest](s))
		require.Empty(t, Waiting[int64](s, "Hero.Gain"))

		s = s.WithDeleted()
		require.Len(t, All[Hero](s), 3)
		require.Len(t, All[Chest](s), 1)

		gold := All[Chest](s)[0].Gold + All[Guild](s)[0].Gold
		for _, h := range All[Hero](s) {
			gold += h.Gold - startGold
		}
		for _, m := range Waiting[int64](s, "Hero.Gain") {
			gold += m.Arg
		}
		require.Zero(t, gold)
	}

	// The first message is delivered while the deletion begins, and a crash interrupts that.
	hasty := step{Event: act.Event, Pause: 10 * time.Millisecond}
	const ms = time.Millisecond
	for _, crashAfter := range []time.Duration{20 * ms, 110 * ms, 160 * ms, 5 * time.Second} {
		first = do.ID{}
		deletion := cause(deleteAccount, 0)
		deletion.Pause = crashAfter

		steps := []step{hasty, deletion, cause(killDaemon, 0)}
		for range 15 {
			steps = append(steps, step{Pause: time.Second})
		}
		require.Empty(t, failureOf(t, test, append(steps, act)...), crashAfter)
	}
}

func TestDeletedPlayerIsBackForTheFirstCheck(t *testing.T) {
	test := realm{}.test("act")
	test.Check = func(t testing.TB, s *Snapshot) { require.Len(t, All[Hero](s), 2) }
	require.Empty(t, failureOf(t, test, cause(deleteAccount, 0)))
}

func TestDeletionFailsOnlyTestsThatKnowOfIt(t *testing.T) {
	tier.Integration(t)

	test := realm{act: func(h *HeroAI, _ int64) error {
		h.Gold--
		_, err := ai.Insert(h.repo, &Guild{Name: h.ID().String()[28:], Gold: 1})
		return err
	}}.test("act")
	test.Seeds, test.Steps = 2, 20

	sum := func(t testing.TB, s *Snapshot) {
		var surplus int64
		for _, h := range All[Hero](s) {
			surplus += h.Gold - startGold
		}
		require.Zero(t, surplus+int64(len(All[Guild](s))), "the gold does not add up")
	}
	test.Check = sum

	outer := &trial{TB: t}
	outer.run(func() { Run(outer, test) })
	require.Nil(t, outer.failure)
	require.Equal(t, 1, strings.Count(strings.Join(outer.log, "\n"), "fails only when an account is deleted"))

	test.Options = []otpdtest.Option{otpdtest.FailOnAdviceOf(deletionsSince)}
	require.Regexp(t, "(?s)add up.*an operator deletes the account of player.*call WithDeleted", reportOf(t, test))

	test.Check = func(t testing.TB, s *Snapshot) { sum(t, s.WithDeleted()) }
	require.Empty(t, reportOf(t, test))

	test.Options = nil
	test.Check = func(t testing.TB, s *Snapshot) {
		sum(t, s)
		s.WithDeleted()
	}
	require.Contains(t, reportOf(t, test), "add up")
}
