package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// autoChange is a change of the auto zones that a session has open below an object in its view (rule 163).
type autoChange struct {
	t     *session
	id    do.ID
	zones []do.Zone // empty: all are closed
}

// setAuto notes the auto zones that m, an entry or a set, has for an object in view. They are opened at the end of the
// Step.
func (zs *zones) setAuto(k *knownObject, m fields.Map) {
	if k.o.class == nil || !k.o.class.Marks().Has(fields.Auto) {
		return
	}
	v, ok := m.Get(k.o.class.Marked(fields.Auto).Number)
	if !ok {
		return
	}
	zones, _ := do.ParseZones(v) // checked by the object's State
	zs.autoChanges = append(zs.autoChanges, autoChange{k.t, k.o.id, slices.Compact(slices.Sorted(slices.Values(zones)))})
}

// closeAuto notes that the object left the view, so that its auto zones are closed.
func (zs *zones) closeAuto(k *knownObject) {
	if k.auto != 0 {
		zs.autoChanges = append(zs.autoChanges, autoChange{t: k.t, id: k.o.id})
	}
}

// settleAutos opens, changes and closes the interests for auto zones. The client is only told about them (rule 163).
func (in *interests) settleAutos() {
	for i := 0; i < len(in.zones.autoChanges); i++ {
		a := in.zones.autoChanges[i]
		if a.t.ended {
			continue
		}
		number := a.t.autos[a.id]
		h := a.t.handle(number)
		if h != nil && h.parent != a.id {
			h = nil // the interest was closed, and its handle is used for something else
		}
		k := in.objects.known(a.t, a.id)
		if k == nil || k.view < 0 {
			a.zones = nil // the object left the view meanwhile
		}
		switch {
		case len(a.zones) == 0:
			delete(a.t.autos, a.id)
			if k != nil {
				k.auto = 0
			}
			if h != nil {
				in.closeHandle(a.t, h, wire.LeaveInterest, "its parent left the view")
			}
		case h != nil && slices.Equal(h.zones, a.zones):
		case a.t.conn.paused: // The client does not know the parent or these zones yet. They are noted again when the session resumes.
		default:
			if h == nil {
				number = a.t.freeServerHandle()
			}
			if a.t.autos == nil {
				a.t.autos = map[do.ID]uint16{}
			}
			a.t.autos[a.id], k.auto = number, number
			a.t.conn.send(&wire.ClientInterestOpened{Handle: number, Parent: a.id, Zones: a.zones})
			in.addInterest(&operation{t: a.t}, number, a.id, a.zones)
		}
	}
	clear(in.zones.autoChanges)
	in.zones.autoChanges = in.zones.autoChanges[:0]
}

// freeServerHandle returns an unused handle for an interest of the cluster. It searches from the highest number down,
// because AIs are likely to count up. There may be thousands of auto zones, one for each house in view.
func (t *session) freeServerHandle() uint16 {
	n := uint16(1<<16 - 1)
	for _, h := range slices.Backward(t.handles) {
		if h.number != n || n == serverHandles {
			break
		}
		n--
	}
	return n
}
