package sim

import (
	"hash/crc32"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// written tracks one session as the agent sees it, by the frames that the agent has written. The client may not have read all of
// them yet.
type written struct {
	c        *conn
	told     []uint32 // a checksum of each frame
	late     bool     // the frames waited for the client, and may be outdated
	aliases  map[uint32]do.ID
	owned    map[do.ID]bool
	seen     map[do.ID]bool
	had      map[do.ID]bool        // everything that it ever saw, owned or was told of
	autos    map[uint16]added      // what is open by itself, by handle
	led      map[uint16]added      // what AIs opened
	replaced map[uint16]added      // what these handles had before
	open     map[uint16]uint32     // of each handle, the context of what opened it as it is
	over     map[uint32]bool       // by context: an interest is not open any more, or was not opened
	heading  map[do.ID]do.Location // where the last move that was passed on led
	since    map[do.ID]int64       // of what it sees, when it entered
	said     map[do.ID]string      // the last event that it was told
	due      []due
	trip     *trip // until its client has returned
	news     int   // the last that it was told
	oldNews  int   // the last before a move that was no handover: the next agent may hear it only afterwards
	listens  bool  // it must be told the next
}

func newWritten(c *conn) written {
	return written{
		c: c, aliases: map[uint32]do.ID{}, owned: map[do.ID]bool{}, seen: map[do.ID]bool{}, had: map[do.ID]bool{}, autos: map[uint16]added{}, led: map[uint16]added{},
		open: map[uint16]uint32{}, over: map[uint32]bool{}, heading: map[do.ID]do.Location{}, since: map[do.ID]int64{}, said: map[do.ID]string{},
		replaced: map[uint16]added{},
	}
}

// stream takes in whole frames that were written to a line.
func (v *written) stream(l *line, b []byte) {
	next := len(v.told)
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		if err != nil {
			v.c.w.problem("%s wrote half a frame: %v", v.c.agent.name, err)
			return
		}
		if _, ok := f.(*wire.ClientMoving); ok {
			return // it is the last one, and no part of the stream
		}
		sum := frameSum(b[:n])
		b = b[n:]
		if l.returning {
			if _, ok := f.(*wire.ClientReturned); !ok {
				return // the session is over
			}
			next, l.returning, v.late, v.c.away = l.from, false, true, false
			v.c.line = l
			v.endTrip()
			continue
		}
		if next++; next <= len(v.told) {
			if v.told[next-1] != sum {
				v.c.w.problem("%s repeated frame %d for %s as another one", v.c.agent.name, next, v.c.who.name)
			}
			continue
		}
		v.told = append(v.told, sum)
		v.frame(f)
	}
	v.late = false
}

// frameSum identifies a frame. All latest values count as the same, since an empty batch is repeated in their place.
func frameSum(b []byte) uint32 {
	switch kind, _ := wire.PeekFrame(b); kind {
	case wire.FrameClientLatest, wire.FrameClientLatestBatch, wire.FrameClientSmall:
		return 0
	}
	return crc32.ChecksumIEEE(b)
}

// astray reports whether the frames that the agent writes now may be based on outdated information.
func (v *written) astray(since int64) bool { return v.late || v.c.agent.astray(since) }

func (v *written) frame(f wire.Frame) {
	switch f := f.(type) {
	case *wire.ClientEnter:
		v.aliases[f.Alias] = f.DO
		v.seen[f.DO], v.had[f.DO] = true, true
		if _, ok := v.since[f.DO]; !ok {
			v.since[f.DO] = v.c.w.now
		}
		if f.Owned {
			v.owned[f.DO] = true
		} else if v.c.w.befriended[tie{do.Session(v.c.session), f.DO}] {
			v.c.w.count.FriendsSeen++
		} else {
			v.entered(f)
			v.judgePrivate(f)
		}
	case *wire.ClientAliases:
		v.aliases = renamed(v.aliases, f)
	case *wire.ClientEnters:
		for e := range f.All() {
			v.frame(e)
		}
	case *wire.ClientLeave:
		delete(v.seen, v.aliases[f.Alias])
		v.left(v.aliases[f.Alias])
	case *wire.ClientUpdate:
		set := fields.MapOf(fields.Pair{Number: f.Field, Value: f.Value})
		v.tells(f.Alias, set)
		v.tellsNews(f.Value)
		v.c.w.countPatches(set)
	case *wire.ClientUpdates:
		v.tells(f.Alias, f.Fields)
		v.c.w.countPatches(f.Fields)
	case *wire.ClientInterestOpened:
		v.opened(f)
	case *wire.ClientEnterOwner:
		v.aliases[f.Alias] = f.DO
		v.owned[f.DO], v.had[f.DO] = true, true
	case *wire.ClientDeclare:
		v.had[f.DO] = true
	case *wire.ClientInterestDone:
		v.done(f)
	case *wire.ClientWelcome:
		v.c.w.doors.welcomes(v.c)
	case *wire.ClientEject:
		v.judgeEjected(f)
		v.judgeEarly(f)
	case *wire.ClientLeaveOwner:
		delete(v.owned, v.aliases[f.Alias])
	}
}

// entered checks that an object that enters is covered: by the zones of an interest, by what an interest follows, or by a zone that
// opened automatically.
func (v *written) entered(f *wire.ClientEnter) {
	w := v.c.w
	l := f.Location
	if v.astray(w.now) || v.opens(l) || v.covered(func(a *added) bool {
		return a.parent == l.Parent && slices.Contains(a.zones, l.Zone) || w.told.maySee(followed{id: a.follow.id}, l)
	}) {
		return
	}
	if v.covered(func(a *added) bool { return w.told.maySee(a.follow, l) }) {
		w.count.OuterSeen++
		return
	}
	p := wire.Printer{Names: w.trace.names}
	w.problem("%s sees %s at %s, which no interest of its covers", v.c.who.name, w.nameOf(f.DO), p.Channel(do.At(l)))
}

// covered reports whether holds returns true for an interest that is open or being opened.
func (v *written) covered(holds func(*added) bool) bool {
	for context, a := range v.c.view.adds { // in any order: it says yes or no
		if !a.removed && !v.over[context] && holds(&a) {
			return true
		}
	}
	return false
}

// coveredBesides reports whether the session covers a location without the interest that has some context.
func (v *written) coveredBesides(context uint32, l do.Location) bool {
	for other, a := range v.c.view.adds { // in any order
		listed := a.parent == l.Parent && slices.Contains(a.zones, l.Zone)
		if other != context && !a.removed && !v.over[other] && (listed || v.c.w.told.maySee(a.follow, l)) {
			return true
		}
	}
	return v.opens(l)
}

// opens reports whether a location is open by itself.
func (v *written) opens(l do.Location) bool {
	for _, list := range []map[uint16]added{v.autos, v.led} {
		for _, a := range list { // in any order
			if a.parent == l.Parent && slices.Contains(a.zones, l.Zone) {
				return true
			}
		}
	}
	return false
}

// holds notes the present state of a handle. A refused change leaves it as it was.
func (v *written) holds(f *wire.ClientInterestDone, a *added) {
	unchanged := refused(f.Code) || f.Text == "the parent does not exist" // which might be private or hidden
	if a.removed || f.Code == wire.CodeClosed || unchanged {
		v.over[f.Context] = true
	}
	if unchanged {
		return
	}
	v.closes(f.Handle)
	if !a.removed && f.Code != wire.CodeClosed {
		v.open[f.Handle] = f.Context
	}
}

// closes records that an interest was closed or replaced.
func (v *written) closes(handle uint16) {
	if context, ok := v.open[handle]; ok {
		v.over[context] = true
		delete(v.open, handle)
	}
	delete(v.autos, handle)
	delete(v.led, handle)
}

// opened checks that a zone that opens automatically is below an object in view, which says so or did a moment ago.
func (v *written) opened(f *wire.ClientInterestOpened) {
	v.replaced[f.Handle] = v.led[f.Handle]
	if v.closes(f.Handle); f.Closed {
		return
	}
	w := v.c.w
	if isLed(f.Handle) {
		v.led[f.Handle] = added{at: w.now, parent: f.Parent, zones: f.Zones}
		return
	}
	v.autos[f.Handle] = added{parent: f.Parent, zones: f.Zones}
	if v.astray(w.now) {
		return
	}
	lands := w.told.since(f.Parent, w.told.heardUpTo()+heard-late) // a promoted standby repeats what a new agent has not had
	said := slices.ContainsFunc(lands, func(l land) bool { return slices.Equal(l.inside, f.Zones) })
	if !said || !v.seen[f.Parent] && !v.owned[f.Parent] {
		w.problem("%s has zones %v below %s opened, which does not say so, or is not in its view", v.c.who.name, f.Zones, w.nameOf(f.Parent))
	}
}

// done looks at an interest that was opened or refused.
func (v *written) done(f *wire.ClientInterestDone) {
	if a, ok := v.led[f.Handle]; ok && f.Context == 0 && f.Code == wire.CodeOK {
		v.led[f.Handle] = v.replaced[f.Handle] // what the handle has covered before
		v.complete(f.Context, &a)
		v.led[f.Handle] = a
	}
	a, ok := v.c.view.adds[f.Context]
	if !ok {
		return
	}
	if f.Code == wire.CodeOK && !a.removed {
		v.complete(f.Context, &a) // while what the handle had before still counts as covered
	}
	if v.holds(f, &a); a.removed {
		return
	}
	switch {
	case !a.follow.id.IsZero():
	case f.Code == wire.CodeOK:
		v.judgeOpened(&a)
	case v.c.w.opts.Early && f.Text == "the session is not logged in yet": // the login has failed, or the session moved
	case f.Code == wire.CodeDenied:
		v.judgeDenied(&a)
	}
}

// arriving is how long an object may be on its way to an agent after it has entered. If the client already covers the zone, a
// DONE does not wait for it.
const arriving = 200 * ms

// complete checks that a DONE did not come too early: what has been in the zones all the time for a while is in view. Zones
// are those in which something is when the agent has heard of it, if only just now: what a handle follows, or a parent of
// it, may move while the handle is being opened. Where messages were lost nothing can be said.
func (v *written) complete(context uint32, a *added) {
	w := v.c.w
	if v.astray(a.at) {
		return
	}

	// While a shard has no owner, its last words are not on their way. An interest that is opened meanwhile waits for
	// them, unless the client covers the zone already.
	arrived := w.told.heardUpTo() + heard - arriving
	before := max(a.at-arriving, arrived)
	if above := w.told.at(w.told.at(a.follow.id).Parent); a.follow.outer > 0 && !above.IsZero() {
		w.count.OuterOpened++
	}
	for _, id := range slices.Concat(w.ids, w.posts) {
		p, ok := w.watch.present[id]
		if !ok || p.since >= before || v.seen[id] || v.owned[id] || w.told.died[p.at.Parent] > p.since {
			continue
		}
		if p.since >= arrived && v.coveredBesides(context, p.at) {
			continue
		}

		covered, moved := a.covers(w, p.at)
		if covered && moved < before || !a.follow.id.IsZero() && sees(&v.c.agent.heard, a.follow.id, a.follow.outer, p.at) {
			w.problem("%s is told that interest %d is open, and does not see %s", v.c.who.name, context, w.nameOf(id))
		}
	}
}
