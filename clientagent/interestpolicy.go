package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// permission lists the zones below a parent that an AI lets a session open.
type permission struct {
	zones []do.Zone // ascending, because a client may ask for thousands of zones again and again
	all   bool
}

// covers reports whether every zone is permitted or open to all clients. open is ascending.
func (p permission) covers(zones []do.Zone, open ...do.Zone) bool {
	return p.all || len(zones) > 0 && !slices.ContainsFunc(zones, func(z do.Zone) bool {
		_, permitted := slices.BinarySearch(p.zones, z)
		_, public := slices.BinarySearch(open, z)
		return !permitted && !public
	})
}

// permit replaces a permission. For a while, opening zones of the old one is still excused.
func (t *session) permit(b *wire.PermitInterest) {
	old := t.permits[b.Parent]
	p := permission{zones: slices.Sorted(slices.Values(b.Zones)), all: b.All}
	if p.all || len(p.zones) > 0 {
		if t.permits == nil {
			t.permits = map[do.ID]permission{}
		}
		t.permits[b.Parent] = p
	} else {
		delete(t.permits, b.Parent)
	}
	if old.all && !p.all || len(old.zones) > 0 && !p.covers(old.zones) {
		t.loseRight(b.Parent)
	}
}

// policyAllows is the part of mayOpen that Config.Interests decides (rule 95). If the client could open the zones until a moment ago, it
// is refused but not punished (rule 105). If hold is true, the parent has to be asked first.
func (pm *permissions) policyAllows(t *session, parent do.ID, zones []do.Zone) (v verdict, hold bool) {
	switch {
	case t.state < wire.StateEstablished:
		return excuse(wire.CodeDenied, "the session's state was lowered"), false
	case pm.cfg.Interests == InterestAny:
		return verdict{}, false
	case pm.cfg.Interests == InterestDisabled:
		return fault(wire.ReasonInterestDenied, "interest below %s", parent), false
	case t.permits[parent].covers(zones):
		return verdict{}, false
	case pm.cfg.Interests == InterestVisible:
		if parent.IsWellKnown() || pm.objects.known(t, parent) != nil {
			return verdict{}, false
		}
	case pm.schema.zoned && !parent.IsZero():
		r := pm.zones.rulesFor(t, pm.zones.byParent[parent])
		if r == nil || !r.known && !r.failed {
			return verdict{}, true
		}
		if t.permits[parent].covers(zones, r.open...) {
			return verdict{}, false
		}
		if r.failed {
			return excuse(wire.CodeGone, "the shard of the parent did not answer"), false
		}
		if pm.zones.narrowed[parent] > pm.now {
			return excuse(wire.CodeDenied, "it may no longer be opened"), false
		}
	}
	if t.excused(parent) {
		return excuse(wire.CodeDenied, "it may no longer be opened"), false
	}
	if _, had := t.history.findObject(parent); had {
		return excuse(wire.CodeGone, "the parent left"), false
	}
	return fault(wire.ReasonInterestDenied, "interest below %s", parent), false
}

// excuseReopening turns the verdict on a reopened interest into a refusal, if it would end the session. parent is zero for an
// interest that follows an object.
func (pm *permissions) excuseReopening(t *session, v verdict, context uint32, parent do.ID) verdict {
	if context&wire.ContextReopening == 0 || v.reason != wire.ReasonInterestDenied {
		return v
	}
	// Clients try again after NoParent: the parent may be restored, or come into view, in a moment.
	r := pm.zones.rulesFor(t, pm.zones.byParent[parent])
	absent := pm.cfg.Interests == InterestPermitted && r != nil && r.known && r.class == nil
	if absent || pm.cfg.Interests == InterestVisible && !parent.IsZero() {
		return excuse(wire.CodeNoParent, "the parent is not known")
	}
	return excuse(wire.CodeDenied, "the interest is no longer allowed")
}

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

// The rest of this file enforces do.Traits.Private and do.Traits.AIMove, in addition to Config.Interests. Refusals do not end the session: a client
// cannot know the class of a parent that it does not see, and an AI may have moved its object a moment ago.

// mayBePrivate reports whether a parent is private, or may turn out to be. r may be nil.
func (sc *schemas) mayBePrivate(r *zoneRules) bool {
	return sc.private && (r == nil || r.class == nil || r.class.Traits().Private)
}

// admitted reports whether the session may see some zones below a private parent.
func (t *session) admitted(r *zoneRules, zones ...do.Zone) bool {
	return slices.ContainsFunc(t.owned, func(o *object) bool { return o.location.Parent == r.parent }) ||
		!slices.ContainsFunc(zones, func(z do.Zone) bool { return !t.isPermitted(r, do.Location{Parent: r.parent, Zone: z}) })
}

// refusePrivate returns the verdict on a parent that may be private, for a session that is not admitted.
func refusePrivate(r *zoneRules) verdict {
	switch {
	case r == nil || !r.known:
		return excuse(wire.CodeTimeout, "the shard of the parent did not answer")
	case r.class == nil:
		return excuse(wire.CodeNoParent, "the parent does not exist")
	}
	return excuse(wire.CodeDenied, "the parent is private")
}

// mayOpen reports whether the client may open zones below a parent. If hold is true, the parent has to be asked first.
func (pm *permissions) mayOpen(t *session, parent do.ID, zones []do.Zone) (v verdict, hold bool) {
	if pm.schema.hides && t.state >= wire.StateEstablished && !parent.IsZero() && pm.zones.byParent[parent].pending() {
		return verdict{}, true
	}
	if v, hold = pm.policyAllows(t, parent, zones); !v.ok() || hold || parent.IsZero() || t.permits[parent].covers(zones) {
		return v, hold
	}
	switch r := pm.zones.rulesFor(t, pm.zones.byParent[parent]); {
	case !pm.schema.mayBePrivate(r):
	case r == nil || !r.known && !r.failed:
		return verdict{}, true
	case r.class == nil || !t.admitted(r, zones...):
		return refusePrivate(r), false
	}
	return verdict{}, false
}

// checkTraits checks a move against the classes of the object and of its new parent. If within is true, the move is allowed only because
// the object stays below its parent. Its State has to check that, since an AI may be moving the object out.
func (pm *permissions) checkTraits(t *session, to *target, l do.Location) (v verdict, within bool) {
	from := to.k.destination()
	here, there := pm.zones.byParent[from.Parent], pm.zones.byParent[l.Parent]
	if l.Parent != from.Parent {
		there = pm.zones.rulesFor(t, there)
	}
	if to.class.Traits().AIMove {
		if f := to.class.Marked(fields.Position); f == nil || !pm.maySet(t, to, f) || !sameGrid(here, from, there, l) {
			return excuse(wire.CodeDenied, "only AIs move a "+to.class.Name()), false
		}
		return verdict{}, true
	}
	switch {
	case !pm.schema.mayBePrivate(there) || t.isPermitted(there, l):
		return verdict{}, false
	case l.Parent == from.Parent:
		return verdict{}, true
	}
	return refusePrivate(there), false
}

// guardPrivate has an interest of a client checked whenever the rules of its parent change.
func (in *interests) guardPrivate(t *session, h *handle) {
	if !in.schema.private || h.follow != nil || h.number >= serverHandles {
		return
	}
	if h.rules == nil {
		h.rules = in.zones.use(h.parent)
	}
	h.rules.followers[h] = t
}

// checkPrivate closes an interest of a client below a private parent if the session is no longer admitted.
func (in *interests) checkPrivate(t *session, h *handle) {
	r := h.rules
	if r != nil && h.number < serverHandles && r.class != nil && r.class.Traits().Private && !t.admitted(r, h.zones...) {
		in.closeHandle(t, h, wire.LeaveInterest, "the parent is private")
	}
}
