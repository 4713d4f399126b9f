package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// With Options.Dungeons, AIs make private dungeons that go by autodelete, and move players in and out, also at the moment of the deletion.
// Clients try to see and enter all of them. What must hold:
//
//   - A client is shown something in a dungeon only while it owns an object there, and never moves one in.
//   - Nothing that a client owns is deleted with a dungeon.
//   - If nothing fails, only dungeons with players are left in the end.

// Dungeon is private, and goes when its last player has left.
type Dungeon struct {
	do.Object `do:"private,autodelete=1s"`
}

type dungeonHere struct {
	Dungeon
	life
}

// dungeon is what the simulation knows of one.
type dungeon struct {
	id, raft do.ID // the raft is a public Place in it
	made     int64
}

func (w *world) dungeonOf(id do.ID) *dungeon {
	if i := slices.IndexFunc(w.dungeons, func(d *dungeon) bool { return d.id == id }); i >= 0 {
		return w.dungeons[i]
	}
	return nil
}

// runDungeons makes a dungeon, or sends a player into one that is new or about to go.
func (a *process) runDungeons() {
	w := a.w
	v := oneOf(a, func(v *avatarAI) bool { return v.Owner().Kind == do.KindSession })
	if v == nil {
		return
	}
	if w.chance(30) {
		a.changeFriends(v)
	}
	if w.chance(25) {
		a.makeDungeon()
	}
	inviting := slices.DeleteFunc(slices.Clone(w.dungeons), func(d *dungeon) bool {
		age := w.now - d.made
		return age > 100*ms && (age < 1200*ms || age > 1500*ms)
	})
	if len(inviting) == 0 {
		return
	}
	d := pick(w, inviting)
	a.attempt("enter", v.Move(do.Location{Parent: pick(w, []do.ID{d.id, d.id, d.raft}), Zone: 1}))
	if w.chance(80) {
		a.soon(w.within(150*ms), func() { a.attempt("leave", v.Move(w.somewhere())) })
	}
}

func (a *process) makeDungeon() {
	d := &dungeon{id: a.w.newID(0, "dungeon"), raft: a.w.newID(0, "raft"), made: a.w.now}
	if a.create(made[dungeonHere](a), aicore.Place{ID: d.id}, "dungeon") {
		a.w.dungeons, a.w.places[d.raft] = append(a.w.dungeons, d), true
		a.create(made[placeHere](a), aicore.Place{ID: d.raft, At: do.Location{Parent: d.id, Zone: 1}}, "raft")
	}
}

// tryDungeons opens a zone of a dungeon, or walks there, whether the client may or not.
func (c *player) tryDungeons() {
	w := c.w
	x, ok := c.seen(ownAvatar).(*avatarCL)
	if !ok || len(w.dungeons) == 0 {
		return
	}
	at := do.Location{Parent: pick(w, w.dungeons).id, Zone: do.Zone(1 + w.rand.IntN(2))}
	if here := x.Location().Parent; w.dungeonOf(here) != nil && w.chance(70) {
		at.Parent = here
	}
	switch {
	case w.chance(30):
		c.setLatest()
		c.talk()
	case len(c.handles) >= 3:
		if h := c.handles[0]; !h.Closed() {
			c.attempt("close interest", h.Remove())
		}
		c.handles = c.handles[1:]
	case w.chance(40):
		c.attempt("walk", x.Move(at))
	case w.chance(40):
		if h, err := c.client.Follow(&x.Object, 0); err == nil {
			c.handles, c.follows[h] = append(c.handles, h), followed{id: x.ID()}
		}
	default:
		if h, err := c.client.AddInterest(at.Parent, at.Zone); err == nil {
			c.handles = append(c.handles, h)
		}
	}
}

func byState(m wire.Message) bool { return m.From == do.ControlOf(do.RoleStateServer, m.From.ID) }

// sweeps tells the deletion of a dead AI's objects from an autodelete. A State is the sender of both.
type sweeps struct {
	ordered map[do.Channel]int64 // when a State last had other States delete the objects of an AI
	objects map[do.ID]bool       // whether the last deletion of an object was part of a sweep
}

// isSwept reports whether a State has deleted an object because its AI is dead, or that of an object above it.
func (w *world) isSwept(m wire.Message, b *wire.Deleted) bool {
	if w.swept.objects[b.Location.Parent] {
		return true
	}

	ai := m.To[len(m.To)-1] // the last recipient of a Deleted is the object's AI, if it has one
	if ai.Kind != do.KindAI {
		return false
	}

	// An AI that was declared dead may have rejoined by now. A State's order to itself is not sent, and so not seen.
	return w.now < w.swept.ordered[ai]+second || len(w.net.table.Lookup([]do.Channel{ai}, nil)) == 0
}

// observeDungeons checks the moves and deletions that States announce.
func (w *world) observeDungeons(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.ChangingLocation:
		if m.From.Kind == do.KindSession && b.New.Parent != b.Old.Parent && w.dungeonOf(b.New.Parent) != nil {
			w.problem("a client has moved %s into the private %s", w.nameOf(b.DO), w.nameOf(b.New.Parent))
		}
	case *wire.DeleteAIObjects:
		if byState(m) {
			w.swept.ordered[b.AI] = w.now
		}
	case *wire.Deleted:
		w.swept.objects[b.DO] = byState(m) && w.isSwept(m, b)
		if !byState(m) || w.swept.objects[b.DO] { // else it is autodelete
			return
		}
		if w.dungeonOf(b.DO) != nil {
			w.count.DungeonsDeleted++
		}
		if slices.ContainsFunc(m.To, func(c do.Channel) bool { return c.Kind == do.KindSession }) {
			w.problem("the player %s was deleted with %s", w.nameOf(b.DO), w.nameOf(b.Location.Parent))
		}
	case *wire.Failed:
		if b.Code == wire.CodeGone && len(w.dungeons) > 0 && (b.Of == new(wire.Bundle).Type() || b.Of == new(wire.SetLocation).Type()) {
			w.count.DungeonsMissed++
		}
	}
}

// judgePrivate checks that a client that is shown something in a dungeon has an object there, as far as its agent can know.
func (v *written) judgePrivate(f *wire.ClientEnter) {
	w, parent := v.c.w, f.Location.Parent
	if w.dungeonOf(parent) == nil || v.astray(w.now) {
		return
	}
	w.count.DungeonsSeen++
	for id := range v.owned { // only whether there is one counts
		if slices.ContainsFunc(w.told.latelyAt(id), func(l do.Location) bool { return l.Parent == parent }) {
			return
		}
	}
	w.problem("%s sees %s in the private %s, and has no object there", v.c.who.name, w.nameOf(f.DO), w.nameOf(parent))
}

// judgeDungeons checks that interests in dungeons have closed behind the players, and that empty dungeons have gone.
func (t truth) judgeDungeons() {
	w := t.w
	for _, c := range w.clients {
		if c.client == nil {
			continue
		}
		for _, v := range c.client.View() {
			inside := func(id do.ID) bool {
				return t.objects[id].Owner == do.Session(c.conn.session) && t.where(id).Parent == t.where(v.ID).Parent
			}
			if v.Visible && !t.watches(do.Session(c.conn.session), v.ID) && w.dungeonOf(t.where(v.ID).Parent) != nil && !slices.ContainsFunc(t.ids, inside) {
				w.problem("%s still sees %s in a dungeon that it has left", c.name, w.nameOf(v.ID))
			}
		}
	}
	occupied := map[do.ID]bool{}
	for _, id := range t.ids {
		for at := id; t.objects[id].Owner.Kind == do.KindSession && !at.IsZero() && !occupied[at]; at = t.where(at).Parent {
			occupied[at] = true
		}
	}
	for _, d := range w.dungeons {
		if _, there := t.objects[d.id]; there && !occupied[d.id] && w.opts.Calm && w.count.Moved == 0 {
			w.problem("%s has no player, and is still there", w.nameOf(d.id))
		}
	}
}
