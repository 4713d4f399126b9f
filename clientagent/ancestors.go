package clientagent

import (
	"iter"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A hidden object hides what is below it, at any depth. So in a game with the keyword hidden, the agent has the rules
// of every parent whose zones it shows, and each of these uses the rules of its own parent in turn.

// lineage is the part of zoneRules that only a game with hidden objects needs.
type lineage struct {
	hidden bool
	party  uint64

	above  *zoneRules // rules of at.Parent; nil at the top
	below  []*zoneRules
	index  int      // in above.below
	places []*place // that sessions watch below the parent
}

// upward iterates over r and the rules above it. Moves are heard in any order, so the chain may be a cycle for a
// moment. Then the iteration ends after it has visited all rules at least once.
func (r *zoneRules) upward() iter.Seq[*zoneRules] {
	return func(yield func(*zoneRules) bool) {
		behind := r
		for x, steps := r, 0; x != nil && yield(x); steps++ {
			x = x.above
			if x == behind {
				return
			}
			if steps%2 == 1 {
				behind = behind.above
			}
		}
	}
}

// pending reports whether the first answer about the parent or one of its ancestors is awaited. r may be nil.
func (r *zoneRules) pending() bool {
	for x := range r.upward() {
		if !x.known {
			return !x.failed
		}
	}
	return r == nil
}

// link makes r use the rules of the parent's own parent.
func (zs *zones) link(r *zoneRules) {
	var had, wanted do.ID
	if r.above != nil {
		had = r.above.parent
	}
	if zs.schema.hides && r.users > 0 {
		wanted = r.at.Parent
	}
	if had == wanted {
		return
	}

	old := r.above
	if old != nil {
		last := len(old.below) - 1
		old.below[r.index] = old.below[last]
		old.below[r.index].index = r.index
		old.below = slices.Delete(old.below, last, last+1)
	}

	r.above = nil
	if !wanted.IsZero() {
		r.above = zs.use(wanted)
		r.index = len(r.above.below)
		r.above.below = append(r.above.below, r)
	}
	zs.reviewBelow(r, nil)
	zs.releaseAny(old)
}

// readLineage notes what the entry of a parent says about who sees it.
func (zs *zones) readLineage(r *zoneRules, values fields.Map) {
	if !zs.schema.hides {
		return
	}
	zs.link(r)
	zs.setHidden(r, hiddenInEntry(r.class, values), partyAfter(r.class, values, 0))
}

// updateLineage does the same for a set.
func (zs *zones) updateLineage(r *zoneRules, set fields.Map) {
	if zs.schema.hides {
		zs.setHidden(r, hiddenAfter(r.class, set, r.hidden), partyAfter(r.class, set, r.party))
	}
}

func (zs *zones) setHidden(r *zoneRules, hidden bool, party uint64) {
	if hidden != r.hidden || (hidden && party != r.party) {
		zs.reviewBelow(r, nil)
	}
	r.hidden = hidden
	r.party = party
}

// holdParent has a place use the rules of its parent, if the game needs them.
func (zs *zones) holdParent(p *place) {
	if zs.schema.hides && p.rules == nil {
		p.rules = zs.use(p.loc.Parent)
		p.index = len(p.rules.places)
		p.rules.places = append(p.rules.places, p)
	}
}

// releaseParent undoes holdParent.
func (zs *zones) releaseParent(p *place) {
	r := p.rules
	if r == nil {
		return
	}

	last := len(r.places) - 1
	r.places[p.index] = r.places[last]
	r.places[p.index].index = p.index
	r.places = slices.Delete(r.places, last, last+1)

	p.rules = nil
	zs.release(r)
}

// sightOf says whether a session may see a parent, and so what is below it. r may be nil.
func (zs *zones) sightOf(t *session, r *zoneRules) sight {
	if !zs.schema.hides {
		return sightClear
	}

	for x := range r.upward() {
		switch {
		case t.alwaysSees(x.parent):
			return sightClear
		case !x.known && !x.failed:
			return sightUnsure
		case !x.known, x.hidden && !t.inParty(x.party):
			return sightDenied
		case x.above == nil:
			return sightClear
		}
	}
	return sightUnsure
}

// lacksAncestor reports whether a parent, or one above it, is not in memory. That one may be stored as hidden.
// Well-known ids do not count, because games use them as roots without creating them. r may be nil.
func (r *zoneRules) lacksAncestor(t *session) bool {
	for x := range r.upward() {
		if t.alwaysSees(x.parent) {
			return false
		}
		if x.known && x.class == nil {
			return !x.parent.IsWellKnown()
		}
	}
	return false
}

// rulesFor returns the rules of a parent as a session may know them. One that is hidden from it does not exist, and one
// that may turn out to be hidden is not sure. r may be nil. The result must not be kept.
func (zs *zones) rulesFor(t *session, r *zoneRules) *zoneRules {
	if r == nil || !r.known {
		return r
	}

	switch zs.sightOf(t, r) {
	case sightDenied:
		return &zoneRules{parent: r.parent, known: true}
	case sightUnsure:
		unsure := *r
		unsure.known = false
		return &unsure
	default:
		return r
	}
}
