package clientagent

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// follower makes an interest follow an owned object. It covers the object's location, the cells around it on a grid,
// the zones that are visible through edges, and, if asked for, the same around the parents above (rule 164).
type follower struct {
	id    do.ID
	outer int
	at    do.Location   // of the object
	locs  []do.Location // covered locations, ascending
	rules []*zoneRules  // the rules that decide what is covered
	await bool          // the operation waits for rules
	until int64         // when the operation times out

	toldParent do.ID // parent of the grid that the client was sent last
	toldGrid   []byte
}

// clientFollow opens an interest that follows an object of the client.
func (in *interests) clientFollow(t *session, f *wire.ClientFollow) {
	op := &operation{t: t, context: f.Context}
	to, v := in.permissions.resolve(t, f.Ref)
	switch {
	case in.cfg.Interests == InterestDisabled:
		v = interestsDisabled
	case v.reason != 0:
		t.eject(v.reason, v.text)
		return
	case !v.ok():
	case t.state < wire.StateEstablished:
		v = excuse(wire.CodeDenied, "the session's state was lowered")
	case to.k == nil || !to.k.owned:
		v = deny(to.id.String()+" is not owned", hintNotOwned)
	}
	if v.ok() {
		v.code, v.text = in.refuseInterest(t, f.Handle, to.id, nil)
	}
	if !v.ok() {
		op.answer(f.Handle, v.code, in.tell(v))
		return
	}
	in.follow(op, f.Handle, to.id, int(f.Outer))
}

// sessionFollow does the same at the request of the cluster.
func (in *interests) sessionFollow(m *wire.Message, b *wire.SessionFollow) error {
	return in.sessions.eachSession(m, func(t *session) {
		op := &operation{t: t, asker: m.From, askerCtx: b.Context}
		number := b.Handle | serverHandles
		if k := in.objects.known(t, b.DO); k == nil || !k.owned {
			in.out.SendTo(m.From, t.channel, &wire.Failed{
				Context: b.Context, Of: m.Body.Type(), DO: b.DO, Code: wire.CodeDenied, Text: "the session does not own it",
			})
			return
		}
		t.conn.send(&wire.ClientInterestOpened{Handle: number})
		in.follow(op, number, b.DO, int(b.Outer))
	})
}

// maxOuter limits how many parents above an interest can include.
const maxOuter = 8

// follow opens an interest that follows an object, or changes an interest into one.
func (in *interests) follow(op *operation, number uint16, id do.ID, outer int) {
	t := op.t
	h := t.makeHandle(number)
	h.supersede()
	next := &follower{id: id, outer: min(outer, maxOuter), locs: h.locations(), await: true, until: in.now + int64(in.cfg.OpeningTimeout)}
	if h.follow != nil {
		next.rules, h.follow.rules = h.follow.rules, nil // what is known does not have to be asked for again
	}
	in.unfollow(h)
	h.parent, h.zones, h.follow = do.ID{}, nil, next
	op.h, h.op = h, op
	op.waits = 1 // for the rules
	in.stats.InterestsOpened++
	t.follows = true
	in.updateFollow(t, h)
}

// unfollow makes an interest stop following its object, if it does.
func (in *interests) unfollow(h *handle) {
	if h.rules != nil {
		delete(h.rules.followers, h)
		in.zones.release(h.rules)
		h.rules = nil
	}
	if h.follow == nil {
		return
	}
	for _, r := range h.follow.rules {
		delete(r.followers, h)
		in.zones.release(r)
	}
	h.follow = nil
}

// updateFollow adapts what an interest covers to where its object is. Locations that are no longer covered close first,
// and only new ones are asked for (rule 118). DONE is sent when all rules are known and everything that is covered then
// is loaded, no matter how often it has changed meanwhile.
func (in *interests) updateFollow(t *session, h *handle) {
	f := h.follow
	o := in.objects.byID[f.id]
	if o == nil {
		return // the interest is about to close
	}
	wanted, sure := in.coverage(t, h, o)
	t.noteCenter(f, o.location)
	in.sendGrid(t, f, o.location.Parent)
	op := h.op
	if op == nil {
		op = &operation{t: t, h: h, answered: true}
	}
	op.waits++ // keeps the operation open while locations close
	old := f.locs
	changed := !slices.Equal(old, wanted)
	if changed {
		if !in.releaseWatches(t, old, wanted, wire.LeaveInterest) {
			return
		}
		f.locs = wanted
	}
	if changed || h.op != nil { // a new operation also waits for what an older one has begun to load (rule 107)
		in.cover(op, old, wanted)
	}
	if f.await == sure {
		if f.await = !sure; sure {
			op.waits--
		} else {
			op.waits++
		}
	}
	if op.waits--; op.waits == 0 {
		op.finish(0, "")
	}
}

// coverage returns the locations that an interest has to cover, ascending, and whether that is final. It is final when
// all rules that decide it are known. The location of a parent leads to the next parent, so they are asked one after
// the other. A location that depends on unknown rules is kept if it is covered already, but is not opened.
func (in *interests) coverage(t *session, h *handle, o *object) (locs []do.Location, sure bool) {
	f := h.follow
	old := f.rules
	f.rules, sure = nil, true
	use := func(parent do.ID) *zoneRules {
		if i := slices.IndexFunc(f.rules, func(r *zoneRules) bool { return r.parent == parent }); i >= 0 {
			return in.zones.rulesFor(t, f.rules[i])
		}
		r := in.zones.use(parent)
		r.followers[h] = t
		f.rules = append(f.rules, r)
		r = in.zones.rulesFor(t, r)
		sure = sure && r.sure()
		return r
	}
	// Unless the view is granted as a whole, each zone needs a permission. Below a private parent it has to be one that the game has placed
	// the object for.
	see := func(r *zoneRules, l do.Location, certain, granted, placed bool) {
		from := len(locs)
		locs = r.sees(locs, l)
		drop := func(unseen func(do.Location) bool) { locs = locs[:from+len(slices.DeleteFunc(locs[from:], unseen))] }
		if !granted && in.limits(h) {
			drop(func(x do.Location) bool { return !t.maySee(r, x) })
		}
		if !(granted && placed) && in.schema.mayBePrivate(r) {
			drop(func(x do.Location) bool { return !t.admitted(r, x.Zone) })
		}
		if !certain || !r.sure() {
			drop(func(x do.Location) bool { return (!certain || x != l) && !among(f.locs, x) })
		}
	}
	if l := o.location; !l.IsZero() {
		here := use(l.Parent)
		see(here, l, true, true, true)
		for _, e := range here.edges {
			if e.See && e.From == l.Zone {
				see(use(e.To.Parent), e.To, here.sure(), here.grants(), false)
			}
		}
		certain, granted := true, true
		placed := o.class != nil && o.class.Traits().AIMove || here.class != nil && here.class.Traits().Private
		for range f.outer {
			if here.at.IsZero() {
				break
			}
			certain = certain && here.sure()
			above := use(here.at.Parent)
			granted = granted && looksOut(here, l, above, here.at)
			l, here = here.at, above
			see(here, l, certain, granted, placed)
		}
	}
	for _, r := range old {
		if !slices.Contains(f.rules, r) {
			delete(r.followers, h)
		}
		in.zones.release(r)
	}
	slices.SortFunc(locs, do.Location.Compare)
	return slices.Compact(locs), sure
}

// sendGrid sends the client the grid on which its object is, if it has changed.
func (in *interests) sendGrid(t *session, f *follower, parent do.ID) {
	r := in.zones.rulesFor(t, in.zones.byParent[parent])
	if r == nil || !r.known {
		return
	}
	same := f.toldParent == parent
	if same && string(f.toldGrid) == string(r.value) || !same && r.value == nil {
		return
	}
	f.toldParent, f.toldGrid = parent, r.value
	t.conn.send(&wire.ClientGround{Parent: parent, Grid: r.value})
}

// noteMove notes that an object moved or lost its owner. Interests that follow it are checked at the end of the Step.
func (zs *zones) noteMove(k *knownObject) {
	if k.t.follows || zs.schema.private {
		zs.movedObjects = append(zs.movedObjects, movedObject{k.t, k.o.id})
	}
}

// movedObject is an object that moved, and a session that may follow it. Without an id, or with private parents,
// all interests of the session are checked.
type movedObject struct {
	t  *session
	id do.ID
}

// settleFollows updates the interests that follow moved objects or depend on changed rules. It closes those whose
// object is not owned any more, and reports whether any rules have changed.
func (in *interests) settleFollows() bool {
	for i := 0; i < len(in.zones.movedObjects); i++ {
		x := in.zones.movedObjects[i]
		for _, h := range slices.Clone(x.t.handles) {
			if in.schema.private || x.id.IsZero() || (h.follow != nil && h.follow.id == x.id) {
				in.checkAgain(x.t, h)
			}
		}
	}
	clear(in.zones.movedObjects)
	in.zones.movedObjects = in.zones.movedObjects[:0]
	if len(in.zones.changed) == 0 {
		return false
	}
	for _, x := range in.zones.affectedFollows() {
		in.checkAgain(x.t, x.h)
	}
	return true
}

// checkAgain adapts an interest to changed rules, locations or permissions.
func (in *interests) checkAgain(t *session, h *handle) {
	switch {
	case t.ended:
	case h.follow != nil:
		in.checkFollow(t, h)
	default:
		in.checkInterest(t, h)
	}
}

// following is an interest that follows an object, and its session.
type following struct {
	t *session
	h *handle
}

// affectedFollows returns the interests that depend on changed rules, in the order of their sessions. It does not
// search all interests, because clients can cause such changes and thousands of sessions may follow objects elsewhere.
func (zs *zones) affectedFollows() []following {
	var all []following
	for _, r := range zs.changed {
		for h, t := range r.followers {
			all = append(all, following{t, h})
		}
	}
	clear(zs.changed)
	zs.changed = zs.changed[:0]
	slices.SortFunc(all, func(a, b following) int {
		return cmp.Or(cmp.Compare(a.t.number, b.t.number), cmp.Compare(a.h.number, b.h.number))
	})
	return slices.Compact(all)
}

func (in *interests) checkFollow(t *session, h *handle) {
	if k := in.objects.known(t, h.follow.id); k == nil || !k.owned {
		in.closeHandle(t, h, wire.LeaveInterest, "what it follows is not owned any more")
		return
	}
	in.updateFollow(t, h)
}

// sweepFollows answers operations that took too long. Either a State is dead, or the object keeps moving to places that
// are not loaded yet.
func (in *interests) sweepFollows(t *session) {
	if !t.follows {
		return
	}
	for _, h := range t.handles {
		f := h.follow
		if f == nil || h.op == nil || in.now < f.until {
			continue
		}
		text := "not all shards answered"
		if f.await {
			text = fmt.Sprintf("the shard of a parent of %s did not answer", f.id)
		}
		h.op.finish(wire.CodeTimeout, text)
	}
}

// settleAreas updates interests and waiting input at the end of a Step. It cannot be done earlier, because loops over
// viewers may be running. One update may cause another.
func (s *State) settleAreas() {
	zs := &s.zones
	for len(zs.movedObjects)+len(zs.autoChanges)+len(zs.changed)+len(zs.reviews)+len(s.objects.relisted) > 0 {
		s.watching.settle()
		s.interests.settleReviews()
		if s.interests.settleFollows() {
			s.waiting.resume()
		}
		s.interests.settleAutos()
	}
}
