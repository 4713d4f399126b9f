package sim

import (
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

// This file has the actions on the zone graph: AIs change grids and doors, and clients follow objects and walk over cells and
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
			x, y, positioned = class.Marked(fields.Position).Position(v)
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
