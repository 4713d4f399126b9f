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
	"github.com/otpd/otpd/internal/class/fieldset"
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
	CauseHidden        Cause = "hidden"
	CauseParentHidden  Cause = "parent_hidden"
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

	// Interval is how far apart the client was told that the object's positions come; 0: they are not rare.
	Interval time.Duration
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
		x.because(CauseWatched, "%s names it, so it is in view wherever it is.", x.watchField(o.id, 0))
	case k.owned:
		x.because(CauseOwned, "The session owns it. It is not in view, so the client gets the changes of its values, "+
			"but no event without ownrecv.")
		x.fix("To get its broadcast events and its surroundings as well, follow it.")
	default:
		x.because(CauseInterest, "The client had it in view before its session moved to this agent, which is still loading that view.")
	}
	if k.owned && x.Cause != CauseOwned {
		x.note("The session owns it.")
	}
	x.noteSecrets(k)
	switch {
	case t.conn.away():
		x.note("The client lost its connection %v ago. It gets what has changed when it reconnects.", x.ago(t.conn.awayFrom))
	case t.conn.overdue.stopped:
		x.note("The session is paused, because the client has sent no heartbeat for %v. It gets no updates or events until it does.", x.ago(t.conn.overdue.spoke))
	case t.conn.paused:
		x.note("The session is paused, because %d bytes are waiting for the client. It gets no updates or events until it has read them.", t.conn.waiting())
	}
	x.rationing(k)
	x.compareSchemas(k)
}

func (x *explanation) ago(then int64) time.Duration {
	return time.Duration(x.s.now - then).Round(100 * time.Millisecond)
}

// watchField returns the first watch field with some keywords that names an object, in words, or "".
func (x *explanation) watchField(id do.ID, words fields.Words) string {
	if l := x.t.watchList; l != nil {
		for _, o := range x.t.owned {
			for _, n := range slices.Sorted(maps.Keys(l.named[o.id])) {
				if hasWords(o.class.Field(n), words) && slices.Contains(l.named[o.id][n], id) {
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
	watcher := x.watchField(id, 0)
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
	hiddenBy := x.hiddenBy(e)
	switch {
	case !x.whatIf().schema.explains(e):
		x.because(CauseAgentSchema, "Its class, or one of its fields, is newer than the schema of the session's agent, which withholds it until it has the new one.")
		x.fix("Agents get the schema from the database role. If this lasts, look at otpd status.")
	case e.Owner == x.t.channel:
		x.because(CauseUnderWay, "The session has just become its owner, and the object is on its way to the agent.")
	case hiddenBy != nil:
		x.hidden(hiddenBy)
	case watched && !x.absentAncestor(e).IsZero():
		x.belowAbsent(x.absentAncestor(e))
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
	case words.Has(fields.Watched|fields.Broadcast) && r.Any(fields.Closed):
		return "it is watched, and no watch field of the session with seewatched names the object"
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

// whatIf returns interests that decide like the agent's, but whose questions and subscriptions go nowhere. Their configuration and schema
// may be changed. They know the rules of the parents among the facts.
func (x *explanation) whatIf() *interests {
	s := x.s
	e := &env{cfg: s.cfg, self: s.self, now: s.now, out: &wire.Outbox{}, needed: map[do.Channel]int{}}
	schema := s.schema
	schema.env = e
	schema.hides = false // see hiddenBy
	zs := &zones{
		env: e, schema: &schema, byParent: map[do.ID]*zoneRules{},
		subscribing: map[uint32]*zoneRules{}, asks: map[uint32]*zoneRules{},
	}
	for id, b := range x.facts.Objects {
		zs.answered(zs.use(id), b.Entries)
	}
	return &interests{env: e, schema: &schema, zones: zs, permissions: &permissions{env: e, schema: &schema, zones: zs, objects: &s.objects}}
}

// wouldCover reports whether an interest with that number would cover the object's location if it followed o.
func (x *explanation) wouldCover(in *interests, number uint16, o *object, outer int) bool {
	h := &handle{number: number, follow: &follower{id: o.id, outer: outer}}
	locs, _ := in.coverage(x.t, h, o)
	for _, r := range h.follow.rules {
		x.has(r.parent)
	}
	return among(locs, x.at)
}

// uncovered explains an object at a location that no interest of the session covers.
func (x *explanation) uncovered() {
	t := x.t
	if t.state < wire.StateEstablished {
		x.because(CauseNotLoggedIn, "The session has not logged in, so its client can open no interest.")
		if t.waiting.asked != 0 {
			x.note("The game's OnConnect has not let it in yet.")
		}
		x.fix("Log in through Auth, or call Session.Establish in an AI.")
		return
	}
	if !x.has(x.at.Parent) {
		return
	}
	x.note("It is in %s, which none of the session's interests covers.", zoneText(x.at))
	if !x.byFollow() && !x.byAutoZone() {
		x.byPermission()
	}
	if l := t.lostInterest; l != nil && l.parent == x.at.Parent {
		x.note("%v ago the client's interest %d below that parent was %s.", x.ago(l.at), l.handle, l.how)
	}
	if len(t.waiting.rules) > 0 {
		x.note("Further requests of the client are waiting until the agent has the rules of %s.", t.waiting.rules[0].parent)
	}
}

// byFollow looks for an interest that follows an object and nearly covers the location. It lifts one restriction after the other, and
// blames the one without which the location is covered.
func (x *explanation) byFollow() bool {
	for _, h := range x.t.handles {
		if h.follow == nil {
			continue
		}
		o, outer, in := x.s.objects.byID[h.follow.id], h.follow.outer, x.whatIf()
		if o == nil {
			continue
		}
		if x.wouldCover(in, h.number, o, outer) {
			x.because(CauseOpening, "The interest that follows %s is about to cover its zone: the agent is waiting for the rules of a parent.", o.id)
			return true
		}
		for more := outer + 1; more <= maxOuter; more++ {
			if x.wouldCover(in, h.number, o, more) {
				x.because(CauseOuter, "The interest that follows %s has outer %d, and does not reach that far out of its parent.", o.id, outer)
				x.fix("Follow it with outer %d.", more)
				return true
			}
		}
		if in.cfg.Interests = InterestAny; x.wouldCover(in, h.number, o, outer) {
			x.because(CauseNotPermitted, "Its zone is near %s, but the daemon runs with interests: permitted, and the zone is neither open nor permitted.", o.id)
			x.note("Edges grant no access if clients can write them without review, and an open zone does not look out onto the grid around its parent.")
			x.fix("Call Session.PermitInterest for the zone, list it in an open field of its parent, or use Session.Follow, which is not restricted.")
			return true
		}
		if in.schema.private = false; x.wouldCover(in, h.number, o, outer) {
			x.private()
			x.note("Otherwise the interest that follows %s would cover it: neither an edge nor outer reveals a private zone.", o.id)
			return true
		}
		if x.byGridOrEdge(in.zones.byParent[o.location.Parent], o) {
			return true
		}
	}
	return false
}

// byGridOrEdge explains a location that is on the same grid as a followed object, or behind an edge. here may be nil.
func (x *explanation) byGridOrEdge(here *zoneRules, o *object) bool {
	from := o.location
	switch {
	case here == nil:
		return false
	case here.leads(from.Zone, x.at):
		x.because(CauseEdge, "An edge leads there from %s, where %s is, but it does not have See.", zoneText(from), o.id)
		x.fix("Set See on that edge to let players look through it.")
	case from.Parent == x.at.Parent && here.grid.Contains(from.Zone) && here.grid.Contains(x.at.Zone):
		g := here.grid
		cell := func(z do.Zone) (col, row int) { return int(z-g.Start) % int(g.Cols), int(z-g.Start) / int(g.Cols) }
		col, row := cell(from.Zone)
		toCol, toRow := cell(x.at.Zone)
		far := max(col-toCol, toCol-col, row-toRow, toRow-row)
		x.because(CauseTooFar, "It is too far from %s, which is in zone %d: their distance in cells is %d, and the grid's Radius is %d.", o.id, from.Zone, far, g.Radius)
		x.fix("Raise the grid's Radius or Cell. To show one object at any distance, name it in a watch field.")
	default:
		return false
	}
	return true
}

// byAutoZone explains a location that opens for those who see its parent.
func (x *explanation) byAutoZone() bool {
	e := x.facts.entry(x.at.Parent)
	if e == nil {
		return false
	}
	class := x.s.schema.current.ByNumber(e.Class)
	if class == nil || !class.Marks().Has(fields.Auto) {
		return false
	}
	value, _ := e.Fields.Get(class.Marked(fields.Auto).Number)
	auto, _ := fieldset.ParseZones(value) // an unset field has none
	switch k := x.s.objects.known(x.t, e.DO); {
	case !slices.Contains(auto, x.at.Zone):
		x.note("The parent's field %s has auto zones, and this is not one of them.", class.Marked(fields.Auto).Name)
		return false
	case k == nil || k.view < 0:
		x.because(CauseParentUnseen, "Its zone is an auto zone, which opens for those who have %s in view, and this session does not.", e.DO)
		x.fix("Ask why the player does not see the parent.")
	case x.t.conn.paused:
		x.paused()
	default:
		x.because(CauseUnderWay, "Its zone has just become an auto zone, and that change is on its way to the agent.")
	}
	return true
}

func (x *explanation) private() {
	x.because(CausePrivate, "%s is private: the session owns no object directly below it, and no AI has permitted the zone.", x.at.Parent)
	x.fix("Move the player's object there, or call Session.PermitInterest or Session.Interest. To show only this object, name it in a watch field.")
}

// byPermission says what would happen if the client opened the location.
func (x *explanation) byPermission() {
	t, at, in := x.t, x.at, x.whatIf()
	zones := []do.Zone{at.Zone}
	policy, _ := in.permissions.policyAllows(t, at.Parent, zones)
	whole, _ := in.permissions.mayOpen(t, at.Parent, zones)
	free := uint16(0)
	for t.handle(free) != nil {
		free++
	}
	_, limit := in.refuseInterest(t, free, at.Parent, zones)
	switch {
	case !policy.ok():
		x.notPermitted()
	case !whole.ok():
		x.private()
	case limit != "":
		x.because(CauseInterestLimit, "The client cannot open another zone: it would have %s.", limit)
		x.fix("Close interests that are no longer needed.")
	default:
		x.Cause = CauseNoInterest
		x.note("The client may open that zone, but has not.")
		x.fix("Open an interest in %s, from the client or with Session.Interest.", zoneText(at))
		x.suggestFollow(in)
	}
}

func (x *explanation) notPermitted() {
	switch x.s.cfg.Interests {
	case InterestDisabled:
		x.because(CauseNotPermitted, "The daemon runs with interests: disabled, so only AIs open interests, and none has opened its zone.")
		x.fix("Call Session.Interest or Session.Follow in an AI.")
	case InterestVisible:
		x.because(CauseNotPermitted, "The daemon runs with interests: visible, and the client does not know %s, so it may not open zones there.", x.at.Parent)
		x.fix("Let the client see the parent first, or call Session.PermitInterest or Session.Interest.")
	default:
		x.because(CauseNotPermitted, "The daemon runs with interests: permitted, and its zone is neither open nor permitted to this session.")
		x.fix("Call Session.PermitInterest or Session.Interest for the zone, or list it in an open field of its parent.")
		x.suggestFollow(x.whatIf())
	}
}

// suggestFollow names an owned object whose surroundings include the location.
func (x *explanation) suggestFollow(in *interests) {
	for _, o := range x.t.owned[:min(len(x.t.owned), ownedListed)] {
		if x.wouldCover(in, 0, o, 0) {
			x.fix("Or follow %s: that covers the zone, and moves along with it.", o.id)
			return
		}
	}
}

// lostInterest is the last interest of a client that the agent has refused or closed.
type lostInterest struct {
	handle uint16
	parent do.ID
	at     int64
	how    string
}

func (t *session) loseInterest(number uint16, parent do.ID, how, why string) {
	if number < serverHandles {
		t.lostInterest = &lostInterest{number, parent, t.env.now, how + ": " + why}
	}
}
