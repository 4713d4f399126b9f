package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// Steps come from an object's AI, so they are in no order with what its State says. The agent may drop any of them,
// because the State publishes the newest one soon. "The bypass" in docs/development/consistency.md has the rules.

// objectSteps is what the agent knows of an object's steps.
type objectSteps struct {
	// Between these values of its version's N, the object has neither moved nor had a latest field set by its State.
	quietFrom, quietTo uint32

	shown uint16 // counts the steps that were shown
	field uint8  // the index of their field in object.latest plus one; 0: none was shown
}

// noteUpdate is called before the object takes the version of an update.
func (o *object) noteUpdate(u *wire.Update) {
	if (u.Latest || u.Serial != 0) && !serials.Told(u) {
		return
	}

	if o.steps.quietTo != o.version.N {
		o.steps.quietFrom = o.version.N
	}
	o.steps.quietTo = u.Version.N
}

// isAt reports whether the object has the version that a step builds on, or differs from that only in other fields.
func (o *object) isAt(v do.Version) bool {
	if v.Inc != o.version.Inc || v.N > o.version.N {
		return false
	}
	return v.N == o.version.N || (o.steps.quietTo == o.version.N && v.N >= o.steps.quietFrom)
}

// showSteps passes on the steps of an AI.
func (s *State) showSteps(m *wire.Message, b *wire.Steps) {
	for i := range b.Steps {
		step := &b.Steps[i]
		if o := s.objects.byID[step.DO]; o != nil && o.class != nil && o.isAt(step.Version) && !s.mayBeHidden(o) {
			s.fanout.showStep(o, step)
		}
	}

	if b.Phase.Part <= b.Phase.Parts {
		s.tickEnd(bypass.TickEnd(m.To, b.Phase))
	}
}

// mayBeHidden reports whether an object or an ancestor has a hidden field, as far as the agent can tell. A step could
// overtake the update that sets it. The State ends such a loan, but the AI may not have heard of that yet.
func (s *State) mayBeHidden(o *object) bool {
	if !s.schema.hides {
		return false
	}

	parent := s.zones.byParent[o.location.Parent]
	if parent == nil || o.class.Marks().Has(fields.Hidden) {
		return true
	}

	for r := range parent.upward() {
		switch {
		case !r.known:
			return true
		case r.class == nil:
			return r.hidden || !r.parent.IsWellKnown()
		case s.schema.current.ByNumber(r.class.Number()).Marks().Has(fields.Hidden): // r may have an older schema
			return true
		}
	}
	return false
}

func (fo *fanout) showStep(o *object, step *wire.Step) {
	f, value := fieldset.Lone(o.class, step.Fields)
	if f == nil || withholds(f, fields.Views|fields.Closed) || o.crowded(f.Number) {
		return
	}

	var leftOut *session
	if o.owner != nil && o.owner.awaited {
		leftOut = o.owner.t
	}

	fo.stats.Updates++
	o.expireSlowTick(fo.now)
	fo.scheduleLatest(o, f, step.Serial, value, leftOut)
	o.steps.shown++
	o.steps.field = uint8(o.latestIndex(f.Number) + 1)
}

// storedSteps handles steps that their State has stored. Clients have been sent nearly all of them.
func (fo *fanout) storedSteps(m *wire.Message, b *wire.Steps) {
	for i := range b.Steps {
		step := &b.Steps[i]
		o := fo.objects.byID[step.DO]
		switch {
		case o == nil, step.Version.Compare(o.version) <= 0:
		case len(o.viewers) == 0 && (o.owner == nil || step.Owner == 0): // it is meant for other agents
		case o.hasShown(step.Serial):
			o.version = step.Version
			o.notePosition(step.Fields)
		default:
			fo.update(&wire.Message{To: m.To[:1], From: m.From}, new(bypass.Update(step)))
			o.steps.shown++
		}
	}
}

// hasShown reports whether clients were sent the step with a serial, or a later one.
func (o *object) hasShown(serial uint16) bool {
	if o.steps.field == 0 {
		return false
	}

	lf := &o.latest[o.steps.field-1]
	return !lf.over && lf.serial-serial <= bypass.MaxAhead
}

// followEntry has the object's last step follow an entry with an older serial. Nobody will send that step again.
func (k *knownObject) followEntry(serial uint16) {
	if k.o.hasShown(serial + 1) {
		i := int(k.o.steps.field - 1)
		k.mark(i)
		k.streamed |= 1 << i // a datagram could overtake the entry
	}
}
