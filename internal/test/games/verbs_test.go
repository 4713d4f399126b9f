package games

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// verbs lists what game code is made of. The generator fills in the members of a verb by their types. It also
// ends some scripts with Fail.
var verbs = []kind[Verb]{
	{zero: Give{}, weight: 5, pays: true, light: true},
	{zero: Build{}, weight: 2, pays: true},
	{zero: Smash{}, weight: 3, pays: true},
	{zero: Wear{}, weight: 2, pays: true},
	{zero: Send{}, weight: 6, pays: true},
	{zero: Recall{}, weight: 2},
	{zero: Reschedule{}, weight: 2},
	{zero: Endow{}, weight: 2, pays: true},
	{zero: Arm{}, weight: 3},
	{zero: Disarm{}, weight: 1},
	{zero: Carry{}, weight: 3, pays: true},
	{zero: Hand{}, weight: 6, pays: true},
	{zero: Miscredit{}, weight: 2},
	{zero: Move{}, weight: 4},
	{zero: Stroll{}, weight: 2, light: true},
	{zero: Look{}, weight: 2},
	{zero: Post{}, weight: 3, pays: true},
	{zero: PickUp{}, weight: 1},
	{zero: Atomic{}, weight: 1, light: true},
	{zero: Save{}, weight: 1, light: true},
	{zero: After{}, weight: 1, light: true},
	{zero: Every{}, weight: 1, light: true},
	{zero: Hold{}, weight: 2},
	{zero: Later{}, weight: 1, light: true},
	{zero: IfAwake{}, weight: 1, light: true},
	{zero: Wake{}, weight: 1, waits: true, light: true},
	{zero: Collect{}, weight: 2, pays: true, waits: true},
	{zero: Transact{}, weight: 3, pays: true, waits: true},
	{zero: Wire{}, weight: 2, pays: true, waits: true},
	{zero: Disband{}, weight: 1, waits: true},
	{zero: Crate{}, weight: 3, waits: true},
	{zero: Mail{}, weight: 1, pays: true, waits: true},
	{zero: Redeem{}, weight: 2, pays: true, waits: true},
	{zero: Prune{}, weight: 1, waits: true},
	{zero: Refill{}, weight: 2, waits: true},
	{zero: Survey{}, weight: 1, waits: true},
	{zero: Commit{}, weight: 2, waits: true, light: true},
	{zero: Query{}, weight: 1, waits: true, light: true},
	{zero: Sleep{}, weight: 1, waits: true, light: true},
	{zero: Offload{}, weight: 1, waits: true, light: true},
	{zero: Shrug{}, weight: 1, waits: true, light: true},
	{zero: Ask{}, weight: 2, waits: true, light: true},
	{zero: Job{}, weight: 1, waits: true},
	{zero: Inquire{}, weight: 2, waits: true, light: true},
	{zero: Rush{}, weight: 4, waits: true, light: true},
	{zero: Smuggle{}, weight: 2, waits: true},
}

// Give moves a token by two assignments. A silo is a field with save=, and a tank is also latest.
type Give struct {
	From, To         Who
	FromTank, ToTank bool
	FromSilo, ToSilo bool
}

func (v Give) run(h *handler) error {
	from, to := h.find(v.From), h.find(v.To)
	if from == nil || to == nil {
		return nil
	}

	source, target := from.source(v.FromSilo), to.target(v.ToSilo)

	if v.FromTank && h.mayUseTank(from) {
		source = from.tank
	}

	if v.ToTank && h.mayUseTank(to) {
		target = to.tank
	}

	tokens := h.take(source)
	h.put(tokens, to, target)
	h.stored = h.stored || source == from.stock || target == to.stock
	h.note("gives %q from %s to %s", tokens, from.ID(), to.ID())

	return nil
}

// mayUseTank reports whether nobody else can change a tank, which is latest and so has no conflicts. When an operator
// moves a hero, its old and its new AI may both set it. And the error of a visit would not undo the change.
func (h *handler) mayUseTank(of *holder) bool {
	return h.repo.Runs(of.ID()) && !h.p.t.hasSummons && !h.keepsSteps()
}

// source returns the stock, or the silo unless that is empty.
func (h *holder) source(silo bool) *[]string { return h.target(silo && len(*h.silo) > 0) }

// target returns the stock, or the silo.
func (h *holder) target(silo bool) *[]string {
	if silo {
		return h.silo
	}

	return h.stock
}

// Wear swaps a token for a hero's badge, which is a unique value. Rename also gives the hero one of four names, so that
// the database often refuses the handler.
type Wear struct {
	Hero, From Who
	Rename     bool
	Name       int
}

func (v Wear) run(h *handler) error {
	wearer, from := h.find(v.Hero), h.find(v.From)
	if wearer == nil || from == nil || len(*from.stock) == 0 {
		return nil
	}

	hero := ai.Find[Hero](h.repo, wearer.ID())
	if hero == nil {
		return nil
	}

	old := hero.Badge
	hero.Badge = h.take(from.stock)[0]
	h.put([]string{old}, from, from.stock)

	if v.Rename {
		hero.Name = heroName(v.Name % (players + 1))
	}

	h.note("swaps %q of %s for the badge %q of %s, named %s", hero.Badge, from.ID(), old, hero.ID(), hero.Name)

	return nil
}

func heroName(n int) string { return fmt.Sprint("name", n) }

// Build creates a chest, with a token if there is one.
type Build struct {
	From Who
	At   Where
}

func (v Build) run(h *handler) error {
	from, at := h.find(v.From), h.place(v.At)
	if from == nil || at.IsZero() {
		return nil
	}

	obj, chest := h.p.newChest()
	chest.Stock = h.take(from.stock)
	err := h.p.create(obj, at)
	h.note("builds %s at %s with %q", chest.ID(), at, chest.Stock)

	return err
}

// Smash pays out a chest with all that is in it, and deletes it, as storage.md shows. Empty also clears its fields.
type Smash struct {
	Chest, To Who
	Empty     bool
}

func (v Smash) run(h *handler) error {
	return h.smash(h.find(v.Chest), h.find(v.To), v.Empty)
}

func (h *handler) smash(chest, to *holder, empty bool) error {
	if chest == nil || to == nil || !chest.is("Chest") || !h.repo.Runs(chest.ID()) {
		return nil
	}

	parts := []*holder{chest}
	for i := 0; i < len(parts); i++ {
		if parts[i].ID() == to.ID() {
			return nil
		}

		for _, child := range ai.In[Chest](h.repo, parts[i].ID()) {
			parts = append(parts, child.holder())
		}
	}

	var tokens []string
	for _, part := range parts {
		tokens = slices.Concat(tokens, *part.stock, *part.tank, *part.silo)
	}

	if len(tokens) == 0 && (len(parts) > 1 || !h.mayPayNothing()) {
		return nil
	}

	for _, part := range parts {
		h.deleted = append(h.deleted, part.ID())

		if empty {
			*part.stock = nil
			*part.silo = nil
		}

		if empty && !h.keepsSteps() {
			*part.tank = nil
		}
	}

	h.put(h.stamped(tokens...), to, to.stock)
	h.note("smashes %s with %d chests in it, and gives %q to %s", chest.ID(), len(parts)-1, tokens, to.ID())

	if err := chest.Delete(); err != nil || len(tokens) > 0 {
		return err
	}

	return errReturn // a deletion that pays nothing is not checked if a wait sends it
}

// mayPayNothing reports whether the payout of an empty chest would be checked for conflicts. The manual promises that
// only for a handler that can run again, and not in a tick.
func (h *handler) mayPayNothing() bool {
	return h.me != nil && h.order.runs == 1 && !h.strayed && !h.last && !h.nested && !h.visit
}

// Crate uses an empty chest in the handler's cell, and builds one if there is none. With Fill it puts a token in by
// Transact. Otherwise it smashes the chest, whose payout changes nothing.
type Crate struct{ Fill bool }

func (v Crate) run(h *handler) error {
	me, at := h.find(Me), h.here()
	if me == nil || at.IsZero() {
		return nil
	}

	crate := h.emptyChest(at)
	switch {
	case crate == nil:
		obj, chest := h.p.newChest()
		err := h.p.create(obj, at)
		h.note("builds the empty %s", chest.ID())

		return err
	case v.Fill:
		return Transact{}.between(h, me, crate)
	}

	return h.smash(crate, me, false)
}

func (h *handler) emptyChest(at do.Location) *holder {
	for _, c := range ai.In[Chest](h.repo, at.Parent, at.Zone) {
		if len(c.Stock)+len(c.Tank)+len(c.Silo) == 0 && c.ID() != h.me.ID() {
			return c.holder()
		}
	}

	return nil
}

// Move moves a chest anywhere, or a hero to a cell.
type Move struct {
	Who Who
	To  Where
}

func (v Move) run(h *handler) error {
	who, to := h.find(v.Who), h.place(v.To)
	if who == nil || to.IsZero() || to.Parent == who.ID() {
		return nil
	}

	if who.is("Treasury") || (who.is("Hero") && !to.Parent.IsWellKnown()) {
		return nil
	}

	if chest := ai.Find[Chest](h.repo, who.ID()); chest != nil {
		chest.Pos = Spot{}
	}

	h.strayed = true
	h.moved = true
	h.note("moves %s to %s", who.ID(), to)

	outer := h.p.mover
	h.p.mover = h
	defer func() { h.p.mover = outer }()

	return who.Move(to)
}

// Look looks for the stone of a cell, as a game looks for a claim before it builds. If there is none, it records that
// in its own object, so the oracle learns of it only if the handler takes effect.
type Look struct{ NextCell bool }

func (v Look) run(h *handler) error {
	me, at := h.find(Me), h.here()
	if v.NextCell {
		at = nextDoor(at)
	}

	if me == nil || at.IsZero() {
		return nil
	}

	if h.strayed && !h.repo.Runs(at.Parent) { // it may be on the other map
		return nil
	}

	if len(ai.In[Stone](h.repo, at.Parent, at.Zone)) == 0 {
		*me.blind = h.stamp()
		h.note("finds no stone in %s", at)
	}

	return nil
}
