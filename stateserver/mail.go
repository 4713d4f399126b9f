package stateserver

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// mail keeps the calls and events of an object while it changes hands. That is so in three cases:
//
//   - Its AI is between two processes (roles.go).
//   - Its AI is fetching instances (passing.go).
//   - Its last AI may still return some that it was sent (handback.go).
//
// They stay with the object, so they follow it to any other AI. Values need not be kept, because entries have them.
type mail struct {
	state *State

	byID  map[do.ID][]keptMessage // in the order of their turns. No list is empty, and each object is in memory
	loads map[do.Channel]mailLoad // by recipient
	scale wire.Scale
}

// keptMessage is a call, a review or an event.
type keptMessage struct {
	to, from do.Channel
	body     wire.Body
	call     *call // nil: an event
	turn     keptTurn
}

func (k keptMessage) compareTurn(turn keptTurn) int { return cmp.Compare(k.turn, turn) }

type mailLoad struct{ count, weight int }

// Limits for each AI. Further calls are refused, and further events are lost.
const (
	maxKept       = 1 << 16
	maxKeptWeight = 32 << 20
)

func (ml *mail) full(to do.Channel) bool {
	load := ml.loads[to]
	return load.count >= maxKept || load.weight >= maxKeptWeight
}

// refuses reports whether a message about an object would have to be kept, and cannot be.
func (ml *mail) refuses(o *object, to do.Channel) bool { return ml.full(to) && ml.keeps(o, to) }

// mailFull is the text of a refusal because of these limits.
func mailFull() string {
	return fmt.Sprintf("too many messages are waiting for the next AI process: the limit is %d messages or %d bytes",
		maxKept, maxKeptWeight)
}

// keepsAny reports whether anything changes hands.
func (ml *mail) keepsAny() bool {
	s := ml.state
	return len(s.resting)+len(s.passes.byHeir)+len(s.handBacks.byID) > 0
}

// keeps reports whether the calls and events of an object have to wait before they go to its AI or its owner.
func (ml *mail) keeps(o *object, to do.Channel) bool {
	s := ml.state
	return s.resting[to] != nil || s.passes.byHeir[to] != nil || (to == o.ai && s.handBacks.byID[o.id] != nil)
}

// keep adds a new message behind the others of its object.
func (ml *mail) keep(o *object, k keptMessage) {
	k.turn = ml.state.kept.newTurn()
	ml.insert(o, k)
}

// keepReturned adds a message that an AI has returned, ahead of those that no AI has had yet.
func (ml *mail) keepReturned(o *object, k keptMessage) {
	k.turn = ml.state.kept.returnedTurn()
	ml.insert(o, k)
}

// insert adds a message at the place of its turn.
func (ml *mail) insert(o *object, k keptMessage) {
	list := ml.byID[o.id]
	at, _ := slices.BinarySearchFunc(list, k.turn, keptMessage.compareTurn)
	ml.byID[o.id] = slices.Insert(list, at, k)
	ml.count(&k, 1)

	m := wire.Message{To: []do.Channel{k.to}, From: k.from, Body: k.body}
	if k.call != nil {
		k.call.turn = k.turn
		m.Body = k.call.message().Body
		ml.state.note(o.id) // its image has the calls that were sent
	}
	ml.state.kept.add(k.turn, m)
}

// release undoes insert, except for the list of the object.
func (ml *mail) release(o *object, k *keptMessage) {
	ml.count(k, -1)
	ml.state.kept.remove(k.turn)
	if k.call != nil {
		k.call.turn = 0
		ml.state.note(o.id)
	}
}

// dropCall removes a call that has ended while it was kept.
func (ml *mail) dropCall(c *call) {
	list := ml.byID[c.object.id]
	at, _ := slices.BinarySearchFunc(list, c.turn, keptMessage.compareTurn)
	ml.release(c.object, &list[at])
	ml.setList(c.object, slices.Delete(list, at, at+1))
}

func (ml *mail) setList(o *object, list []keptMessage) {
	if len(list) == 0 {
		delete(ml.byID, o.id)
	} else {
		ml.byID[o.id] = list
	}
}

func (ml *mail) count(k *keptMessage, sign int) {
	load := ml.loads[k.to]
	load.count += sign
	load.weight += sign * ml.scale.Weigh(k.body)

	ml.loads[k.to] = load
	if load.count == 0 {
		delete(ml.loads, k.to)
	}
}

// take removes the messages of an object for one recipient, and returns them.
func (ml *mail) take(o *object, to do.Channel) []keptMessage {
	return ml.takeIf(o, func(k keptMessage) bool { return k.to == to })
}

func (ml *mail) takeIf(o *object, wanted func(keptMessage) bool) (taken []keptMessage) {
	rest := slices.DeleteFunc(ml.byID[o.id], func(k keptMessage) bool {
		if !wanted(k) {
			return false
		}

		ml.release(o, &k)
		taken = append(taken, k)
		return true
	})

	ml.setList(o, rest)
	return taken
}

func sendKept(list []keptMessage, out *wire.Outbox) {
	for _, k := range list {
		out.SendTo(k.to, k.from, k.body)
	}
}

// deliver sends the messages of an object to its AI, unless they still have to wait.
func (ml *mail) deliver(o *object, out *wire.Outbox) {
	if len(ml.byID) > 0 && !ml.keeps(o, o.ai) {
		sendKept(ml.take(o, o.ai), out)
	}
}

// deliverAll sends an AI all messages that no longer have to wait, in the order of their arrival.
func (ml *mail) deliverAll(ai do.Channel, out *wire.Outbox) {
	ml.deliverIf(ai, func(o *object, _ keptMessage) bool { return !ml.keeps(o, ai) }, out)
}

// deliverOfLeavers sends an AI that is leaving what other such AIs have sent. Otherwise each could wait for the other.
func (ml *mail) deliverOfLeavers(ai do.Channel, out *wire.Outbox) {
	s := ml.state
	ml.deliverIf(ai, func(o *object, k keptMessage) bool {
		return s.isLeaving(k.from) && s.handBacks.byID[o.id] == nil
	}, out)
}

func (ml *mail) deliverIf(ai do.Channel, due func(*object, keptMessage) bool, out *wire.Outbox) {
	if ml.loads[ai].count == 0 {
		return
	}

	var all []keptMessage
	for _, id := range sortedIDs(ml.byID) {
		o := ml.state.objects[id]
		all = append(all, ml.takeIf(o, func(k keptMessage) bool { return k.to == ai && due(o, k) })...)
	}
	slices.SortFunc(all, func(a, b keptMessage) int { return a.compareTurn(b.turn) })
	sendKept(all, out)
}

// redirect lets the messages of an object follow it to its new AI. Those for its owner stay where they are.
func (ml *mail) redirect(o *object, old do.Channel, out *wire.Outbox) {
	if len(ml.byID) == 0 {
		return
	}

	for _, k := range ml.take(o, old) {
		switch {
		case k.call != nil && k.call.owner:
		case o.ai.IsZero():
			ml.refuse(k, wire.CodeNoAI, out)
			continue
		case k.call != nil:
			k.to, k.call.ai, k.call.moved = o.ai, o.ai, false
		default:
			k.to = o.ai
		}
		ml.insert(o, k)
	}
}

func (ml *mail) refuse(k keptMessage, code wire.Code, out *wire.Outbox) {
	if calls := &ml.state.calls; k.call != nil && calls.open[k.call.key] == k.call {
		calls.end(k.call, code, out)
	}
}

// objectGone refuses what is kept for an object that has been removed.
func (ml *mail) objectGone(o *object, out *wire.Outbox) {
	for len(ml.byID[o.id]) > 0 {
		for _, k := range ml.take(o, ml.byID[o.id][0].to) {
			ml.refuse(k, wire.CodeGone, out)
		}
	}
}

// aiGone refuses what is kept for an AI that will not come back.
func (ml *mail) aiGone(ai do.Channel, out *wire.Outbox) {
	if ml.loads[ai].count == 0 {
		return
	}

	for _, id := range sortedIDs(ml.byID) {
		for _, k := range ml.take(ml.state.objects[id], ai) {
			ml.refuse(k, wire.CodeGone, out)
		}
	}
}

// keepEvents keeps the events of an update for the recipients that have to wait, and returns the other recipients.
// Those that wait get the values in a message without the events.
func (ml *mail) keepEvents(o *object, set fields.Map, to []do.Channel, from do.Channel, out *wire.Outbox) []do.Channel {
	if !slices.ContainsFunc(to, func(c do.Channel) bool { return ml.keeps(o, c) }) {
		return to
	}

	hasValue := func(n fields.Number) bool { return o.class.Field(n).HasValue() }
	events := set.Filter(func(n fields.Number) bool { return !hasValue(n) })
	if events.Len() == 0 {
		return to
	}

	var others []do.Channel
	for _, c := range to {
		switch {
		case !ml.keeps(o, c):
			others = append(others, c)
			continue
		case ml.full(c):
			ml.state.counters.Refused++
		default:
			ml.keep(o, keptMessage{to: c, from: from, body: &wire.SendFields{DO: o.id, Fields: events}})
		}

		if values := set.Filter(hasValue); values.Len() > 0 {
			out.SendTo(c, from, &wire.Update{DO: o.id, Version: o.version(), Fields: values, Serial: o.serial})
		}
	}
	return others
}

// goOnWith takes over the image of a message.
func (ml *mail) goOnWith(turn keptTurn, m *wire.Message) {
	o := ml.state.objects[m.Body.Facts().DO]
	k := keptMessage{to: m.To[0], from: m.From, body: m.Body, turn: turn}
	if _, isEvent := m.Body.(*wire.SendFields); !isEvent {
		k.call = ml.state.calls.goOnWith(o, m)
		k.body = k.call.question()
	}
	ml.insert(o, k)
}
