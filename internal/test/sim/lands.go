package sim

import (
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

// The zone graph as the simulation knows it: the zones below places, and where objects are. At the end it is read from the States'
// memory, before that from their messages. It shares no code with the agent or with do.Grid.

// land describes the zones of a place.
type land struct {
	grid   do.Grid
	doors  []do.Edge
	inside []do.Zone // ascending, each once: they open for clients that see the place (rule 163)
	rooms  []do.Zone // clients may open them (rule 95)
}

// readLand takes over what fields say of the zones below an object of the class.
func (l land) read(class *do.Class, m fields.Map) (land, error) {
	for it := m.Iter(); it.Next(); {
		var err error
		switch f := class.Field(it.Number()); {
		case f == nil:
		case f.Keywords.Has(fields.Grid):
			l.grid, err = fieldset.ParseGrid(it.Value())
		case f.Keywords.Has(fields.Edges):
			l.doors, err = fieldset.ParseEdges(it.Value())
		case f.Keywords.Has(fields.Auto):
			l.inside, err = fieldset.ParseZones(it.Value())
			slices.Sort(l.inside)
			l.inside = slices.Compact(l.inside)
		case f.Keywords.Has(fields.Open):
			l.rooms, err = fieldset.ParseZones(it.Value())
		}
		if err != nil {
			return l, err
		}
	}
	return l, nil
}

// cell reports whether a zone is a cell, and which.
func (l land) cell(z do.Zone) (col, row int, ok bool) {
	i, cols := int(z)-int(l.grid.Start), int(l.grid.Cols)
	if i < 0 || i >= cols*int(l.grid.Rows) {
		return 0, 0, false
	}
	return i % cols, i / cols, true
}

// near reports whether an interest that follows an object in one zone covers the other: the same, or a cell within the radius.
func (l land) near(from, to do.Zone) bool {
	if from == to {
		return true
	}
	a, b, ok := l.cell(from)
	c, d, also := l.cell(to)
	r := int(l.grid.Radius)
	return ok && also && a-c <= r && c-a <= r && b-d <= r && d-b <= r
}

// fits reports whether a position is in a cell, or not much beside it.
func (l land) fits(z do.Zone, x, y float64) bool {
	col, row, ok := l.cell(z)
	g := l.grid
	half := g.Cell/2 + g.Hysteresis
	dx := x - (float64(col)+0.5-float64(g.Cols)/2)*g.Cell
	dy := y - (float64(row)+0.5-float64(g.Rows)/2)*g.Cell
	return !ok || dx >= -half && dx <= half && dy >= -half && dy <= half
}

// shut reports whether a zone is entered and left by doors alone, leads whether one of them leads to a location.
func (l land) shut(z do.Zone) bool {
	return slices.ContainsFunc(l.doors, func(e do.Edge) bool { return e.From == z })
}

func (l land) leads(z do.Zone, to do.Location) bool { return slices.Contains(l.ends(z), to) }

func (l land) ends(z do.Zone) (list []do.Location) {
	for _, e := range l.doors {
		if e.From == z {
			list = append(list, e.To)
		}
	}
	return list
}

// scene is where things are, and what the land is like, at some time.
type scene interface {
	where(id do.ID) do.Location
	land(parent do.ID) land
}

// sees reports whether an interest that follows an object covers a location.
func sees(s scene, id do.ID, outer int, l do.Location) bool {
	at := s.where(id)
	if at.IsZero() {
		return false
	}
	from := func(stand do.Location) bool {
		return stand.Parent == l.Parent && s.land(stand.Parent).near(stand.Zone, l.Zone)
	}
	if from(at) {
		return true
	}
	for _, e := range s.land(at.Parent).doors {
		if e.See && e.From == at.Zone && from(e.To) {
			return true
		}
	}
	for up := s.where(at.Parent); outer > 0 && !up.IsZero(); outer, up = outer-1, s.where(up.Parent) {
		if from(up) {
			return true
		}
	}
	return false
}

// where and land make the truth a scene.
func (t truth) where(id do.ID) do.Location { return t.objects[id].Location }

func (t truth) land(parent do.ID) land {
	o, ok := t.objects[parent]
	if !ok {
		return land{}
	}
	l, err := land{}.read(o.Class, o.Fields)
	if err != nil {
		panic(err) // a State has checked it
	}
	return l
}

// chronicle has the recent lands of places and locations of objects, as the States sent them.
type chronicle struct {
	w     *world
	lands map[do.ID]timeline[land] // only looked up
	stays map[do.ID]timeline[do.Location]
	moved map[do.ID]do.Version // of the last stay
	died  map[do.ID]int64      // when each object died last; what is below it is dying

	pauses []*pause // ascending by death
}

// timeline has the recent values of something, ascending by time.
type timeline[T any] []moment[T]

type moment[T any] struct {
	since int64
	value T
}

// add adds what holds from now on, and forgets what had ended longer ago than keep.
func (l timeline[T]) add(value T, now, keep int64) timeline[T] {
	l = append(l, moment[T]{now, value})
	for len(l) > 1 && l[1].since < now-keep {
		l = l[1:]
	}
	return l
}

// last is the newest value, or the zero one.
func (l timeline[T]) last() (m moment[T]) {
	if len(l) > 0 {
		m = l[len(l)-1]
	}
	return m
}

// since are the values that have held at some time since.
func (l timeline[T]) since(since int64) (out []T) {
	for i, m := range l {
		if i+1 == len(l) || l[i+1].since >= since {
			out = append(out, m.value)
		}
	}
	return out
}

// late is how long an agent may go by an old state while no message is lost.
const late = 500 * ms

func (c *chronicle) noteLand(id do.ID, l land) { c.lands[id] = c.lands[id].add(l, c.w.now, 8*late) }

func (c *chronicle) noteStay(id do.ID, at do.Location) {
	c.stays[id] = c.stays[id].add(at, c.w.now, 2*late)
}

// observe takes in what a State sends.
func (c *chronicle) observe(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.EnterLocation:
		c.enter(&b.Entry)
	case *wire.EnterOwner:
		c.enter(&b.Entry)
	case *wire.ChangingLocation:
		if c.isNews(b.DO, b.Version) {
			c.noteStay(b.DO, b.New)
		}
	case *wire.Deleted:
		c.gone(b.DO)
	case *wire.Update:
		c.update(b)
	}
}

// isNews reports whether nothing newer was said of where an object is. A State that has moved repeats what some did not get.
func (c *chronicle) isNews(id do.ID, v do.Version) bool {
	if v.Compare(c.moved[id]) < 0 {
		return false
	}
	c.moved[id] = v
	return true
}

func (c *chronicle) enter(e *wire.Entry) {
	if list := c.stays[e.DO]; c.isNews(e.DO, e.Version) && (len(list) == 0 || list.last().value != e.Location) {
		c.noteStay(e.DO, e.Location)
	}
	if c.w.places[e.DO] { // a set without a recipient is in the entry only
		c.says(e.DO, e.Fields)
	}
}

// update notes a set of what a place says of its zones.
func (c *chronicle) update(b *wire.Update) {
	if c.w.places[b.DO] {
		c.says(b.DO, b.Fields)
	}
}

// says takes in the fields of a place that describe its zones, and counts the interests that this affects.
func (c *chronicle) says(id do.ID, m fields.Map) {
	old := c.latest(id)
	now, err := old.read(c.w.schema.Class("Place"), m)
	if err != nil {
		c.w.problem("%s has an impossible land: %v", c.w.nameOf(id), err)
		return
	}
	grid, doors := now.grid != old.grid, !slices.Equal(now.doors, old.doors)
	if !grid && !doors && slices.Equal(now.inside, old.inside) && slices.Equal(now.rooms, old.rooms) {
		return
	}
	c.noteLand(id, now)
	n := len(c.w.watch.followedBelow(id))
	if grid {
		c.w.count.GridsChanged += n
	}
	if doors {
		c.w.count.EdgesChanged += n
	}
}

// gone notes that an object is no more; so does a State's death for all that it had.
func (c *chronicle) gone(id do.ID) {
	c.died[id] = c.w.now
	if _, ok := c.lands[id]; ok {
		c.noteLand(id, land{})
	}
	if _, ok := c.stays[id]; ok {
		c.noteStay(id, do.Location{})
	}
}

func (c *chronicle) latest(id do.ID) land { return c.lands[id].last().value }

// lately are all lands that an agent may still go by.
func (c *chronicle) lately(id do.ID) []land { return c.since(id, c.w.now-late) }

// since are all lands of a place that were at some time since, which include none where the place was not heard of.
func (c *chronicle) since(id do.ID, since int64) []land {
	list := c.lands[id]
	if len(list) == 0 || list[0].since >= since {
		return append([]land{{}}, list.since(since)...)
	}
	return list.since(since)
}

// at is where an object is, as far as anybody said.
func (c *chronicle) at(id do.ID) do.Location { return c.stays[id].last().value }

// latelyAt are the locations that an agent may still take for the present one.
func (c *chronicle) latelyAt(id do.ID) []do.Location { return c.sinceAt(id, c.w.now-late) }

// sinceAt is where an object was at some time since.
func (c *chronicle) sinceAt(id do.ID, since int64) []do.Location { return c.stays[id].since(since) }

// steady are the land and the place of things as they are now; moved is when the newest of those that were asked for
// changed.
type steady struct {
	c     *chronicle
	moved int64
}

func (s *steady) where(id do.ID) do.Location {
	last := s.c.stays[id].last()
	s.moved = max(s.moved, last.since)
	return last.value
}

func (s *steady) land(parent do.ID) land {
	last := s.c.lands[parent].last()
	s.moved = max(s.moved, last.since)
	return last.value
}

// heard is how long what a State says is under way at most. An agent hears of all that decides what a handle that follows
// covers, in order, and closes what it covered before: that is all by which it is late.
const heard = 100 * ms

// heardUpTo returns the time before which agents have heard all that States said. The last words of an owner that has died come only
// from its promoted standby.
func (c *chronicle) heardUpTo() int64 {
	at := c.w.now - heard
	for _, p := range slices.Backward(c.pauses) {
		if p.promoted >= at {
			at = min(at, p.died-heard)
		}
	}
	return at
}

// pause is the time between the death of a shard's owner and the promotion of its standby. Until then it has the latest time for that.
type pause struct{ died, promoted int64 }

// maySee reports whether an interest that follows an object covers a location by any state that the agent may still go by.
func (c *chronicle) maySee(f followed, l do.Location) bool {
	for _, at := range c.sinceAt(f.id, c.heardUpTo()) {
		if at.IsZero() {
			continue
		}
		if c.mayBeAround(at.Parent, f.outer, l) {
			return true
		}
		for _, here := range c.since(at.Parent, c.heardUpTo()) {
			if at.Parent == l.Parent && here.near(at.Zone, l.Zone) {
				return true
			}
			for _, e := range here.doors {
				if e.See && e.From == at.Zone && c.mayBeNear(e.To, l) {
					return true
				}
			}
		}
	}
	return false
}

// mayBeAround reports whether a location may be near to where a parent is, or so many above it.
func (c *chronicle) mayBeAround(parent do.ID, outer int, l do.Location) bool {
	return outer > 0 && slices.ContainsFunc(c.sinceAt(parent, c.heardUpTo()), func(at do.Location) bool {
		return !at.IsZero() && (c.mayBeNear(at, l) || c.mayBeAround(at.Parent, outer-1, l))
	})
}

func (c *chronicle) mayBeNear(stand, l do.Location) bool {
	return stand.Parent == l.Parent &&
		slices.ContainsFunc(c.since(stand.Parent, c.heardUpTo()), func(x land) bool { return x.near(stand.Zone, l.Zone) })
}

// mayGo reports whether the grids and doors let a client make a move, by any state that the agent may still go by.
func (c *chronicle) mayGo(froms []do.Location, to do.Location, x, y float64, positioned bool) bool {
	for _, there := range c.lately(to.Parent) {
		if _, _, cell := there.cell(to.Zone); cell && (!positioned || !there.fits(to.Zone, x, y)) {
			continue
		}
		for _, from := range froms {
			for _, here := range c.lately(from.Parent) {
				if passable(here, from, there, to) {
					return true
				}
			}
		}
	}
	return false
}

func passable(here land, from do.Location, there land, to do.Location) bool {
	if from == to {
		return true
	}
	if from.Parent == to.Parent {
		_, _, a := here.cell(from.Zone)
		_, _, b := here.cell(to.Zone)
		if a && b {
			return true
		}
	}
	return !here.shut(from.Zone) && !there.shut(to.Zone) || here.leads(from.Zone, to) || there.leads(to.Zone, from)
}

// What follows are the actions on the zone graph: AIs change grids and doors, and clients follow objects and walk over cells and
// through doors.

// laySomething changes the grid and the doors of a place that the AI runs, preferably one in which clients follow an object.
// The place may be a root.
func (a *process) laySomething() {
	all := a.ai.FindAll(func(x any) bool { _, ok := x.(*placeHere); return ok })
	if over := slices.DeleteFunc(slices.Clone(all), func(x any) bool { return len(a.w.watch.followedBelow(object(x).ID())) == 0 }); len(over) > 0 && a.w.chance(50) {
		all = over
	}
	if len(all) > 0 {
		a.lay(pick(a.w, all).(*placeHere))
	}
}

// lay changes the grid or the doors of a place.
func (a *process) lay(p *placeHere) {
	w := a.w
	if w.opts.Crowds {
		p.Detail = do.Detail{Rate: 20, Half: w.rand.Int32N(2), Quarter: w.rand.Int32N(3)}
		if p.Detail.Half == 1 { // so that clients are told intervals
			p.Detail.Rate = 8
		}
	}
	if w.chance(60) {
		p.Ground = do.Grid{}
		if w.chance(75) {
			p.Ground = do.Grid{
				Start: do.Zone(w.rand.IntN(3)), Cols: int32(1 + w.rand.IntN(4)), Rows: int32(1 + w.rand.IntN(3)),
				Cell: 10, Radius: int32(w.rand.IntN(3)), Hysteresis: 1,
			}
		}
	}
	if w.chance(60) {
		p.Doors = nil
		for i := range w.rand.IntN(3) {
			from := w.below(p.ID()).Zone
			if list := w.watch.followedBelow(p.ID()); len(list) > 0 && w.chance(60) {
				from = w.told.at(pick(w, list)).Zone
			}
			p.Doors = append(p.Doors, do.Edge{
				Name: pick(w, []string{"north", "south"}) + string(rune('a'+i)), From: from, To: w.somewhere(), See: w.chance(70),
			})
		}
	}
	if w.chance(60) {
		p.Inside = w.noneOrSome(75)
	}
	if w.chance(50) {
		p.Rooms = w.noneOrSome(75)
	}
	a.attempt("lay", p.Save())
}

// noneOrSome returns some random zones with the given probability, otherwise none.
func (w *world) noneOrSome(percent int) []do.Zone {
	if w.chance(percent) {
		return w.someZones()
	}
	return nil
}

// afterword makes single changes in a world at rest. There is no later change that would hide a lost one.
func (w *world) afterword() {
	for range 3 {
		a := pick(w, w.ais)
		if a == nil || !a.ai.Ready() {
			continue
		}
		a.run(func() {
			switch w.rand.IntN(4) {
			case 0:
				a.moveSomething()
			default:
				a.laySomething()
			}
		})
	}
}

// followed is the object that an interest follows.
type followed struct {
	id    do.ID
	outer int
}

// follow opens an interest that follows an avatar of the client's own.
func (c *player) follow() {
	x, ok := c.seen(ownAvatar).(*avatarCL)
	if !ok || len(c.handles) >= 4 {
		return
	}
	outer := c.w.rand.IntN(3)
	if c.w.policy == clientagent.InterestPermitted {
		outer = 0 // the oracles do not model which zones above a client may see
	}
	h, err := c.client.Follow(&x.Object, outer)
	c.attempt("follow", err)
	if err == nil {
		c.handles = append(c.handles, h)
		c.follows[h] = followed{x.ID(), outer}
		c.changeItsMind()
	}
}

// followedBelow returns the objects in the zones of a parent that clients follow, once for each interest.
func (s *situations) followedBelow(parent do.ID) (list []do.ID) {
	for _, c := range s.w.clients {
		for _, h := range c.handles {
			if f, ok := c.follows[h]; ok && !h.Closed() && s.w.told.at(f.id).Parent == parent {
				list = append(list, f.id)
			}
		}
	}
	return list
}

// carrier picks an object of the AI that has a followed object somewhere below it, or returns nil.
func (a *process) carrier() any {
	list := slices.DeleteFunc(a.mine(), func(x any) bool { return !a.w.watch.carries(object(x).ID()) })
	if len(list) == 0 {
		return nil
	}
	return pick(a.w, list)
}

// atSea picks one of the few zones that clients only see through interests that follow an object. When an object moves between
// two of them, its agent learns late where it is.
func (w *world) atSea() do.Location {
	return do.Location{Parent: do.WellKnown(10), Zone: 40 + do.Zone(w.rand.IntN(4))}
}

// carries reports whether an object is among the parents above something around which some handle looks.
func (s *situations) carries(id do.ID) bool {
	for _, c := range s.w.clients {
		for _, h := range c.handles {
			f, ok := c.follows[h]
			if !ok || h.Closed() {
				continue
			}
			at := s.w.told.at(f.id)
			for n := 0; n < f.outer && !at.IsZero(); n++ {
				if at.Parent == id {
					return true
				}
				at = s.w.told.at(at.Parent)
			}
		}
	}
	return false
}

func (s *situations) isFollowed(id do.ID) bool {
	return slices.ContainsFunc(s.w.clients, func(c *player) bool {
		return slices.ContainsFunc(c.handles, func(h *clientcore.Handle) bool { return c.follows[h].id == id && !h.Closed() })
	})
}

// walker picks one of the client's avatars, preferably one that it follows.
func (c *player) walker() *avatarCL {
	x, ok := c.seen(func(x any, v *repository.ObjectView) bool {
		return ownAvatar(x, v) && slices.ContainsFunc(c.handles, func(h *clientcore.Handle) bool { return c.follows[h].id == v.ID })
	}).(*avatarCL)
	if !ok || c.w.chance(30) {
		x, _ = c.seen(ownAvatar).(*avatarCL)
	}
	return x
}

// setLatest changes an avatar's position within its zone. On a grid that the client knows, it may also walk into the next cell.
func (c *player) setLatest() {
	x := c.walker()
	if x == nil {
		return
	}
	for range 1 + c.w.rand.IntN(3) {
		save := x.Save
		x.Pos = Vec{float32(c.w.rand.IntN(40)-20) + c.w.grain(), 2}
		at := x.Location()
		if g, ok := c.client.GridOf(at.Parent); ok && g.Contains(at.Zone) && c.w.chance(90) {
			x.Pos = c.step(g, at.Zone, 8)
			save = func() error { return c.client.Walk(&x.Object) }
		}
		if c.w.chance(40) {
			x.Look = c.w.angle()
		}
		c.attempt("save", save())
	}
}

// step returns a position in a cell, or in the next one if long is not 0.
func (c *player) step(g do.Grid, cell do.Zone, long int) Vec {
	x, y := g.Centre(cell)
	return Vec{float32(x) + float32(c.w.rand.IntN(2*long+1)-long) + c.w.grain(), float32(y) + float32(c.w.rand.IntN(2*long+1)-long)}
}

// walk moves an avatar to another zone, or somewhere else, or through a door.
func (c *player) walk() {
	x := c.walker()
	if x == nil {
		return
	}
	to, at := c.w.somewhere(), x.Location()
	if !at.IsZero() && c.w.chance(60) {
		to = c.w.below(at.Parent)
		if doors := c.w.told.latest(at.Parent).ends(at.Zone); len(doors) > 0 && c.w.chance(60) {
			to = pick(c.w, doors)
		}
	}
	if to.Parent == x.ID() {
		return // the agent would end the session
	}
	if c.w.chance(50) {
		x.HP = int16(c.w.rand.IntN(101))
	}
	if g := c.w.told.latest(to.Parent).grid; g.Contains(to.Zone) && c.w.chance(90) {
		x.Pos = c.step(g, to.Zone, pick(c.w, []int{5, 9}))
		x.Touch(&x.Pos)
	}
	c.attempt("walk", x.Move(to))
}

// observeMove checks the moves and positions of clients that agents let pass. The grid and the doors must have allowed them, now
// or a moment ago. It also counts moves of followed objects.
func (s *situations) observeMove(from *participant, m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.ChangingLocation:
		l := s.w.told.latest(b.New.Parent)
		_, _, was := l.cell(b.Old.Zone)
		_, _, is := l.cell(b.New.Zone)
		if b.Old.Parent == b.New.Parent && was && is && s.isFollowed(b.DO) {
			s.w.count.CellsCrossed++
		}
	case *wire.Bundle:
		if m.From.Kind == do.KindSession && len(b.Ops) > 0 && b.Ops[0].Kind == wire.OpMove {
			s.checkWay(m.From, b)
		}
	}
}

// checkWay judges a move that an agent let pass.
func (s *situations) checkWay(session do.Channel, b *wire.Bundle) {
	to := b.Ops[0].Location
	c := s.w.sessionConn(session)
	if c == nil {
		return
	}
	froms := s.w.told.latelyAt(b.DO)
	if last, ok := c.written.heading[b.DO]; ok {
		froms = append(froms, last)
	}
	c.written.heading[b.DO] = to
	for _, from := range froms {
		if l := s.w.told.latest(from.Parent); l.shut(from.Zone) && l.leads(from.Zone, to) {
			s.w.count.ThroughDoors++
		}
	}
	if c.agent.astray(s.w.now) {
		return // the agent may not know the present state yet
	}
	var x, y float64
	positioned := false
	class := s.w.schema.Class("Avatar")
	for _, op := range b.Ops[1:] {
		if v, ok := op.Fields.Get(class.Marked(fields.Position).Number); ok {
			x, y, positioned = fieldset.Position(class.Marked(fields.Position), v)
		}
	}
	if !s.w.told.mayGo(froms, to, x, y, positioned) {
		p := wire.Printer{Names: s.w.trace.names}
		s.w.problem("%s was let through to %s: no grid and no edge lets it", s.w.nameOf(b.DO), p.Channel(do.At(to)))
	}
}

// sessionConn returns the connection of a session, or nil if it has ended.
func (w *world) sessionConn(session do.Channel) *conn {
	for _, a := range w.agents {
		if c := a.conns[session.ID]; c != nil {
			return c
		}
	}
	return nil
}
