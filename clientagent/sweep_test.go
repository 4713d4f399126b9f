package clientagent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// If there are thousands of sessions, each sweep checks a part of them, and none is left out.
func TestManySessionsAreSweptInTurn(t *testing.T) {
	const sessions = 40 * sweepSome
	s, err := New(Config{Instance: do.NewID(0, 1, 1), MaxSessions: sessions})
	require.NoError(t, err)
	var out wire.Outbox
	now := int64(1e9)
	tick := func(passed time.Duration) {
		now += int64(passed)
		require.NoError(t, s.Step(wire.Message{From: s.self, Body: &wire.Tick{Unix: now}}, &out))
		out.Reset()
	}
	tick(0)
	for i := range sessions {
		require.NoError(t, s.Step(wire.Message{From: s.self, Body: &wire.SessionOpened{Session: do.NewID(0, 2, uint64(i+1))}}, &out))
	}
	tick(s.cfg.HelloTimeout)
	require.Equal(t, sessions, len(s.sessions.order))
	tick(time.Second) // no session has said Hello, so the first part ends, little by little
	gone := sessions - len(s.sessions.order)
	require.Equal(t, sessions/sweepRound, gone)
	tick(time.Duration(sweepEvery / 10))
	require.InDelta(t, gone/10, sessions-gone-len(s.sessions.order), float64(gone)/10-1)
	sweeps := 1
	for len(s.sessions.order) > 0 {
		tick(time.Duration(sweepEvery))
		sweeps++
		require.LessOrEqual(t, sweeps, 4*sweepRound, "%d are left", len(s.sessions.order))
		for i, u := range s.sessions.order {
			require.True(t, u.at == i && s.sessions.byID[u.id] == u, "each is known by its index")
		}
	}
	require.Equal(t, []Ejects{{wire.ReasonHeartbeat, sessions}}, s.Stats().Ejects)
}

// A session gets a message once, even if several of its channels are addressed.
func TestRule1SessionIsAddressedOnce(t *testing.T) {
	s, ids := fanned(t, 3)
	account := do.NewID(0, 7, 7)
	var out wire.Outbox
	for _, id := range ids[:2] {
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{do.Session(id)}, Body: &wire.SetClientID{Account: account}}, &out))
	}
	for _, c := range []struct {
		to   []do.Channel
		want int
	}{
		{[]do.Channel{do.Session(ids[0]), do.Session(ids[0])}, 1},
		{[]do.Channel{do.Session(ids[0]), do.Account(account)}, 2},
		{[]do.Channel{do.Account(account), do.AllClients(), do.Session(ids[2])}, 3},
		{[]do.Channel{do.Session(do.NewID(0, 8, 8))}, 0},
	} {
		for range 2 { // the next message finds them again
			named := map[*session]int{}
			for _, u := range s.sessions.addressees(&wire.Message{To: c.to, Body: &wire.SetState{}}) {
				named[u]++
				require.Equal(t, 1, named[u])
			}
			require.Len(t, named, c.want, "%v", c.to)
		}
	}
}

// Backlogged does not check sessions without a backlog.
func TestBacklogIsOnlyOfWhatIsUnwritten(t *testing.T) {
	s, ids := fanned(t, 3)
	written := func(session do.ID) {
		var out wire.Outbox
		require.NoError(t, s.Step(wire.Message{From: s.self, Body: &wire.SessionDrained{Session: session}}, &out))
	}
	require.Len(t, s.Backlogged(), 3, "what they heard when they came")
	for _, id := range ids {
		written(id)
	}
	require.Empty(t, s.Backlogged())
	require.Empty(t, s.output.unwritten)

	next := movement(s, false)
	var out wire.Outbox
	for range 2 { // one is no more than its output
		require.NoError(t, s.Step(next(), &out))
		s.Flush(func(*Out) {})
	}
	require.Len(t, s.Backlogged(), 3)
	written(ids[1])
	left := s.Backlogged()
	require.Len(t, left, 2)
	require.NotContains(t, []do.ID{left[0].Session, left[1].Session}, ids[1])
	require.NoError(t, s.Step(wire.Message{From: s.self, Body: &wire.SessionClosed{Session: ids[0]}}, &out))
	require.Len(t, s.Backlogged(), 1, "it has ended")
}

// An alias is not reused until the object's leave is acknowledged. So a client that reads but never acknowledges would
// use up more and more of them, and is ejected.
func TestRule100WhoNeverAcknowledgesIsCut(t *testing.T) {
	s, ids := fanned(t, 1)
	s.cfg.Backlog, s.output.backlog = 4<<10, 4<<10
	step := func(b wire.Body) {
		var out wire.Outbox
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, Body: b}, &out))
		s.Flush(func(o *Out) { o.Written = true })
	}
	u := s.sessions.byID[ids[0]]
	step(&wire.SessionDrained{Session: u.id})
	round := func() {
		answer := snapshot(opened(t, s, u.id, 30), s.schema.current.Class("Avatar"), 30, 300)
		for _, z := range answer {
			step(z)
		}
		step(&wire.SessionFrames{Session: u.id, Bytes: wire.AppendFrame(nil, &wire.ClientRemoveInterest{Handle: 2})})
		step(&wire.Tick{Unix: s.now + int64(time.Second)})
	}
	for range 8 {
		round()
		step(&wire.SessionFrames{Session: u.id, Bytes: wire.AppendFrame(nil, &wire.ClientHeartbeat{Frames: u.conn.sent})})
	}
	require.Zero(t, u.unacked.len())
	for range 3 {
		round()
	}
	require.Equal(t, 900, u.unacked.len())
	require.False(t, u.ended)
	round()
	require.True(t, u.ended)
	require.Equal(t, []Ejects{{wire.ReasonSlow, 1}}, s.Stats().Ejects)
	require.Less(t, s.objects.aliases.slots.len(), 3000)
}

// A paused session gets no updates, but replies and the like are still queued. Their size is limited.
func TestRule100WhatAPausedSessionMustHearIsBounded(t *testing.T) {
	s, ids := fanned(t, 1)
	s.cfg.Backlog, s.output.backlog = 1000, 1000
	var out wire.Outbox
	waits := 0
	for n := uint64(1); s.sessions.byID[ids[0]] != nil; n++ {
		require.Less(t, waits, s.cfg.Backlog+2*mustHear)
		out.Reset()
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{do.Session(ids[0])}, Body: &wire.SetClientID{Account: do.NewID(1, 1, n)}}, &out))
		s.Flush(func(o *Out) { waits += len(o.Stream) })
	}
	require.Greater(t, waits, mustHear)
	require.EqualValues(t, 1, s.Stats().Pauses)
	require.Equal(t, []Ejects{{wire.ReasonSlow, 1}}, s.Stats().Ejects)
}
