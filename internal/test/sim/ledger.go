package sim

import (
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/uberdog/sessions"
	"github.com/otpd/otpd/wire"
)

// ledger counts the requests that reached a role that must answer, and the answers. At the end both are equal for each asker
// and context.
type ledger struct {
	w     *world
	open  map[question]int
	order []question
	owes  map[question][]*participant // that were asked since all had answered: all latest values have the same context
}

// question identifies a request.
type question struct {
	asker   do.Channel
	context uint32
}

// book adds n to the open questions.
func (l *ledger) book(asker do.Channel, context uint32, n int) {
	if context == 0 || asker.IsZero() {
		return
	}
	if l.open == nil {
		l.open = map[question]int{}
	}
	q := question{asker, context}
	if _, ok := l.open[q]; !ok {
		l.order = append(l.order, q)
	}
	l.open[q] += n
}

// arrived notes a request that reached the role that its channel names.
func (l *ledger) arrived(to *participant, m wire.Message) {
	l.w.observeArrived(to, m)
	for _, set := range setsOf(m) {
		l.arrived(to, set)
	}
	if to.member == nil || !l.w.responsible(to, m) {
		return
	}
	asker := m.From
	if b, ok := m.Body.(*wire.Call); ok {
		asker = b.Caller
	}
	if context := m.Body.Facts().Asked(); context != 0 {
		l.asked(to, asker, context)
	}

	if b, ok := m.Body.(*wire.TakeSessions); ok && l.w.hasHeirs() { // the wills of a dead sender take its place
		q := question{asker, b.Context}
		i := slices.IndexFunc(l.w.everyAgent, func(a *agent) bool { return a.id == asker.ID })
		l.owes[q] = append(l.owes[q], l.w.everyAgent[i].participant)
	}
}

// asked notes the participant that must answer.
func (l *ledger) asked(to *participant, asker do.Channel, context uint32) {
	if l.owes == nil {
		l.owes = map[question][]*participant{}
	}
	q := question{asker, context}
	settled, repeated := l.open[q] == 0, slices.Contains(l.owes[q], to)
	l.book(asker, context, 1)
	if settled {
		l.owes[q] = nil
	}
	if settled || !repeated {
		l.owes[q] = append(l.owes[q], to)
	}
}

// responsible reports whether a participant is where a request of this kind is answered.
func (w *world) responsible(to *participant, m wire.Message) bool {
	switch m.Body.(type) {
	case *wire.Call: // what the State passes on, it answers
		return m.To[0].Kind != do.KindAI && m.To[0].Kind != do.KindSession
	case *wire.TakeRole:
		return false // it is answered when its turn comes, which may be never
	}
	return true
}

// sent notes an answer.
func (l *ledger) sent(m wire.Message) { l.answers(m, -1) }

// answers adds n to the open questions of which m is the answer.
func (l *ledger) answers(m wire.Message, n int) {
	takeRole := new(wire.TakeRole).Type()
	switch b := m.Body.(type) {
	case *wire.DBTransact: // the database role passes it on, and owes no answer
		if m.To[0].Kind == do.KindObject && l.open[question{m.From, b.Context}] > 0 {
			l.book(m.From, b.Context, n)
		}
		return
	case *wire.StateDone: // from each State
		l.book(m.To[0], b.Context, n)
		return
	case *wire.DoneEach:
		for _, set := range b.Sets {
			l.book(m.To[0], set.Context, n)
		}
	case *wire.Done:
		if b.Of == takeRole || b.Of == new(wire.TakeSessions).Type() { // the latter confirms an answer
			return
		}
	case *wire.Failed:
		if b.Of == takeRole {
			return
		}
	}
	if f := m.Body.Facts(); f.Kind == wire.Answer && len(m.To) == 1 {
		l.book(m.To[0], f.Context, n)
	}
}

// check reports the questions that were not answered exactly once. Participants that died owe no answer.
func (l *ledger) check() {
	for _, q := range l.order {
		if n := l.open[q]; n < 0 || n > 0 && !slices.ContainsFunc(l.owes[q], func(p *participant) bool { return p.gone }) {
			l.w.problem("request %d of %s has %s", q.context, l.name(q.asker), many(n))
		}
	}
}

func many(n int) string {
	if n > 0 {
		return fmt.Sprint(n, " answers too few")
	}
	return fmt.Sprint(-n, " answers too many")
}

func (l *ledger) name(c do.Channel) string {
	p := wire.Printer{Names: l.w.trace.names}
	return p.Channel(c)
}

// situations finds the situations that are counted.
type situations struct {
	w        *world
	openings []asking
	present  map[do.ID]presence
}

// presence is since when an object has been where it is, in the parent's list.
type presence struct {
	at    do.Location
	since int64
}

// asking is an opening whose answer is under way.
type asking struct {
	question
	parent do.ID
	zones  []do.Zone
}

// cleared notes that a parent tells its children elsewhere, on their channel, that they are to go: they are on its list no more.
func (s *situations) cleared(to do.Channel, goes func(do.Location) bool) {
	maps.DeleteFunc(s.present, func(_ do.ID, p presence) bool {
		return to == do.Children(p.at.Parent) && goes(p.at)
	})
}

func (s *situations) covers(l do.Location) bool {
	return slices.ContainsFunc(s.openings, func(a asking) bool {
		return a.parent == l.Parent && slices.Contains(a.zones, l.Zone)
	})
}

// observeSent passes every message that is sent to the oracles.
func (w *world) observeSent(from *participant, m wire.Message) {
	s := &w.watch
	for _, set := range setsOf(m) {
		w.count.TickSets++
		w.observeSent(from, set)
	}
	w.observeBypass(from, m)
	w.watch.observeMove(from, m)
	w.told.observe(m)
	w.tellings.observe(from, m)
	w.departed.observe(w.now, m)
	w.trades.observe(m)
	w.crashInCommit(from, m)
	w.observePost(m)
	w.observeEarly(m)
	w.observeDungeons(m)
	w.leaks.observe(m)
	w.doors.observe(from, m)
	w.tool.toldTool(from, m)
	switch b := m.Body.(type) {
	case *wire.Update:
		w.saidTo(from, m, b)
	case *wire.GetZonesObjects:
		s.openings = append(s.openings, asking{question{m.From, b.Context}, b.Parent, b.Zones})
	case *wire.ZonesObjects:
		if b.Last {
			s.openings = slices.DeleteFunc(s.openings, func(a asking) bool { return a.question == question{m.To[0], b.Context} })
		}
	case *wire.EnterLocation:
		s.present[b.Entry.DO] = presence{b.Entry.Location, w.now}
	case *wire.Deleted:
		delete(s.present, b.DO)
	case *wire.DeleteChildren:
		s.cleared(m.To[0], func(do.Location) bool { return true })
	case *wire.DeleteZones:
		s.cleared(m.To[0], func(l do.Location) bool { return slices.Contains(b.Zones, l.Zone) })
	case *wire.ChangingLocation:
		delete(s.present, b.DO)
		if s.covers(b.Old) || s.covers(b.New) {
			w.count.MovesInOpening++
		}
		if old, to := b.Old.Parent, b.New.Parent; !old.IsZero() && !to.IsZero() && old.Partition() != to.Partition() {
			w.count.CrossPartitionMoves++
		}
	case *wire.SetFields:
		w.forwarded(from, m.From, b.DO, b.Fields, b.Latest)
	case *wire.SendFields:
		if b.DO != sessions.ID() { // the agent speaks for itself there
			w.forwarded(from, m.From, b.DO, b.Fields, false)
		}
	case *wire.SetOwner:
		if w.watch.ownerBusy(b.DO) {
			w.count.OwnerChangesInFlight++
		}
	case *wire.SetAI:
		if w.watch.aiBusy(b.DO) {
			w.count.AIChangesInFlight++
		}
	}
}

// aiBusy reports whether an AI that runs the object has a write of it under way.
func (s *situations) aiBusy(id do.ID) bool {
	writes := func(v repository.ObjectView) bool { return v.ID == id && v.AI && v.Pending }
	return slices.ContainsFunc(s.w.ais, func(a *process) bool { return a != nil && slices.ContainsFunc(a.ai.View(), writes) })
}

// ownerBusy reports whether a client that owns the object has a write of it under way.
func (s *situations) ownerBusy(id do.ID) bool {
	writes := func(v repository.ObjectView) bool { return v.ID == id && v.Owned && v.Pending }
	return slices.ContainsFunc(s.w.clients, func(c *player) bool { return c.client != nil && slices.ContainsFunc(c.client.View(), writes) })
}
