package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
