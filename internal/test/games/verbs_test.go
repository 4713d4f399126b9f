package games

import (
	"slices"

	"github.com/otpd/otpd/ai"
)

// verbs lists what game code is made of. The generator fills in the members of a verb by their types. It also
// ends some scripts with Fail.
var verbs = []kind[Verb]{
	{zero: Give{}, weight: 4, pays: true},
	{zero: Build{}, weight: 2, pays: true},
	{zero: Smash{}, weight: 3, pays: true},
	{zero: Move{}, weight: 4},
	{zero: Look{}, weight: 2},
	{zero: Post{}, weight: 3, pays: true},
	{zero: PickUp{}, weight: 1},
	{zero: Atomic{}, weight: 1},
	{zero: Save{}, weight: 1},
	{zero: After{}, weight: 1},
	{zero: Every{}, weight: 1},
	{zero: Hold{}, weight: 2},
	{zero: Later{}, weight: 1},
	{zero: IfAwake{}, weight: 1},
	{zero: Wake{}, weight: 1, waits: true},
	{zero: Collect{}, weight: 2, pays: true, waits: true},
	{zero: Transact{}, weight: 3, pays: true, waits: true},
	{zero: Mail{}, weight: 1, pays: true, waits: true},
	{zero: Redeem{}, weight: 2, pays: true, waits: true},
	{zero: Prune{}, weight: 1, waits: true},
	{zero: Refill{}, weight: 2, waits: true},
	{zero: Survey{}, weight: 1, waits: true},
	{zero: Commit{}, weight: 2, waits: true},
	{zero: Query{}, weight: 1, waits: true},
	{zero: Sleep{}, weight: 1, waits: true},
	{zero: Offload{}, weight: 1, waits: true},
	{zero: Shrug{}, weight: 1, waits: true},
	{zero: Ask{}, weight: 2, waits: true},
	{zero: Job{}, weight: 1, waits: true},
}

// Give moves a token by two assignments. A tank is a field with save=.
type Give struct {
	From, To         Who
	FromTank, ToTank bool
}

func (v Give) run(h *handler) error {
	from, to := h.find(v.From), h.find(v.To)
	if from == nil || to == nil {
		return nil
	}

	source, target := h.field(from, v.FromTank), h.field(to, v.ToTank)
	tokens := h.take(source)
	h.put(tokens, to, target)
	h.note("gives %q from %s to %s", tokens, from.ID(), to.ID())

	return nil
}

// field returns the stock of a holder, or its tank. Only an object's AI is sure to have its latest values.
func (h *handler) field(of *holder, tank bool) *[]string {
	if tank && h.repo.Runs(of.ID()) {
		return of.tank
	}

	return of.stock
}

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

	chest := h.p.newChest()
	chest.Stock = h.take(from.stock)
	err := h.p.create(chest, at)
	h.note("builds %s at %s with %q", chest.ID(), at, chest.Stock)

	return err
}

// Smash pays out a chest with all that is in it, and deletes it, as storage.md shows. Empty also clears its fields.
type Smash struct {
	Chest, To Who
	Empty     bool
}

func (v Smash) run(h *handler) error {
	chest, to := h.find(v.Chest), h.find(v.To)
	if chest == nil || to == nil || chest.Class().Name() != "Chest" || !h.repo.Runs(chest.ID()) {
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
		tokens = slices.Concat(tokens, *part.stock, *part.tank)
		h.deleted = append(h.deleted, part.ID())

		if v.Empty {
			*part.stock = nil
			*part.tank = nil
		}
	}

	h.put(h.stamped(tokens...), to, to.stock)
	h.note("smashes %s with %d chests in it, and gives %q to %s", chest.ID(), len(parts)-1, tokens, to.ID())

	return chest.Delete()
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

	if who.Class().Name() == "Hero" && !to.Parent.IsWellKnown() {
		return nil
	}

	h.strayed = true
	h.note("moves %s to %s", who.ID(), to)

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
