package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// This file enforces do.Traits.Private and do.Traits.AIMove, in addition to Config.Interests. Refusals do not end the session: a client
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
	if v, hold = pm.policyAllows(t, parent, zones); !v.ok() || hold || parent.IsZero() || t.permits[parent].covers(zones) {
		return v, hold
	}
	switch r := pm.zones.byParent[parent]; {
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
