package sim

import (
	"errors"
	"maps"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// mineRecords is what the oracles of a district remember.
type mineRecords struct {
	unhandled  map[int64]int64 // by number: when a State has accepted an event that has had no effect yet
	last       map[do.ID]int64 // by miner: the last number that has had its effect
	versions   map[do.ID]do.Version
	lastPass   int64
	atNextPass func(heir do.Channel)
}

func newMineRecords() mineRecords {
	return mineRecords{
		unhandled: map[int64]int64{}, last: map[do.ID]int64{}, versions: map[do.ID]do.Version{},
	}
}

// observe sees each message that is sent.
func (d *district) observe(m wire.Message) {
	d.w.leaks.observe(m)
	switch b := m.Body.(type) {
	case *wire.Update:
		d.published(b)
	case *wire.PassEvents:
		d.met["an event is returned"]++
	case *wire.StateDone:
		if b.Next != 0 && b.Context == 0 {
			d.met["an heir fetches a second page"]++
		}
	case *wire.ReleaseTrees:
		if m.From.Kind == do.KindAI {
			d.met["an instance is released"]++
		}
	case *wire.PassTrees:
		d.lastPass = d.w.now
		if b.States > 1 {
			d.met["a pass spans shards"]++
		}
		if interrupt := d.atNextPass; interrupt != nil {
			d.atNextPass = nil
			interrupt(b.Heir)
		}
	}
}

// published checks that the numbers of a miner take effect once, and in their order.
func (d *district) published(b *wire.Update) {
	isMiner := slices.Contains(slices.Collect(maps.Values(d.miners)), b.DO)
	if !isMiner || b.Version.Compare(d.versions[b.DO]) <= 0 {
		return
	}
	d.versions[b.DO] = b.Version

	class := d.w.schema.Class("Miner")
	if value, ok := b.Fields.Get(class.FieldByName("Hew").Number); ok {
		number, _, _ := fields.ReadInt(value)
		d.unhandled[number] = d.w.now
	}

	if _, counts := b.Fields.Get(class.FieldByName("Count").Number); counts {
		value, _ := b.Fields.Get(class.FieldByName("Last").Number) // it is missing, and reads as 0, if it is the same
		number, _, _ := fields.ReadInt(value)
		if number <= d.last[b.DO] && d.w.deaths() == 0 {
			d.w.problem("%s has handled %d after %d", d.w.nameOf(b.DO), number, d.last[b.DO])
		}
		d.last[b.DO] = number
		delete(d.unhandled, number)
	}
}

// arrived checks that the hook of an instance from another process sees all of it.
func (d *district) arrived(m *mineAI) {
	d.met["an instance arrives"]++
	seams := slices.DeleteFunc(ai.In[Seam](m.g.repo, m.ID()), func(s *Seam) bool { return !m.g.repo.Runs(s.ID()) })
	if len(seams) != seamsOfMine && !d.town.rough && !m.g.part.gone {
		d.w.problem("%s has come to %s with %d seams", d.w.nameOf(m.ID()), m.g.name, len(seams))
	}
}

// smelted checks that only a crash cuts a waiting handler off.
func (d *district) smelted(m *mineAI, err error) {
	cut := errors.Is(err, ai.ErrClosed) || !m.g.repo.Runs(m.ID())
	if cut && !m.g.part.gone && !m.g.wasCut && !d.town.rough && len(d.w.problems) == 0 {
		d.w.problem("%s has cut off a handler of %s: %v", m.g.name, d.w.nameOf(m.ID()), err)
	}
}

func (d *district) judge() {
	t, w := d.town, d.w
	defer func() {
		for _, g := range d.workers {
			if g != nil && !g.ended {
				g.end()
			}
		}
	}()

	t.await("the pool is whole", 2*longestPause, func() bool {
		return !slices.ContainsFunc(d.workers[:], func(g *program) bool { return !serves(g) })
	})
	d.lastPass = w.now
	t.await("instances stay where they are", 6*longestPause, func() bool { return w.now-d.lastPass > longestPause })

	before := w.scan()
	t.pass(4 * int64(minePeriod))
	d.still = true
	t.pass(second)
	t.await("no cheer is on its way", longestPause, func() bool {
		return !slices.ContainsFunc(t.residents, func(r *resident) bool { return r.errand })
	})
	if len(w.problems) > 0 {
		return
	}

	all := w.scan()
	d.judgeInstances(before, all)
	d.judgeViews(all)
	if w.deaths() == 0 {
		d.judgeGoods(all)
	}
}

func (t truth) number(id do.ID, field string) int64 {
	o := t.objects[id]
	n, _, _ := fields.ReadInt(valueOf(o.Fields, o.Class.FieldByName(field)))
	return n
}

// judgeInstances checks that each mine is whole in one process, and has exactly one timer.
func (d *district) judgeInstances(before, all truth) {
	w := d.w
	for _, id := range before.ofClass("Mine") {
		if aged := all.number(id, "Age") - before.number(id, "Age"); aged < 3 || aged > 5 {
			w.problem("the timer of %s has run %d times in four periods", w.nameOf(id), aged)
		}
	}

	for _, id := range all.ids {
		o := all.objects[id]
		if mine := o.Location.Parent; slices.Contains(d.mines, mine) && o.AI != all.objects[mine].AI {
			w.problem("%s has another AI than %s", w.nameOf(id), w.nameOf(mine))
		}
	}
}

// judgeGoods checks that no ore is lost or doubled, and no event unless a process has crashed with it.
func (d *district) judgeGoods(all truth) {
	var ore int64
	for _, id := range slices.Concat(all.ofClass("Seam"), all.ofClass("Miner")) {
		ore += all.number(id, "Ore")
	}
	if want := int64(len(d.mines)) * seamsOfMine * oreOfSeam; ore != want {
		d.w.problem("there is %d ore in %d mines, and not %d", ore, len(d.mines), want)
	}

	for _, number := range slices.Sorted(maps.Keys(d.unhandled)) {
		at := d.unhandled[number]
		isNear := func(crash int64) bool { return at > crash-longestPause && at < crash+lease+second }
		if !slices.ContainsFunc(d.town.crashes, isNear) {
			d.w.problem("the event %d is lost", number)
		}
	}
}

// judgeViews compares the views of the pool's processes and of the clients with the truth.
func (d *district) judgeViews(all truth) {
	covered := func(by any) map[do.Location]bool {
		zones := map[do.Location]bool{}
		for _, at := range d.zones() {
			zones[at] = d.sees(by, at)
		}
		return zones
	}

	for _, g := range d.workers {
		me := g.repo.Channel()
		runs := func(o stateserver.Scanned) bool { return o.AI == me }
		all.judgeView(&actor{w: d.w, name: g.name, guest: programView{g.repo}}, covered(g), me, runs)
	}
	for _, r := range d.town.residents {
		if r.client != nil && r.session == r.client.Session() && !r.session.IsZero() {
			runs := func(stateserver.Scanned) bool { return false }
			all.judgeView(&r.cable.asConn().who.actor, covered(r.client), do.Session(r.session), runs)
		}
	}
}

// asConn returns as much of a player's connection as the oracles for views and secrets read.
func (c *cable) asConn() *conn {
	p := &player{actor: actor{w: c.agent.w, name: c.r.name}, client: c.r.client}
	p.player, p.conn = p, &conn{who: p, agent: c.agent, session: c.r.session}
	return p.conn
}

// programView is the viewer of a program, whose Go objects are not compared.
type programView struct{ *ai.Repository }

func (programView) Find(do.ID) any { return nil }
