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
	all    map[refusedWrite]struct{}
	pages  map[do.ID][]refusedWrite // each has an image of its own, so that a new refusal does not repeat all of its object's
	order  []do.ID                  // of pages, oldest first
	old    int                      // how many of order were there at the last sweep
	opened uint64                   // how many pages there have been
	sweeps int64
}

// A page has up to pageSize refusals, and a well-known id from firstPage on.
const (
	pageSize  = 16
	firstPage = 1 << 62
)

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

// add remembers a refusal, and returns the id of its page.
func (rs *refusals) add(w refusedWrite) do.ID {
	if rs.all == nil {
		rs.all, rs.pages = make(map[refusedWrite]struct{}), make(map[do.ID][]refusedWrite)
	}
	if n := len(rs.order); n == rs.old || len(rs.pages[rs.order[n-1]]) == pageSize {
		rs.order = append(rs.order, do.WellKnown(firstPage+rs.opened))
		rs.opened++
	}
	page := rs.order[len(rs.order)-1]
	rs.pages[page], rs.all[w] = append(rs.pages[page], w), struct{}{}
	return page
}

// sweep forgets the refusals that the last sweep has seen, unless a bundle that names one may still wait in the line of its object.
func (rs *refusals) sweep(now int64, lines map[do.ID]*line, note func(do.ID)) {
	if now < rs.sweeps {
		return
	}
	kept := slices.DeleteFunc(rs.order[:rs.old], func(page do.ID) bool {
		note(page)
		rs.pages[page] = slices.DeleteFunc(rs.pages[page], func(w refusedWrite) bool {
			if lines[w.DO] == nil {
				delete(rs.all, w)
			}
			return lines[w.DO] == nil
		})
		if len(rs.pages[page]) == 0 {
			delete(rs.pages, page)
		}
		return rs.pages[page] == nil
	})
	rs.order = append(kept, rs.order[rs.old:]...)
	rs.old, rs.sweeps = len(rs.order), now+sweepEvery
}

// appendOpen adds the refusals of a page to its image.
func (rs *refusals) appendOpen(img *wire.Image) {
	for _, w := range rs.pages[img.Entry.DO] {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{w.ai}, From: do.ObjectChannel(w.DO), Body: &wire.Failed{Context: w.Context, DO: w.DO, Code: wire.CodeConflict}})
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
