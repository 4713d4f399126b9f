package clientagent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// handle is one interest of a session.
type handle struct {
	number uint16
	parent do.ID
	zones  []do.Zone // ascending
	op     *operation
	follow *follower  // nil if the interest does not follow an object
	rules  *zoneRules // rules that permit the interest, where clients need a permission or the parent may be private
}

// loading reports whether the last change of the interest is not answered yet.
func (h *handle) loading() bool { return h.op != nil && !h.op.answered }

// serverHandles is the first handle number that only the cluster uses (rule 162).
const serverHandles = 1 << 15

// notYours is the reply to a client that uses such a number.
const notYours = "handles from 32768 up are reserved for the server"

func compareHandle(h *handle, n uint16) int { return cmp.Compare(h.number, n) }

// handle returns the interest with that number, or nil.
func (t *session) handle(n uint16) *handle {
	if i, ok := slices.BinarySearchFunc(t.handles, n, compareHandle); ok {
		return t.handles[i]
	}
	return nil
}

func (h *handle) locations() []do.Location {
	if h.follow != nil {
		return h.follow.locs
	}
	locs := make([]do.Location, len(h.zones))
	for i, z := range h.zones {
		locs[i] = do.Location{Parent: h.parent, Zone: z}
	}
	return locs
}

// interests opens, changes and closes the interests of sessions.
type interests struct {
	*env
	schema      *schemas
	sessions    *sessions
	zones       *zones
	objects     *objects
	views       *views
	openings    *openings
	permissions *permissions
	watching    *watching
}

// clientAddInterest opens or changes an interest of a client, if the client may do so (rule 95).
func (in *interests) clientAddInterest(t *session, f *wire.ClientAddInterest) {
	v, _ := in.permissions.mayOpen(t, f.Parent, f.Zones)
	if v.hint == hintVisible && f.Context&wire.ContextReopening != 0 {
		v = excuse(wire.CodeNoParent, "the parent is not known") // the client tries again: it may see the parent soon
	}

	op := &operation{t: t, context: f.Context}
	if v.ok() {
		v.code, v.text = in.refuseInterest(t, f.Handle, f.Parent, f.Zones)
	}
	if !v.ok() {
		t.loseInterest(f.Handle, f.Parent, "refused", v.text)
		op.answer(f.Handle, v.code, in.tell(v))
		return
	}
	in.addInterest(op, f.Handle, f.Parent, f.Zones)
}

// refuseInterest returns what is wrong with a permitted interest, or 0.
func (in *interests) refuseInterest(t *session, number uint16, parent do.ID, zones []do.Zone) (wire.Code, string) {
	old := t.handle(number)
	own, total := 0, len(zones)
	for _, h := range t.handles {
		if h != old && h.number < serverHandles {
			own++
			total += len(h.zones)
		}
	}
	switch {
	case number >= serverHandles:
		return wire.CodeDenied, notYours
	case parent.IsZero():
		return wire.CodeNoParent, "no parent"
	case own >= in.cfg.MaxHandles:
		return wire.CodeOverload, fmt.Sprintf("more than %d handles", in.cfg.MaxHandles)
	case total > in.cfg.MaxZones:
		return wire.CodeOverload, fmt.Sprintf("more than %d zones", in.cfg.MaxZones)
	}
	return 0, ""
}

// clientRemoveInterest closes an interest of a client. An unknown one is not an error, because the cluster may just
// have closed it (rule 95).
func (in *interests) clientRemoveInterest(t *session, f *wire.ClientRemoveInterest) {
	op := &operation{t: t, context: f.Context}
	if f.Handle >= serverHandles && t.handle(f.Handle) != nil {
		op.answer(f.Handle, wire.CodeDenied, notYours)
		return
	}
	in.removeInterest(op, f.Handle)
}

// serverInterest opens an interest for a session at the request of the cluster, no matter what the client itself may
// open. The client is told (rule 96).
func (in *interests) serverInterest(m *wire.Message, b *wire.SessionInterest) error {
	return in.sessions.eachSession(m, func(t *session) {
		op := &operation{t: t, asker: m.From, askerCtx: b.Context}
		number := b.Handle | serverHandles
		if b.Parent.IsZero() {
			op.answer(number, wire.CodeNoParent, "no parent")
			return
		}
		t.conn.send(&wire.ClientInterestOpened{Handle: number, Parent: b.Parent, Zones: slices.Compact(slices.Sorted(slices.Values(b.Zones)))})
		in.addInterest(op, number, b.Parent, b.Zones)
		in.notePermissions(t)
	})
}

// removeServerInterest closes an interest at the request of the cluster. An unknown one is not an error (rule 96).
func (in *interests) removeServerInterest(m *wire.Message, b *wire.RemoveSessionInterest) error {
	return in.sessions.eachSession(m, func(t *session) {
		op := &operation{t: t, asker: m.From, askerCtx: b.Context}
		number := b.Handle | serverHandles
		if h := t.handle(number); h != nil {
			t.conn.send(&wire.ClientInterestOpened{Handle: h.number, Parent: h.parent, Zones: h.zones, Closed: true})
		}
		in.removeInterest(op, number)
		in.notePermissions(t)
	})
}

// addInterest opens an interest, or changes the one with that number. Locations that are no longer covered close first.
// Then only the new ones are asked for (rules 106, 118). DONE waits for all openings that load covered locations, older
// ones included (rule 107).
func (in *interests) addInterest(op *operation, number uint16, parent do.ID, zones []do.Zone) {
	t := op.t
	h := t.makeHandle(number)
	h.supersede()
	old := h.locations()
	in.unfollow(h)
	h.parent, h.zones = parent, slices.Compact(slices.Sorted(slices.Values(zones)))
	in.guardInterest(t, h)
	wanted := h.locations()
	op.h, h.op = h, op
	op.waits = 1 // keeps the operation open until all that it waits for is known
	in.stats.InterestsOpened++
	if !in.releaseWatches(t, old, wanted, wire.LeaveInterest) {
		return
	}
	in.cover(op, old, wanted)
	if op.waits--; op.waits == 0 {
		op.finish(0, "")
	}
}

// makeHandle returns the interest with that number, and creates it if necessary.
func (t *session) makeHandle(number uint16) *handle {
	t.changeInterests()
	if h := t.handle(number); h != nil {
		return h
	}
	h := &handle{number: number}
	i, _ := slices.BinarySearchFunc(t.handles, number, compareHandle)
	t.handles = slices.Insert(t.handles, i, h)
	return h
}

// among reports whether l is in locs, which is ascending.
func among(locs []do.Location, l do.Location) bool {
	_, ok := slices.BinarySearchFunc(locs, l, do.Location.Compare)
	return ok
}

// releaseWatches releases an interest's old locations, except for wanted ones, and closes those that no other interest
// covers. It reports whether the session continues.
func (in *interests) releaseWatches(t *session, old, wanted []do.Location, reason wire.LeaveReason) bool {
	t.ration.measured = false
	var closing []*placeWatch
	for _, l := range old {
		if w := t.watches[l]; w != nil && !among(wanted, l) && w.handles == 1 {
			closing = append(closing, w)
		}
	}
	if !in.openings.closeWatches(t, closing, reason) {
		return false
	}
	for _, l := range old {
		if w := t.watches[l]; w != nil && !among(wanted, l) {
			w.handles--
		}
	}
	return true
}

// cover makes an interest cover the wanted locations, which are ascending. New locations are loaded by one opening for
// each parent. The operation waits for these, and for any other opening that still loads a wanted location. A location
// is asked for again if its last opening timed out or found no parent.
func (in *interests) cover(op *operation, old, wanted []do.Location) {
	op.t.ration.measured = false
	var fresh []*place
	var loads []*opening
	for _, l := range wanted {
		w := op.t.watches[l]
		if w == nil || op.anew || !op.answered && w.opening == nil && (w.late != nil || w.place.absent) {
			if len(loads) == 0 || loads[len(loads)-1].parent != l.Parent {
				loads = append(loads, in.openings.add(op.t, l.Parent))
			}
			load := loads[len(loads)-1]
			if w == nil {
				w = in.openings.watch(op.t, l, &fresh)
			} else if w.opening != nil || w.late != nil {
				in.openings.strike(w)
			}
			w.opening = load
			load.watches, load.left = append(load.watches, w), load.left+1
			if !w.place.ready {
				load.unready++
			}
		}
		if !among(old, l) {
			w.handles++
		}
		if o := w.opening; o != nil && !slices.Contains(o.ops, op) {
			// Drop what has ended: a client may change an interest again and again while an opening is pending.
			o.ops = append(slices.DeleteFunc(o.ops, (*operation).ended), op)
			op.waits++
		}
	}
	in.openings.subscribe(fresh)
	for _, load := range loads {
		if load.unready == 0 {
			in.openings.ask(load)
		}
	}
}

// removeInterest closes an interest (rules 116, 117).
func (in *interests) removeInterest(op *operation, number uint16) {
	t := op.t
	if h := t.handle(number); h != nil {
		h.supersede()
		if !in.releaseWatches(t, h.locations(), nil, wire.LeaveInterest) {
			op.answer(number, wire.CodeClosed, "the session ends")
			return
		}
		in.dropHandle(t, h)
	}
	op.answer(number, 0, "")
}

// dropHandle forgets an interest that covers nothing any more.
func (in *interests) dropHandle(t *session, h *handle) {
	in.unfollow(h)
	t.handles = slices.DeleteFunc(t.handles, func(o *handle) bool { return o == h })
	t.changeInterests()
}

// closeBelow closes all interests below a deleted parent (rule 123). Interests that follow an object stay, and see what
// enters if the parent comes back.
func (in *interests) closeBelow(parent do.ID) {
	if r := in.zones.byParent[parent]; r != nil {
		r.open = nil
	}
	below := func(h *handle) bool { return h.parent == parent || h.follow != nil }
	for _, t := range slices.Clone(in.sessions.order) {
		if !slices.ContainsFunc(t.handles, below) {
			continue // the usual case
		}
		for _, h := range slices.Clone(t.handles) {
			switch {
			case h.parent == parent:
				in.closeHandle(t, h, wire.LeaveDeleted, "the parent was deleted")
			case h.follow != nil:
				for _, l := range h.follow.locs {
					if l.Parent == parent {
						if p := in.views.places[l]; p != nil {
							p.absent = true
						}
					}
				}
			}
		}
	}
}

// closeHandle closes an interest that the client has not closed itself, and tells the client.
func (in *interests) closeHandle(t *session, h *handle, reason wire.LeaveReason, text string) {
	t.loseInterest(h.number, h.parent, "closed", text)
	if h.op != nil {
		h.op.finish(wire.CodeClosed, text)
	}
	if !in.releaseWatches(t, h.locations(), nil, reason) {
		return
	}
	in.dropHandle(t, h)
	t.conn.send(&wire.ClientInterestOpened{Handle: h.number, Parent: h.parent, Zones: h.zones, Closed: true})
}

// closeInterests closes all interests of a session that was lowered (rule 87).
func (in *interests) closeInterests(t *session) {
	for _, h := range slices.Clone(t.handles) {
		in.closeHandle(t, h, wire.LeaveInterest, "the session's state was lowered")
	}
}

// abandonInterests closes the interests of a session that has ended. If the cluster still waits for one of them, it is
// told that the session is gone.
func (in *interests) abandonInterests(t *session) {
	for _, h := range t.handles {
		if op := h.op; op != nil && !op.asker.IsZero() && !op.answered {
			op.answered = true
			in.out.SendTo(op.asker, t.channel, &wire.Failed{
				Context: op.askerCtx, Of: wire.TypeSessionInterest, Code: wire.CodeGone, Text: "the session ended",
			})
			op.asker = do.Channel{}
		}
		in.unfollow(h)
	}
	watches := slices.SortedFunc(maps.Values(t.watches), func(a, b *placeWatch) int { return a.place.loc.Compare(b.place.loc) })
	t.handles = nil
	in.openings.closeWatches(t, watches, wire.LeaveInterest)
}

// operation opens, changes or closes an interest. It is answered by exactly one DONE.
type operation struct {
	t        *session
	h        *handle
	context  uint32     // the client's context
	asker    do.Channel // the member of the cluster that has asked; zero if the client did
	askerCtx uint32
	waits    int // number of openings that have to end before the answer
	answered bool
	anew     bool // belongs to no interest, and shows a resumed session its whole view
}

// ended reports whether nobody waits for the operation. Those of a session that has come from another agent may have been answered there,
// and go on until their interest is loaded again.
func (op *operation) ended() bool { return op.answered && (op.h == nil || op.h.op != op) }

// finish answers an operation. A paused client gets the answer after it was shown its view.
func (op *operation) finish(code wire.Code, text string) {
	switch {
	case op.anew:
		op.caughtUp()
		return
	case code == 0 && op.t.conn.paused:
		op.answerAsker(op.h.number)
		return
	}
	if op.h.op == op {
		op.h.op = nil
	}
	if op.t.arriving {
		op.t.env.loaded = append(op.t.env.loaded, op.t)
	}
	op.answer(op.h.number, code, text)
}

// answer sends DONE to the member of the cluster that has asked, and to the client (rule 108).
func (op *operation) answer(number uint16, code wire.Code, text string) {
	if op.answered {
		return
	}
	op.answered = true
	op.t.env.stats.InterestsDone++
	op.answerAsker(number)
	op.t.conn.send(&wire.ClientInterestDone{Context: op.context, Handle: number, Code: code, Text: text})
}

// answerAsker sends DONE to the member of the cluster that has asked, if there is one.
func (op *operation) answerAsker(number uint16) {
	if !op.asker.IsZero() {
		op.t.changeWill()
		op.t.env.acknowledge(op.asker, &wire.SessionInterestDone{Context: op.askerCtx, Handle: number}, op.t.channel)
		op.asker = do.Channel{}
	}
}

// caughtUp ends what interests.resume began: the client was shown its whole view.
func (op *operation) caughtUp() {
	t := op.t
	if op.answered || t.conn.paused {
		return // paused again
	}
	op.answered = true
	for _, h := range slices.Clone(t.handles) {
		if h.op != nil && h.op.waits == 0 {
			h.op.finish(0, "")
		}
	}
	if t.catchingUp = false; !t.arriving {
		t.sendHeldReplies()
	}
	if t.reads&wire.ReadsCaughtUp != 0 {
		t.conn.send(&wire.ClientCaughtUp{Missed: t.missed})
	}
	t.missed = 0
}

// supersede answers the operation of an interest before the next one begins (rule 116).
func (h *handle) supersede() {
	if h.op != nil {
		h.op.finish(wire.CodeClosed, "superseded")
	}
}
