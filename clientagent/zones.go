package clientagent

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// zones has the rules of parents that sessions need, and collects the changes that affect interests until the end of
// the Step.
type zones struct {
	*env
	schema      *schemas
	byParent    map[do.ID]*zoneRules
	list        []*zoneRules          // ascending by time; see all
	released    int                   // rules in list that have no users any more
	sweepAt     int64                 // no question times out before
	subscribing map[uint32]*zoneRules // by context of the subscription
	asks        map[uint32]*zoneRules // by context of the question

	// Changes to settle at the end of the Step.

	changed      []*zoneRules // rules that changed, became known, or were asked for again
	movedObjects []movedObject
	autoChanges  []autoChange
	reviews      []review
}

// use returns the rules of a parent, and asks for them if necessary. Each use must be released.
func (zs *zones) use(parent do.ID) *zoneRules {
	r := zs.byParent[parent]
	if r == nil {
		r = &zoneRules{parent: parent, followers: map[*handle]*session{}}
		zs.byParent[parent] = r
		zs.list = append(zs.list, r)
		zs.need(do.Children(parent))
		// Subscribe even if a place has done so before, because that may not be acknowledged yet.
		c := zs.context()
		zs.subscribing[c] = r
		zs.control(&wire.AddChannels{Context: c, Channels: []do.Channel{do.Children(parent)}})
		zs.setTimeout(r)
	}
	r.users++
	return r
}

// subscribed asks for a parent after its subscription is acknowledged.
func (zs *zones) subscribed(context uint32) {
	r := zs.subscribing[context]
	delete(zs.subscribing, context)
	if r != nil && zs.byParent[r.parent] == r {
		zs.ask(r)
	}
}

// release undoes use. Rules without users are forgotten.
func (zs *zones) release(r *zoneRules) {
	if r.users--; r.users > 0 {
		return
	}
	delete(zs.byParent, r.parent)
	delete(zs.asks, r.asked)
	if zs.released++; 2*zs.released > len(zs.list) { // not each time: with watch lists there are many
		zs.all()
	}
	zs.unlisten(do.Children(r.parent))
	zs.link(r)
}

// all returns the rules that are in use.
func (zs *zones) all() []*zoneRules {
	zs.list, zs.released = slices.DeleteFunc(zs.list, func(r *zoneRules) bool { return r.users == 0 }), 0
	return zs.list
}

func (zs *zones) setTimeout(r *zoneRules) {
	r.until = zs.now + int64(zs.cfg.OpeningTimeout)
	zs.sweepAt = min(zs.sweepAt, r.until)
}

// releaseAny is release for rules that may be nil.
func (zs *zones) releaseAny(r *zoneRules) {
	if r != nil {
		zs.release(r)
	}
}

// ask asks for the present state of a parent. Until the reply comes, the known rules hold, but interests that depend on
// them are not done.
func (zs *zones) ask(r *zoneRules) {
	zs.unask(r)
	r.asked = zs.context()
	zs.asks[r.asked] = r
	zs.setTimeout(r)
	zs.out.SendTo(do.ObjectChannel(r.parent), zs.self, &wire.AskEntries{
		Context: r.asked, Asker: zs.self, DOs: []do.ID{r.parent}, Watch: true,
	})
	if r.known {
		zs.noteChange(r)
	}
}

// unask forgets the open question.
func (zs *zones) unask(r *zoneRules) {
	delete(zs.asks, r.asked)
	r.asked = 0
}

// askAfter asks again after a message that changes the parent, unless a question is open. Its reply will be newer than
// the message.
func (zs *zones) askAfter(r *zoneRules) {
	if r.known && r.asked == 0 {
		zs.ask(r)
	}
}

// noteChange schedules the interests and the input that depend on r for the end of the Step.
func (zs *zones) noteChange(r *zoneRules) { zs.changed = append(zs.changed, r) }

// answered handles the reply to ask. If it has no entry, the parent does not exist.
func (zs *zones) answered(r *zoneRules, entries []wire.Entry) {
	zs.unask(r)
	zs.noteChange(r)
	i := slices.IndexFunc(entries, func(e wire.Entry) bool { return e.DO == r.parent })
	if i < 0 {
		zs.clear(r)
		return
	}
	e := &entries[i]
	if r.known && e.Version.Compare(r.version) < 0 {
		return
	}
	if r.class == nil {
		zs.reviewBelow(r, nil)
	}
	if r.class = zs.schema.class(e.Class); r.class == nil {
		return // The schema is too old. A newer one was asked for, and the parent will be asked again.
	}
	r.version, r.at = e.Version, e.Location
	r.detail = do.Detail{} // its field may have been removed
	zs.read(r, e.Fields)
	zs.readLineage(r, e.Fields)
	r.known, r.failed = true, false
}

// clear notes that the parent does not exist. If it was hidden, its descendants stay hidden until they are gone, too.
func (zs *zones) clear(r *zoneRules) {
	if !r.known || r.class != nil {
		zs.reviewBelow(r, nil)
	}
	for x := range r.above.upward() {
		if x.hidden {
			r.hidden, r.party = true, x.party
		}
	}
	r.version, r.class, r.at = do.Version{}, nil, do.Location{}
	zs.link(r)
	r.value, r.grid, r.edges = nil, do.Grid{}, nil
	r.detail = do.Detail{}
	r.open = nil
	r.known, r.failed = true, false
	zs.noteChange(r)
}

// read updates the rules from the parent's fields. It reports whether this may affect interests that follow an object.
func (zs *zones) read(r *zoneRules, m fields.Map) (changed bool) {
	for it := m.Iter(); it.Next(); {
		f := r.class.Field(it.Number())
		if f != nil && fieldset.IsDetail(f) {
			detail, _ := fieldset.ParseDetail(it.Value()) // checked by the State
			changed = changed || detail != r.detail
			r.detail = detail
		}
		if f == nil || !f.Keywords.Any(fields.Grid|fields.Edges|fields.Open) {
			continue
		}
		v := it.Value()
		switch {
		case f.Keywords.Has(fields.Grid):
			// The State has checked the value. If it cannot be parsed, there is no grid.
			grid, err := fieldset.ParseGrid(v)
			if err != nil || grid == (do.Grid{}) {
				v = nil
			}
			changed = changed || !bytes.Equal(v, r.value)
			r.grid, r.value = grid, bytes.Clone(v)
		case f.Keywords.Has(fields.Edges):
			edges, _ := fieldset.ParseEdges(v)
			changed = changed || !slices.Equal(edges, r.edges)
			r.edges = edges
		default:
			open, _ := fieldset.ParseZones(v)
			slices.Sort(open)
			changed = changed || !slices.Equal(open, r.open)
			r.open = open
		}
	}
	return changed
}

// update handles a set of a parent's fields. If the rules are not known yet, the reply to the open question will be
// newer.
func (zs *zones) update(u *wire.Update) {
	r := zs.byParent[u.DO]
	if r == nil || !r.known || r.class == nil || u.Version.Compare(r.version) <= 0 {
		return
	}
	if u.Version.Inc != r.version.Inc {
		zs.askAfter(r)
		return
	}
	r.version = u.Version
	if u.Latest {
		return
	}
	zs.updateLineage(r, u.Fields)
	if zs.read(r, ruleValues(r.class, u.Fields)) {
		zs.noteChange(r)
	}
}

// moved handles a new location or a new life of a parent.
func (zs *zones) moved(id do.ID, v do.Version, at do.Location) {
	r := zs.byParent[id]
	if r == nil || !r.known || v.Compare(r.version) <= 0 {
		return
	}
	if v.Inc != r.version.Inc {
		zs.askAfter(r)
		return
	}
	r.version = v
	if r.at != at {
		r.at = at
		zs.link(r)
		zs.noteChange(r)
	}
}

// sweep gives up on parents whose State does not answer, and asks again. This also finds lost questions.
func (zs *zones) sweep() {
	if zs.now < zs.sweepAt {
		return
	}
	zs.sweepAt = math.MaxInt64
	for _, r := range zs.all() {
		if r.sure() {
			continue
		}
		if zs.now < r.until {
			zs.sweepAt = min(zs.sweepAt, r.until)
			continue
		}
		if !r.known && !r.failed {
			r.failed = true
			zs.reviewBelow(r, nil)
			zs.noteChange(r)
		}
		zs.ask(r)
	}
}

// zoneRules is what a parent says about the zones below it: their grid, their edges, and which of them clients may
// open. It also has the parent's own location. The agent keeps it while it is used. It subscribes to the channel of the
// parent's children before it asks, and so hears of all later changes.
//
// The parent itself has to report its moves. If the agent watched the parent's location instead and asked again after
// each move, it would always be late for a moving ship, and show clients places that the ship has left.
type zoneRules struct {
	parent do.ID
	users  int    // interests, owned and watched objects, and sessions with waiting input
	known  bool   // the parent's State has answered; a parent that does not exist has no rules
	failed bool   // the parent's State did not answer in time
	asked  uint32 // context of the open question; 0 if there is none
	until  int64  // when the question times out

	version do.Version
	class   *do.Class
	at      do.Location // location of the parent

	value []byte // value of the grid field; nil without a grid
	grid  do.Grid
	edges []do.Edge
	open  []do.Zone

	detail do.Detail

	followers map[*handle]*session // interests that depend on the rules: they follow an object, or need a permission

	lineage
}

// sure reports whether the rules are known and no newer ones were asked for.
func (r *zoneRules) sure() bool { return r.known && r.asked == 0 }

// sees appends what is visible from l: on a grid the cells around it, and else only l (rule 164).
func (r *zoneRules) sees(dst []do.Location, l do.Location) []do.Location {
	if !r.grid.Contains(l.Zone) {
		return append(dst, l)
	}
	for _, z := range r.grid.Around(nil, l.Zone) {
		dst = append(dst, do.Location{Parent: l.Parent, Zone: z})
	}
	return dst
}

// closed reports whether a zone can only be entered and left through edges.
func (r *zoneRules) closed(z do.Zone) bool {
	return slices.ContainsFunc(r.edges, func(e do.Edge) bool { return e.From == z })
}

// leads reports whether an edge leads from z to a location.
func (r *zoneRules) leads(z do.Zone, to do.Location) bool {
	return slices.ContainsFunc(r.edges, func(e do.Edge) bool { return e.From == z && e.To == to })
}

// autoChange is a change of the auto zones that a session has open below an object in its view (rule 163).
type autoChange struct {
	t     *session
	id    do.ID
	zones []do.Zone // empty: all are closed
}

// setAuto notes the auto zones that m, an entry or a set, has for an object in view. They are opened at the end of the
// Step.
func (zs *zones) setAuto(k *knownObject, m fields.Map) {
	if k.o.class == nil || !k.o.class.Marks().Has(fields.Auto) {
		return
	}
	v, ok := m.Get(k.o.class.Marked(fields.Auto).Number)
	if !ok {
		return
	}
	zones, _ := fieldset.ParseZones(v) // checked by the object's State
	zs.autoChanges = append(zs.autoChanges, autoChange{k.t, k.o.id, slices.Compact(slices.Sorted(slices.Values(zones)))})
}

// closeAuto notes that the object left the view, so that its auto zones are closed.
func (zs *zones) closeAuto(k *knownObject) {
	if k.auto != 0 {
		zs.autoChanges = append(zs.autoChanges, autoChange{t: k.t, id: k.o.id})
	}
}

// settleAutos opens, changes and closes the interests for auto zones. The client is only told about them (rule 163).
func (in *interests) settleAutos() {
	for i := 0; i < len(in.zones.autoChanges); i++ {
		a := in.zones.autoChanges[i]
		if a.t.ended {
			continue
		}
		number, had := a.t.autos[a.id]
		h := a.t.handle(number)
		if h != nil && (!had || h.parent != a.id) {
			h = nil // it is the client's handle 0, or the interest was closed and its handle is used for something else
		}
		k := in.objects.known(a.t, a.id)
		if k == nil || k.view < 0 {
			a.zones = nil // the object left the view meanwhile
		}
		switch {
		case len(a.zones) == 0:
			delete(a.t.autos, a.id)
			if k != nil {
				k.auto = 0
			}
			if h != nil {
				in.closeHandle(a.t, h, wire.LeaveInterest, "its parent left the view")
			}
		case h != nil && slices.Equal(h.zones, a.zones):
		case a.t.conn.paused: // The client does not know the parent or these zones yet. They are noted again when the session resumes.
		default:
			if h == nil {
				number = a.t.freeServerHandle()
			}
			if a.t.autos == nil {
				a.t.autos = map[do.ID]uint16{}
			}
			a.t.autos[a.id], k.auto = number, number
			a.t.conn.send(&wire.ClientInterestOpened{Handle: number, Parent: a.id, Zones: a.zones})
			in.addInterest(&operation{t: a.t}, number, a.id, a.zones)
		}
	}
	clear(in.zones.autoChanges)
	in.zones.autoChanges = in.zones.autoChanges[:0]
}

// freeServerHandle returns an unused handle for an interest of the cluster. It searches from the highest number down,
// because AIs are likely to count up. There may be thousands of auto zones, one for each house in view.
func (t *session) freeServerHandle() uint16 {
	n := uint16(1<<16 - 1)
	for _, h := range slices.Backward(t.handles) {
		if h.number != n || n == serverHandles {
			break
		}
		n--
	}
	return n
}

// The zones of a paged parent are awake while somebody holds them. The agent holds those that its sessions watch: before it asks for their
// objects, and then again and again. So a hold ends with its agent, and the heir of a session has its own.

// A session may have wakeBurst new zones held at once, and then one in each wakeEvery. Each may cause a read, and new terrain.
const (
	wakeBurst = 1024
	wakeEvery = int64(time.Second) / 64
)

// maySleep reports whether the zones of a parent are paged, or may be.
func (ld *openings) maySleep(parent do.ID) bool {
	if s := ld.zones.schema.current; s == nil || s.Traits().Paged == 0 {
		return false
	}
	if o := ld.objects.byID[parent]; o != nil && o.class != nil {
		return o.class.Traits().Paged != 0
	}
	r := ld.zones.byParent[parent]
	return r == nil || r.class == nil || r.class.Traits().Paged != 0
}

// hold holds the zones of an opening as far as its session may, and reports whether that was all of them. Otherwise sweepHolds asks again.
func (ld *openings) hold(o *opening) bool {
	if !ld.maySleep(o.parent) {
		return true
	}
	b, all := &wire.HoldZones{Parent: o.parent, Ahead: true}, true
	for _, z := range o.zones() {
		p := ld.views.places[do.Location{Parent: o.parent, Zone: z}]
		if t := o.t; t != nil && !p.held {
			if t.wakesUntil = max(t.wakesUntil, ld.now); t.wakesUntil-ld.now >= wakeBurst*wakeEvery {
				all = false
				continue
			}
			t.wakesUntil += wakeEvery
		} else if o.rules != nil {
			continue // in an earlier attempt
		}
		p.held, b.Zones = true, append(b.Zones, z)
	}
	if len(b.Zones) > 0 {
		ld.out.SendTo(do.ObjectChannel(o.parent), ld.self, b)
	}
	if !all {
		if ld.unheld = append(ld.unheld, o); o.rules == nil {
			o.rules = ld.zones.use(o.parent) // they may say that it is not paged
		}
	}
	return all
}

// sweepHolds goes on with the openings that wait for holds, and repeats all holds when that is due.
func (ld *openings) sweepHolds() {
	unheld := ld.unheld
	ld.unheld = nil
	for _, o := range unheld {
		if !ld.dropped(o) {
			ld.ask(o)
		}
	}
	if s := ld.zones.schema.current; ld.now < ld.holdAt || s == nil || s.Traits().Paged == 0 {
		return
	}
	ld.holdAt = ld.now + wire.HoldEvery
	held := make(map[do.ID][]do.Zone)
	for at, p := range ld.views.places {
		if p.held && ld.maySleep(at.Parent) {
			held[at.Parent] = append(held[at.Parent], at.Zone)
		}
	}
	for _, parent := range slices.SortedFunc(maps.Keys(held), do.ID.Compare) {
		slices.Sort(held[parent])
		ld.out.SendTo(do.ObjectChannel(parent), ld.self, &wire.HoldZones{Parent: parent, Zones: held[parent], Ahead: true})
	}
}
