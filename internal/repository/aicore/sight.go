package aicore

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/rights"
)

// A handler withdraws rights before its other changes are sent. A State sees to that within one bundle. This file has
// what only the AI can do: an event must follow the withdrawals that the game has made before it, a tick has to send a
// withdrawal in one bundle with what it hides, and a request that withdraws must not wait for the handler's changes.

// lostSight is what some changes take out of the sight of clients, with the objects that have these changes.
type lostSight struct {
	trees   map[do.ID]*lossCauses // an object, and all that is below it
	parties map[uint64]*lossCauses
	places  map[do.ID]*lostPlaces // by parent
	all     *lossCauses           // it may be anything
}

// lossCauses are the objects whose changes take one thing out of sight. Some may be there twice.
type lossCauses struct {
	objects []*Object
	joined  bool // joinWithdrawals has put them into one group
}

// with adds an object. c may be nil.
func (c *lossCauses) with(o *Object) *lossCauses {
	if c == nil {
		c = new(lossCauses)
	}
	c.objects = append(c.objects, o)
	return c
}

// lostPlaces are the zones of one parent from which clients' objects may have been looking around.
type lostPlaces struct {
	grid    do.Grid
	cells   map[do.Zone]*lossCauses
	offGrid *lossCauses // these may have seen any zone
}

func (l *lostSight) empty() bool {
	return l.all == nil && len(l.trees)+len(l.parties)+len(l.places) == 0
}

func (l *lostSight) addTree(id do.ID, by *Object) {
	if l.trees == nil {
		l.trees = map[do.ID]*lossCauses{}
	}
	l.trees[id] = l.trees[id].with(by)
}

func (l *lostSight) addPlace(at do.Location, by *Object) {
	if l.places == nil {
		l.places = map[do.ID]*lostPlaces{}
	}
	p := l.places[at.Parent]
	if p == nil {
		p = &lostPlaces{cells: map[do.Zone]*lossCauses{}}
		p.grid, _ = by.s.GridBelow(at.Parent)
		l.places[at.Parent] = p
	}

	if p.grid.Contains(at.Zone) {
		p.cells[at.Zone] = p.cells[at.Zone].with(by)
	} else {
		p.offGrid = p.offGrid.with(by)
	}
}

// appendSeeing appends the causes in the places from which a zone can be seen. Some may be nil.
func (p *lostPlaces) appendSeeing(list []*lossCauses, z do.Zone) []*lossCauses {
	list = append(list, p.offGrid)
	if side := 2*int(p.grid.Radius) + 1; len(p.cells) > side*side && p.grid.Contains(z) {
		for _, near := range p.grid.Around(nil, z) {
			list = append(list, p.cells[near])
		}
		return list
	}

	for cell, causes := range p.cells {
		if cells, onGrid := p.grid.Distance(cell, z); !onGrid || cells <= p.grid.Radius {
			list = append(list, causes)
		}
	}
	return list
}

// addValue adds what the change of a field withdraws.
func (l *lostSight) addValue(x *Object, f *do.Field, old, now []byte) {
	switch words := f.Keywords; {
	case !rights.Narrows(f, old, now, x.Owner):
	case words.Has(fields.Watch):
		for id := range namedOnlyBy(old, now) {
			l.addTree(id, x)
		}
	case words.Has(fields.Edges):
		l.all = l.all.with(x)
	case words.Has(fields.PartyID) && x.ownedByClient():
		if l.parties == nil {
			l.parties = map[uint64]*lossCauses{}
		}
		l.parties[partyIn(old)] = l.parties[partyIn(old)].with(x)
		l.addTree(x.ID, x)
	default:
		l.addTree(x.ID, x)
	}
}

// addUnsaved adds what the running handler's assignments to an object withdraw.
func (l *lostSight) addUnsaved(x *Object) {
	if x.Gone || x.Instance == nil || !x.Class.Marks().Any(rights.Words) {
		return
	}

	for _, f := range x.Class.Stored() {
		if f.Keywords.Any(rights.Words) {
			l.addValue(x, f, x.Values[f.Slot], x.valueNow(f))
		}
	}
}

// addOp adds what an op withdraws.
func (l *lostSight) addOp(p *Op) {
	x, from := p.Object, p.from
	for _, old := range p.Old {
		if old.Field.Keywords.Any(rights.Words) {
			l.addValue(x, old.Field, old.Value, p.newValue(old.Field))
		}
	}

	switch {
	case p.Kind == OpMove && !p.StaysInSight():
		l.addTree(x.ID, x)
	case p.Kind != OpDelete:
		return
	case x.anyBelow((*Object).givesSight):
		l.all = l.all.with(x)
	default:
		from = x.At
	}
	if x.anyBelow((*Object).ownedByClient) {
		l.addPlace(from, x)
	}
}

// givesSight reports whether the object's fields can let a client see other objects.
func (o *Object) givesSight() bool {
	return o.ownedByClient() && o.Class.Marks().Any(fields.Watch|fields.PartyID)
}

// causes returns the objects whose changes may take o out of somebody's sight, in no particular order.
func (l *lostSight) causes(o *Object) []*lossCauses {
	list := []*lossCauses{l.all}
	x := o
	for range len(o.s.Objects) { // own moves may have made a cycle, which the State will refuse
		if x == nil {
			break
		}

		list = append(list, l.trees[x.ID])
		if len(l.parties) > 0 {
			list = append(list, l.parties[x.partyNow()])
		}
		if p := l.places[x.At.Parent]; p != nil {
			list = p.appendSeeing(list, x.At.Zone)
		}
		x = o.s.Objects[x.At.Parent]
	}
	return slices.DeleteFunc(list, func(c *lossCauses) bool { return c == nil })
}

// saveWithdrawals is called when the game sends an event of o. The assignments that have taken o out of somebody's
// sight become ops, and so leave ahead of the event. It reports false if the handler uses too many objects to look.
func (s *State) saveWithdrawals(o *Object) bool {
	a := s.running()
	if a == nil || s.ClusterSchema == nil || !s.ClusterSchema.Marks().Any(rights.Words) {
		return true
	}
	if len(a.used) > fewObjects {
		if a.withdrawalLooks >= maxLooks {
			return false
		}
		a.withdrawalLooks += len(a.used)
	}

	for x := range a.involved() {
		var lost lostSight
		if x != o {
			lost.addUnsaved(x)
		}
		if !lost.empty() && len(lost.causes(o)) > 0 {
			x.saveEarly()
		}
	}
	return true
}

// delayEvents moves the events for which saveWithdrawals could not look behind the sets that may hide them.
func delayEvents(ops []Op) []Op {
	first := slices.IndexFunc(ops, func(p Op) bool { return p.unchecked })
	if first < 0 {
		return ops
	}

	var lost lostSight
	deleted := map[*Object]bool{}
	for i := first; i < len(ops); i++ {
		if p := &ops[i]; len(p.Old) > 0 {
			lost.addOp(p)
		} else if p.Kind == OpDelete || p.Kind == OpLeave {
			deleted[p.Object] = true
		}
	}

	if lost.empty() {
		return ops
	}

	var rest, late []Op
	for _, p := range ops {
		switch {
		case !p.unchecked || len(lost.causes(p.Object)) == 0:
			rest = append(rest, p)
		case !deleted[p.Object] && !p.Object.isDeleting():
			late = append(late, p)
		}
	}
	if n := len(rest) - 1; n >= 0 && rest[n].Kind == OpLeave { // nothing can follow that
		return slices.Insert(rest, n, late...)
	}
	return append(rest, late...)
}

// gatherWithdrawals makes ops of the withdrawals of a tick, and of its changes that these hide.
func (a *Handler) gatherWithdrawals(objects []*Object) {
	if len(objects) < 2 && len(a.ops) == 0 {
		return
	}

	take := func(o *Object) {
		ops, _ := o.TakeChanges() // a refusal is reported
		a.ops = append(a.ops, ops...)
	}
	for _, o := range objects {
		var lost lostSight
		if lost.addUnsaved(o); !lost.empty() {
			take(o)
		}
	}

	var lost lostSight
	for i := range a.ops {
		lost.addOp(&a.ops[i])
	}
	for i := 0; i < len(objects) && !lost.empty(); i++ {
		if len(lost.causes(objects[i])) > 0 {
			take(objects[i])
		}
	}
}

// joinWithdrawals joins those writes of a tick of which one withdraws a right, and another changes what that hides.
// The joined write takes the place of the last one.
func joinWithdrawals(writes []*Write) []*Write {
	var lost lostSight
	for _, w := range writes {
		for i := range w.Ops {
			lost.addOp(&w.Ops[i])
		}
	}
	if lost.empty() {
		return writes
	}

	groups := objectGroups{}
	for _, w := range writes {
		for _, causes := range lost.causes(w.Lead()) {
			groups.join(causes.objects[0], w.Lead())
			for i := 1; i < len(causes.objects) && !causes.joined; i++ {
				groups.join(causes.objects[0], causes.objects[i])
			}
			causes.joined = true
		}
	}
	groups.joinTreeChanges(writes)

	last := map[*Object]int{}
	for i, w := range writes {
		last[groups.root(w.Lead())] = i
	}

	var joined []*Write
	ops := map[*Object][]Op{}
	for i, w := range writes {
		if groups[w.Lead()] == nil {
			joined = append(joined, w)
			continue
		}

		root := groups.root(w.Lead())
		ops[root] = append(ops[root], w.Ops...)
		if last[root] == i {
			joined = append(joined, &Write{Ops: ops[root]})
		}
	}
	return joined
}

// objectGroups is a union-find structure. An object that is in no group has no entry.
type objectGroups map[*Object]*Object

func (g objectGroups) root(o *Object) *Object {
	for g[o] != nil && g[o] != o {
		g[o] = g[g[o]]
		o = g[o]
	}
	return o
}

func (g objectGroups) join(a, b *Object) {
	root := g.root(a)
	g[root] = root
	g[g.root(b)] = root
}

// joinTreeChanges keeps the order of creations, deletions and changes of parent. If a group of several writes has one,
// all others join that group.
func (g objectGroups) joinTreeChanges(writes []*Write) {
	var changers []*Object
	sizes := map[*Object]int{}
	for _, w := range writes {
		sizes[g.root(w.Lead())]++
		if slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == OpCreate || p.Reparents() }) {
			changers = append(changers, w.Lead())
		}
	}

	if slices.ContainsFunc(changers, func(o *Object) bool { return g[o] != nil && sizes[g.root(o)] > 1 }) {
		for _, o := range changers {
			g.join(changers[0], o)
		}
	}
}

// SaveAfter is a save point for a handler that is about to withdraw a right by a request. If the handler has changes,
// withdraw runs first, as a handler of its own, and they leave when it has returned. ran says whether it has run.
func (s *State) SaveAfter(what string, withdraw func(context.Context) error) (ran bool, err error) {
	a, err := s.CurrentHandler()
	if err != nil {
		return false, nil // the request says what is wrong
	}

	var refused error
	a.beforeWrite = func(w *Write) {
		ran = true
		answer := new(Write) // it stands for the end of withdraw, and is never sent
		answer.addFollower(follower{Write: w, waits: true, answer: true})
		s.Spawn(&Handler{What: what, Task: withdraw, overtakes: true, After: func(err error) {
			refused = err
			s.Writes.Settle(answer, nil)
		}})
	}
	defer func() { a.beforeWrite = nil }()

	if err := a.SavePoint(); err != nil {
		return ran, err
	}
	return ran, refused
}
