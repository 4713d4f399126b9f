package sim

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// heardOf is where things are as one agent last heard it. What a DONE says holds by that at least.
type heardOf struct {
	w     *world
	stays map[do.ID]heardAt // only looked up
}

type heardAt struct {
	version do.Version
	at      do.Location
}

// observe takes in what reaches the agent.
func (h *heardOf) observe(m wire.Message) {
	for _, e := range entriesOf(m.Body) {
		h.note(e.DO, e.Version, e.Location)
	}
	switch b := m.Body.(type) {
	case *wire.ChangingLocation:
		h.note(b.DO, b.Version, b.New)
	case *wire.Deleted:
		h.note(b.DO, b.Version, do.Location{})
	case *wire.ZoneEntries:
		for _, l := range b.Gone {
			if l.Version.IsZero() { // there is no such object
				h.stays[l.DO] = heardAt{version: h.stays[l.DO].version}
			}
		}
	}
}

func (h *heardOf) note(id do.ID, v do.Version, at do.Location) {
	if v.Compare(h.stays[id].version) > 0 {
		h.stays[id] = heardAt{v, at}
	}
}

// where and land make it a scene. A land counts once its change has reached every agent.
func (h *heardOf) where(id do.ID) do.Location { return h.stays[id].at }

func (h *heardOf) land(parent do.ID) land {
	s := steady{c: &h.w.told}
	if l := s.land(parent); s.moved < h.w.now-arriving {
		return l
	}
	return land{}
}
