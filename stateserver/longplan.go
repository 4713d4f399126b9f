package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// longPlan is the number of moves above which a message no longer gets one walk for each. A walk can take a round trip to another
// State, and walks follow each other.
const longPlan = 64

// longWalks saves walks in a long plan, so that their number depends on the new parents and not on the objects. After the first
// walk to a parent, that parent expects children, and further moves there need a walk only if they can close a cycle:
//
//   - A leaf cannot.
//   - No object of the plan can if none of them is the parent or above it. One screening walk finds that out. Its plan puts all
//     objects below its mover, so it reports a cycle as soon as it meets one of them.
type longWalks struct {
	first     map[do.ID]int      // by parent: the index of the first move there
	visited   map[do.ID]bool     // the parents that have had a walk
	free      map[do.ID]bool     // by screened parent: no object of the plan is at or above it
	screen    []wire.PlannedMove // the plan of screening walks
	screening do.ID              // the parent whose screening walk is under way; zero: none
}

func newLongWalks(plan []planned) *longWalks {
	l := &longWalks{first: make(map[do.ID]int), visited: make(map[do.ID]bool), free: make(map[do.ID]bool)}
	for i, mv := range slices.Backward(plan) {
		l.first[mv.parent] = i
		l.screen = append(l.screen, wire.PlannedMove{DO: mv.id, Parent: plan[0].id})
	}
	return l
}

// nothingBelow reports whether no move before a certain one puts something below an object. It is false if l is nil.
func (l *longWalks) nothingBelow(id do.ID, move int) bool {
	if l == nil {
		return false
	}
	first, ok := l.first[id]
	return !ok || first > move
}

// shorten returns the walk to make for a move: its own, a screening walk, or nil.
func (l *longWalks) shorten(probe *wire.Probe) *wire.Probe {
	parent := probe.At
	free, screened := l.free[parent]
	switch {
	case parent.IsZero():
		return nil
	case !l.visited[parent]:
		l.visited[parent] = true
	case probe.Leaf || free:
		return nil
	case !screened:
		l.screening, probe.Mover, probe.Plan = parent, l.screen[0].Parent, l.screen
	}
	if probe.Leaf {
		probe.Plan = nil // it would only make the message long
	}
	return probe
}

// screened takes the answer to a screening walk, and reports whether it was one. The move still has to be decided. l may be nil.
func (l *longWalks) screened(answer *wire.Probed) bool {
	if l == nil || l.screening.IsZero() || answer.Code != wire.CodeOK && answer.Code != wire.CodeCycle {
		return false
	}
	l.free[l.screening], l.screening = answer.Code == wire.CodeOK, do.ID{}
	return true
}
