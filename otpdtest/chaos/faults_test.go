package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// effects are what a game and its player notice of a fault.
type effects struct {
	newSession bool
	newProcess bool
	lostMemory bool // an object without a row is gone
	unloaded   bool // a persistent object has been out of memory
	delay      string
}

// effectsOf injects a fault between two calls.
func effectsOf(t *testing.T, f step) (e effects) {
	var (
		first       *realm
		roll, chest = &RollAI{}, &Chest{Open: true}
		sessions    []*Hero
		answered    []time.Time
	)

	test := realm{act: func(h *HeroAI, _ int64) error {
		if first == nil {
			first = h.realm
			roll.realm = h.realm
			require.NoError(t, h.repo.Create(roll, do.Location{Parent: lotteryID, Zone: 1}))
			return h.repo.Create(chest, town)
		}

		e.newProcess = h.realm != first
		return h.Gain.Send(0) // needs the database
	}}.test()

	test.Actions["act"] = func(ctx context.Context, p *Player, me *Hero) error {
		err := Call(ctx, &me.Act, 0)
		sessions = append(sessions, me)
		answered = append(answered, p.user.w.Now())

		e.lostMemory = Pick[Roll](p).ID().IsZero()
		e.unloaded = !Pick[Chest](p).Open
		return err
	}
	require.Empty(t, failureOf(t, test, act, f, act))

	e.newSession = sessions[0] != sessions[1]
	switch delay := answered[1].Sub(answered[0]) - act.Pause - f.Pause; {
	case delay > time.Hour:
		e.delay = "hours"
	case delay > 3*time.Second:
		e.delay = "seconds"
	case delay > 80*time.Millisecond && !e.newSession && !e.newProcess:
		e.delay = "lag"
	}
	return e
}

func TestEachFaultIsInjected(t *testing.T) {
	want := map[fault]effects{
		logout:        {newSession: true},
		reconnect:     {newSession: true},
		emptyWorld:    {newSession: true, unloaded: true, delay: "seconds"},
		slowPlayer:    {delay: "lag"},
		slowGame:      {delay: "lag"},
		slowDatabase:  {delay: "lag"},
		stallDatabase: {delay: "seconds"},
		update:        {newProcess: true},
		killGame:      {newProcess: true, delay: "seconds"},
		killDaemon:    {newSession: true, unloaded: true, lostMemory: true},
		maintenance:   {newSession: true, newProcess: true, delay: "hours"},
		powerCut:      {newSession: true, unloaded: true, newProcess: true, lostMemory: true, delay: "hours"},

		leapToMidnight: {delay: "hours"},
		leapToMessage:  {delay: "seconds"}, // the lottery draws within the hour
		leapDays:       {delay: "hours"},
		deleteAccount:  {newSession: true},
	}
	require.Len(t, want, int(faultCount))
	require.Zero(t, effectsOf(t, step{}))

	for f := range faultCount {
		s := cause(f, 8*time.Second)
		s.Pause = time.Second
		if want[f].delay == "hours" {
			s.Event.length = 2 * time.Hour
		}
		assert.Equal(t, want[f], effectsOf(t, s), "fault %d", f)
	}
}

func TestUpdateLetsHandlersFinishAndKillDoesNot(t *testing.T) {
	for f, want := range map[fault]error{update: nil, killGame: ai.CodeUnknown} {
		descend := step{Event: &event{action: "descend"}, Pause: 5 * time.Millisecond}
		r := play(t, configOf(t, realm{}.test("descend")), 1, []step{descend, cause(f, 0)})

		require.Nil(t, r.failure)
		require.ErrorIs(t, r.journal[0].outcomes[0], want)
	}
}

func TestDoubleClickSendsOneRequestTwice(t *testing.T) {
	var requests []int64
	test := realm{act: func(_ *HeroAI, n int64) error {
		requests = append(requests, n)
		return nil
	}}.test("act")

	require.Empty(t, failureOf(t, test, act, step{Event: &event{action: "act", seed: 1}, Twice: true}))
	require.Len(t, requests, 3)
	require.NotEqual(t, requests[0], requests[1])
	require.Equal(t, requests[1], requests[2])
}

func TestEachPlanHasEveryFault(t *testing.T) {
	cfg := configOf(t, realm{}.test("act"))
	killed, longest := map[int]bool{}, time.Duration(0)

	for seed := range uint64(cfg.Seeds) {
		faults, twice := map[fault]bool{}, false
		for _, s := range newPlan(cfg, seed) {
			twice = twice || s.Twice
			if e := s.Event; e != nil && e.action == "" {
				faults[e.fault] = true
				killed[e.role] = killed[e.role] || e.fault == killGame
				longest = max(longest, e.length)
			}
		}
		require.Len(t, faults, int(faultCount))
		require.True(t, twice)
	}

	require.Equal(t, map[int]bool{0: true, 1: true}, killed)
	require.Greater(t, longest, 2*time.Hour)
}
