package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// During a rolling upgrade, the role goes to the newest release. Among its processes, the one that has waited longest is next.
func TestRoleGoesToTheNewestRelease(t *testing.T) {
	s := newBench(t, 0).state
	process := func(n int) do.Channel { return do.AI(do.WellKnown(uint64(100 + n))) }
	var order []do.Channel
	say := func(from do.Channel, b wire.Body) {
		var out wire.Outbox
		require.NoError(t, s.Step(wire.Message{From: from, Body: b}, &out))
		for _, m := range out.Messages {
			if is[*wire.Done](m) {
				order = append(order, m.To[0])
			}
		}
	}
	for n, rank := range []string{"1", "1", "3", "2", "3"} {
		say(process(n), &wire.TakeRole{Context: 1, Role: tester, Rank: rank})
	}
	for i := range 4 {
		say(order[i], &wire.LeaveRole{Role: tester})
	}
	require.Equal(t, []do.Channel{process(0), process(2), process(4), process(3), process(1)}, order)
}

// Events for an AI between two processes are kept up to a limit. Further ones are dropped and counted.
func TestMailboxKeepsABoundedNumberOfEvents(t *testing.T) {
	cfg, id := firstShard(t, "world.dc"), do.NewID(1, 1, 1)
	s, avatar := started(t, cfg), cfg.Schema.Class("Avatar")
	step(t, s, &wire.Create{DO: id, Class: avatar.Number(), AI: ticker, Fields: fieldsOf(avatar.FieldByName("Name"), `"Flippy"`)})
	step(t, s, &wire.RestAI{AI: ticker, Gone: true})
	report, out := wire.Message{From: writer, Body: &wire.SetFields{DO: id, Fields: fieldsOf(avatar.FieldByName("Report"), `"hi"`)}}, new(wire.Outbox)
	for range maxKept + 2 {
		_ = s.Step(report, out)
	}
	require.Equal(t, uint64(2), s.Counters().Refused)
	require.Equal(t, maxKept, len(bodiesOf[*wire.SendFields](step(t, s, &wire.WakeAI{AI: ticker}))))
}

// A process that takes a role gets a large world in pages. An event that comes meanwhile waits until the process has all objects.
func TestEventsFollowTheLastPage(t *testing.T) {
	schema, err := do.ParseSchema([]byte("dclass Chunk { blob Blocks ram; Poke(int8) airecv clsend; };"))
	require.NoError(t, err)
	s, chunk := started(t, Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}), schema.Class("Chunk")
	page := fields.MapOf(fields.Pair{Number: chunk.FieldByName("Blocks").Number, Value: fields.AppendBin(nil, make([]byte, pageBytes))})
	first, second := do.NewID(1, 1, 1), do.NewID(1, 1, 2)
	for _, id := range []do.ID{first, second} {
		step(t, s, &wire.Create{DO: id, AI: ticker, Fields: page})
	}
	types := func(messages []wire.Message) (all []string) {
		for _, m := range messages {
			all = append(all, m.Body.Type().String())
		}
		return all
	}

	sent := step(t, s, &wire.WakeAI{Context: 1, AI: ticker, Turn: 1, Page: wire.FirstPage})
	require.Equal(t, []string{"StateDone", "EnterAI"}, types(sent))
	next := sent[0].Body.(*wire.StateDone)
	require.Empty(t, next.Partitions)
	require.Empty(t, step(t, s, &wire.SetFields{DO: second, Fields: fieldsOf(chunk.FieldByName("Poke"), "1")}))

	sent = step(t, s, &wire.WakeAI{Context: 1, AI: ticker, Turn: 1, Page: next.Next})
	require.Equal(t, []string{"EnterAI", "SendFields", "StateDone"}, types(sent))
	require.Equal(t, &wire.StateDone{Context: 1, Partitions: []do.Partition{1}}, sent[2].Body)
}

func TestStandbyKnowsWhoWaitsForARoleWithoutHearingOfRepeats(t *testing.T) {
	l := newTicking(t, 1)
	process := func(n uint64) do.Channel { return do.AI(do.WellKnown(200 + n)) }
	logs := func(n uint64, b wire.TakeRole) bool {
		before := l.images
		b.Role = tester
		require.NoError(t, l.Step(wire.Message{From: process(n), Body: &b}))
		l.flush()
		return l.images > before
	}

	for n := range uint64(3) {
		require.True(t, logs(n, wire.TakeRole{Context: 1, Rank: "1"}))
	}
	require.False(t, logs(1, wire.TakeRole{Context: 1, Rank: "1"}))
	require.True(t, logs(1, wire.TakeRole{Context: 2, Rank: "1"}), "the standby has to answer with this context")
	require.True(t, logs(1, wire.TakeRole{Context: 3, Rank: "1", Joins: 1}))
	require.True(t, logs(2, wire.TakeRole{Context: 1, Rank: "2"}))
	l.requireEqualStandby(t)

	p, err := l.standby.Promote(2)
	require.NoError(t, err)
	p.Log.Start()
	require.NoError(t, p.Log.Step(wire.Message{From: process(0), Body: &wire.LeaveRole{Role: tester}}))
	require.Equal(t, process(2), p.Log.state.roles.all[tester].process, "the newest release need not ask again")
}

func TestImageOfAnObjectCostsNoMoreBesideManyRoles(t *testing.T) {
	l := newLogged(t, 1)
	allocations := func() float64 { return testing.AllocsPerRun(10, func() { l.state.images.replica(l.ids) }) }
	alone := allocations()

	for n := range uint64(40) {
		step(t, l.state, &wire.TakeRole{Context: 1, Role: do.AI(do.WellKnown(200 + n))})
	}
	require.Equal(t, alone, allocations())
}
