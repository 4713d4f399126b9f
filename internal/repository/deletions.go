package repository

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// Delete is an op at once, but an assignment only becomes one when the handler's objects are compared. A State refuses the set of an
// object that an earlier step has deleted. So the sets of whatever a deletion may take along are moved in front of it before the ops
// leave. That includes assignments after Delete, which nothing tells apart from earlier ones.

// deletions has, for the objects that some ops delete, the results of outermost. It is nil if they delete nothing.
type deletions map[do.ID]bool

func deletionsOf(ops []Op) (d deletions) {
	for i := range ops {
		if ops[i].Kind != OpDelete {
			continue
		}
		if d == nil {
			d = deletions{}
		}
		d[ops[i].Object.outermost()] = true
	}
	return d
}

// outermost returns the first ancestor that is not in this process, or zero if all of them are.
func (o *Object) outermost() do.ID {
	id := o.At.Parent
	for range len(o.s.Objects) { // own moves may have made a cycle, which the State will refuse
		parent := o.s.Objects[id]
		if parent == nil {
			break
		}
		id = parent.At.Parent
	}
	return id
}

// mayTake reports whether the deletions may take an object along. An ancestor that is not here can be below any deleted object that
// is not below it.
func (d deletions) mayTake(o *Object) bool {
	if d == nil || o.UberDOG {
		return false
	}
	unknown := o.outermost()
	return o.isDeleting() || !unknown.IsZero() && (len(d) > 1 || !d[unknown])
}

// setsFirst moves the sets of objects that may be deleted in front of the deletions. The ops of each object keep their order otherwise.
func (d deletions) setsFirst(ops []Op) []Op {
	if d == nil {
		return ops
	}
	spans := [][]Op{nil}           // each but the first begins with a deletion
	first := make(map[*Object]int) // the first span that may get the object's sets
	for _, p := range ops {
		span := len(spans) - 1
		switch p.Kind {
		case OpSend:
		case OpDelete:
			first[p.Object], spans = span, append(spans, nil)
			span++
		case OpSet, OpUnset:
			if span > 0 && d.mayTake(p.Object) {
				span = first[p.Object]
			}
		default:
			first[p.Object] = span
		}
		spans[span] = append(spans[span], p)
	}
	return slices.Concat(spans...)
}

// gatherDeleted appends the changes of the objects that a tick may have deleted. It reports refused values itself.
func (a *Activity) gatherDeleted() {
	d := deletionsOf(a.ops)
	if d == nil {
		return
	}
	for o := range a.involved() {
		if d.mayTake(o) {
			ops, _ := o.TakeChanges()
			a.ops = append(a.ops, ops...)
		}
	}
}
