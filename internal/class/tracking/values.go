package tracking

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/shadow"
)

// Values has the saved values of one Go object's state fields, and finds out which of them the game has changed. It is
// owned by the repository's loop.
type Values struct {
	Plan      *Plan
	Base      unsafe.Pointer // the address of the Go object
	target    any            // pointer to the class or behaviour struct
	copies    unsafe.Pointer // of values that were found unchanged; nil: there are none yet
	slots     []slot         // by index in Plan.Members
	owned     []ownership    // by index in Plan.containers; nil before CopyContainers
	scratch   []byte
	used      uint32 // the number of the last input that was used
	unsets    bool   // a slot may be unset
	defaulted bool   // the fields were given their defaults
	Active    bool   // it is an AI's object of the world, and so lacks the values of rowonly fields
	fit       Fit
	host      Host
}

// slot is the state of a state field besides its Go value.
type slot struct {
	saved   []byte // encoding of the last saved or received value; empty: the initial one
	spare   []byte // the value before it, whose memory is reused
	set     bool   // the cluster has a value
	touched bool   // send it even if it has not changed
	unset   bool   // the game has unset the value
}

// FillDefaults sets each state field with Go's zero value to its initial value.
func (vs *Values) FillDefaults() {
	vs.defaulted = true
	for i := range vs.Plan.Members {
		m := &vs.Plan.Members[i]
		if m.Kind == decl.State && !bytes.Equal(m.Zero, m.Initial) && bytes.Equal(vs.encode(i), m.Zero) {
			vs.decode(i, m.Initial)
		}
	}
}

// Target returns the pointer to the class or behaviour struct.
func (vs *Values) Target() any { return vs.target }

// GoType is the struct type of Target.
func (vs *Values) GoType() reflect.Type { return vs.Plan.Type }

// pointer returns the address of the Go value of member i.
func (vs *Values) pointer(i int) unsafe.Pointer {
	return unsafe.Add(vs.Base, vs.Plan.Members[i].Offset)
}

// encode encodes the Go value of member i. The result is valid until the next call.
func (vs *Values) encode(i int) []byte {
	vs.restoreUsed(i)
	m := &vs.Plan.Members[i]
	if m.reencode != nil {
		vs.scratch = m.reencode(vs.scratch[:0], vs.pointer(i), vs.saved(i))
	} else {
		vs.scratch = m.Codec.Append(vs.scratch[:0], vs.pointer(i))
	}

	if vs.Longer() {
		vs.scratch = vs.widened(m, vs.scratch, vs.saved(i))
	}
	return vs.scratch
}

// decode decodes a checked value into the Go value of member i.
func (vs *Values) decode(i int, value []byte) {
	// Initial and saved values have passed Check.
	m := &vs.Plan.Members[i]
	_, _ = m.Codec.Decode(vs.pointer(i), vs.narrowed(m, value))
	vs.noteUsed(i)
	vs.noteDecoded(i)
}

// initial returns the value of member i before it is set.
func (vs *Values) initial(i int) []byte {
	if vs.Longer() {
		return vs.declaredInitial(&vs.Plan.Members[i])
	}
	return vs.Plan.Members[i].Initial
}

// saved returns the last saved or received value of member i.
func (vs *Values) saved(i int) []byte {
	if s := vs.slots[i].saved; len(s) > 0 {
		return s
	}
	return vs.initial(i)
}

// setSaved copies value as the saved one and returns the one before, which is valid until the next call for the same
// member.
func (vs *Values) setSaved(i int, value []byte) (old []byte) {
	s := &vs.slots[i]
	old = vs.saved(i)
	s.saved, s.spare = append(s.spare[:0], value...), s.saved
	s.set, s.touched, s.unset = true, false, false
	vs.distrust(i)
	vs.noteSaved(i)
	return old
}

// Change returns what the next save does with state field i. If it sets the field, scratch has the encoding.
func (vs *Values) Change(i int) (set, removed bool) {
	s := &vs.slots[i]
	now := vs.encode(i)
	if m := &vs.Plan.Members[i]; s.unset && !s.touched && bytes.Equal(vs.narrowed(m, now), m.Initial) {
		return false, s.set || !bytes.Equal(now, vs.saved(i))
	}
	return s.touched || !bytes.Equal(now, vs.saved(i)), false
}

// Changed appends to dst the state fields whose encoding differs from the last saved one, or that were touched. If the
// type refuses a value, the error names the field, and dst has the fields before it. It allocates nothing once the
// buffers have grown.
func (vs *Values) Changed(dst *fields.MapBuilder) (err error) {
	vs.compare(All, func(i int, set, _ bool) {
		if set && err == nil {
			err = vs.add(dst, i, vs.scratch)
		}
	})
	return err
}

var errRowOnly = errors.New("the field is rowonly, so an active object does not have its stored value: " +
	"pass the row from Load to Transact, or write ram instead of rowonly")

// check returns why a value of state field i cannot be saved.
func (vs *Values) check(i int, value []byte) error {
	if vs.Active && vs.Plan.Members[i].RowOnly {
		return errRowOnly
	}

	t := vs.declaredType(&vs.Plan.Members[i])
	err := t.Check(value)
	if err != nil && vs.Longer() { // widened leaves a value that it refuses as it is
		if _, why := t.Reshape(vs.Plan.Members[i].Type, value, vs.saved(i)); errors.Is(why, fields.ErrUnknownParts) {
			return why
		}
	}
	if err != nil && t.Check(vs.saved(i)) != nil {
		// The cluster already has a value beyond these limits, so its limits must be looser by now. Its answer decides.
		return t.Bare().Check(value)
	}
	return err
}

// add checks the value of state field i and appends it.
func (vs *Values) add(dst *fields.MapBuilder, i int, value []byte) error {
	m := &vs.Plan.Members[i]
	err := vs.check(i, value)
	if err == nil {
		err = dst.Add(m.Number, value)
	}
	if err != nil {
		return fmt.Errorf("do: %s of %s: %w", m.Field, vs.host, err)
	}
	return nil
}

// Removed appends the numbers of the fields that were unset since the last save.
func (vs *Values) Removed(dst []fields.Number) []fields.Number {
	for i := 0; vs.unsets && i < len(vs.slots); i++ {
		if !vs.slots[i].unset {
			continue
		}
		if _, removed := vs.Change(i); removed {
			dst = append(dst, vs.Plan.Members[i].Number)
		}
	}
	return dst
}

// MarkSaved makes the present values the saved ones, after the results of Changed and Removed were sent.
func (vs *Values) MarkSaved() {
	vs.compare(All, vs.markChange)
	vs.unsets = false
}

// MarkSavedAs is MarkSavedField for a state field just encoded as value.
func (vs *Values) MarkSavedAs(n fields.Number, value []byte) {
	i := vs.Plan.Find(n)
	vs.setSaved(i, value)
	if g := vs.Plan.Members[i].group; vs.Plan.groups[g].same != nil && vs.Plan.groups[g].scope != Steps {
		vs.copyGroup(g) // or the next comparison would encode it again
	}
}

// MarkSavedField is MarkSaved for one state field, or for the parts of a molecular field.
func (vs *Values) MarkSavedField(n fields.Number) {
	i := vs.Plan.Find(n)
	if i < 0 {
		return
	}
	if vs.Plan.Members[i].Kind == decl.State {
		vs.markSaved(i)
	}
	for _, part := range vs.Plan.Members[i].Parts {
		vs.markSaved(part)
	}
}

func (vs *Values) markSaved(i int) {
	set, removed := vs.Change(i)
	vs.markChange(i, set, removed)
}

func (vs *Values) markChange(i int, set, removed bool) {
	s := &vs.slots[i]
	switch {
	case set:
		vs.setSaved(i, vs.scratch)
	case removed:
		s.saved, s.set = s.saved[:0], false
	}
	s.touched, s.unset = false, false
}

// Undo restores the saved values of all state fields.
func (vs *Values) Undo() {
	vs.compare(All, func(i int, _, _ bool) {
		if saved := vs.saved(i); !bytes.Equal(vs.scratch, saved) {
			vs.decode(i, saved)
		}
		vs.slots[i].touched, vs.slots[i].unset = false, false
	})
	vs.unsets = false
}

// Apply sets the Go field to a value from the cluster, which becomes the saved one. old is the previous saved value,
// valid until the next Apply of the same field. If the Go type does not have the field, known is false. If the type
// refuses the value, Apply returns an error and changes nothing.
func (vs *Values) Apply(n fields.Number, value []byte) (old []byte, known bool, err error) {
	i := vs.Plan.Find(n)
	if i < 0 || vs.Plan.Members[i].Kind != decl.State {
		return nil, false, nil
	}
	if old, ok := vs.applyInputs(i, value); ok {
		return old, true, nil
	}

	m := &vs.Plan.Members[i]
	length, err := fields.Skip(value)
	if err == nil && length < len(value) {
		err = fields.ErrTrailing
	}
	if err == nil {
		_, err = m.Codec.Decode(vs.pointer(i), vs.narrowed(m, value))
	}
	if err != nil {
		return nil, true, fmt.Errorf("do: apply %s of %s: %w", m.Field, vs.host, err)
	}
	vs.noteUsed(i)
	old = vs.setSaved(i, value)
	vs.noteDecoded(i)
	return old, true, nil
}

// Forget is Apply for a deleted field: it has its initial value again.
func (vs *Values) Forget(n fields.Number) (old []byte, known bool) {
	i := vs.Plan.Find(n)
	if i < 0 || vs.Plan.Members[i].Kind != decl.State {
		return nil, false
	}
	s := &vs.slots[i]
	vs.decode(i, vs.initial(i))
	old = vs.saved(i)
	s.saved, s.spare = s.spare[:0], s.saved
	s.set, s.touched, s.unset = false, false, false
	vs.distrust(i)
	return old, true
}

// Saved returns the last saved or received value of a field. ok is false if the cluster has none.
func (vs *Values) Saved(n fields.Number) (value []byte, ok bool) {
	i := vs.Plan.Find(n)
	if i < 0 || !vs.slots[i].set {
		return nil, false
	}
	return vs.slots[i].saved, true
}

// Value returns the encoding of the present Go value of a state field, whether it is saved or not. It is valid until
// the next call of any method of the Values. ok is false if the Go type has no such field.
func (vs *Values) Value(n fields.Number) (value []byte, ok bool) {
	i := vs.Plan.Find(n)
	if i < 0 || vs.Plan.Members[i].Kind != decl.State {
		return nil, false
	}
	return vs.encode(i), true
}

// HasSavedValue reports whether the Go value of a state field is the one that its saved value decodes to. That can be
// so although the field counts as changed, since a row may have the same value in other bytes.
func (vs *Values) HasSavedValue(n fields.Number) bool {
	i := vs.Plan.Find(n)
	m := &vs.Plan.Members[i]

	saved := reflect.New(m.GoType).UnsafePointer()
	_, _ = m.Codec.Decode(saved, vs.narrowed(m, vs.saved(i))) // it has been decoded before
	return bytes.Equal(m.Codec.Append(nil, saved), m.Codec.Append(nil, vs.pointer(i)))
}

// Touch makes the next save send a state field even if its value has not changed.
func (vs *Values) Touch(n fields.Number) {
	if i := vs.Plan.Find(n); i >= 0 && vs.Plan.Members[i].Kind == decl.State {
		vs.slots[i].touched = true
		vs.distrust(i)
	}
}

// Entry appends the fields with which an object is created: all required ones, and the others that have a value.
func (vs *Values) Entry(dst *fields.MapBuilder) error {
	defer func(was bool) { vs.Active = was }(vs.Active) // it may have been, in a run that was undone
	vs.Active = false

	for i := range vs.Plan.Members {
		m := &vs.Plan.Members[i]
		if m.Kind != decl.State {
			continue
		}
		set, removed := vs.Change(i)
		if !m.required() && !set && (removed || !vs.slots[i].set) {
			continue
		}
		if err := vs.add(dst, i, vs.scratch); err != nil {
			return err
		}
	}
	return nil
}

// AppendMolecular appends the array of the parts' present values.
func (vs *Values) AppendMolecular(dst []byte, m *Member) ([]byte, error) {
	dst = fields.AppendArrayHeader(dst, len(m.Parts))
	for _, i := range m.Parts {
		p := &vs.Plan.Members[i]
		v := vs.encode(i)
		if err := vs.check(i, v); err != nil {
			return nil, fmt.Errorf("do: send %s of %s: %s: %w", m.Field, vs.host, p.Name, err)
		}
		dst = append(dst, v...)
	}
	return dst, nil
}

// UndoField is Undo of one state field.
func (vs *Values) UndoField(n fields.Number) {
	i := vs.Plan.Find(n)
	if i < 0 || vs.Plan.Members[i].Kind != decl.State {
		return
	}
	vs.decode(i, vs.saved(i))
	vs.slots[i].touched, vs.slots[i].unset = false, false
}

// Only its encoding says whether a field has changed. But once that was found equal to the saved one, the Go value is
// copied, and as long as it is like that copy it is not encoded again. The copies of an instance lie in one struct,
// which begins with a Scope for each group. That is 0 while its copy is not valid.

// group is a state field, or several flat ones that follow each other in memory, which are compared as one.
type group struct {
	first, end int     // indexes in Plan.Members
	at, copyAt uintptr // offsets in the Go type and in the copies
	size       uintptr
	same       func(copied, value unsafe.Pointer) bool // nil: it is flat
	scope      Scope                                   // while its values are small
}

// groupMost is how many fields are encoded when one of them changes.
const groupMost = 8

// groupMembers completes a plan.
func (p *Plan) groupMembers() {
	scopes := reflect.ArrayOf(len(p.Members), reflect.TypeFor[Scope]())
	list := []reflect.StructField{{Name: "Valid", Type: scopes}}
	for i, m := range p.Members {
		if m.Kind == decl.State {
			list = append(list, reflect.StructField{Name: "F" + strconv.Itoa(i), Type: m.GoType})
		}
	}
	p.copies = reflect.StructOf(list)
	for i, n := 0, 1; i < len(p.Members); i++ {
		m := &p.Members[i]
		if m.Kind != decl.State {
			continue
		}
		m.reencode = fields.ReencoderOf(m.GoType, m.Type.Bare())
		t, k := m.Shadow, m.Keywords
		g := group{i, i + 1, m.Offset, p.copies.Field(n).Offset, m.GoType.Size(), nil, ScopeOf(k)}
		if m.copyAt, n = g.copyAt, n+1; !t.Flat {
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
	if g.same != nil || next.same != nil || g.scope == Steps || g.scope != next.scope ||
		g.end != next.first || g.end-g.first == groupMost || next.at-g.at != next.copyAt-g.copyAt {
		return false
	}
	g.end, g.size = next.end, next.at-g.at+next.size
	return true
}

// distrust is called when member i may have to be sent although its Go value is like its copy.
func (vs *Values) distrust(i int) {
	if vs.copies != nil {
		*(*Scope)(unsafe.Add(vs.copies, vs.Plan.Members[i].group)) = 0
	}
}

// copyScope returns the scope of the n-th group if it has a valid copy, and otherwise 0.
func (vs *Values) copyScope(n int) Scope {
	if vs.copies == nil {
		return 0
	}
	return *(*Scope)(unsafe.Add(vs.copies, n))
}

// compare calls fn for each state field of a scope that has changed, or was touched or unset, with the results of
// Change.
func (vs *Values) compare(scope Scope, fn func(i int, set, removed bool)) {
	for n := range vs.Plan.groups {
		g, valid := &vs.Plan.groups[n], vs.copyScope(n)
		if (valid == 0 && g.scope&scope == 0) || (valid != 0 && (valid&scope == 0 || vs.equalsCopy(g))) {
			continue
		}

		quiet := true
		for i := g.first; i < g.end; i++ {
			if set, removed := vs.Change(i); set || removed || vs.slots[i].unset {
				quiet = false
				fn(i, set, removed)
			}
		}
		if quiet {
			vs.copyGroup(n)
		}
	}
}

func (vs *Values) copyGroup(n int) {
	if vs.copies == nil {
		vs.copies = reflect.New(vs.Plan.copies).UnsafePointer()
	}

	g := &vs.Plan.groups[n]
	for i := g.first; i < g.end; i++ {
		m := &vs.Plan.Members[i]
		m.Shadow.Copy(unsafe.Add(vs.copies, m.copyAt), vs.pointer(i))
	}
	*(*Scope)(unsafe.Add(vs.copies, n)) = vs.scopeOfCopy(g)
}

// Unchanged reports whether the copies alone show that no field of a scope has changed, and none was unset.
func (vs *Values) Unchanged(scope Scope) bool { return vs.MayDiffer(scope) == 0 }

// MayDiffer returns those of some scopes that are not Unchanged.
func (vs *Values) MayDiffer(scope Scope) (found Scope) {
	if vs.copies == nil || vs.unsets {
		return scope
	}

	groups := vs.Plan.groups
	for n, valid := range unsafe.Slice((*Scope)(vs.copies), len(groups)) {
		if valid == 0 {
			found |= groups[n].scope & scope
		} else if valid&scope&^found != 0 && !vs.equalsCopy(&groups[n]) {
			found |= valid
		}
	}
	return found
}

// HasChanges reports whether the next save would set or remove a field of a scope.
func (vs *Values) HasChanges(scope Scope) (changes bool) {
	vs.compare(scope, func(_ int, set, removed bool) { changes = changes || set || removed })
	return changes
}

// Prefetch reads the start of the Go value and of its copies, so that they are in the processor's cache. The result
// means nothing.
func (vs *Values) Prefetch() byte {
	if vs.copies == nil {
		return 0
	}
	return *(*byte)(vs.Base) + *(*byte)(vs.copies)
}

// likeCopy reports whether the n-th group has a valid copy, and equals it.
func (vs *Values) likeCopy(n int, g *group) bool { return vs.copyScope(n) != 0 && vs.equalsCopy(g) }

func (vs *Values) equalsCopy(g *group) bool {
	copied, value := unsafe.Add(vs.copies, g.copyAt), unsafe.Add(vs.Base, g.at)
	if g.same == nil {
		return shadow.SameMemory(copied, value, g.size)
	}
	return g.same(copied, value)
}

// Assign gives a state field the Go value of an encoding that it has had, as an assignment by the game would.
func (vs *Values) Assign(n fields.Number, value []byte) { vs.decode(vs.Plan.Find(n), value) }
