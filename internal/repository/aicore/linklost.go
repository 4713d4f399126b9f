package aicore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// clusterLink is an AI's end of its connection to the cluster: the channels that it serves, and what is to be sent.
type clusterLink struct {
	channel  do.Channel        // the AI's own
	uberdogs map[do.ID]*Object // that it serves, also by the ids of its names
	routes   map[do.ID]*route  // by UberDOG
	Shards   Shards
	failure  error      // why the AI cannot continue; nil: it can
	Phase    wire.Phase // of the running part of a spread tick, if agents are to gather its output
	out      wire.Outbox
	ticks    tickSets
	steps    roundSteps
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

var errLinkLost = fmt.Errorf("repository: %w", &wire.Error{Code: wire.CodeLinkLost})

// ownerChanged handles that a process has ended, or that partitions have a new owner. Messages to and from the old owner are
// lost: requests to it fail, objects of its partitions are in doubt until the new owner has said what it has, and watched
// zones are opened again.
func (s *State) ownerChanged(b *wire.LinkLost) {
	if b.Dead && s.isWhole(b) {
		// The next daemon may have the world of this one: the objects are in doubt until it has said so.
		ended := *b
		ended.Dead, b = false, &ended
	}
	s.lane.bookAll()
	lost := func(w *Write) bool { return lostWith(w, b) }
	if !b.Dead {
		s.reloads.doubtLinks(b)
	}
	s.reloads.doubtOtherStates(b, lost)
	s.inherited.linkLost(b)
	s.reloads.withdraw(lost)
	s.Writes.Lose(errLinkLost, lost, func(w *Asker) bool { return b.Ends(w.To) })
	if len(b.Hosts) == 0 {
		return
	}
	s.StateLosses++
	s.Shards.Forget(b)
	s.askShards()
	if b.Holds(s.role.ai.ID) {
		s.role.claim()
	}
	s.lastWrites.linkLost(b)
	s.takeovers.lose()
	if b.Dead {
		s.reloads.endDead(b)
	}
	s.reloads.askHeld()
	s.reloads.ask(true)
	s.view.reopen()
}

// isWhole reports whether all partitions had the same end: that of the only daemon.
func (s *State) isWhole(b *wire.LinkLost) bool {
	for p := range s.partitions + 1 { // there is partition 0, too
		if !b.Holds(do.NewID(do.Partition(p), 0, 0)) {
			return false
		}
	}
	return s.partitions > 0
}

// lostWith reports whether the write, or its answer, was lost with a link.
func lostWith(w *Write, b *wire.LinkLost) bool {
	o := w.Lead()
	return o != nil && b.Ends(o.Channel())
}

// everything is the loss of the links to all States.
func everything() *wire.LinkLost {
	return &wire.LinkLost{Hosts: []do.Range{{
		Lo: do.PartitionRange(do.KindObject, 0).Lo, Hi: do.PartitionRange(do.KindObject, 1<<16-1).Hi,
	}}}
}

// cutOff handles the loss of all links.
func (s *State) cutOff() {
	s.restorer.doubts = s.restorer.doubts || s.Writes.Awaited()
	s.ownerChanged(everything())
	s.Writes.LoseAll(errLinkLost)
}

// Away says that the link to the cluster is lost for now. Open requests fail. Objects stay, and their handlers wait. Output
// until Rejoin is to be dropped.
func (s *State) Away(now int64) {
	s.Advance(now)
	s.earlyMessages, s.reloads.away = nil, true // Rejoin will ask for the present state
	s.arrivals.forget()
	s.handBacks.noteCutOff()
	s.Shards.Doubt()
	s.cutOff()
	s.Scheduler.Drain()
	s.TakeOutput()
	s.local = nil
}

// Rejoin says that there is a link again, to a director that does not know this AI. Objects that States still have continue,
// and the others end.
func (s *State) Rejoin(now int64) {
	s.Advance(now)
	s.TakeOutput()
	s.reloads.away = false
	if !s.role.rejoin() {
		s.rejoined()
	}
}

// rejoined takes the place of this AI in the cluster again.
func (s *State) rejoined() {
	s.schemas.joined, s.schemas.asksFirst = false, s.ready
	s.restorer.need = s.restorer.need || !s.runsAny()
	channels := []do.Channel{s.channel}
	for _, id := range slices.SortedFunc(maps.Keys(s.uberdogs), do.ID.Compare) {
		channels = append(channels, do.UberDOG(id))
	}
	s.enterCluster(channels)
	s.courier.Join()
	for _, c := range channels[1:] {
		s.role.serve(c.ID)
	}
	s.view.unsubscribed = true // the new director does not know them
	s.cutOff()
	s.view.unsubscribed = false
	s.Scheduler.Drain()
	s.settleLocal()
}

// runsAny reports whether this AI runs an object.
func (s *State) runsAny() bool {
	for _, o := range s.Objects {
		if o.Runs && !o.UberDOG {
			return true
		}
	}
	return false
}
