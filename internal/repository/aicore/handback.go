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
func (a *Handler) noteUndecided() {
	if a.received != 0 || (!a.forAI && a.Call == nil && a.Refused == nil) {
		return
	}
	if a.From.Channel.IsZero() || !a.followsObject() || !a.Object.Runs {
		return
	}

	s := a.s
	s.undecided = append(s.undecided, a)
	a.received, a.listedAt = a.routine.Number, len(s.undecided)
	a.Object.undecided++
}

// decided takes the handler off that list, if it is there.
func (a *Handler) decided() {
	if a.listedAt == 0 {
		return
	}

	s, o, last := a.s, a.Object, len(a.s.undecided)-1
	s.undecided[last].listedAt = a.listedAt
	s.undecided[a.listedAt-1] = s.undecided[last]
	s.undecided = slices.Delete(s.undecided, last, last+1)
	a.listedAt = 0

	o.undecided--
	if o.undecided == 0 {
		o.finishHandBack()
	}
}

// HandBack calls answer when the object's calls and events so far are handled or returned. o may be nil.
func (o *Object) HandBack(answer func()) {
	if o == nil || o.undecided == 0 {
		answer()
		return
	}

	o.finishHandBack() // of an earlier time, for which the State has stopped waiting
	o.handBack = &handBack{answer: answer, timer: o.s.Timers.After(handBackPatience, o.finishHandBack)}
}

func (o *Object) finishHandBack() {
	h := o.handBack
	if h == nil {
		return
	}
	o.handBack = nil
	o.s.Timers.Stop(h.timer)

	slices.SortFunc(h.returns, func(a, b returned) int { return cmp.Compare(a.received, b.received) })
	for _, r := range h.returns {
		r.send()
	}
	h.answer()
}

// handsBack reports whether a hand-back has to include what the handler returns.
func (a *Handler) handsBack() bool { return a.received != 0 && a.Object.handBack != nil }

// inOrder calls send, which returns the handler's call or event, now or in its turn.
func (a *Handler) inOrder(send func()) {
	if !a.handsBack() {
		send()
		return
	}

	h := a.Object.handBack
	h.returns = append(h.returns, returned{a.received, send})
}

// lostObject reports whether the handler's object has left this process. If that has come back in the middle of a
// hand-back, the handler still has to follow the others.
func (a *Handler) lostObject() bool { return !a.Object.Runs || a.handsBack() }

// passOn returns the handler's event, if the object has another AI by now and nothing that the handler did has left.
// It reports whether it has.
func (a *Handler) passOn() bool {
	o := a.Object
	if !a.forAI || a.sent || !a.lostObject() || o.RanAtEnd || a.s.Scheduler.Closed.Load() {
		return false
	}

	a.returnEvent()
	a.dropStarts(&a.starts)
	a.leaveSessionWork()
	a.decided()
	return true
}

// overheard reports whether the handler is that of an event for the AI which this process has heard as a viewer, and
// the process has become the AI since. The last AI has handled that event, or it comes again.
func (a *Handler) overheard() bool {
	f := a.Field
	return f != nil && f.Kind == do.FieldEvent && f.Keywords.Has(fields.AIRecv) && !a.forAI && a.Object.Runs
}

// NoteCutOff is called when the process has lost the cluster. The events that it has by then are not returned any more,
// since another process may have handled later ones.
func (s *State) NoteCutOff() { s.cutOffAt = s.Scheduler.LastNumber() }

func (a *Handler) returnEvent() {
	if a.received != 0 && a.received <= a.s.cutOffAt {
		return
	}

	o, caller := a.Object, a.From.Channel
	event := fields.MapOf(fields.Pair{Number: a.Field.Number, Value: a.Arg})
	a.inOrder(func() { o.s.PassEvents(o, event, caller) })
}

// returnCall sends a refusal after which the State may ask the next AI. It waits behind no write of the object.
func (a *Handler) returnCall(reply wire.CallReply) {
	s, call := a.s, a.Call
	a.inOrder(func() { s.Writes.EmitReply(nil, call, reply, s.Absent(call.ID)) })
}

// ReturnUnbegun returns the calls and events whose handlers have not begun, when a process leaves its role. The
// repository must be closed next.
func (s *State) ReturnUnbegun() {
	all := slices.Clone(s.undecided)
	slices.SortFunc(all, func(a, b *Handler) int { return cmp.Compare(a.received, b.received) })

	for _, a := range all {
		switch {
		case a.begun || a.Object.RanAtEnd:
		case a.forAI:
			a.returnEvent()
		case a.Call != nil:
			a.returnCall(wire.CallReply{Context: a.Call.Context, DO: a.Call.ID, Field: a.Call.Field, Code: wire.CodeNoAI})
			a.replied = true
		default:
			a.refuse(&wire.Error{Code: wire.CodeNoAI})
		}
		a.decided()
	}
}

// announceHandBacks tells one State, or all, that this AI answers AskHandBack.
func (s *State) announceHandBacks(to do.Channel) {
	if !s.Shards.Answered() || (s.role.wanted() && !s.role.taken) {
		return
	}

	if s.ac.Keep && !s.role.wanted() && !s.leftHandBackOrder { // nothing else tells the States of its end
		s.leftHandBackOrder = true
		s.control(&wire.AddPostRemove{Key: s.channel, Message: wire.Message{
			To: []do.Channel{do.Control(do.RoleStateServer)}, From: s.channel, Body: &wire.HandsBack{Ended: true},
		}})
	}
	s.send(to, &wire.HandsBack{Turn: s.role.turn})
}

func (s *State) receiveAskHandBack(b *wire.AskHandBack) {
	s.Objects[b.DO].HandBack(func() {
		s.send(do.ObjectChannel(b.DO), &wire.HandedBack{DO: b.DO, Version: b.Version})
	})
}

// withoutKept leaves out the events of an update that the State keeps for the object's AI. Such an update is not
// addressed to this process, which only hears it because it watches the zone.
func (s *State) withoutKept(o *Object, m wire.Message, set fields.Map) fields.Map {
	if !o.Runs || slices.Contains(m.To, s.channel) {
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
