package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// zoneRules is what a parent says about the zones below it: their grid, their edges, and which of them clients may
// open. It also has the parent's own location. The agent keeps it while it is used. It subscribes to the channel of the
// parent's children before it asks, and so hears of all later changes.
//
// The parent itself has to report its moves. If the agent watched the parent's location instead and asked again after
// each move, it would always be late for a moving ship, and show clients places that the ship has left.
type zoneRules struct {
	parent do.ID
	users  int    // interests, owned and watched objects, and sessions with waiting input
	known  bool   // the parent's State has answered; a parent that does not exist has no rules
	failed bool   // the parent's State did not answer in time
	asked  uint32 // context of the open question; 0 if there is none
	until  int64  // when the question times out

	version do.Version
	class   *do.Class
	at      do.Location // location of the parent

	value []byte // value of the grid field; nil without a grid
	grid  do.Grid
	edges []do.Edge
	open  []do.Zone

	followers map[*handle]*session // interests that depend on the rules because they follow an object, or the parent may be private
}

// sure reports whether the rules are known and no newer ones were asked for.
func (r *zoneRules) sure() bool { return r.known && r.asked == 0 }

// sees appends what is visible from l: on a grid the cells around it, and else only l (rule 164).
func (r *zoneRules) sees(dst []do.Location, l do.Location) []do.Location {
	if !r.grid.Contains(l.Zone) {
		return append(dst, l)
	}
	for _, z := range r.grid.Around(nil, l.Zone) {
		dst = append(dst, do.Location{Parent: l.Parent, Zone: z})
	}
	return dst
}

// closed reports whether a zone can only be entered and left through edges.
func (r *zoneRules) closed(z do.Zone) bool {
	return slices.ContainsFunc(r.edges, func(e do.Edge) bool { return e.From == z })
}

// leads reports whether an edge leads from z to a location.
func (r *zoneRules) leads(z do.Zone, to do.Location) bool {
	return slices.ContainsFunc(r.edges, func(e do.Edge) bool { return e.From == z && e.To == to })
}
