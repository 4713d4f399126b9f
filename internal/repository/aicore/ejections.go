package aicore

import (
	"slices"

	"github.com/otpd/otpd/wire"
)

// Eject and Drop withdraw all rights of a player, but only if their transaction is applied. So besides following the
// write like any message, each is a step of its bundle: see wire.Ejection.

// ejection is such a step of a write.
type ejection struct {
	step   *wire.Op
	events int // how many of the write's events the game has sent before it
}

func (p Op) ejects() bool { return p.Ejection != nil }

// ejectionsOf returns the ejections among the ops of a transaction.
func ejectionsOf(ops []Op) (list []ejection) {
	events := 0
	for i := range ops {
		switch p := &ops[i]; {
		case p.Ejection != nil:
			list = append(list, ejection{p.Ejection, events})
		case p.Kind == OpEvent && !p.Object.UberDOG:
			events++
		}
	}
	return list
}

// Ejects reports whether the write's bundle needs AddEjections.
func (w *Write) Ejects() bool { return len(w.ejections) > 0 }

// AddEjections returns the steps for the write's ops, with its ejections. Each comes as early as it can without passing
// an event, and names the object of its neighbour, which is known to exist there.
func (w *Write) AddEjections(steps []wire.Op) []wire.Op {
	all := make([]wire.Op, 0, len(steps)+len(w.ejections))
	left, events := w.ejections, 0
	addDue := func(neighbour *wire.Op) {
		for ; len(left) > 0 && left[0].events <= events; left = left[1:] {
			step := *left[0].step
			step.DO = neighbour.DO
			all = append(all, step)
		}
	}

	ops := slices.DeleteFunc(slices.Clone(w.Ops), func(p Op) bool { return p.isRow() }) // a row has no step
	for i := range steps {
		kind := ops[i].Kind
		if kind != OpCreate && kind != OpZone {
			addDue(&steps[i])
		}

		all = append(all, steps[i])
		if kind == OpEvent {
			events++
		}
		if kind == OpEvent || kind == OpCreate {
			addDue(&steps[i])
		}
	}
	return all
}

// sendTickAsOne sends a tick that ejects a player. Nothing tells which objects that player sees, so the changes of all
// leave in one write.
func (a *Handler) sendTickAsOne(objects []*Object) {
	for _, o := range objects {
		ops, _ := o.TakeChanges() // a refusal is reported
		a.ops = append(a.ops, ops...)
	}

	a.s.loans.beforeEffect(a)
	a.s.Writes.Emit(a.take(), &Write{tick: a.tick})
}
