package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Events are not repeated, so nothing repairs a lost one. Each program that sees an object hears each of its events once at most,
// in the order in which the State sent them. If it sees the object all the time and reads, it hears all of them.

// say is the event of avatars.
func (w *world) say() *do.Field { return w.game.Schema().Class("Avatar").FieldByName("Say") }

// hearsSay checks that an event is later than all that the program heard of the object before.
func (a *actor) hearsSay(id do.ID, said string) {
	x := slot{id, int(a.w.say().Number)}
	i := slices.Index(a.w.tellings.list[x], string(fields.AppendString(nil, said)))
	switch {
	case i < 0:
		a.w.problem("%s hears %s say %q, which it did not", a.name, a.w.nameOf(id), said)
	case a.process != nil && a.process.passed[a.w.tellings.list[x][i]] > 0:
		a.process.passed[a.w.tellings.list[x][i]]--
	case i < a.sight.at[x]:
		a.w.problem("%s hears %s say %q again, or after what it said later", a.name, a.w.nameOf(id), said)
	default:
		a.sight.at[x] = i + 1
		a.w.count.EventsHeard++
	}
}

// isPassed notes an event that an avatar's former AI has passed on. It may come after later ones, and the AI may have heard it as a
// viewer before.
func (a *process) isPassed(b *wire.SendFields) {
	if said, ok := b.Fields.Get(a.w.say().Number); ok && !isUberDOG(b.DO) {
		a.passed[string(said)]++
		a.w.count.EventsPassed++
	}
}

func (x *avatarCL) OnSay(_ context.Context, said string) error {
	x.p.hearsSay(x.ID(), said)
	return nil
}

// due is an event that a session must be told.
type due struct {
	id   do.ID
	said string
	at   int64
	from *participant // if it dies, the event may arrive only when its standby repeats it
}

// saidTo notes the sessions that must hear an event.
func (w *world) saidTo(from *participant, m wire.Message, b *wire.Update) {
	said, ok := b.Fields.Get(w.say().Number)
	if !ok || w.tool.wildClass[b.DO] != "" {
		return
	}
	for _, a := range w.agents {
		for _, c := range w.clients {
			// A tied object may be out of view, and its owner is not told so (rules 103, 120).
			if c.conn == nil || c.conn.agent != a || m.From == do.Session(c.conn.session) || a.gone || w.tied[tie{do.Session(c.conn.session), b.DO}] {
				continue
			}
			astray := a.disturbed(w.now) || (!w.opts.Handovers && a.astray(w.now)) || c.conn.written.walkedOff(m.To)
			if since, seen := c.conn.written.since[b.DO]; seen && since < w.now-arriving && !astray {
				c.conn.written.due = append(c.conn.written.due, due{b.DO, string(said), w.now, from})
			}
		}
	}
}

// passesOn notes the sessions that see the object of an event. The returned function checks that the agent told them. Sessions that
// do not read may miss the event, and the agent counts them.
func (a *agent) passesOn(m wire.Message) (judge func()) {
	b, ok := m.Body.(*wire.Update)
	if !ok || a.w.tool.wildClass[b.DO] != "" {
		return func() {}
	}
	said, ok := b.Fields.Get(a.w.say().Number)
	if !ok {
		return func() {}
	}
	var list []*conn
	for _, c := range a.w.clients {
		if c.conn == nil || c.conn.agent != a || m.From == do.Session(c.conn.session) || a.w.tied[tie{do.Session(c.conn.session), b.DO}] {
			continue
		}
		if _, seen := c.conn.written.since[b.DO]; seen {
			list = append(list, c.conn)
		}
	}
	missed := a.state.Stats().Missed
	return func() {
		missed = a.state.Stats().Missed - missed
		var waits []*conn
		for _, c := range list {
			since, seen := c.written.since[b.DO]
			switch {
			case !seen || c.over || c.written.said[b.DO] == string(said):
			case c.away:
				waits = append(waits, c) // it is told when its client is back
			case missed > 0:
				missed--
				c.written.heard(b.DO, string(said))
			default:
				a.awaitLeave(c, b.DO, since, said)
			}
		}
		for _, c := range waits {
			if missed > 0 {
				c.written.heard(b.DO, string(said)) // too much waits for one of them
			}
		}
	}
}

// awaitLeave checks that a session which was not told an event had lost sight of its object. A leave waits for the last
// part of a spread tick, for up to 75 ms, and then for a client that is away. A dead agent never writes it.
func (a *agent) awaitLeave(c *conn, id do.ID, since int64, said []byte) {
	a.w.after(100*ms, func() {
		switch {
		case c.written.since[id] != since || c.over || a.gone:
		case c.away:
			a.awaitLeave(c, id, since, said)
		default:
			a.w.problem("%s sees %s, and was not told by %s that it said %s",
				c.who.name, a.w.nameOf(id), a.name, text(a.w.say(), said))
		}
	})
}

// tells notes that a session is told something of an object.
func (v *written) tells(alias uint32, m fields.Map) {
	if said, ok := m.Get(v.c.w.say().Number); ok {
		id := v.aliases[alias]
		v.said[id] = string(said)
		v.heard(id, string(said))
	}
}

// heard notes that a session was told an event, or need not be.
func (v *written) heard(id do.ID, said string) {
	v.due = slices.DeleteFunc(v.due, func(d due) bool { return d.id == id && d.said == said })
}

// left forgets what a session need not hear any more.
func (v *written) left(id do.ID) {
	delete(v.since, id)
	v.due = slices.DeleteFunc(v.due, func(d due) bool { return d.id == id })
}

// judgeDue looks at what a session was not told, when all is quiet.
func (v *written) judgeDue() {
	for _, d := range v.due {
		if !v.c.agent.astray(d.at) {
			v.c.w.problem("%s sees %s, and was not told that it said %s", v.c.who.name, v.c.w.nameOf(d.id), text(v.c.w.say(), []byte(d.said)))
		}
	}
}

// AIs and clients change single entries of an avatar's maps and lists, which then travel as patches. The checks of views, rows and order
// only know whole values, so they find a wrong patch as they find any wrong value. A client also verifies the base of each patch.

// editPack changes, adds or removes an entry. Now and then it makes the map too short to be a base, and the next edit fills it again.
func (w *world) editPack(x *Avatar) {
	key := fmt.Sprint("thing", w.rand.IntN(16))
	switch {
	case len(x.Pack) < 6:
		for i := range 12 {
			x.Pack[fmt.Sprint("thing", i)] = uint16(w.rand.IntN(1000))
		}
	case w.chance(3):
		clear(x.Pack)
	case w.chance(20):
		delete(x.Pack, key)
	default:
		x.Pack[key] = uint16(w.rand.IntN(1000))
	}
}

// editList returns a list with an entry changed, inserted or removed.
func (w *world) editList(list []string) []string {
	entry := func() string { return w.word("entry-") }
	for len(list) < 10 {
		list = append(list, entry())
	}
	switch i := w.rand.IntN(len(list)); w.rand.IntN(4) {
	case 0:
		return slices.Insert(list[1:], i, entry())
	case 1:
		return slices.Delete(list, i, i+1)
	case 2:
		return append(list[1:], entry())
	default:
		list[i] = entry()
		return list
	}
}

// editEntries changes entries of some of the AI's avatars, in one handler.
func (a *process) editEntries() {
	for _, x := range a.mine() {
		v, ok := x.(*avatarAI)
		if !ok || v.Owner().IsZero() && a.w.chance(70) {
			continue
		}
		switch a.w.editPack(&v.Avatar); a.w.rand.IntN(4) {
		case 0:
			v.Notes = a.w.editList(v.Notes)
		case 1:
			v.Loot, v.Look = a.w.editList(v.Loot), v.Look+1
		}
	}
}

// whole returns what a writer has set with whole values. The base of a patch is among the values that it was told, or has written.
func (t *tellings) whole(s *sight, id do.ID, set fields.Map) fields.Map {
	for it := set.Iter(); it.Next(); {
		f, x := t.w.schema.Class("Avatar").Field(it.Number()), slot{id, int(it.Number())}
		if f == nil || !f.Type.IsPatch(it.Value()) || t.w.tool.wildClass[id] != "" {
			continue
		}
		bases := slices.Clone(t.list[x])
		for value := range s.wrote[x] { // one fits, so their order does not matter
			bases = append(bases, value)
		}
		for _, base := range bases {
			if value, err := f.Type.Patch([]byte(base), it.Value()); !errors.Is(err, fields.ErrOtherBase) {
				t.w.count.PatchesWritten++
				set = fields.Merge(set, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
				break
			}
		}
	}
	return set
}

// countPatches counts the patches in an update for a client.
func (w *world) countPatches(set fields.Map) {
	for it := set.Iter(); it.Next(); {
		if f := w.schema.Class("Avatar").Field(it.Number()); f != nil && f.Type.IsPatch(it.Value()) {
			w.count.PatchesHeard++
		}
	}
}
