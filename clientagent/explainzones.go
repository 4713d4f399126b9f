package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// whatIf returns interests that decide like the agent's, but whose questions and subscriptions go nowhere. Their configuration and schema
// may be changed. They know the rules of the parents among the facts.
func (x *explanation) whatIf() *interests {
	s := x.s
	e := &env{cfg: s.cfg, self: s.self, now: s.now, out: &wire.Outbox{}, needed: map[do.Channel]int{}}
	schema := s.schema
	schema.env = e
	zs := &zones{
		env: e, schema: &schema, byParent: map[do.ID]*zoneRules{},
		subscribing: map[uint32]*zoneRules{}, asks: map[uint32]*zoneRules{}, narrowed: map[do.ID]int64{},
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
	auto, _ := do.ParseZones(value) // an unset field has none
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
		if policy.reason != 0 {
			x.note("If the client tried, its session would end with reason %d.", policy.reason)
		}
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
