package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
	vs.objects.learn(o, e)                  // even at the known version, which may be from an update, or from before the class was known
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
	if old { // what followed is not taken for new when it comes
		vs.askOwner(o)
	}
}

// showOwner sends an entry to the owner.
func (vs *views) showOwner(k *knownObject, e *wire.Entry) {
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
	t, o := k.t, k.o
	t.disown(o.id)
	vs.objects.setOwner(o, nil)
	t.loseRight(o.id)
	t.conn.send(&wire.ClientLeaveOwner{Alias: o.alias, Reason: wire.LeaveMoved})
	if k.silent {
		vs.removeViewer(k) // the client knew the object only because it owned it
	}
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

// ownedBy reports whether t owns the object. It may be called on nil.
func (o *object) ownedBy(t *session) bool { return o != nil && o.owner != nil && o.owner.t == t }
