package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// clusterLink is an AI's end of its connection to the cluster: the channels that it serves, and what is to be sent.
type clusterLink struct {
	channel  do.Channel                   // the AI's own
	uberdogs map[do.ID]*repository.Object // that it serves, also by the ids of its names
	routes   map[do.ID]*route             // by UberDOG
	out      wire.Outbox
	ticks    tickSets
	local    []wire.Message // to channels that this repository serves itself (rule 2)
}

// Channel returns the AI's own channel.
func (l *clusterLink) Channel() do.Channel { return l.channel }

// expectedMost limits the room that one round leaves for the messages of the next.
const expectedMost = 4096

// TakeOutput returns the messages to send, in order; they are the caller's.
func (l *clusterLink) TakeOutput() []wire.Message {
	out := l.out.Messages
	l.out.Messages = make([]wire.Message, 0, min(len(out), expectedMost)) // the next round is likely to send as many
	l.ticks.close()
	return out
}

// send sends to one channel. The AI handles messages to itself, and to UberDOGs that it serves, after the present one. An
// event to such an UberDOG also reaches its other processes; a call is handled once (rule 171).
func (l *clusterLink) send(to do.Channel, b wire.Body) {
	dog := to.Kind == do.KindUberDOG && l.uberdogs[to.ID] != nil
	if to == l.channel || dog {
		l.local = append(l.local, wire.Message{To: []do.Channel{to}, From: l.channel, Body: b})
		if _, event := b.(*wire.SendFields); !dog || !event {
			return
		}
	}
	l.ticks.close()
	l.out.SendTo(to, l.channel, b)
}

func (l *clusterLink) control(b wire.Body) { l.send(do.Control(do.RoleDirector), b) }
