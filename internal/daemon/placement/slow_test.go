package placement

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

const ms = time.Millisecond

// watcher is the owner of a protected shard. A third daemon is idle.
type watcher struct {
	*Core
	standby, idle do.ID
	dropped       bool
	invited       do.ID
}

func newWatcher() *watcher {
	w := &watcher{Core: New(Config{Self: do.WellKnown(1), Shards: 1, State: true}), standby: do.WellKnown(2), idle: do.WellKnown(3)}
	s := &w.shards[0]
	s.phase, s.epoch, s.version, s.pair = running, 1, 1, pair{peer: w.standby, stage: protected}
	return w
}

func (w *watcher) step(passed time.Duration, behind bool, in Input) {
	v := View{Complete: true}
	for _, id := range []do.ID{w.cfg.Self, w.standby, w.idle} {
		v.Daemons = append(v.Daemons, Daemon{ID: id, Connected: true, Takes: Offer{Shards: true}})
	}
	if behind {
		v.Behind = []int{0}
	}
	for _, o := range slices.Clone(w.Step(w.now+passed, v, in)) {
		switch o := o.(type) {
		case Trouble:
			w.dropped = w.dropped || errors.Is(o.Err, ErrSlow)
		case Message:
			if o.Order.Kind == wire.OrderFollow {
				w.invited = o.Peer
			}
		case Work:
			w.step(0, behind, Done{Work: o})
		}
	}
}

// silence lets a record wait for its acknowledgement.
func (w *watcher) silence(lasts time.Duration) {
	for waited := 50 * ms; waited <= lasts; waited += 50 * ms {
		w.step(50*ms, waited > MaxLag, nil)
	}
}

// stutter repeats a stop of the standby, and returns after how many it was dropped; 0: it was kept.
func (w *watcher) stutter(times int, stops, runs time.Duration) int {
	for n := 1; n <= times; n++ {
		w.silence(stops)
		for range runs / (50 * ms) {
			w.step(50*ms, false, nil)
		}
		if w.dropped {
			return n
		}
	}
	return 0
}

func TestTimeBehindAddsUpAndLeaksAway(t *testing.T) {
	for name, c := range map[string]struct {
		stops, runs  time.Duration
		droppedAfter int
	}{
		"it is stuck":                 {5000 * ms, 0, 1},
		"it stutters":                 {1600 * ms, 50 * ms, 8},
		"it stops for longer":         {2500 * ms, 1000 * ms, 3},
		"it is never a second behind": {1000 * ms, 50 * ms, 0},
		"it stops every 12 s":         {2000 * ms, 10_000 * ms, 0},
		"it is almost stuck, rarely":  {4900 * ms, 40_000 * ms, 0},
	} {
		require.Equal(t, c.droppedAfter, newWatcher().stutter(100, c.stops, c.runs), name)
	}
}

func TestStutteringStandbyIsReplaced(t *testing.T) {
	w := newWatcher()
	require.NotZero(t, w.stutter(100, 1600*ms, 50*ms))
	w.step(0, false, Message{w.standby, &wire.Order{Kind: wire.OrderResigned, Epoch: 1, Version: 1}})
	require.Equal(t, w.idle, w.invited)
}

// An owner that is cut off must not dismiss the standby that is to replace it, whatever that has done before.
func TestSumCountsOnlyWhenTheStandbyAnswers(t *testing.T) {
	w := newWatcher()
	require.Zero(t, w.stutter(7, 1600*ms, 50*ms))
	w.silence(3 * time.Second) // as long as a connection outlives silence
	require.False(t, w.dropped)
	w.step(50*ms, false, nil)
	require.True(t, w.dropped)
}

// If the owner stalls as well, the machine is busy, and another standby would do no better.
func TestStallOfTheOwnerClearsTheSum(t *testing.T) {
	w := newWatcher()
	for range 10 {
		require.Zero(t, w.stutter(7, 1600*ms, 50*ms))
		w.step(stallTime, true, nil)
	}
}
