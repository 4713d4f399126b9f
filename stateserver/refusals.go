package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// refusals remembers which writes of AIs were refused, so that a bundle that was built on one is refused, too: see wire.Bundle.After.
// An AI relies on that when it runs the bundle's handler again without waiting for the answer.
type refusals struct {
	list   []refusedWrite // oldest first
	all    map[refusedWrite]struct{}
	old    int // how many of list were there at the last sweep
	sweeps int64
}

type refusedWrite struct {
	ai do.Channel
	wire.Earlier
}

// sweepEvery is the least time for which a refusal is remembered. An AI that takes a tenth of it to hear the answer counts as dead.
const sweepEvery = int64(30 * time.Second)

// isWrite reports whether a Bundle can name a message of this type.
func isWrite(t wire.Type) bool {
	return slices.ContainsFunc([]wire.Body{
		(*wire.Bundle)(nil), (*wire.SetFields)(nil), (*wire.DeleteFields)(nil), (*wire.SetLocation)(nil), (*wire.Create)(nil), (*wire.DeleteRAM)(nil),
	}, func(b wire.Body) bool { return b.Type() == t })
}

func (rs *refusals) add(w refusedWrite) {
	if rs.all == nil {
		rs.all = make(map[refusedWrite]struct{})
	}
	rs.list, rs.all[w] = append(rs.list, w), struct{}{}
}

// sweep forgets the refusals that the last sweep has seen, unless a bundle that names one may still wait in the line of its object.
func (rs *refusals) sweep(now int64, lines map[do.ID]*line, note func(do.ID)) {
	if now < rs.sweeps {
		return
	}
	kept := slices.DeleteFunc(rs.list[:rs.old], func(w refusedWrite) bool {
		if lines[w.DO] != nil {
			return false
		}
		delete(rs.all, w)
		note(w.DO)
		return true
	})
	rs.list = append(kept, rs.list[rs.old:]...)
	rs.old, rs.sweeps = len(rs.list), now+sweepEvery
}

// open adds the refusals to the images of their objects.
func (rs *refusals) open(add func(do.ID, wire.Message)) {
	for _, w := range rs.list {
		add(w.DO, wire.Message{To: []do.Channel{w.ai}, From: do.ObjectChannel(w.DO), Body: &wire.Failed{Context: w.Context, DO: w.DO, Code: wire.CodeConflict}})
	}
}

// dooms reports whether a write that a bundle names was refused, or may yet be. The second is true of a write that waits for the last
// word about a deleted object, and lets others pass.
func (rs *refusals) dooms(from do.Channel, after []wire.Earlier, lines map[do.ID]*line) bool {
	return slices.ContainsFunc(after, func(e wire.Earlier) bool {
		if _, refused := rs.all[refusedWrite{from, e}]; refused {
			return true
		}
		l := lines[e.DO]
		return l != nil && l.word != nil && e.Context != 0 && slices.ContainsFunc(l.queue, func(m *waiting) bool {
			return m.forWord && m.From == from && m.Body.Facts().Context == e.Context
		})
	})
}
