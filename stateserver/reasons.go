package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A zone knows why it is awake, and the AI of its parent is told which zones are held. A hold adds its reason at once.
// Each search of autoDeletes then replaces the reasons by the holds that still last, and the holders that it has found.
// None of this is in an image: a successor learns it again within one search.

// holdEnds says, for each bit of wire.WakeReasons, when the last hold with that reason ends.
type holdEnds [8]int64

func (h *holdEnds) extend(why wire.WakeReasons, until int64) {
	for bit := range h {
		if why&(1<<bit) != 0 {
			h[bit] = until
		}
	}
}

// lasting returns the reasons of the holds that have not ended.
func (h *holdEnds) lasting(now int64) (why wire.WakeReasons) {
	for bit, until := range h {
		if until > now {
			why |= 1 << bit
		}
	}
	return why
}

// heldAt is why.Held without the holds that have ended since the last search.
func (z *zone) heldAt(now int64) bool {
	return z.holds.lasting(now).Held() || z.why&(wire.ForPlayer|wire.ForKeyword) != 0
}

// reasonOf returns the reason of a hold. Agents give none, and neither does a game for its own.
func reasonOf(b *wire.HoldZones) wire.WakeReasons {
	switch {
	case b.Why != 0:
		return b.Why
	case b.Ahead:
		return wire.ForInterest
	}
	return wire.ForGame
}

// holdFor wakes a zone, and keeps it awake for a moment.
func (p *paging) holdFor(at do.Location, why wire.WakeReasons, out *wire.Outbox) *zone {
	z := p.wake(at, out)
	z.heldUntil = p.now + 2*wire.HoldEvery
	z.holds.extend(why, z.heldUntil)
	p.setReasons(z, z.why|why, out)
	return z
}

// searched takes the holders that a search has found in a zone.
func (p *paging) searched(z *zone, found wire.WakeReasons, out *wire.Outbox) {
	why := found | z.holds.lasting(p.now)
	if !why.Held() {
		why |= z.why & wire.ForWalker // a walker does not repeat its hold
	}
	p.setReasons(z, why, out)
}

// setReasons replaces the reasons of a zone, and tells the parent's AI if that changes whether the zone is held.
func (p *paging) setReasons(z *zone, why wire.WakeReasons, out *wire.Outbox) {
	changed := z.why.Held() != why.Held()
	z.why = why
	if !changed {
		return
	}

	if process, ok := p.askers[z.At.Parent]; ok {
		news := &wire.HeldZones{Parent: z.At.Parent, Zones: []do.Zone{z.At.Zone}, Held: why.Held()}
		out.SendTo(process, do.ObjectChannel(z.At.Parent), news)
	}
}

// askHeld handles AskHeldZones.
func (p *paging) askHeld(from do.Channel, b *wire.AskHeldZones, out *wire.Outbox) {
	o := p.paged(b.Parent)
	if o == nil || o.ai != from || (p.askers[o.id] == b.Process && !b.All) {
		return
	}
	p.askers[o.id] = b.Process

	answer := &wire.HeldZones{Parent: o.id, Held: true, All: true}
	for _, z := range p.below(o.id) {
		if z.why.Held() {
			answer.Zones = append(answer.Zones, z.At.Zone)
		}
	}
	out.SendTo(b.Process, o.channel(), answer)
}

// WakeReasons, for otpd's own packages, returns why a zone of a paged parent of this State is awake. A reason stays for
// up to 7 s after its end.
func (s *State) WakeReasons(at do.Location) wire.WakeReasons {
	if z := s.paging.find(at); z != nil {
		return z.why
	}
	return 0
}

// owners finds out whether the sessions that own objects still exist. An object keeps its owner when that session ends,
// as a vehicle does whose driver logs out, and nobody tells its State. Only zones without an interest are searched, so
// few sessions are asked.
type owners struct {
	*env

	bySession map[do.Channel]*ownerRecord
	byContext map[uint32]*ownerRecord
	toAsk     []do.Channel
	nextPrune int64
}

// ownerRecord is a session that a search has met.
type ownerRecord struct {
	metAt, askedAt int64
	context        uint32 // of the last question
	missed         int    // how many questions in a row have found no such session
}

const (
	// askOwnerEvery is the least time between two questions to a session, and before the first one. It is halved
	// after one has found no session.
	askOwnerEvery = int64(8 * time.Second)
	// maxMissed is after how many of them a session counts as ended. Nobody answers for it while its agent is replaced.
	maxMissed = 3
	// ownerKept is how long a session is remembered that no search meets.
	ownerKept = int64(time.Minute)
)

// plays reports whether an owner is a session that is not known to have ended.
func (ow *owners) plays(owner do.Channel) bool {
	if owner.Kind != do.KindSession {
		return false
	}

	r := ow.bySession[owner]
	if r == nil {
		r = &ownerRecord{askedAt: ow.now}
		ow.bySession[owner] = r
	}

	r.metAt = ow.now

	pause := askOwnerEvery
	if r.missed > 0 {
		pause /= 2
	}
	if ow.now-r.askedAt >= pause {
		r.askedAt = ow.now
		ow.toAsk = append(ow.toAsk, owner)
	}
	return r.missed < maxMissed
}

// ask sends the questions that are due, and forgets old sessions.
func (ow *owners) ask(out *wire.Outbox) {
	slices.SortFunc(ow.toAsk, func(a, b do.Channel) int { return a.ID.Compare(b.ID) })
	for _, session := range ow.toAsk {
		r := ow.bySession[session]
		delete(ow.byContext, r.context)
		r.context = ow.newContext()
		ow.byContext[r.context] = r
		out.SendTo(session, ow.self, &wire.GetNetworkAddress{Context: r.context})
	}
	ow.toAsk = nil

	if ow.now >= ow.nextPrune {
		ow.nextPrune = ow.now + ownerKept
		maps.DeleteFunc(ow.bySession, func(_ do.Channel, r *ownerRecord) bool { return ow.now-r.metAt > ownerKept })
		maps.DeleteFunc(ow.byContext, func(_ uint32, r *ownerRecord) bool { return ow.now-r.metAt > ownerKept })
	}
}

// answered takes the answer to a question.
func (ow *owners) answered(context uint32, gone bool) {
	r := ow.byContext[context]
	delete(ow.byContext, context)

	switch {
	case r == nil:
	case gone:
		r.missed++
	default:
		r.missed = 0
	}
}

// reasons returns why an object holds the zone that it is in, if it does.
func (ow *owners) reasons(o *object) (why wire.WakeReasons) {
	if ow.plays(o.owner()) {
		why |= wire.ForPlayer
	}
	if o.staysAwake() {
		why |= wire.ForKeyword
	}
	return why
}
