package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// enterOwner gives an object to the addressed session, whether the session sees it or not (rules 53, 55). A repeated
// message only updates the values (rule 56).
func (vs *views) enterOwner(m *wire.Message, e *wire.Entry) {
	t := vs.sessions.addressed(m.To)
	if t == nil {
		return
	}
	o := vs.objects.byID[e.DO]
	if o.ownedBy(t) && e.Version.Compare(t.versions[e.DO]) < 0 {
		return // it waited while the session moved, and a newer one was asked for
	}
	if o != nil && o.otherLife(e.Version) {
		if e.Version.Inc < o.version.Inc {
			return
		}
		vs.remove(o)
		o = nil
	}
	if o == nil {
		o = vs.objects.get(e.DO, e.Class)
		vs.zones.setLocation(o, e.Location)
	}
	if e.Version.Compare(o.version) > 0 {
		if len(o.viewers) > 0 && e.Version.N > o.version.N {
			vs.askEntry(o)
		}
		if o.location != e.Location && len(o.viewers) == 0 {
			vs.zones.setLocation(o, e.Location)
		}
	}
	old := e.Version.Compare(o.version) < 0 // it waited for a session that moved. The agent has heard what followed

	// Even at the known version, which may be from an update, or from before the class was known.
	vs.learn(o, e)
	if old && o.owner != nil && o.owner.t != t {
		vs.askOwner(o, t.channel) // one of the two has got it since
		return
	}
	var charged *allowance
	if o.ownedBy(t) {
		// The message is repeated because the values may have changed. They are no backlog, or a session that has just
		// resumed would be paused again.
		charged = &t.conn.repaired
	} else {
		k := vs.objects.know(t, o) // first, so that the object is not dropped with the old owner
		if o.owner != nil {
			vs.takeOwner(o.owner)
		}
		k.told = true
		vs.objects.setOwner(o, k)
		if len(e.Fields) >= largeFrame {
			charged = &t.conn.entered
		}
	}
	t.conn.charged = charged
	vs.showOwner(o.owner, e)
	t.conn.charged = nil
	if vs.heard.passed(vs.stamp) { // a standby repeats it, or it was kept: the inbox drops what followed it, such as a deletion
		vs.askEntry(o)
		vs.askOwner(o)
	} else if old { // what followed is not taken for new when it comes
		vs.askOwner(o)
	}
}

// showOwner sends an entry to the owner.
func (vs *views) showOwner(k *knownObject, e *wire.Entry) {
	if g := k.t.gap; g != nil {
		delete(g.deferred, e.DO)
	}
	vs.zones.reviewOwner(k)
	k.awaited, k.o.direct = false, later(k.o.direct, e.Version)
	k.o.notePosition(e.Fields)
	vs.objects.clearWatched(k.t, k.o)
	vs.objects.setWatched(k.o, e.Fields)
	k.sentEntry(e, fields.Owns)
	first, rest := fitting(k.shown(e))
	k.t.conn.sendWith(&wire.ClientEnterOwner{
		Alias: k.o.alias, DO: e.DO, Class: e.Class, Location: e.Location, Serial: e.Serial, Version: e.Version,
		Fields: first,
	}, k.o.alias, rest)
	k.followEntry(e.Serial)
}

// changingOwner takes an object from its old owner (rule 52).
func (vs *views) changingOwner(m *wire.Message, b *wire.ChangingOwner) {
	t := vs.sessions.addressed(m.To)
	o := vs.objects.byID[b.DO]
	if t == nil || b.New == t.channel || o != nil && b.Version.Inc < o.version.Inc {
		return
	}
	if !o.ownedBy(t) { // the session has moved here, where the new owner had the object already
		t.disown(b.DO)
		return
	}
	if b.Version.Compare(o.version) > 0 && b.Version.N == o.version.N {
		o.version = b.Version
	}
	vs.takeOwner(o.owner)
}

// takeOwner takes an object from its owner, and tells the client. For a while, frames for the object are still excused
// (rule 105). If it was a session object, the session ends (rule 101).
func (vs *views) takeOwner(k *knownObject) {
	t, o, had := k.t, k.o, k.relation()
	t.disown(o.id)
	vs.objects.setOwner(o, nil)
	t.loseRight(o.id)
	t.conn.send(&wire.ClientLeaveOwner{Alias: o.alias, Reason: wire.LeaveMoved})
	if k.silent {
		vs.removeViewer(k) // the client knew the object only because it owned it
	}
	if k.view >= 0 && vs.sightAt(t, o, o.location) == sightDenied {
		vs.conceal(k)
		return
	}
	vs.blank(k, had)
	vs.objects.release(k, false)
}

// disown ends the session if an object that it has lost to another owner is its session object.
func (t *session) disown(id do.ID) {
	if slices.Contains(t.objects, id) {
		t.eject(wire.ReasonSessionObject, "a session object got another owner")
	}
}

// checkOwner takes an object from its owner if the entry names another one. The message that said so was lost.
func (vs *views) checkOwner(o *object, e *wire.Entry) {
	k := o.owner
	if k == nil || e.Owner == k.t.channel {
		return
	}
	vs.takeOwner(k)
}

// askOwner asks for the values that the owner missed while it was paused. Entries of a place do not contain fields that
// only owners see. If one of others owns the object in truth, that one gets it.
func (vs *views) askOwner(o *object, others ...do.Channel) {
	if o.owner != nil {
		vs.out.SendTo(do.ObjectChannel(o.id), vs.self, &wire.AskHeld{Owners: append(others, o.owner.t.channel), DOs: []do.ID{o.id}})
	}
}

// fewOwned is how many objects a session owns without an index of them.
const fewOwned = 16

func (t *session) addOwned(o *object) {
	t.owned = append(t.owned, o)
	if t.ownedByID != nil {
		t.ownedByID[o.id] = o
	} else if len(t.owned) > fewOwned {
		t.ownedByID = make(map[do.ID]*object)
		for _, own := range t.owned {
			t.ownedByID[own.id] = own
		}
	}
}

// removeOwned is called when the object has its next owner, which may be the same session.
func (t *session) removeOwned(o *object) {
	t.owned = ordered.Without(t.owned, o)
	if t.ownedByID[o.id] == o && !o.ownedBy(t) {
		delete(t.ownedByID, o.id)
	}
}

// ownedObject returns the object with an id if the session owns it, and otherwise nil.
func (t *session) ownedObject(id do.ID) *object {
	if t.ownedByID != nil {
		return t.ownedByID[id]
	}

	if i := slices.IndexFunc(t.owned, func(o *object) bool { return o.id == id }); i >= 0 {
		return t.owned[i]
	}
	return nil
}

// ownedBy reports whether t owns the object. It may be called on nil.
func (o *object) ownedBy(t *session) bool { return o != nil && o.owner != nil && o.owner.t == t }

// addSessionObject ties an object and a session to each other: one ends with the other (rule 101). If the whole agent
// dies, the director deletes the object.
func (s *State) addSessionObject(t *session, id do.ID) {
	i := t.ownedDeletion(id)
	if i >= 0 { // it has stood in for the tie, and must not outlast removeSessionObject
		t.postRemoves = slices.Delete(t.postRemoves, i, i+1)
	}
	if !slices.Contains(t.objects, id) {
		t.objects = append(t.objects, id)
	} else if i < 0 {
		return
	}
	t.mirrorPostRemoves()
}

// ownedDeletion returns the index of the post-remove that deletes an object if the session owns it, or -1. A login leaves one before it
// activates the object, when it cannot tie that to the session yet.
func (t *session) ownedDeletion(id do.ID) int {
	return slices.IndexFunc(t.postRemoves, func(m wire.Message) bool {
		b, ok := m.Body.(*wire.DeleteRAM)
		return ok && b.Owned && b.DO == id && m.From == t.channel
	})
}

// removeSessionObject undoes addSessionObject. If the client only knew that it owns the object, it now sees it like any
// other (rule 103), and it learns if the object has left its view (rule 120).
func (s *State) removeSessionObject(t *session, id do.ID) {
	i := slices.Index(t.objects, id)
	if i < 0 {
		return
	}
	t.objects = slices.Delete(t.objects, i, i+1)
	t.mirrorPostRemoves()
	k := s.objects.known(t, id)
	if k == nil {
		return
	}
	if k.silent {
		s.objects.ask(k.o)
	} else if k.lingers {
		t.conn.leave(k.o.alias, wire.LeaveMoved)
	}
	k.silent, k.lingers = false, false
}

// mirrorPostRemoves tells the director what to send if the agent dies before the session ends.
func (t *session) mirrorPostRemoves() {
	if t.failsOver() {
		t.changeWill()
		return
	}
	t.env.control(&wire.ClearPostRemoves{Key: t.channel})
	for _, m := range t.lastMessages() {
		t.env.control(&wire.AddPostRemove{Key: t.channel, Message: m})
	}
}

// lastMessages returns the messages that end the session without its agent.
func (t *session) lastMessages() (all []wire.Message) {
	for _, id := range t.objects {
		all = append(all, wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: t.channel, Body: &wire.DeleteRAM{DO: id}})
	}
	all = append(all, t.postRemoves...)
	if last := t.lastHook(); last != nil {
		all = append(all, last.Message)
	}
	return all
}

// lastHook is how the game hears of the session's end if the agent dies, or nil. An agent without a schema goes by the one before it.
func (t *session) lastHook() *wire.AddPostRemove {
	h := &t.env.hooks
	if !t.hooked || h.to.IsZero() {
		return t.hookBefore
	}
	return &wire.AddPostRemove{Key: t.channel, Message: h.event(t, h.end, ended(t, wire.ReasonInternal, "its agent is gone"))}
}

func (t *session) addPostRemove(m wire.Message) {
	if b, ok := m.Body.(*wire.DeleteRAM); ok && b.Owned && m.From == t.channel && t.ownedDeletion(b.DO) >= 0 {
		return
	}
	t.postRemoves = append(t.postRemoves, m)
	if !t.failsOver() {
		t.env.control(&wire.AddPostRemove{Key: t.channel, Message: m})
	}
}

func (t *session) clearPostRemoves() {
	t.postRemoves = nil
	t.mirrorPostRemoves()
}

// sentDeletion is the deletion of a session object after its session has ended. The message may get lost if the owner
// of the partition dies. Nobody else would delete the object, so it would stay forever.
type sentDeletion struct {
	id    do.ID
	from  do.Channel
	until int64 // by then, a lost link has been reported
}

// deletions deletes the session objects of ended sessions, and repeats a deletion that a link may have lost.
type deletions struct {
	*env
	list []sentDeletion // ascending by time
}

// deleteAll deletes the session objects of a session that ends. If the session ends because an object was deleted, that
// object may have begun a new life for the same session, of which the agent has not heard yet. It is deleted, too.
func (d *deletions) deleteAll(t *session) {
	for _, id := range t.objects {
		d.out.SendTo(do.ObjectChannel(id), t.channel, &wire.DeleteRAM{DO: id})
	}
	for _, id := range t.deleted {
		d.out.SendTo(do.ObjectChannel(id), t.channel, &wire.DeleteRAM{DO: id, Owned: true})
	}
}

// keep remembers the deletions of a session that has ended. The director keeps them as well, in case this agent dies
// first.
func (d *deletions) keep(t *session) {
	for _, id := range slices.Concat(t.objects, t.deleted) {
		d.list = append(d.list, sentDeletion{id, t.channel, d.now + int64(d.cfg.RequestTimeout)})
		d.control(&wire.AddPostRemove{Key: t.channel, Message: wire.Message{
			To: []do.Channel{do.ObjectChannel(id)}, From: t.channel, Body: &wire.DeleteRAM{DO: id, Owned: true},
		}})
	}
}

// repeat sends the deletions again that the old owner of a partition may not have received. They delete only what the
// session still owns, because the row of a player may be active again for another session.
func (d *deletions) repeat(b *wire.LinkLost) {
	d.sweep()
	for _, r := range d.list {
		if b.Holds(r.id) && !b.Dead {
			d.out.SendTo(do.ObjectChannel(r.id), r.from, &wire.DeleteRAM{DO: r.id, Owned: true})
		}
	}
}

// sweep forgets old deletions.
func (d *deletions) sweep() {
	n := 0
	for ; n < len(d.list) && d.list[n].until <= d.now; n++ {
		if n == 0 || d.list[n].from != d.list[n-1].from {
			d.control(&wire.ClearPostRemoves{Key: d.list[n].from})
		}
	}
	d.list = slices.Delete(d.list, 0, n)
}
