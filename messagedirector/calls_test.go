package messagedirector

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func replyTo(call wire.Message) wire.Message {
	b := call.Body.(*wire.Call)
	return wire.Message{To: []do.Channel{b.Caller}, From: counter, Body: &wire.CallReply{Context: b.Context, DO: b.DO}}
}

// unknown returns the contexts of the replies among some messages, whose outcome must be unknown.
func unknown(t *testing.T, messages []wire.Message) (contexts []uint32) {
	for _, m := range messages {
		if b, ok := m.Body.(*wire.CallReply); ok {
			require.Equal(t, wire.CodeUnknown, b.Code)
			contexts = append(contexts, b.Context)
		}
	}
	return contexts
}

func TestOnlyTheOpenCallsOfAServerFailWhenItLeaves(t *testing.T) {
	d := newDirector(t)
	agent, leaves, stays := d.Join("agent"), d.Join("leaves"), d.Join("stays")
	leaves.Route([]wire.Message{subscribe(counter)})
	stays.Route([]wire.Message{subscribe(counter)})
	for n := range uint64(40) {
		agent.Route([]wire.Message{subscribe(callOf(n).From), callOf(n)})
	}
	open := calls(t, leaves)
	require.NotEmpty(t, calls(t, stays))

	// It answers one call, and passes another one on.
	leaves.Route([]wire.Message{replyTo(callOf(uint64(open[0]))), callOf(uint64(open[1]))})
	require.Len(t, received(t, agent), 1)

	leaves.Leave()
	require.Equal(t, open[2:], unknown(t, received(t, agent)))
}

func TestCallsOfADeadNodeFailAlthoughItHasASuccessor(t *testing.T) {
	n1, n2, agent, old := pair(t)
	settled(t, old, counter)
	settled(t, agent, callOf(1).From)
	agent.Route([]wire.Message{callOf(1)})
	next(t, old, 1)

	n1.director.Join("successor").Route([]wire.Message{subscribe(counter)})
	declareDead(t, n1, n2, do.NewID(0, 1, 1))
	until(t, agent, func(m wire.Message) bool { return len(unknown(t, []wire.Message{m})) > 0 })
}

func TestAKeptCallBelongsToTheNextProcess(t *testing.T) {
	table, role := NewTable(1), do.AI(do.NewID(0, 1, 1))
	join := func(c do.Channel) *Member {
		m := table.Join(c.String())
		_, err := table.Apply(m, &wire.AddChannels{Channels: []do.Channel{c}})
		require.NoError(t, err)
		return m
	}
	old, state, successor := join(counter), join(do.ObjectChannel(counter.ID)), join(role)

	call := callOf(1)
	kept := &wire.Unserved{UberDOG: counter.ID, Message: call}
	table.Receivers(&call, nil)
	table.Receivers(&wire.Message{To: []do.Channel{do.ObjectChannel(counter.ID)}, Body: kept}, old)
	require.Empty(t, table.Abandoned(old, 0))
	require.Empty(t, table.Abandoned(state, 0), "its shard may have moved")

	table.Receivers(&wire.Message{To: []do.Channel{role}, Body: kept}, state)
	require.Equal(t, []uint32{1}, unknown(t, table.Abandoned(successor, 0)))
}

func TestCallsWithoutAReplyAreForgotten(t *testing.T) {
	table := NewTable(1)
	server := table.Join("server")
	_, err := table.Apply(server, &wire.AddChannels{Channels: []do.Channel{counter}})
	require.NoError(t, err)

	const total = 3 * callsPerGeneration
	for n := range uint64(total) {
		call := callOf(n)
		call.Body.(*wire.Call).Deadline = int64(n) + 1
		table.Receivers(&call, nil)
	}
	require.Equal(t, 2*callsPerGeneration, len(table.calls.recent)+len(table.calls.older))
	require.Equal(t, []uint32{total - 2, total - 1}, unknown(t, table.Abandoned(server, total-1)))
}
