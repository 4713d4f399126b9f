package clientagent

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// What a player has sent is handled before the player leaves. So when a session ends, its client is cut off at once,
// but its objects stay until its open requests are answered. Sets, events and inputs get no answer from their handlers,
// so the agent sends a barrier after them, which does. docs/development/consistency.md has the steps.

const (
	// logoutWait is how long the objects of an ended session wait for those answers.
	logoutWait = int64(5 * time.Second)
	// receiversKept is for how long a session at least remembers to whom it has sent a set or an event.
	receiversKept = int64(30 * time.Second)
)

// receivers has the objects and UberDOGs to which a session has lately sent a set or an event.
type receivers struct {
	recent, older map[do.Channel]struct{}
	agedAt        int64 // when recent was begun
}

func (r *receivers) add(to do.Channel, now int64) {
	if r.recent == nil {
		r.recent = make(map[do.Channel]struct{})
		r.agedAt = now
	}
	r.recent[to] = struct{}{}
}

// sweep forgets the older receivers.
func (r *receivers) sweep(now int64) {
	if now-r.agedAt >= receiversKept {
		*r = receivers{older: r.recent, agedAt: now}
	}
}

// busyWith returns the objects and UberDOGs that may still be handling something of the session, in a fixed order.
func (t *session) busyWith() []do.Channel {
	all := slices.AppendSeq(slices.Collect(maps.Keys(t.receivers.recent)), maps.Keys(t.receivers.older))
	for i := range t.asked {
		if q := &t.asked[i]; q.isOpen() {
			all = append(all, q.to)
		}
	}
	for _, o := range t.owned {
		if len(o.owner.in) > 0 { // it has been sent inputs or latest values
			all = append(all, do.ObjectChannel(o.id))
		}
	}

	slices.SortFunc(all, func(a, b do.Channel) int { return a.ID.Compare(b.ID) })
	return slices.Compact(all)
}

// isOpen reports whether the cluster has yet to answer a request of the client.
func (q *request) isOpen() bool { return q.kind != requestCurrent && !q.hasReply() }

// logout is a session that has ended, and whose objects are still there.
type logout struct {
	session *session
	inputs  []wire.Message        // see lastInputs
	open    map[uint32]do.Channel // the receivers of the requests and barriers without an answer, by their contexts
	until   int64
}

// logouts has the sessions that wait for their last answers. The agent still listens to their channels.
type logouts struct {
	*env
	requests  *requests
	deletions *deletions

	byID  map[do.ID]*logout
	queue []*logout // ascending by time. Those that are not in byID are over
}

// begin sends the barriers of a session that is about to be forgotten, and reports whether its objects have to wait.
func (ls *logouts) begin(t *session) bool {
	inputs := t.lastInputs()
	if len(t.objects)+len(t.postRemoves)+len(inputs) == 0 {
		return false
	}
	busy := t.busyWith()
	if len(busy) == 0 {
		return false
	}

	for _, o := range t.owned { // a barrier could overtake inputs that have gone straight to the AI
		ls.requests.repeatInput(t, o, o.route)
	}
	for _, to := range busy {
		context := t.ask(request{kind: requestBarrier, to: to})
		if to.Kind == do.KindUberDOG {
			ls.out.SendTo(to, t.channel, wire.BarrierCall(context, t.channel, to.ID))
		} else {
			ls.out.SendTo(to, t.channel, wire.BarrierSet(context, to.ID))
		}
	}

	l := &logout{session: t, inputs: inputs, open: make(map[uint32]do.Channel), until: ls.now + logoutWait}
	for i := range t.asked {
		if q := &t.asked[i]; q.isOpen() {
			l.open[q.context] = q.to
		}
	}

	ls.need(t.channel)
	ls.byID[t.id] = l
	ls.queue = append(ls.queue, l)
	ls.announce(t)
	t.spareNextLives()
	return true
}

// announce tells the game of a session's end, and the director what is left to do if this agent dies.
func (ls *logouts) announce(t *session) {
	hooked := t.hooked && !ls.hooks.to.IsZero()
	if hooked {
		ls.hooks.tell(t, ls.hooks.end, ended(t, t.closing.reason, t.closing.text))
		t.hooked, t.hookBefore = false, nil
	}

	switch {
	case t.failsOver(): // no heir may adopt the session, but one has to end it
		ls.control(&wire.AddPostRemove{Key: t.channel, Message: t.writeWill()})
	case hooked:
		t.mirrorPostRemoves()
	}
}

// spareNextLives has the objects that the session owns deleted only if it still does. Somebody else may remove them
// while they wait, and activate them for another session.
func (t *session) spareNextLives() {
	owned := make(map[do.ID]bool, len(t.owned))
	for _, o := range t.owned {
		owned[o.id] = true
	}

	t.objects = slices.DeleteFunc(t.objects, func(id do.ID) bool {
		if owned[id] {
			t.deleted = append(t.deleted, id)
		}
		return owned[id]
	})
}

// addressed returns the first logout in to, or nil.
func (ls *logouts) addressed(to []do.Channel) *logout {
	for _, c := range to {
		if l := ls.byID[c.ID]; l != nil && c.Kind == do.KindSession {
			return l
		}
	}
	return nil
}

// takeAnswer reports whether a message is an answer for a session that waits.
func (ls *logouts) takeAnswer(m *wire.Message) bool {
	switch m.Body.(type) {
	case *wire.Done, *wire.Failed, *wire.CallReply:
	default:
		return false
	}
	l := ls.addressed(m.To)
	if l == nil {
		return false
	}

	delete(l.open, m.Body.Facts().Context)
	if len(l.open) == 0 {
		ls.finish(l)
	}
	return true
}

// linkLost stops waiting for the answers of a lost process.
func (ls *logouts) linkLost(b *wire.LinkLost) {
	for _, l := range ls.queue {
		if ls.byID[l.session.id] != l {
			continue
		}

		maps.DeleteFunc(l.open, func(_ uint32, to do.Channel) bool { return b.Ends(to) })
		if len(l.open) == 0 {
			ls.finish(l)
		}
	}
}

// expire ends the waits that last until now at most.
func (ls *logouts) expire(now int64) {
	for len(ls.queue) > 0 {
		l := ls.queue[0]
		waits := ls.byID[l.session.id] == l
		if waits && l.until > now {
			return
		}

		ls.queue[0] = nil
		ls.queue = ls.queue[1:]
		if waits {
			ls.finish(l)
		}
	}
}

// finish does what State.end has left undone.
func (ls *logouts) finish(l *logout) {
	t := l.session
	delete(ls.byID, t.id)
	ls.unlisten(t.channel)

	ls.sendAll(l.inputs)
	ls.deletions.deleteAll(t)
	ls.sendAll(t.postRemoves)
	ls.control(&wire.ClearPostRemoves{Key: t.channel})
	ls.deletions.keep(t)
}

func (e *env) sendAll(messages []wire.Message) {
	for _, m := range messages {
		e.out.Send(m.To, m.From, m.Body)
	}
}

// EndLogouts removes the objects of ended sessions without waiting any longer, because the agent stops.
func (s *State) EndLogouts(out *wire.Outbox) {
	s.out = out
	s.logouts.expire(s.now + logoutWait)
	s.out = nil
}
