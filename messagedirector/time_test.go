package messagedirector

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/messagedirector/worldtime"
)

func TestNowIsTheTime(t *testing.T) {
	d := newDirector(t)
	for range 3 {
		before := time.Now()
		now := d.Now()
		require.False(t, now.Before(before.Round(0)), "%v, %v", now, before)
		require.False(t, now.After(time.Now().Round(0)))
	}
}

// logged is a log that is read while it is written.
type logged struct {
	mu  sync.Mutex
	buf bytes.Buffer // Guarded by mu.
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *logged) says(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.buf.String(), text)
}

// withClock returns a director whose wall clock is off by some nanoseconds, and which has no patience with a jump.
func withClock(t *testing.T, off *atomic.Int64) (*Director, *logged) {
	log := &logged{}
	d, err := New(Config{Log: slog.New(slog.NewTextHandler(log, nil))})
	require.NoError(t, err)

	machine := d.time.machine
	d.time.machine = func() worldtime.Reading {
		r := machine()
		r.Wall += off.Load()
		return r
	}
	d.time.clock = worldtime.New(d.time.machine())
	d.time.clock.Patience = 0
	return d, log
}

func hoursAhead(d *Director) time.Duration { return time.Until(d.Now()).Round(time.Hour) }

func TestProcessTakesTheTimeOfItsWorld(t *testing.T) {
	var here, there atomic.Int64
	there.Store(int64(5 * time.Hour))
	daemon, daemonLog := withClock(t, &here)
	game, gameLog := withClock(t, &there)

	config := NodeConfig{Lease: time.Hour} // no renewal brings the time
	n, err := daemon.Serve(t.Context(), BusConfig{StartServer: StartNATS, NodeConfig: config})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close(context.Background())) }()
	m, err := game.Connect(t.Context(), n.URL(), config)
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Close(context.Background())) }()

	require.Zero(t, hoursAhead(game))
	require.True(t, gameLog.says("clock differs from the world's time"))

	here.Store(int64(time.Hour))
	require.Equal(t, time.Hour, hoursAhead(daemon))
	require.Eventually(t, func() bool { return hoursAhead(game) == time.Hour }, time.Minute, time.Millisecond)

	here.Store(0)
	require.Equal(t, time.Hour, hoursAhead(daemon))
	require.Eventually(t, func() bool { return daemonLog.says("cannot go back") }, time.Minute, time.Millisecond)
}

func TestRenewalBringsTheTime(t *testing.T) {
	daemon := newDirector(t)
	n, err := daemon.Serve(t.Context(), BusConfig{StartServer: StartNATS})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close(context.Background())) }()
	game, m := connect(t, n, "game")
	defer func() { require.NoError(t, m.Close(context.Background())) }()

	later := time.Now().Add(time.Hour).UnixNano()
	daemon.time.read(func(c *worldtime.Clock) { c.Overhear(worldtime.Report{Now: later, Aim: later}) })
	require.Eventually(t, func() bool { return hoursAhead(game) == time.Hour }, time.Minute, time.Millisecond)
}

func TestRegistrarCountsTheClocksOfDaemons(t *testing.T) {
	var off atomic.Int64
	d, _ := withClock(t, &off)
	daemon, game := &peer{daemon: true}, &peer{}
	game.vitals.ClockAhead = time.Hour
	k := &keeper{term: 1, node: &Node{director: d, peers: []*peer{daemon, game}}}

	k.pollClocks()
	off.Store(int64(time.Hour))
	require.Zero(t, hoursAhead(d))

	daemon.vitals.ClockAhead = time.Hour
	k.pollClocks()
	require.Equal(t, time.Hour, hoursAhead(d))
}

func TestNextRegistrarLeadsTheTime(t *testing.T) {
	all := daemons(t, 2)
	await := func(n *Node, holds func(*worldtime.Clock) bool) {
		t.Helper()
		require.Eventually(t, func() (ok bool) {
			n.director.time.read(func(c *worldtime.Clock) { ok = holds(c) })
			return ok
		}, time.Minute, time.Millisecond)
	}

	k := all[1].director.time
	k.read(func(*worldtime.Clock) {
		machine := k.machine
		k.machine = func() worldtime.Reading {
			r := machine()
			r.Wall += int64(time.Hour)
			return r
		}
	})
	await(all[0], func(c *worldtime.Clock) bool { return c.Leads && len(c.Others) == 1 && c.Others[0] == time.Hour })
	await(all[1], func(c *worldtime.Clock) bool { return !c.Leads })

	require.NoError(t, all[0].Close(t.Context()))
	await(all[1], func(c *worldtime.Clock) bool { return c.Leads && len(c.Others) == 0 })
}

func TestPauseBetweenTheTwoClocksIsNoJump(t *testing.T) {
	d, pause := newDirector(t), time.Second
	machine := d.time.machine
	d.time.machine = func() worldtime.Reading {
		r := machine()
		r.Wall -= int64(pause)
		pause = 0
		return r
	}

	d.Now()
	require.Zero(t, d.Clock().Jumps)
}

func BenchmarkNow(b *testing.B) {
	d, err := New(Config{})
	require.NoError(b, err)

	b.ReportAllocs()
	for b.Loop() {
		d.Now()
	}
}
