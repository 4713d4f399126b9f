package messagedirector

import (
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

var (
	asker   = do.AI(do.WellKnown(9))
	session = do.Session(do.NewID(0, 3, 3))
)

func asks(context uint32, to ...do.Channel) wire.Message {
	return wire.Message{To: to, From: asker, Body: &wire.SetState{Context: context, State: wire.StateEstablished}}
}

func gone(context uint32) *wire.Failed {
	return &wire.Failed{Context: context, Of: wire.TypeSetState, Code: wire.CodeGone, Text: "no such session"}
}

// TestRequestToASessionThatHasEndedIsAnswered: by the director, since nobody listens to it any more.
func TestRequestToASessionThatHasEndedIsAnswered(t *testing.T) {
	d, err := New(Config{})
	require.NoError(t, err)
	ai, agent := d.Join("ai"), d.Join("agent")
	account := do.Account(do.WellKnown(4))
	last := digest(99, zone20)
	ai.Route([]wire.Message{
		subscribe(zone20),
		asks(1, session), asks(2, account),
		asks(0, session), // nobody waits for an answer
		asks(3, session, account),
		asks(4, do.Control(do.RoleClientAgent)), // an agent that starts will listen
		{To: []do.Channel{session}, Body: &wire.SetState{Context: 5}},
		{To: []do.Channel{session}, From: asker, Body: &wire.Done{Context: 6, Of: wire.TypeSetFields}}, // an answer, not a request
	})
	agent.Route([]wire.Message{last})
	got := next(t, ai, 3)
	require.Equal(t, gone(1), got[0].Body)
	require.Equal(t, []do.Channel{asker}, got[0].To)
	require.Equal(t, gone(2), got[1].Body)
	require.Equal(t, last.Body, got[2].Body)

	agent.Route([]wire.Message{subscribe(session)})
	ai.Route([]wire.Message{asks(7, session)})
	require.Equal(t, asks(7, session).Body, next(t, agent, 1)[0].Body)
	agent.Route([]wire.Message{control(&wire.RemoveChannels{Channels: []do.Channel{session}})})
	ai.Route([]wire.Message{asks(8, session)})
	require.Equal(t, gone(8), next(t, ai, 1)[0].Body)
}

// TestRequestThatMeetsTheEndOfASessionIsAnswered: the session ended while the request was on its way to that node.
func TestRequestThatMeetsTheEndOfASessionIsAnswered(t *testing.T) {
	n1, _, p1, p2 := pair(t)
	settled(t, p2, asker)
	works(t, p1, p2) // all that n2 has sent has come
	n1.director.mu.Lock()
	peer := n1.peers[0]
	n1.director.mu.Unlock()
	n1.deliver(peer, []wire.Message{asks(1, session), digest(5, zone20)}, &sending{router: router{table: n1.director.table, local: true}})
	require.Equal(t, gone(1).String(), next(t, p2, 1)[0].Body.String())
	require.Equal(t, []int{5}, numbers(next(t, p1, 1)))
}

// rule 171: a call to an UberDOG that no process serves, or not any more, is answered at once.
func TestRule171CallThatNobodyServesIsAnswered(t *testing.T) {
	d := newDirector(t)
	agent, server := d.Join("agent"), d.Join("ai")
	caller := callOf(1).From
	agent.Route([]wire.Message{subscribe(caller), callOf(1), {To: []do.Channel{counter}, From: caller, Body: &wire.SendFields{DO: counter.ID}}})
	refused := &wire.CallReply{Context: 1, DO: counter.ID, Code: wire.CodeNoAI, Text: "no process serves this UberDOG"}
	require.Equal(t, refused, next(t, agent, 1)[0].Body)
	server.Route([]wire.Message{subscribe(counter)})
	agent.Route([]wire.Message{callOf(1)})
	require.Equal(t, []uint32{1}, calls(t, server))
	server.Route([]wire.Message{control(&wire.RemoveChannels{Channels: []do.Channel{counter}})})
	agent.Route([]wire.Message{callOf(1)})
	require.Equal(t, refused, next(t, agent, 1)[0].Body)
}

// An AI calls the owner of an object, whose session has ended: the object's State has the answer at once, and need not wait for the
// deadline.
func TestCallToAnOwnerWhoIsGoneIsAnswered(t *testing.T) {
	d := newDirector(t)
	state := d.Join("state")
	owner, object, caller := do.Session(do.NewID(0, 1, 1)), do.NewID(1, 1, 1), callOf(1).From
	state.Route([]wire.Message{{To: []do.Channel{owner}, From: caller, Body: &wire.Call{Context: 7, Caller: caller, DO: object}}})
	answer := next(t, state, 1)[0]
	require.Equal(t, do.ObjectChannel(object), answer.To[0])
	require.Equal(t, owner, answer.From)
	op := answer.Body.(*wire.Bundle).Ops[0]
	require.Equal(t, caller, op.Caller)
	require.Equal(t, wire.CallReply{Context: 7, DO: object, Code: wire.CodeGone, Text: "the owner's session ended"}, op.Reply)
}

// A process stops serving an UberDOG while a sender has already looked it up. The message must arrive before the director's confirmation,
// because the process exits once it has that.
func TestNothingArrivesAfterAnUberDOGWasGivenUp(t *testing.T) {
	d, err := New(Config{})
	require.NoError(t, err)
	id := do.WellKnown(4)
	dog := do.UberDOG(id)
	first, slow, leaving, sender := d.Join("first"), d.Join("slow"), d.Join("leaving"), d.Join("sender")
	for _, p := range []*Participant{first, slow, leaving} {
		p.Route([]wire.Message{subscribe(dog)})
	}

	slow.inbox.mu.Lock() // stops the sender between its lookup and the last delivery
	var wg sync.WaitGroup
	wg.Go(func() {
		sender.Route([]wire.Message{{To: []do.Channel{dog}, From: asker, Body: &wire.SendFields{DO: id}}})
	})
	for first.inbox.Stats().Depth == 0 { // it is not woken before the end of the sender's batch
		runtime.Gosched()
	}
	wg.Go(func() {
		leaving.Route([]wire.Message{
			control(&wire.RemoveChannels{Channels: []do.Channel{dog}}), control(&wire.AddChannels{Context: 1, Channels: []do.Channel{session}}),
		})
	})
	for leaving.inbox.Stats().Depth == 0 && d.table.serving.TryRLock() { // until it is confirmed, or waits for the sender
		d.table.serving.RUnlock()
		runtime.Gosched()
	}
	slow.inbox.mu.Unlock()
	wg.Wait()

	got := next(t, leaving, 2)
	require.IsType(t, &wire.SendFields{}, got[0].Body)
	require.IsType(t, &wire.ChannelsAdded{}, got[1].Body)
}
