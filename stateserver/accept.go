package stateserver

import (
	"fmt"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// choosy are the keywords of fields by which a parent refuses some objects. Where no class has one, nobody has to be asked.
const choosy = fields.Limit

// closed refuses all objects for a parent that autodelete is about to delete, or has just deleted.
func (ms *moves) closed(parent do.ID) (code wire.Code, text string) {
	if ms.state.closures.has(parent) {
		return wire.CodeGone, "autodelete has deleted the parent"
	}
	return wire.CodeOK, ""
}

// accepts decides whether a parent takes the objects that come to it, from this State or another one. leave has the children that the same
// bundle takes away. Each reason to refuse an object has its place here: mayCome and the Probes of other States ask nothing but this
// and closed.
func (ms *moves) accepts(parent *object, come []arrival, leave []do.ID) (code wire.Code, text string) {
	return ms.hasRoom(parent, come, leave)
}

// hasRoom refuses objects that do not fit below a parent. A field with the keyword limit says how many of a class do: it is a map of class
// to number. Those on their way count, so that two objects never get the last room.
func (ms *moves) hasRoom(parent *object, come []arrival, leave []do.ID) (code wire.Code, text string) {
	f := parent.class.Marked(fields.Limit)
	if f == nil || len(parent.value(f.Slot)) == 0 {
		return wire.CodeOK, ""
	}
	n, rest, _ := fields.ReadMapHeader(parent.value(f.Slot))
	for range n {
		name, most := []byte(nil), uint64(0)
		name, rest, _ = fields.ReadString(rest)
		most, rest, _ = fields.ReadUint(rest)
		kind := ms.state.schema.Class(string(name))
		more := 0
		for _, a := range come {
			if ms.state.isA(a.class, kind) && !ms.state.isBelow(a.id, parent.id) {
				more++
			}
		}
		if more > 0 && ms.countBelow(parent.id, kind, come, leave)+more > int(min(most, math.MaxInt32)) {
			return wire.CodeFull, fmt.Sprintf("%s takes %d %s", parent.class.Name(), most, kind)
		}
	}
	return wire.CodeOK, ""
}

// countBelow counts the objects of a class that are below a parent or on their way there, without those in come.
func (ms *moves) countBelow(parent do.ID, kind *do.Class, come []arrival, leave []do.ID) (n int) {
	s := ms.state
	if f := s.families[parent]; f != nil {
		for class, number := range f.counted() {
			if s.isA(class, kind) {
				n += number
			}
		}
	}
	for _, id := range leave {
		if class, below := s.childOf(id, parent); below && s.isA(class, kind) {
			n--
		}
	}
	for _, a := range ms.expected[parent].coming {
		if a.until > s.now && s.isA(a.class, kind) && !s.isBelow(a.id, parent) && !slices.Contains(leave, a.id) &&
			!slices.ContainsFunc(come, func(c arrival) bool { return c.id == a.id }) {
			n++
		}
	}
	return n
}
