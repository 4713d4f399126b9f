package do

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"unsafe"

	"github.com/otpd/otpd/do/internal/shadow"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
)

// Instance, for otpd's own packages, is an Object as its repository sees it: what the cluster knows of it, and where its Go values are. It is
// owned by the repository's loop.
type Instance struct {
	plan    *plan
	target  any // pointer to the class or behaviour struct
	base    unsafe.Pointer
	copies  unsafe.Pointer // of values that were found unchanged; nil: there are none yet
	unsets  bool           // a slot may be unset
	object  *Object
	slots   []slot // by index in plan.members
	scratch []byte
	used    uint32 // the number of the last input that was used

	id        ID
	class     *Class
	longer    bool // class has longer types than the Go type. All encoded values have the shape of class
	defaulted bool // the fields were given their defaults
	location  Location
	owner     Channel
	version   Version
	link      Link
	sender    messagekind.Sender // the last link that was one, which outlasts Detach; nil: there was none
}

// slot is the state of a state field besides its Go value.
type slot struct {
	saved   []byte // encoding of the last saved or received value; empty: the initial one
	spare   []byte // the value before it, whose memory is reused
	set     bool   // the cluster has a value
	touched bool   // send it even if it has not changed
	unset   bool   // the game has unset the value
}

// New returns an object of class or behaviour T with its defaults. It is in no repository yet. The members that a behaviour adds
// are set by the function given to Registry.Behave when the object is created. New panics if T is no class; registering T returns
// the error.
func New[T any]() *T {
	t := new(T)
	in, err := Bind(t)
	if err != nil {
		panic(err)
	}
	in.fillDefaults()
	return t
}

// Bind makes target, a pointer to a class or behaviour struct, an object, unless it is one already. Unlike New it does not change
// the Go values, except that nil maps become empty ones, so that they can be written to.
func Bind(target any) (*Instance, error) {
	p, rt, ok := pointerOf(target)
	if !ok {
		return nil, fmt.Errorf("do: bind %T: %w: want a pointer to a class", target, ErrSchema)
	}
	plan, err := planOf(rt)
	if err != nil {
		return nil, err
	}
	return plan.bind(target, p), nil
}

// bind connects all Objects and sent members in target with one Instance.
func (p *plan) bind(target any, base unsafe.Pointer) *Instance {
	object := (*Object)(unsafe.Add(base, p.objects[0]))
	if object.in != nil && object.in.holds(object) { // target may be the class within a behaviour, or a base class: see As
		return object.in
	}
	in := &Instance{plan: p, target: target, base: base, object: object, class: p.class, slots: make([]slot, len(p.members))}
	in.defaulted = object.in != nil && object.in.defaulted // a copy has the values of its original
	for _, offset := range p.objects {
		(*Object)(unsafe.Add(base, offset)).in = in
	}
	for i := range p.members {
		m := &p.members[i]
		switch at := unsafe.Add(base, m.offset); {
		case m.field.Kind != FieldState || m.input != nil:
			*(*handle)(at) = handle{in: in, m: m}
		case m.rt.Kind() == reflect.Map:
			if v := reflect.NewAt(m.rt, at).Elem(); v.IsNil() {
				v.Set(reflect.MakeMap(m.rt))
			}
		}
	}
	in.bindMessages()
	return in
}

// holds reports whether o is one of the Objects in the target, and not a copy of one.
func (in *Instance) holds(o *Object) bool {
	return slices.ContainsFunc(in.plan.objects, func(offset uintptr) bool { return (*Object)(unsafe.Add(in.base, offset)) == o })
}

// fillDefaults sets each state field with Go's zero value to its initial value.
func (in *Instance) fillDefaults() {
	in.defaulted = true
	for i := range in.plan.members {
		m := &in.plan.members[i]
		if m.field.Kind == FieldState && !bytes.Equal(m.zero, m.field.initial) && bytes.Equal(in.encode(i), m.zero) {
			in.decode(i, m.field.initial)
		}
	}
}

// InstanceOf returns the instance of an object, nil if it was never bound.
func InstanceOf(o *Object) *Instance { return o.in }

// Object returns the Object that is passed to links.
func (in *Instance) Object() *Object { return in.object }

// Target returns the pointer to the class or behaviour struct.
func (in *Instance) Target() any { return in.target }

// GoType is the struct type of Target.
func (in *Instance) GoType() reflect.Type { return in.plan.rt }

// Attach puts the object into a repository. c is its class in the cluster's schema, which the repository has compared with that
// of the Go type. With nil the class of the Go type is kept.
func (in *Instance) Attach(id ID, c *Class, link Link) {
	in.id, in.link = id, link
	if sender, ok := link.(messagekind.Sender); ok {
		in.sender = sender
	}
	in.SetClass(c)
}

// Detach removes the object from its repository. It keeps its id and values, and can only be read.
func (in *Instance) Detach() { in.link = nil }

// SetLocation sets where the object is.
func (in *Instance) SetLocation(l Location) { in.location = l }

// SetOwner sets the owner of the object.
func (in *Instance) SetOwner(c Channel) { in.owner = c }

// SetVersion sets the version of this view.
func (in *Instance) SetVersion(v Version) { in.version = v }

// declared returns the field whose limits apply to sent values: that of the cluster once the object is in a repository. Those of
// the Go type may differ. Received values have been checked, so they are decoded without limits.
func (in *Instance) declared(m *member) *Field {
	if f := in.class.Field(m.field.Number); f != nil {
		return f
	}
	return m.field
}

// pointer returns the address of the Go value of member i.
func (in *Instance) pointer(i int) unsafe.Pointer {
	return unsafe.Add(in.base, in.plan.members[i].offset)
}

// encode encodes the Go value of member i. The result is valid until the next call.
func (in *Instance) encode(i int) []byte {
	in.restoreUsed(i)
	m := &in.plan.members[i]
	if m.reencode != nil {
		in.scratch = m.reencode(in.scratch[:0], in.pointer(i), in.saved(i))
	} else {
		in.scratch = m.codec.Append(in.scratch[:0], in.pointer(i))
	}

	if in.longer {
		in.scratch = in.widened(m, in.scratch, in.saved(i))
	}
	return in.scratch
}

// decode decodes a checked value into the Go value of member i.
func (in *Instance) decode(i int, value []byte) {
	// Initial and saved values have passed Check.
	m := &in.plan.members[i]
	_, _ = m.codec.Decode(in.pointer(i), in.narrowed(m, value))
	in.noteUsed(i)
}

// initial returns the value of member i before it is set.
func (in *Instance) initial(i int) []byte {
	if in.longer {
		return in.declared(&in.plan.members[i]).initial
	}
	return in.plan.members[i].field.initial
}

// saved returns the last saved or received value of member i.
func (in *Instance) saved(i int) []byte {
	if s := in.slots[i].saved; len(s) > 0 {
		return s
	}
	return in.initial(i)
}

// setSaved copies value as the saved one and returns the one before, which is valid until the next call for the same member.
func (in *Instance) setSaved(i int, value []byte) (old []byte) {
	s := &in.slots[i]
	old = in.saved(i)
	s.saved, s.spare = append(s.spare[:0], value...), s.saved
	s.set, s.touched, s.unset = true, false, false
	in.distrust(i)
	return old
}

// change returns what the next save does with state field i. If it sets the field, in.scratch has the encoding.
func (in *Instance) change(i int) (set, removed bool) {
	s := &in.slots[i]
	now := in.encode(i)
	if m := &in.plan.members[i]; s.unset && !s.touched && bytes.Equal(in.narrowed(m, now), m.field.initial) {
		return false, s.set || !bytes.Equal(now, in.saved(i))
	}
	return s.touched || !bytes.Equal(now, in.saved(i)), false
}

// Changed appends to dst the state fields whose encoding differs from the last saved one, or that were touched. If the type
// refuses a value, the error names the field, and dst has the fields before it. It allocates nothing once the buffers have grown.
func (in *Instance) Changed(dst *fields.MapBuilder) (err error) {
	in.compare(true, func(i int, set, _ bool) {
		if set && err == nil {
			err = in.add(dst, i, in.scratch)
		}
	})
	return err
}

// EachChanged calls fn with each state field that Changed would append. The value is valid until fn returns. err says that the
// type refuses the value.
func (in *Instance) EachChanged(fn func(f *Field, value []byte, err error)) { in.eachChanged(true, fn) }

// Skim is EachChanged without a look at db fields that are not latest.
func (in *Instance) Skim(fn func(f *Field, value []byte, err error)) { in.eachChanged(false, fn) }

func (in *Instance) eachChanged(kept bool, fn func(f *Field, value []byte, err error)) {
	in.compare(kept, func(i int, set, _ bool) {
		if set {
			fn(in.plan.members[i].field, in.scratch, in.check(i, in.scratch))
		}
	})
}

// check returns the error with which the cluster would refuse a value of state field i.
func (in *Instance) check(i int, value []byte) error {
	t := in.declared(&in.plan.members[i]).Type
	err := t.Check(value)
	if err != nil && t.Check(in.saved(i)) != nil {
		// The cluster already has a value beyond these limits, so its limits must be looser by now. Its answer decides.
		return t.Bare().Check(value)
	}
	return err
}

// add checks the value of state field i and appends it.
func (in *Instance) add(dst *fields.MapBuilder, i int, value []byte) error {
	m := &in.plan.members[i]
	err := in.check(i, value)
	if err == nil {
		err = dst.Add(m.field.Number, value)
	}
	if err != nil {
		return fmt.Errorf("do: %s of %s: %w", m.field, in.id, err)
	}
	return nil
}

// Removed appends the numbers of the fields that were unset since the last save.
func (in *Instance) Removed(dst []fields.Number) []fields.Number {
	for i := 0; in.unsets && i < len(in.slots); i++ {
		if !in.slots[i].unset {
			continue
		}
		if _, removed := in.change(i); removed {
			dst = append(dst, in.plan.members[i].field.Number)
		}
	}
	return dst
}

// MarkSaved makes the present values the saved ones, after the results of Changed and Removed were sent.
func (in *Instance) MarkSaved() {
	in.compare(true, in.markChange)
	in.unsets = false
}

// MarkSavedAs is MarkSavedField for a state field just encoded as value.
func (in *Instance) MarkSavedAs(n fields.Number, value []byte) {
	i := in.plan.find(n)
	in.setSaved(i, value)
	if g := in.plan.members[i].group; in.plan.groups[g].same != nil && !in.plan.groups[g].latest {
		in.copyGroup(g) // or the next comparison would encode it again
	}
}

// MarkSavedField is MarkSaved for one state field, or for the parts of a molecular field.
func (in *Instance) MarkSavedField(n fields.Number) {
	i := in.plan.find(n)
	if i < 0 {
		return
	}
	if in.plan.members[i].field.Kind == FieldState {
		in.markSaved(i)
	}
	for _, part := range in.plan.members[i].parts {
		in.markSaved(part)
	}
}

func (in *Instance) markSaved(i int) {
	set, removed := in.change(i)
	in.markChange(i, set, removed)
}

func (in *Instance) markChange(i int, set, removed bool) {
	s := &in.slots[i]
	switch {
	case set:
		in.setSaved(i, in.scratch)
	case removed:
		s.saved, s.set = s.saved[:0], false
	}
	s.touched, s.unset = false, false
}

// Undo restores the saved values of all state fields.
func (in *Instance) Undo() {
	in.compare(true, func(i int, _, _ bool) {
		if saved := in.saved(i); !bytes.Equal(in.scratch, saved) {
			in.decode(i, saved)
		}
		in.slots[i].touched, in.slots[i].unset = false, false
	})
	in.unsets = false
}

// Apply sets the Go field to a value from the cluster, which becomes the saved one. old is the previous saved value, valid until
// the next Apply of the same field. If the Go type does not have the field, known is false. If the type refuses the value, Apply
// returns an error and changes nothing.
func (in *Instance) Apply(n fields.Number, value []byte) (old []byte, known bool, err error) {
	i := in.plan.find(n)
	if i < 0 || in.plan.members[i].field.Kind != FieldState {
		return nil, false, nil
	}
	if old, ok := in.applyInputs(i, value); ok {
		return old, true, nil
	}

	m := &in.plan.members[i]
	length, err := fields.Skip(value)
	if err == nil && length < len(value) {
		err = fields.ErrTrailing
	}
	if err == nil {
		_, err = m.codec.Decode(in.pointer(i), in.narrowed(m, value))
	}
	if err != nil {
		return nil, true, fmt.Errorf("do: apply %s of %s: %w", m.field, in.id, err)
	}
	in.noteUsed(i)
	return in.setSaved(i, value), true, nil
}

// Forget is Apply for a deleted field: it has its initial value again.
func (in *Instance) Forget(n fields.Number) (old []byte, known bool) {
	i := in.plan.find(n)
	if i < 0 || in.plan.members[i].field.Kind != FieldState {
		return nil, false
	}
	s := &in.slots[i]
	in.decode(i, in.initial(i))
	old = in.saved(i)
	s.saved, s.spare = s.spare[:0], s.saved
	s.set, s.touched, s.unset = false, false, false
	in.distrust(i)
	return old, true
}

// Saved returns the last saved or received value of a field. ok is false if the cluster has none.
func (in *Instance) Saved(n fields.Number) (value []byte, ok bool) {
	i := in.plan.find(n)
	if i < 0 || !in.slots[i].set {
		return nil, false
	}
	return in.slots[i].saved, true
}

// Value returns the encoding of the present Go value of a state field, whether it is saved or not. It is valid until the next
// call of any method of the Instance. ok is false if the Go type has no such field.
func (in *Instance) Value(n fields.Number) (value []byte, ok bool) {
	i := in.plan.find(n)
	if i < 0 || in.plan.members[i].field.Kind != FieldState {
		return nil, false
	}
	return in.encode(i), true
}

// Touch makes the next save send a state field even if its value has not changed.
func (in *Instance) Touch(n fields.Number) {
	if i := in.plan.find(n); i >= 0 && in.plan.members[i].field.Kind == FieldState {
		in.slots[i].touched = true
		in.distrust(i)
	}
}

// Entry appends the fields with which an object is created: all required ones, and the others that have a value.
func (in *Instance) Entry(dst *fields.MapBuilder) error {
	for i := range in.plan.members {
		m := &in.plan.members[i]
		if m.field.Kind != FieldState {
			continue
		}
		set, removed := in.change(i)
		if !m.required() && !set && (removed || !in.slots[i].set) {
			continue
		}
		if err := in.add(dst, i, in.scratch); err != nil {
			return err
		}
	}
	return nil
}

// appendMolecular appends the array of the parts' present values.
func (in *Instance) appendMolecular(dst []byte, m *member) ([]byte, error) {
	dst = fields.AppendArrayHeader(dst, len(m.parts))
	for _, i := range m.parts {
		p := &in.plan.members[i]
		v := in.encode(i)
		if err := in.check(i, v); err != nil {
			return nil, fmt.Errorf("do: send %s of %s: %s: %w", m.field, in.id, p.field.Name, err)
		}
		dst = append(dst, v...)
	}
	return dst, nil
}

// UndoField is Undo of one state field.
func (in *Instance) UndoField(n fields.Number) {
	i := in.plan.find(n)
	if i < 0 || in.plan.members[i].field.Kind != FieldState {
		return
	}
	in.decode(i, in.saved(i))
	in.slots[i].touched, in.slots[i].unset = false, false
}

// Only its encoding says whether a field has changed. But once that was found equal to the saved one, the Go value is copied, and as
// long as it is like that copy it is not encoded again. The copies of an instance lie in one struct, which begins with a bool for each group:
// its copy is valid.

// group is a state field, or several flat ones that follow each other in memory, which are compared as one.
type group struct {
	first, end   int     // indexes in plan.members
	at, copyAt   uintptr // offsets in the Go type and in the copies
	size         uintptr
	same         func(copied, value unsafe.Pointer) bool // nil: it is flat
	kept, latest bool                                    // kept: db, and not latest
}

// groupMost is how many fields are encoded when one of them changes.
const groupMost = 8

// groupMembers completes a plan.
func (p *plan) groupMembers() {
	list := []reflect.StructField{{Name: "Valid", Type: reflect.ArrayOf(len(p.members), reflect.TypeFor[bool]())}}
	for i, m := range p.members {
		if m.field.Kind == FieldState {
			list = append(list, reflect.StructField{Name: "F" + strconv.Itoa(i), Type: m.rt})
		}
	}
	p.copies = reflect.StructOf(list)
	for i, n := 0, 1; i < len(p.members); i++ {
		m := &p.members[i]
		if m.field.Kind != FieldState {
			continue
		}
		m.reencode = fields.ReencoderOf(m.rt, m.field.Type.Bare())
		t, k := m.shadow(), m.field.Keywords
		g := group{i, i + 1, m.offset, p.copies.Field(n).Offset, m.rt.Size(), nil, k&(fields.DB|fields.Latest) == fields.DB, k.Has(fields.Latest)}
		if m.copy, m.copyAt, n = t.Copy, g.copyAt, n+1; !t.Flat {
			g.same = t.Same
		}
		if last := len(p.groups) - 1; last < 0 || !p.groups[last].join(g) {
			p.groups = append(p.groups, g)
		}
		m.group = len(p.groups) - 1
	}
}

// join adds the next field to a group if it can.
func (g *group) join(next group) bool {
	if g.same != nil || next.same != nil || g.latest || next.latest || g.kept != next.kept ||
		g.end != next.first || g.end-g.first == groupMost || next.at-g.at != next.copyAt-g.copyAt {
		return false
	}
	g.end, g.size = next.end, next.at-g.at+next.size
	return true
}

// distrust is called when member i may have to be sent although its Go value is like its copy.
func (in *Instance) distrust(i int) {
	if in.copies != nil {
		*(*bool)(unsafe.Add(in.copies, in.plan.members[i].group)) = false
	}
}

// compare calls fn for each state field that has changed, or was touched or unset, with the results of change. Without kept,
// it passes over db fields that are not latest.
func (in *Instance) compare(kept bool, fn func(i int, set, removed bool)) {
	for n := range in.plan.groups {
		g := &in.plan.groups[n]
		if g.kept && !kept {
			continue
		}
		if in.copies != nil && *(*bool)(unsafe.Add(in.copies, n)) {
			copied, value := unsafe.Add(in.copies, g.copyAt), unsafe.Add(in.base, g.at)
			if g.same == nil && shadow.SameMemory(copied, value, g.size) || g.same != nil && g.same(copied, value) {
				continue
			}
		}
		quiet := true
		for i := g.first; i < g.end; i++ {
			if set, removed := in.change(i); set || removed || in.slots[i].unset {
				quiet = false
				fn(i, set, removed)
			}
		}
		if quiet {
			in.copyGroup(n)
		}
	}
}

func (in *Instance) copyGroup(n int) {
	if in.copies == nil {
		in.copies = reflect.New(in.plan.copies).UnsafePointer()
	}
	for i := in.plan.groups[n].first; i < in.plan.groups[n].end; i++ {
		m := &in.plan.members[i]
		m.copy(unsafe.Add(in.copies, m.copyAt), in.pointer(i))
	}
	*(*bool)(unsafe.Add(in.copies, n)) = true
}

// Unchanged reports whether the copies alone show that Skim and Removed would find nothing. With kept, neither would Changed.
func (in *Instance) Unchanged(kept bool) bool {
	if in.copies == nil || in.unsets {
		return false
	}
	for n := range in.plan.groups {
		if g := &in.plan.groups[n]; (kept || !g.kept) && !in.likeCopy(n, g) {
			return false
		}
	}
	return true
}

// Prefetch reads the start of the Go value and of its copies, so that they are in the processor's cache. The result means nothing.
func (in *Instance) Prefetch() byte {
	if in.copies == nil {
		return 0
	}
	return *(*byte)(in.base) + *(*byte)(in.copies)
}

// likeCopy reports whether the n-th group has a valid copy, and equals it.
func (in *Instance) likeCopy(n int, g *group) bool {
	if in.copies == nil || !*(*bool)(unsafe.Add(in.copies, n)) {
		return false
	}
	copied, value := unsafe.Add(in.copies, g.copyAt), unsafe.Add(in.base, g.at)
	return g.same == nil && shadow.SameMemory(copied, value, g.size) || g.same != nil && g.same(copied, value)
}
