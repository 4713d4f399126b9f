package stateserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestKeptEventsWaitForAProcessThatHasStarted(t *testing.T) {
	cfg, id := firstShard(t, "world.dc"), do.NewID(1, 1, 1)
	s, avatar := started(t, cfg), cfg.Schema.Class("Avatar")
	events := func(b wire.Body) int { return len(bodiesOf[*wire.SendFields](step(t, s, b))) }
	name := fieldsOf(avatar.FieldByName("Name"), `"Flippy"`)
	step(t, s, &wire.Create{DO: id, Class: avatar.Number(), AI: ticker, Fields: name})

	step(t, s, &wire.WakeAI{AI: ticker, Turn: 1, Hold: true})
	report := &wire.SetFields{DO: id, Fields: fieldsOf(avatar.FieldByName("Report"), `"hi"`)}
	require.NoError(t, s.Step(wire.Message{From: writer, Body: report}, new(wire.Outbox)))
	step(t, s, &wire.RestAI{AI: ticker, Turn: 1, Gone: true})
	require.Zero(t, events(&wire.BeginAI{AI: ticker, Turn: 1}), "its process has ended")

	require.Zero(t, events(&wire.WakeAI{AI: ticker, Turn: 2, Page: wire.FirstPage, Hold: true}))
	require.Zero(t, events(&wire.BeginAI{AI: ticker, Turn: 1}), "of the process before")
	require.Equal(t, 1, events(&wire.BeginAI{AI: ticker, Turn: 2}))
	require.Zero(t, events(&wire.BeginAI{AI: ticker, Turn: 2}))
}

func TestRoleIsKeptForAsLongAsADaemonAsks(t *testing.T) {
	s := started(t, firstShard(t, "world.dc"))
	deletedAfter := func(d time.Duration) bool {
		return len(bodiesOf[*wire.DeleteAIObjects](step(t, s, &wire.Tick{Unix: s.now + int64(d)}))) > 0
	}
	step(t, s, &wire.TakeRole{Context: 1, Role: ticker, Again: true})
	step(t, s, &wire.LeaveRole{Role: ticker, Grace: int64(time.Second)})

	for range 10 {
		step(t, s, &wire.KeepRole{Role: ticker})
		require.False(t, deletedAfter(50*time.Second))
	}
	require.True(t, deletedAfter(2*time.Minute))
}
