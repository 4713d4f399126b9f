package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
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
		r := pm.zones.byParent[parent]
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
func (pm *permissions) excuseReopening(v verdict, context uint32, parent do.ID) verdict {
	if context&wire.ContextReopening == 0 || v.reason != wire.ReasonInterestDenied {
		return v
	}
	// Clients try again after NoParent: the parent may be restored, or come into view, in a moment.
	r := pm.zones.byParent[parent]
	absent := pm.cfg.Interests == InterestPermitted && r != nil && r.known && r.class == nil
	if absent || pm.cfg.Interests == InterestVisible && !parent.IsZero() {
		return excuse(wire.CodeNoParent, "the parent is not known")
	}
	return excuse(wire.CodeDenied, "the interest is no longer allowed")
}
