package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// With InterestPermitted, a client may follow its own objects wherever they are. So it must not be able to move them to a zone that
// it may not see, nor to look at such a zone from below.

// mayEnter checks that a client may move an owned object to a location. A refusal does not end the session, because an AI may have
// moved the object or withdrawn a permission a moment ago.
func (pm *permissions) mayEnter(t *session, k *knownObject, to do.Location) verdict {
	if pm.cfg.Interests != InterestPermitted {
		return verdict{}
	}
	from := k.destination()
	here, there := pm.zones.byParent[from.Parent], pm.zones.byParent[to.Parent]
	// A parent with a limit may yet refuse an unanswered move. Its edges must not lead past it.
	arrived := from.Parent == k.o.location.Parent || here == nil || here.class == nil || !here.class.Marks().Has(fields.Limit)
	switch {
	case from == to, t.isPermitted(there, to):
	case arrived && (sameGrid(here, from, there, to) || linked(here, from, there, to)):
	default:
		return excuse(wire.CodeDenied, to.String()+" is not open or permitted, and no edge leads there")
	}
	return verdict{}
}

// isPermitted reports whether a zone is open to all, or an AI has permitted or opened it for this session. r are the rules of the
// parent, or nil. Auto zones do not count: they are shown with their object, which may be another player's.
func (t *session) isPermitted(r *zoneRules, l do.Location) bool {
	if r.isOpen(l.Zone) || t.permits[l.Parent].covers([]do.Zone{l.Zone}) {
		return true
	}
	return slices.ContainsFunc(t.handles, func(h *handle) bool {
		return h.parent == l.Parent && h.number >= serverHandles && t.autos[h.parent] != h.number && slices.Contains(h.zones, l.Zone)
	})
}

// isOpen reports whether all clients may open a zone. r may be nil.
func (r *zoneRules) isOpen(z do.Zone) bool {
	if r == nil {
		return false
	}
	_, ok := slices.BinarySearch(r.open, z)
	return ok
}

// grants reports whether the edges of a parent count as permissions. They do not if clients can write them without a review by the
// AI. r may be nil.
func (r *zoneRules) grants() bool {
	if r == nil || len(r.edges) == 0 || r.class == nil {
		return false
	}
	f := r.class.Marked(fields.Edges)
	return f != nil && (!f.Keywords.Any(fields.ClSend|fields.OwnSend) || f.Keywords.Has(fields.Review))
}

// linked reports whether the game has connected two locations by an edge.
func linked(here *zoneRules, from do.Location, there *zoneRules, to do.Location) bool {
	return here.grants() && here.leads(from.Zone, to) || there.grants() && there.leads(to.Zone, from)
}

// looksOut reports whether being at inner lets a client see around outer, the location of inner's parent. It does through an edge,
// such as a tavern's door. It also does if the parent is on a grid, like a ship, unless any client could have walked in.
func looksOut(here *zoneRules, inner do.Location, there *zoneRules, outer do.Location) bool {
	return linked(here, inner, there, outer) || there.grid.Contains(outer.Zone) && !here.isOpen(inner.Zone)
}

// limits reports whether an interest that follows an object is subject to permissions. Those of the cluster are not.
func (in *interests) limits(h *handle) bool {
	return in.cfg.Interests == InterestPermitted && h.number < serverHandles
}

// notePermissions schedules the interests of a session that may depend on its permissions for the end of the Step.
func (in *interests) notePermissions(t *session) {
	if in.schema.private {
		in.zones.movedObjects = append(in.zones.movedObjects, movedObject{t: t})
		return
	}
	for _, h := range t.handles {
		if h.follow != nil && in.limits(h) {
			in.zones.movedObjects = append(in.zones.movedObjects, movedObject{t, h.follow.id})
		}
	}
}
