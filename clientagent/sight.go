package clientagent

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
)

// This file reports what sessions see. explain.go says why.

// InterestInfo describes an interest of a session.
type InterestInfo struct {
	Handle  uint16
	Server  bool // the cluster has opened it, and not the client
	Auto    bool // it has the auto zones of Parent
	Opening bool // it is not done yet

	Parent do.ID // zero if it follows an object
	Zones  []do.Zone

	Follows do.ID
	Outer   int
	Around  []do.Location // what it covers around that object, ascending
}

// describe shares the lists of the interest. They are replaced, and never changed.
func (h *handle) describe(t *session) InterestInfo {
	i := InterestInfo{Handle: h.number, Server: h.number >= serverHandles, Opening: h.op != nil, Parent: h.parent, Zones: h.zones}
	if f := h.follow; f != nil {
		i.Follows, i.Outer, i.Around = f.id, f.outer, f.locs
	} else {
		i.Auto = i.Server && t.autos[h.parent] == h.number
	}
	return i
}

func (h *handle) covers(l do.Location) bool {
	if h.follow != nil {
		return among(h.follow.locs, l)
	}
	return h.parent == l.Parent && slices.Contains(h.zones, l.Zone)
}

// Locations returns what the interest covers, ascending. The caller must not change it.
func (i InterestInfo) Locations() []do.Location {
	if !i.Follows.IsZero() {
		return i.Around
	}
	return (&handle{parent: i.Parent, zones: i.Zones}).locations()
}

// String describes the interest in words: "the client's interest 1 in zones 20, 21 of ID".
func (i InterestInfo) String() string {
	name := fmt.Sprintf("the client's interest %d", i.Handle)
	if i.Server {
		name = fmt.Sprintf("the server's interest %d", i.Handle&^serverHandles)
	}
	switch {
	case i.Auto:
		return "the auto " + zonesText(i.Locations())
	case i.Follows.IsZero():
		return name + " in " + zonesText(i.Locations())
	}
	return fmt.Sprintf("%s, which follows %s and covers %s", name, i.Follows, zonesText(i.Around))
}

// zonesText lists ascending locations: "zones 1-3, 7 of ID and zone 2 of ID". A long list is cut short.
func zonesText(locs []do.Location) string {
	const mostRuns = 12
	var parents []string
	for runs := 0; len(locs) > 0 && runs < mostRuns; {
		parent, before := locs[0].Parent, len(locs)
		var list []string
		for ; len(locs) > 0 && locs[0].Parent == parent && runs < mostRuns; runs++ {
			n := 1
			for n < len(locs) && locs[n] == (do.Location{Parent: parent, Zone: locs[0].Zone + do.Zone(n)}) {
				n++
			}
			text := strconv.FormatUint(uint64(locs[0].Zone), 10)
			if n > 1 {
				text += fmt.Sprintf("-%d", locs[n-1].Zone)
			}
			list, locs = append(list, text), locs[n:]
		}
		noun := "zones"
		if before-len(locs) == 1 {
			noun = "zone"
		}
		parents = append(parents, fmt.Sprintf("%s %s of %s", noun, strings.Join(list, ", "), parent))
	}
	if len(locs) > 0 {
		parents = append(parents, fmt.Sprintf("%d more", len(locs)))
	}
	if len(parents) == 0 {
		return "no zones"
	}
	return strings.Join(parents, " and ")
}

// Holding says in which ways a client has an object.
type Holding struct {
	InView   bool // through an interest or a watch field
	Owned    bool
	Watched  bool // a watch field of an owned object names it
	Declared bool // the client has its id and class
}

// Sees reports whether the client was sent the object with its values.
func (h Holding) Sees() bool { return h.InView || h.Owned }

// holding may be called on nil.
func (k *knownObject) holding() Holding {
	if k == nil {
		return Holding{}
	}
	return Holding{InView: k.view >= 0 && !k.unshown || k.seen, Owned: k.owned, Watched: k.watched, Declared: k.declared}
}

// ZoneState says how far a location that a session covers is loaded.
type ZoneState string

// The states of a covered location.
const (
	ZoneOpen    ZoneState = "open"
	ZoneOpening ZoneState = "opening"
	ZoneLate    ZoneState = "late"   // the opening has timed out
	ZoneAbsent  ZoneState = "absent" // the parent does not exist
)

func (w *placeWatch) state() ZoneState {
	switch {
	case w.late != nil:
		return ZoneLate
	case w.opening != nil || !w.place.ready:
		return ZoneOpening
	case w.place.absent:
		return ZoneAbsent
	}
	return ZoneOpen
}

// Eyes is the world as one session sees it.
type Eyes struct {
	Interests []InterestInfo
	Zones     map[do.Location]ZoneState
	Objects   []HeldObject // in no order
}

// HeldObject is an object that a client has.
type HeldObject struct {
	ObjectInfo
	Holding
}

// Eyes returns what a session sees. ok is false if it is not here.
func (s *State) Eyes(session do.ID) (e Eyes, ok bool) {
	t := s.sessions.byID[session]
	if t == nil {
		return Eyes{}, false
	}
	e = Eyes{Interests: t.interests(), Zones: make(map[do.Location]ZoneState, len(t.watches)), Objects: make([]HeldObject, 0, t.known.n)}
	for l, w := range t.watches {
		e.Zones[l] = w.state()
	}
	for _, slot := range t.known.slots {
		if h := slot.known.holding(); h.Sees() || h.Declared {
			e.Objects = append(e.Objects, HeldObject{slot.known.o.info(), h})
		}
	}
	return e, true
}

func (t *session) interests() []InterestInfo {
	all := make([]InterestInfo, len(t.handles))
	for i, h := range t.handles {
		all[i] = h.describe(t)
	}
	return all
}

// interestsIn returns the interests that cover a location.
func (t *session) interestsIn(l do.Location) (all []InterestInfo) {
	for _, h := range t.handles {
		if h.covers(l) {
			all = append(all, h.describe(t))
		}
	}
	return all
}

// Viewer is a session that sees an object.
type Viewer struct {
	Session, Account do.ID
	Holding
	Interests []InterestInfo // those that cover the object's location
}

// Viewers returns the sessions that see or own an object, ascending by id. It is safe for concurrent use, and clients do not have to wait
// for all of it.
func (a *Agent) Viewers(ctx context.Context, id do.ID) ([]Viewer, error) {
	var all []Viewer
	add := func(t *session) {
		if k := a.state.objects.known(t, id); k.holding().Sees() {
			all = append(all, Viewer{t.id, t.account, k.holding(), t.interestsIn(k.o.location)})
		}
	}
	err := inSlices(ctx, a, func(s *State) []*session {
		o := s.objects.byID[id]
		if o == nil {
			return nil
		}
		if o.owner != nil {
			add(o.owner.t)
		}
		return o.watchers
	}, add)
	slices.SortFunc(all, func(a, b Viewer) int { return a.Session.Compare(b.Session) })
	return slices.CompactFunc(all, func(a, b Viewer) bool { return a.Session == b.Session }), err
}
