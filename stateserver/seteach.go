package stateserver

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// setEach applies the sets of a tick or of a round of inputs. Nearly all are plain, and share one answer. Any other is handled as if it had come
// alone. A refusal is answered and counted, but is no error of the Step, which would mean that nothing has changed.
func (s *State) setEach(m *wire.Message, b *wire.SetEach, out *wire.Outbox) {
	done := make([]wire.SetDone, 0, len(b.Sets))
	answer := func() {
		s.loans.batch.Close()
		if n := len(done); n > 0 {
			out.SendTo(m.From, s.self, &wire.DoneEach{Sets: done[:n:n]})
			done = done[n:]
		}
	}
	var places []*place
	tick := b.Phase.Part <= b.Phase.Parts // steps of inputs come all the time, so agents have to gather them
	for i := range b.Sets {
		set := &b.Sets[i]
		o := s.objects[set.DO]
		if tick && set.Serial == 0 && o != nil && o.place != nil && !o.place.ticked {
			o.place.ticked, places = true, append(places, o.place)
		}
		if o != nil && s.applyPlain(o, set, m.From, out) {
			done = append(done, wire.SetDone{Context: set.Context, Version: o.version(), Now: o.serial})
			if set.Borrow != 0 {
				s.loans.answer(&done[len(done)-1], o, m.From, set, out)
			}
			continue
		}
		answer() // answers stay in order
		alone := set.Alone(m.From)
		if s.causes.wanted {
			wire.SetCause(alone.Body, wire.Cause{Handler: byTick})
		}
		if s.mine(set.DO) {
			_ = s.step(&alone, out)
			s.handles(m.From, b)
		} else {
			_ = s.fail(requestOf(&alone), wire.CodeMalformed, "the object belongs to another state server", out)
		}
	}
	if len(places) > 0 {
		end := &wire.TickEnd{Locations: make([]do.Location, len(places)), Phase: b.Phase}
		for i, p := range places {
			p.ticked, end.Locations[i] = false, p.loc
		}
		out.SendTo(do.Control(do.RoleClientAgent), s.self, end)
	}
	answer()
}

// applyPlain applies a set that is valid, and needs neither a wait nor anybody else. Otherwise it returns false and has changed nothing.
func (s *State) applyPlain(o *object, set *wire.Set, from do.Channel, out *wire.Outbox) bool {
	if set.Context == 0 || (s.waits.lines[o.id] != nil && (set.Serial == 0 || !s.loans.holds(o.id))) {
		return false
	}
	if set.After != 0 && s.refusals.dooms(from, []wire.Earlier{{DO: o.id, Context: set.After}}, s.waits.lines) {
		return false
	}
	values, refusal := o.whole(set.Fields)
	if refusal != nil {
		return false
	}
	c, code, _ := s.sets.check(o.class, values)
	if code != wire.CodeOK || c.molecular || c.any.Any(fields.Unique) || c.any.Has(fields.Review) && from != o.ai ||
		set.Had != 0 && fieldset.Had(o.class.Class, values, o.value) != set.Had {
		return false
	}
	if c.any.Has(fields.Grid) { // it may need a trial
		return false
	}
	if c.any.Has(fields.DB) && s.mayKeep(wire.Op{Kind: wire.OpSet, DO: o.id, Fields: values}) != nil {
		return false
	}
	if set.Serial != 0 && !o.loan().covers(from, &c) {
		return false
	}
	if s.cfg.IdleUnload > 0 {
		s.useOne(o.id)
	}
	if set.Serial != 0 {
		s.loans.applyReport(o, values, c, set.Serial, out)
		return true
	}
	s.sets.applyLone(o, values, c, from, out)
	return true
}

// Inputs end with their sender's right to give them: when the object gets another owner, and when the owner's session ends.

// ownership is an object with one of its owners.
type ownership struct {
	id    do.ID
	owner do.Channel
}

// lateInputs is why inputs are refused that an agent forwarded before it heard of the next owner.
const lateInputs = "it may no longer be set: the object has another owner"

// endInputs drops the inputs that wait for an object's AI, and counts them as used in the predicted field. So a step that the AI has under
// way is refused by its compare-and-set, the sender's predictor does not repeat them, and the next owner's numbers follow theirs.
func (fs *fieldSets) endInputs(o *object, out *wire.Outbox) {
	fs.loans.revoke(o.loan(), out) // there is one only if the object was too busy to wait for its return
	input, predicted := o.class.Inputs()
	if input == nil || o.value(input.Slot) == nil {
		return
	}
	// Both values were checked when they were stored.
	_, window, _ := fields.ReadArrayHeader(o.value(input.Slot))
	first, window, _ := fields.ReadUint(window)
	n, _, _ := fields.ReadArrayHeader(window)
	last := uint32(first) + uint32(n) - 1

	value := o.value(predicted.Slot)
	if value == nil {
		value = predicted.Initial()
	}
	_, member, _ := fields.ReadArrayHeader(value)
	for range slices.IndexFunc(predicted.Type.Members(), func(m fields.Member) bool { return m.Name == "Input" }) {
		length, _ := fields.Skip(member)
		member = member[length:]
	}
	used, behind, _ := fields.ReadUint(member)
	if n == 0 || int32(last-uint32(used)) <= 0 {
		return
	}
	value = slices.Concat(value[:len(value)-len(member)], fields.AppendUint(nil, uint64(last)), behind)
	set := fields.MapOf(fields.Pair{Number: input.Number, Value: input.Initial()}, fields.Pair{Number: predicted.Number, Value: value})
	if c, code, _ := fs.check(o.class, set); code == wire.CodeOK {
		fs.apply(o, set, c, o.channel(), true, out)
	}
}

// changeDriver is called before an object gets another owner.
func (fs *fieldSets) changeDriver(o *object, out *wire.Outbox) {
	if input, _ := o.class.Inputs(); input != nil {
		fs.endInputs(o, out)
		fs.drivers.add(ownership{o.id, o.owner()}, struct{}{}, fs.now)
	}
}

// hasLateInputs reports whether a set has inputs of a session that has just lost the object. Other sessions that do not own it have a grant.
func (fs *fieldSets) hasLateInputs(o *object, from do.Channel, set fields.Map) bool {
	if o == nil || from.Kind != do.KindSession {
		return false
	}
	input, _ := o.class.Inputs()
	if input == nil || from == o.owner() || !fs.drivers.has(ownership{o.id, from}, fs.now) {
		return false
	}
	_, has := set.Get(input.Number)
	return has
}

// endsSession reports whether a message is the one by which an agent ends the inputs of a session that is over.
func endsSession(m *wire.Message, b *wire.DeleteFields, o *object) bool {
	input, _ := o.class.Inputs()
	return input != nil && m.From.Kind == do.KindSession && b.Context == 0 && slices.Equal(b.Fields, []fields.Number{input.Number})
}

// An AI may send a patch in the place of a map or list. The State applies it when the message has its turn, and from then on treats
// the message as if it had come with whole values.

// whole returns a set with its patches applied. value returns the present value of a field, nil if it is unset. A patch of another
// value is a conflict.
func (k *class) whole(set fields.Map, value func(*do.Field) []byte) (fields.Map, *wire.Failed) {
	whole, err := fieldset.Patch(k.Class, set, func(f *do.Field) []byte {
		if v := value(f); v != nil {
			return v
		}
		return f.Initial()
	})
	switch {
	case errors.Is(err, fields.ErrOtherBase):
		return set, refused(wire.CodeConflict, overwrites)
	case err != nil:
		return set, refused(wire.CodeValue, err.Error())
	}
	return whole, nil
}

// whole is class.whole with the values of o.
func (o *object) whole(set fields.Map) (fields.Map, *wire.Failed) {
	if !o.class.Patchable() {
		return set, nil
	}
	return o.class.whole(set, func(f *do.Field) []byte { return o.value(f.Slot) })
}

// sameMap reports whether a and b are the same memory.
func sameMap(a, b fields.Map) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// wholeSet returns the body of m with whole values. If it had patches, that is a copy, which replaces it in m.
func (o *object) wholeSet(m *wire.Message, b *wire.SetFields) (*wire.SetFields, *wire.Failed) {
	set, refusal := o.whole(b.Fields)
	if sameMap(set, b.Fields) {
		return b, refusal
	}
	whole := *b
	whole.Fields, m.Body = set, &whole
	return &whole, nil
}

// wholeBundle returns a bundle with whole values for the objects of this State: b itself, or a copy. The base of a patch is the value
// before the bundle.
func (s *State) wholeBundle(b *wire.Bundle) (*wire.Bundle, *wire.Failed) {
	whole := b
	for i := range b.Ops {
		op := &b.Ops[i]
		o := s.objects[op.DO]
		if op.Kind != wire.OpSet || o == nil {
			continue
		}
		set, refusal := o.whole(op.Fields)
		if refusal != nil {
			return b, (&draft{state: s}).atStep(refusal, op, i)
		}
		if sameMap(set, op.Fields) {
			continue
		}
		if whole == b {
			copied := *b
			copied.Ops, whole = slices.Clone(b.Ops), &copied
		}
		whole.Ops[i].Fields = set
	}
	return whole, nil
}

// whole returns a set for the row with its patches applied. Patches of fields that the row does not have are left out.
func (d *inactive) whole(set fields.Map) (fields.Map, *wire.Failed) {
	if !d.class.Patchable() || set.Valid() != nil {
		return set, nil
	}
	return d.class.whole(set.Filter(func(n fields.Number) bool {
		f := d.class.Field(n)
		v, _ := set.Get(n)
		return f == nil || f.Keywords.Has(fields.DB) || !f.Type.IsPatch(v)
	}), d.value)
}
