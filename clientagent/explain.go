package clientagent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Explain does not repeat the agent's rules. Whether a session sees an object is read from its view. For what would change that, the
// agent's own functions are asked on a copy of the zone rules: see whatIf.

// Cause is the main reason why a session sees an object, or does not.
type Cause string

// Why a session sees an object.
const (
	CauseInterest Cause = "interest"
	CauseWatched  Cause = "watched"
	CauseOwned    Cause = "owned"
)

// Why it does not.
const (
	CauseUberDOG       Cause = "uberdog"
	CauseNoObject      Cause = "no_object"
	CauseNoLocation    Cause = "no_location"
	CauseNoParent      Cause = "no_parent"
	CauseNotLoggedIn   Cause = "not_logged_in"
	CauseNoInterest    Cause = "no_interest"
	CauseTooFar        Cause = "too_far"
	CauseEdge          Cause = "edge"
	CauseOuter         Cause = "outer"
	CauseParentUnseen  Cause = "parent_unseen"
	CausePrivate       Cause = "private"
	CauseNotPermitted  Cause = "not_permitted"
	CauseInterestLimit Cause = "interest_limit"
	CauseOpening       Cause = "opening"
	CauseLate          Cause = "late"
	CausePaused        Cause = "paused"
	CauseClientSchema  Cause = "client_schema"
	CauseAgentSchema   Cause = "agent_schema"
	CauseUnderWay      Cause = "under_way"
)

// Facts are what an agent cannot know by itself.
type Facts struct {
	Objects map[do.ID]*wire.ZoneEntries // replies of States to AskEntries for single objects, by the id that was asked for
	Client  *do.Schema                  // the one with the fingerprint SessionInfo.Schema; nil if it is not known
}

// entry returns the entry of an object, or nil if it is not in memory.
func (f Facts) entry(id do.ID) *wire.Entry {
	if b := f.Objects[id]; b != nil {
		if i := slices.IndexFunc(b.Entries, func(e wire.Entry) bool { return e.DO == id }); i >= 0 {
			return &b.Entries[i]
		}
	}
	return nil
}

// Explanation says why a session sees an object, or does not. Its sentences name objects by their ids.
type Explanation struct {
	// Needs has objects that were not among the facts. If there are any, the rest is provisional: add them, and ask again.
	Needs []do.ID

	Sees    bool
	Cause   Cause
	Because []string // the first one states the cause
	Fix     []string // what a programmer can do

	Object    ObjectInfo // only ID is set if it is not in memory
	Interests []InterestInfo
	Fields    []FieldSight // if it sees the object
}

// explanation is an Explanation that is being written.
type explanation struct {
	Explanation
	s     *State
	t     *session
	facts Facts
	at    do.Location
}

// Explain says why a session sees an object, or does not. It changes nothing. ok is false if the session is not here.
//
// The agent knows only objects that its sessions know, so the caller has to supply the rest: begin without facts, and repeat while the
// result needs more.
func (s *State) Explain(session, object do.ID, facts Facts) (_ Explanation, ok bool) {
	t := s.sessions.byID[session]
	if t == nil {
		return Explanation{}, false
	}
	x := &explanation{s: s, t: t, facts: facts}
	x.Object.ID, x.Interests = object, t.interests()
	k := s.objects.known(t, object)
	if k.holding().Sees() {
		x.seen(k)
	} else {
		x.unseen()
	}
	if k.holding().Declared && !x.Sees {
		x.note("An AI has declared it to the session, so the client has its id and class, but no values.")
	}
	return x.Explanation, true
}

// because sets the cause.
func (x *explanation) because(c Cause, format string, args ...any) {
	x.Cause = c
	x.Because = slices.Insert(x.Because, 0, fmt.Sprintf(format, args...))
}

func (x *explanation) note(format string, args ...any) {
	x.Because = append(x.Because, fmt.Sprintf(format, args...))
}

func (x *explanation) fix(format string, args ...any) {
	x.Fix = append(x.Fix, fmt.Sprintf(format, args...))
}

// has reports whether the facts cover an object, and asks for it otherwise.
func (x *explanation) has(id do.ID) bool {
	if x.facts.Objects[id] == nil && !slices.Contains(x.Needs, id) {
		x.Needs = append(x.Needs, id)
	}
	return x.facts.Objects[id] != nil
}

func zoneText(l do.Location) string { return zonesText([]do.Location{l}) }

// seen explains an object that the client was sent.
func (x *explanation) seen(k *knownObject) {
	t, o := x.t, k.o
	x.Object, x.Sees = o.info(), true
	covering := t.interestsIn(o.location)
	switch {
	case k.holding().InView && len(covering) > 0:
		x.because(CauseInterest, "It is in %s, within %s.", zoneText(o.location), covering[0])
		for _, i := range covering[1:] {
			x.note("It is also within %s.", i)
		}
	case k.watched:
		x.because(CauseWatched, "%s names it, so it is in view wherever it is.", x.watchField(o.id))
	case k.owned:
		x.because(CauseOwned, "The session owns it. It is not in view, so the client hears only of changes to ownrecv fields.")
		x.fix("To get its broadcast fields and its surroundings as well, follow it.")
	default:
		x.because(CauseInterest, "The client had it in view before its session moved to this agent, which is still loading that view.")
	}
	if k.owned && x.Cause != CauseOwned {
		x.note("The session owns it.")
	}
	switch {
	case t.conn.away():
		x.note("The client lost its connection %v ago. It gets what has changed when it reconnects.", x.ago(t.conn.awayFrom))
	case t.conn.overdue.stopped:
		x.note("The session is paused, because the client has sent no heartbeat for %v. It gets no updates or events until it does.", x.ago(t.conn.overdue.spoke))
	case t.conn.paused:
		x.note("The session is paused, because %d bytes are waiting for the client. It gets no updates or events until it has read them.", t.conn.waiting())
	}
	x.compareSchemas(k)
}

func (x *explanation) ago(then int64) time.Duration {
	return time.Duration(x.s.now - then).Round(100 * time.Millisecond)
}

// watchField returns the first watch field that names an object, in words, or "".
func (x *explanation) watchField(id do.ID) string {
	if l := x.t.watchList; l != nil {
		for _, o := range x.t.owned {
			for _, n := range slices.Sorted(maps.Keys(l.named[o.id])) {
				if slices.Contains(l.named[o.id][n], id) {
					return fmt.Sprintf("The watch field %s of %s", o.class.Field(n).Name, o.id)
				}
			}
		}
	}
	return ""
}

// unseen explains an object that the client was not sent: first by the object, then by the session.
func (x *explanation) unseen() {
	id := x.Object.ID
	if dog, ok := x.s.schema.uberdogs[id]; ok {
		x.Object.Class = dog.class
		x.because(CauseUberDOG, "It is an UberDOG, which has no location and no values. Clients call it and get its events without seeing it.")
		if !dog.anonymous && x.t.state < wire.StateEstablished {
			x.note("This one can be called only after the login, and the session has not logged in.")
		}
		return
	}
	if !x.has(id) {
		return
	}
	e := x.facts.entry(id)
	watcher := x.watchField(id)
	if e == nil {
		x.because(CauseNoObject, "No object with this id is in memory.")
		if watcher != "" {
			x.note("%s names it, so it enters the view as soon as it is created or activated.", watcher)
		}
		return
	}
	x.at, x.Object.Location = e.Location, e.Location
	if x.s.schema.current != nil {
		x.Object.Class = x.s.schema.current.ByNumber(e.Class)
	}
	w := x.t.watches[e.Location]
	watched := watcher != "" && x.t.state == wire.StateEstablished
	switch {
	case !x.whatIf().schema.explains(e):
		x.because(CauseAgentSchema, "Its class, or one of its fields, is newer than the schema of the session's agent, which withholds it until it has the new one.")
		x.fix("Agents get the schema from the database role. If this lasts, look at otpd status.")
	case e.Owner == x.t.channel:
		x.because(CauseUnderWay, "The session has just become its owner, and the object is on its way to the agent.")
	case watched && x.t.conn.paused:
		x.paused()
	case watched:
		x.because(CauseOpening, "%s names it, and the agent is still loading it.", watcher)
	case e.Location.IsZero():
		x.because(CauseNoLocation, "It has no location, so no interest can cover it.")
		x.fix("Move it to a zone that the player sees, make the session its owner, or name it in a watch field.")
	case slices.Contains(x.facts.Objects[id].Unseen, id):
		x.orphan()
	case w != nil:
		x.covered(w)
	default:
		x.uncovered()
	}
}

// orphan explains an object that its parent does not list.
func (x *explanation) orphan() {
	switch {
	case !x.has(x.at.Parent):
	case x.facts.entry(x.at.Parent) != nil:
		x.because(CauseUnderWay, "It is moving to %s, and has not arrived yet.", zoneText(x.at))
	default:
		x.because(CauseNoParent, "It is in %s, but that parent is not in memory. Nobody sees an object before its parent lists it.", zoneText(x.at))
		x.fix("Create or activate %s, or move the object to a parent that exists.", x.at.Parent)
	}
}

// covered explains an object that has not entered although an interest covers its location.
func (x *explanation) covered(w *placeWatch) {
	switch state := w.state(); {
	case x.t.conn.paused:
		x.paused()
	case state == ZoneOpening:
		x.because(CauseOpening, "Its zone is still opening: the agent is waiting for the objects there.")
		x.fix("Wait until the interest is done before looking for its objects.")
	case state == ZoneLate:
		x.because(CauseLate, "The opening of its zone has timed out, because a shard did not answer within %v.", x.s.cfg.OpeningTimeout)
		x.fix("Look at otpd status for a daemon that is dead or overloaded. Opening the interest again repeats the request.")
	default:
		x.because(CauseUnderWay, "It has just arrived in its zone, and is on its way to the agent.")
	}
	for _, i := range x.t.interestsIn(x.at) {
		x.note("It is in %s, within %s.", zoneText(x.at), i)
	}
}

func (x *explanation) paused() {
	if c := &x.t.conn; c.away() {
		x.because(CausePaused, "The client lost its connection %v ago, and its session is paused. It is shown the object when it reconnects.", x.ago(c.awayFrom))
		return
	}
	if o := &x.t.conn.overdue; o.stopped {
		x.because(CausePaused, "The session is paused, because the client has sent no heartbeat for %v, as in a hidden tab. It is shown the object when it runs again.",
			x.ago(o.spoke))
		return
	}
	x.because(CausePaused, "The session is paused, because the client is not reading: %d bytes are waiting. It is shown the object when it has read them.",
		x.t.conn.waiting())
	x.fix("Keep polling the client while the game loads, or send it less. At most %d bytes may wait for it.", x.s.cfg.Backlog)
}

// FieldSight says what a client gets of one field of an object that it sees.
type FieldSight struct {
	Field   *do.Field
	First   bool   // it gets the value when the object enters
	Changes bool   // it hears when the field is set or sent
	Why     string // it does not get all there is; empty if it does
}

// compareSchemas lists the fields of an object that was sent. A client skips what its schema does not have.
func (x *explanation) compareSchemas(k *knownObject) {
	class, theirs := k.o.class, x.facts.Client
	if class == nil {
		return
	}
	switch {
	case x.s.schema.builtWith(x.t) == "":
		theirs = nil
	case theirs == nil:
		x.note("The client was built with another schema than the cluster has. If that lacks the class %s or one of its fields, the game does not get them.", class.Name())
	case theirs.Class(class.Name()) == nil:
		x.Sees = false
		x.because(CauseClientSchema, "The client was sent the object, but it was built with an older schema, which has no class %s.", class.Name())
		x.fix("Update the client.")
		return
	}
	r := k.relation()
	for _, f := range class.Fields() {
		if f.Kind != do.FieldState && f.Kind != do.FieldEvent {
			continue
		}
		sight := FieldSight{Field: f, First: f.Stored() && f.Keywords.ShownTo(r), Changes: f.Keywords.ToldTo(r)}
		sight.Why = whyWithheld(sight, r)
		if theirs != nil && theirs.Class(class.Name()).FieldByName(f.Name) == nil {
			sight = FieldSight{Field: f, Why: "the client's schema is older, and does not have it"}
		}
		x.Fields = append(x.Fields, sight)
	}
}

// whyWithheld finds the relation that a client lacks to get all of a field.
func whyWithheld(f FieldSight, r fields.Relation) string {
	words := f.Field.Keywords
	switch {
	case f.Changes && (f.First || f.Field.Kind == do.FieldEvent):
		return ""
	case f.Changes && !f.Field.Stored():
		return "it is neither required nor ram, so there is no value to send when the object enters"
	case f.Changes:
		return "it is neither broadcast nor ownrecv"
	case words.ToldTo(r &^ fields.Outside):
		return "it is party, and the session owns no object in this one's party"
	case words.ToldTo(r&^fields.Outside | fields.Views):
		return "it is not ownrecv, and the owner does not have the object in view"
	case words.ToldTo(r | fields.Owns):
		return "it is ownrecv, and the session is not the owner"
	case f.First:
		return "it is clrecv, but not broadcast"
	}
	return "it is neither broadcast nor ownrecv"
}

// builtWith returns the fingerprint of the schema that a client's program was built with, unless that is the current one. It is empty for
// clients without a schema of their own: some say so by zeros, and those that speak JSON are translated with the current one.
func (sc *schemas) builtWith(t *session) string {
	built := cmp.Or(t.firstSchema, t.schema) // a Go client repeats its hello with the cluster's
	if sc.current == nil || strings.Trim(built, "\x00") == "" || !t.enters && t.reads&wire.ReadsSchemaJSON == 0 {
		return ""
	}
	if sum := sc.current.Fingerprint(); built == string(sum[:]) {
		return ""
	}
	return built
}
