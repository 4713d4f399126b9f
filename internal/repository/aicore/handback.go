package aicore

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// A State sends a call or an event to the AI that the object has at that moment. If the object gets another AI before
// the handler has begun, or before its changes arrive and are refused, this side cannot run it: it is not told the
// object's values any more. So it returns the call or event, and the State sends that to the next AI.
//
// Meanwhile the State keeps the newer ones. It asks for a hand-back, and this side answers when each earlier handler is
// decided: it has ended, is to be returned, or has begun a wait, in which later ones may overtake it anyway. Handlers
// are not decided in the order of their arrival, so what they return is collected and sorted.

// handBackPatience is how long a hand-back waits for handlers. It is less than the State waits for the hand-back.
const handBackPatience = 4 * time.Second

// handBacks returns the calls and events of objects that have gone to another AI.
type handBacks struct {
	*env
	link   *clusterLink
	role   *role
	Writes *writes

	undecided []*Handler // in no order
	cutOffAt  uint64     // the number of the last handler when the cluster was last lost
	keeps     bool       // AIConfig.Keep
	leftOrder bool       // the director has the post-remove of announce
}

// handlerHandBack is what handBacks keeps in each handler.
type handlerHandBack struct {
	received uint64 // its first number, if it could be returned for the next AI; otherwise 0
	listedAt int    // its place in handBacks.undecided, from 1; 0: it is not there
}

// objectHandBack is what handBacks keeps in each object.
type objectHandBack struct {
	undecided int       // its handlers in handBacks.undecided
	handBack  *handBack // nil: its State is not waiting for one
}

// handBack is the answer that a State is waiting for.
type handBack struct {
	returns []returned
	answer  func()
	timer   *loop.Timer
}

type returned struct {
	received uint64
	send     func()
}

// noteUndecided is called with each new handler, and lists those that could be returned.
func (hb *handBacks) noteUndecided(a *Handler) {
	if a.received != 0 || (!a.forAI && a.Call == nil && a.Refused == nil) {
		return
	}
	if a.From.Channel.IsZero() || !a.followsObject() || !a.Object.Runs {
		return
	}

	hb.undecided = append(hb.undecided, a)
	a.received, a.listedAt = a.routine.Number, len(hb.undecided)
	a.Object.undecided++
}

// decided takes the handler off that list, if it is there.
func (hb *handBacks) decided(a *Handler) {
	if a.listedAt == 0 {
		return
	}

	o, last := a.Object, len(hb.undecided)-1
	hb.undecided[last].listedAt = a.listedAt
	hb.undecided[a.listedAt-1] = hb.undecided[last]
	hb.undecided = slices.Delete(hb.undecided, last, last+1)
	a.listedAt = 0

	o.undecided--
	if o.undecided == 0 {
		hb.finish(o)
	}
}

// begin calls answer when the object's calls and events so far are handled or returned. o may be nil.
func (hb *handBacks) begin(o *Object, answer func()) {
	if o == nil || o.undecided == 0 {
		answer()
		return
	}

	hb.finish(o) // of an earlier time, for which the State has stopped waiting
	o.handBack = &handBack{answer: answer, timer: hb.Timers.After(handBackPatience, func() { hb.finish(o) })}
}

func (hb *handBacks) finish(o *Object) {
	h := o.handBack
	if h == nil {
		return
	}
	o.handBack = nil
	hb.Timers.Stop(h.timer)

	slices.SortFunc(h.returns, func(a, b returned) int { return cmp.Compare(a.received, b.received) })
	for _, r := range h.returns {
		r.send()
	}
	h.answer()
}

// includes reports whether a hand-back has to include what the handler returns.
func (hb *handBacks) includes(a *Handler) bool { return a.received != 0 && a.Object.handBack != nil }

// inOrder calls send, which returns the handler's call or event, now or in its turn.
func (hb *handBacks) inOrder(a *Handler, send func()) {
	if !hb.includes(a) {
		send()
		return
	}

	h := a.Object.handBack
	h.returns = append(h.returns, returned{a.received, send})
}

// lostObject reports whether the handler's object has left this process. If that has come back in the middle of a
// hand-back, the handler still has to follow the others.
func (hb *handBacks) lostObject(a *Handler) bool { return !a.Object.Runs || hb.includes(a) }

// passOn returns the handler's event, if the object has another AI by now and nothing that the handler did has left.
// It reports whether it has.
func (hb *handBacks) passOn(a *Handler) bool {
	o := a.Object
	if !a.forAI || a.sent || !hb.lostObject(a) || o.RanAtEnd || hb.Scheduler.Closed.Load() {
		return false
	}

	hb.returnEvent(a)
	a.drop()
	hb.decided(a)
	return true
}

// overheard reports whether the handler is that of an event for the AI which this process has heard as a viewer, and
// the process has become the AI since. The last AI has handled that event, or it comes again.
func (hb *handBacks) overheard(a *Handler) bool {
	f := a.Field
	return f != nil && f.Kind == do.FieldEvent && f.Keywords.Has(fields.AIRecv) && !a.forAI && a.Object.Runs
}

// noteCutOff is called when the process has lost the cluster. The events that it has by then are not returned any more,
// since another process may have handled later ones.
func (hb *handBacks) noteCutOff() { hb.cutOffAt = hb.Scheduler.LastNumber() }

func (hb *handBacks) returnEvent(a *Handler) {
	if a.received != 0 && a.received <= hb.cutOffAt {
		return
	}

	o, caller := a.Object, a.From.Channel
	event := fields.MapOf(fields.Pair{Number: a.Field.Number, Value: a.Arg})
	hb.inOrder(a, func() { hb.link.PassEvents(o, event, caller) })
}

// returnCall sends a refusal after which the State may ask the next AI. It waits behind no write of the object.
func (hb *handBacks) returnCall(a *Handler, reply wire.CallReply) {
	call := a.Call
	hb.inOrder(a, func() { hb.Writes.EmitReply(nil, call, reply, hb.Writes.absent(call.ID)) })
}

// returnUnbegun returns the calls and events whose handlers have not begun, when a process leaves its role. The
// repository must be closed next.
func (hb *handBacks) returnUnbegun() {
	all := slices.Clone(hb.undecided)
	slices.SortFunc(all, func(a, b *Handler) int { return cmp.Compare(a.received, b.received) })

	for _, a := range all {
		switch {
		case a.begun || a.Object.RanAtEnd:
		case a.forAI:
			hb.returnEvent(a)
		case a.Call != nil:
			hb.returnCall(a, wire.CallReply{
				Context: a.Call.Context, DO: a.Call.ID, Field: a.Call.Field, Code: wire.CodeNoAI,
			})
			a.replied = true
		default:
			a.refuse(&wire.Error{Code: wire.CodeNoAI})
		}
		hb.decided(a)
	}
}

// announce tells one State, or all, that this AI answers AskHandBack.
func (hb *handBacks) announce(to do.Channel) {
	if !hb.link.Shards.Answered() || (hb.role.wanted() && !hb.role.taken) {
		return
	}

	if hb.keeps && !hb.role.wanted() && !hb.leftOrder { // nothing else tells the States of its end
		hb.leftOrder = true
		hb.link.control(&wire.AddPostRemove{Key: hb.link.channel, Message: wire.Message{
			To: []do.Channel{do.Control(do.RoleStateServer)}, From: hb.link.channel, Body: &wire.HandsBack{Ended: true},
		}})
	}
	hb.link.send(to, &wire.HandsBack{Turn: hb.role.turn})
}

func (hb *handBacks) receiveAsk(b *wire.AskHandBack) {
	hb.begin(hb.Objects[b.DO], func() {
		hb.link.send(do.ObjectChannel(b.DO), &wire.HandedBack{DO: b.DO, Version: b.Version})
	})
}

// withoutKept leaves out the events of an update that the State keeps for the object's AI. Such an update is not
// addressed to this process, which only hears it because it watches the zone.
func (hb *handBacks) withoutKept(o *Object, m wire.Message, set fields.Map) fields.Map {
	if !o.Runs || slices.Contains(m.To, hb.link.channel) {
		return set
	}

	isKept := func(n fields.Number) bool {
		f := o.Class.Field(n)
		return f != nil && f.Kind == do.FieldEvent && f.Keywords.Has(fields.AIRecv)
	}
	for it := set.Iter(); it.Next(); {
		if isKept(it.Number()) {
			return set.Filter(func(n fields.Number) bool { return !isKept(n) })
		}
	}
	return set
}
