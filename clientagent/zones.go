package clientagent

import (
	"bytes"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
	narrowed    map[do.ID]int64       // parents that may have closed zones to clients, and until when opening them is excused

	// Changes to settle at the end of the Step.

	changed      []*zoneRules // rules that changed, became known, or were asked for again
	movedObjects []movedObject
	autoChanges  []autoChange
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
	if r.class = zs.schema.class(e.Class); r.class == nil {
		return // The schema is too old. A newer one was asked for, and the parent will be asked again.
	}
	r.version, r.at = e.Version, e.Location
	zs.read(r, e.Fields)
	r.known, r.failed = true, false
}

// clear notes that the parent does not exist.
func (zs *zones) clear(r *zoneRules) {
	r.version, r.class, r.at = do.Version{}, nil, do.Location{}
	r.value, r.grid, r.edges = nil, do.Grid{}, nil
	zs.setOpen(r, nil)
	r.known, r.failed = true, false
	zs.noteChange(r)
}

// read updates the rules from the parent's fields. It reports whether this may affect interests that follow an object.
func (zs *zones) read(r *zoneRules, m fields.Map) (changed bool) {
	for it := m.Iter(); it.Next(); {
		f := r.class.Field(it.Number())
		if f == nil || !f.Keywords.Any(fields.Grid|fields.Edges|fields.Open) {
			continue
		}
		v := it.Value()
		switch {
		case f.Keywords.Has(fields.Grid):
			// The State has checked the value. If it cannot be parsed, there is no grid.
			grid, err := do.ParseGrid(v)
			if err != nil || grid == (do.Grid{}) {
				v = nil
			}
			changed = changed || !bytes.Equal(v, r.value)
			r.grid, r.value = grid, bytes.Clone(v)
		case f.Keywords.Has(fields.Edges):
			edges, _ := do.ParseEdges(v)
			changed = changed || !slices.Equal(edges, r.edges)
			r.edges = edges
		default:
			open, _ := do.ParseZones(v)
			old := r.open
			zs.setOpen(r, open)
			changed = changed || zs.cfg.Interests == InterestPermitted && !slices.Equal(old, r.open)
		}
	}
	return changed
}

func (zs *zones) setOpen(r *zoneRules, open []do.Zone) {
	if slices.ContainsFunc(r.open, func(z do.Zone) bool { return !slices.Contains(open, z) }) {
		zs.narrow(r.parent)
	}
	r.open = open
	slices.Sort(r.open)
}

// narrow notes that zones below a parent may have been closed to clients.
func (zs *zones) narrow(parent do.ID) { zs.narrowed[parent] = zs.now + int64(zs.cfg.History) }

// openSet notes a change of the open zones below an object in view. If the rules are not known, the object may have had
// more open zones before, and clients act on that.
func (zs *zones) openSet(o *object, set fields.Map) {
	if r := zs.byParent[o.id]; r != nil && r.known {
		return
	}
	if _, ok := set.Get(o.class.Marked(fields.Open).Number); ok {
		zs.narrow(o.id)
	}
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
	if zs.read(r, u.Fields) {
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
		zs.noteChange(r)
	}
}

// sweep gives up on parents whose State does not answer, and asks again. This also finds lost questions.
func (zs *zones) sweep() {
	maps.DeleteFunc(zs.narrowed, func(_ do.ID, until int64) bool { return until <= zs.now })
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
			zs.noteChange(r)
		}
		zs.ask(r)
	}
}
