package clientagent

import (
	"cmp"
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

// permit replaces a permission.
func (t *session) permit(b *wire.PermitInterest) {
	if !b.All && len(b.Zones) == 0 {
		delete(t.permits, b.Parent)
		return
	}

	if t.permits == nil {
		t.permits = map[do.ID]permission{}
	}
	t.permits[b.Parent] = permission{zones: slices.Sorted(slices.Values(b.Zones)), all: b.All}
}

// policyAllows is the part of mayOpen that Config.Interests decides (rule 95). If hold is true, the parent has to be
// asked first.
func (pm *permissions) policyAllows(t *session, parent do.ID, zones []do.Zone) (v verdict, hold bool) {
	switch {
	case t.state < wire.StateEstablished:
		return excuse(wire.CodeDenied, "the session's state was lowered"), false
	case pm.cfg.Interests == InterestAny:
		return verdict{}, false
	case pm.cfg.Interests == InterestDisabled:
		return interestsDisabled, false
	case t.permits[parent].covers(zones):
		return verdict{}, false
	case pm.cfg.Interests == InterestVisible:
		if parent.IsWellKnown() || pm.objects.known(t, parent) != nil {
			return verdict{}, false
		}
		return deny("the client does not see "+parent.String(), hintVisible), false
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
		if r.class == nil { // a login tries again after this code, since the game may be about to restore the parent
			return verdict{code: wire.CodeNoParent, text: "the parent does not exist", hint: hintOpen}, false
		}
	}
	return deny("a zone below "+parent.String()+" is neither open nor permitted", hintOpen), false
}

// interestsDisabled refuses every interest of a client.
var interestsDisabled = deny("only the server may open interests", hintDisabled)

// With InterestPermitted, a client may follow its own objects wherever they are. So it must not be able to move them to a zone that
// it may not see, nor to look at such a zone from below.

// mayEnter checks that a client may move an owned object to a location. The object's State checks that the object is
// still where the move starts: see requests.clientMove.
func (pm *permissions) mayEnter(t *session, to *target, l do.Location) verdict {
	if pm.cfg.Interests != InterestPermitted {
		return verdict{}
	}

	from := to.k.destination()
	here, there := pm.zones.byParent[from.Parent], pm.zones.byParent[l.Parent]
	switch {
	case from == l, t.mayEnter(pm.zones.rulesFor(t, there), l), linked(here, from, there, l):
	case sameGrid(here, from, there, l) && pm.maySetPosition(t, to):
	default:
		return deny(l.String()+" is not open or permitted, and no edge leads there", hintEnter)
	}
	return verdict{}
}

// maySetPosition reports whether the client steers an object by its position, and so takes it from cell to cell.
func (pm *permissions) maySetPosition(t *session, to *target) bool {
	f := to.class.Marked(fields.Position)
	return f != nil && pm.maySet(t, to, f)
}

// mayEnter reports whether a zone is open to all, or an AI has permitted it to this session. r are the rules of the
// parent, or nil.
func (t *session) mayEnter(r *zoneRules, l do.Location) bool {
	return r.isOpen(l.Zone) || t.permits[l.Parent].covers([]do.Zone{l.Zone})
}

// maySee is mayEnter, and also true of a zone that an AI has opened for this session. Auto zones do not count: they are
// shown with their object, which may be another player's.
func (t *session) maySee(r *zoneRules, l do.Location) bool {
	return t.mayEnter(r, l) || slices.ContainsFunc(t.handles, func(h *handle) bool {
		byAI := h.number >= serverHandles && t.autos[h.parent] != h.number
		return byAI && h.parent == l.Parent && slices.Contains(h.zones, l.Zone)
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

// notePermissions has the interests of a session checked at the end of the Step, since its permissions may have
// changed.
func (in *interests) notePermissions(t *session) {
	if in.guardsInterests() {
		in.zones.movedObjects = append(in.zones.movedObjects, movedObject{t: t})
	}
}

// guardsInterests reports whether a client can lose the right to an interest that it has opened.
func (in *interests) guardsInterests() bool {
	return in.schema.private || in.cfg.Interests == InterestPermitted
}

// The rest of this file enforces do.Traits.Private and do.Traits.AIMove, in addition to Config.Interests.

// mayBePrivate reports whether a parent is private, or may turn out to be. r may be nil.
func (sc *schemas) mayBePrivate(r *zoneRules) bool {
	return sc.private && (r == nil || r.class == nil || r.class.Traits().Private)
}

// admitted reports whether the session may see some zones below a private parent.
func (t *session) admitted(r *zoneRules, zones ...do.Zone) bool {
	return slices.ContainsFunc(t.owned, func(o *object) bool { return o.location.Parent == r.parent }) ||
		!slices.ContainsFunc(zones, func(z do.Zone) bool {
			return !t.maySee(r, do.Location{Parent: r.parent, Zone: z})
		})
}

// refusePrivate returns the verdict on a parent that may be private, for a session that is not admitted.
func refusePrivate(r *zoneRules) verdict {
	switch {
	case r == nil || !r.known:
		return excuse(wire.CodeTimeout, "the shard of the parent did not answer")
	case r.class == nil:
		return excuse(wire.CodeNoParent, "the parent does not exist")
	}
	return deny("the parent is private", hintPrivate)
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
		if !pm.maySetPosition(t, to) || !sameGrid(here, from, there, l) {
			return deny("only AIs move a "+to.class.Name(), hintAIMove), false
		}
		return verdict{}, true
	}
	switch {
	case !pm.schema.mayBePrivate(there) || t.mayEnter(there, l):
		return verdict{}, false
	case l.Parent == from.Parent:
		return verdict{}, true
	}
	return refusePrivate(there), false
}

// guardInterest has an interest of a client checked whenever the rules of its parent change.
func (in *interests) guardInterest(t *session, h *handle) {
	if !in.guardsInterests() || !in.schema.zoned || h.follow != nil || h.number >= serverHandles {
		return
	}
	if h.rules == nil {
		h.rules = in.zones.use(h.parent)
	}
	h.rules.followers[h] = t
}

// checkInterest closes an interest of a client if the game has withdrawn the right to one of its zones. Rules that are
// not known yet have it checked again.
func (in *interests) checkInterest(t *session, h *handle) {
	r := cmp.Or(h.rules, &noRules)
	switch {
	case h.number >= serverHandles || !r.known:
	case r.class != nil && r.class.Traits().Private && !t.admitted(r, h.zones...):
		in.closeHandle(t, h, wire.LeaveInterest, "the parent is private")
	case in.limits(h) && !t.permits[h.parent].covers(h.zones, r.open...):
		in.closeHandle(t, h, wire.LeaveInterest, "its zones are no longer open or permitted")
	}
}

// noRules stands for the rules of any parent in a game whose classes declare none.
var noRules = zoneRules{known: true}
