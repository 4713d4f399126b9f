package do

import (
	"reflect"
	"strconv"
	"unsafe"

	"github.com/otpd/otpd/do/internal/shadow"
	"github.com/otpd/otpd/fields"
)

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
		t, k := shadow.Of(m.rt), m.field.Keywords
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
