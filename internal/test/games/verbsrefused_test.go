package games

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// The verbs that do what the manual forbids, and ignore the error. Nothing that their run has not sent before may take
// effect, whatever follows.

const (
	refusedCopy      = "a payment into a copy"
	refusedSmuggling = "a change that Transact refuses"
)

// Rush gives a token, and waits without sending that.
type Rush struct {
	From, To Who
	Then     Pause
}

// Pause is a script of one verb that waits.
type Pause Script

// pauses returns the verbs that a Pause is made of.
func pauses(all []kind[Verb]) []kind[Verb] {
	var kinds []kind[Verb]
	for _, k := range all {
		switch k.zero.(type) {
		case Commit, Shrug, Rush, Crate:
			continue
		case Inquire:
			k.weight = len(questions)
		}

		if k.waits {
			kinds = append(kinds, k)
		}
	}

	return kinds
}

func (v Rush) run(h *handler) error {
	if err := (Give{From: v.From, To: v.To}).run(h); err != nil {
		return err
	}

	h.rushing = true
	err := h.run(Script(v.Then))
	h.rushing = false

	if !isRefusedWait(err) {
		return err
	}

	h.doom(refusedWait)

	return nil
}

func (h *handler) doom(sight string) {
	h.doomed = true
	h.p.t.saw(sight)
	h.note("goes on after %s", sight)
}

// Inquire makes one of the waits that have no verb of their own.
type Inquire struct{ Question Question }

// Question is an index of questions.
type Question int

// questions are waits that change nothing. They get the id of the handler's map.
var questions = []func(h *handler, realm do.ID) error{
	func(h *handler, id do.ID) error { return errorOf(h.repo.IsActive(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.LocationOf(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.OwnerOf(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.AIOf(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.Children(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.CountChildren(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.CountZones(h.ctx, id, 0)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.ActiveZones(h.ctx, id)) },
	func(h *handler, id do.ID) error { return errorOf(ai.Remote[Realm](h.ctx, h.repo, id)) },
	func(h *handler, id do.ID) error { return errorOf(ai.Pending(h.ctx, h.repo, id)) },
	func(h *handler, id do.ID) error { return errorOf(h.repo.Offline(h.ctx, id)) },
	func(h *handler, _ do.ID) error { return errorOf(h.repo.ClassOf(h.ctx, h.p.t.treasury)) },
	func(h *handler, _ do.ID) error { return h.repo.Sleep(h.ctx, 0) },
	func(h *handler, _ do.ID) error { return h.repo.Compute(h.ctx, "nothing", func() error { return nil }) },
	func(h *handler, _ do.ID) error {
		return h.repo.Elsewhere(h.ctx, "nothing", func(done func(error)) { done(nil) })
	},
}

func (v Inquire) run(h *handler) error {
	return h.wait(func() error { return questions[v.Question](h, realmID(h.p.realm)) })
}

// Miscredit takes a token, and adds it to a copy.
type Miscredit struct {
	From Who
	Copy Copy
}

// Copy is something that looks like an object, although nothing saves its fields.
type Copy int

const (
	StandIn  Copy = iota // the result of ai.To
	Inserted             // a letter that the handler has just inserted
	Loaded               // the treasury's row. A script that cannot wait takes StandIn for this and the next
	Remote               // the result of ai.Remote
	copies
)

func (c Copy) GoString() string { return [...]string{"StandIn", "Inserted", "Loaded", "Remote"}[c] }

func (v Miscredit) run(h *handler) error {
	if from := h.find(v.From); from == nil || len(*from.stock) == 0 { // it would leave an empty letter
		return nil
	}

	stock, err := v.stockOfCopy(h)
	from := h.find(v.From)

	if err != nil || from == nil || len(*from.stock) == 0 {
		return err
	}

	*stock = append(*stock, h.take(from.stock)...)
	h.doom(refusedCopy)

	return nil
}

func (v Miscredit) stockOfCopy(h *handler) (*[]string, error) {
	t, mayWait := h.p.t, !h.nested && !h.visit

	switch {
	case v.Copy == Inserted:
		letter := do.New[Letter]()
		return &letter.Stock, errorOf(ai.Insert(h.repo, letter))
	case v.Copy == Loaded && mayWait:
		row, err := h.load("Treasury", t.treasury)
		if err != nil {
			return nil, err
		}

		return row.stock, nil
	case v.Copy == Remote && mayWait:
		hero, err := await(h, func() (*Hero, error) { return ai.Remote[Hero](h.ctx, h.repo, t.heroes[0]) })
		if err != nil {
			return nil, err
		}

		return &hero.Stock, nil
	}

	return &ai.To[Treasury](h.repo, t.treasury).Stock, nil
}

// Smuggle moves a token by Transact, but does not pass the receiver. With ToTank it passes both, and fills the tank of
// a hero that this process does not run.
type Smuggle struct {
	From, To     Who
	Rows, ToTank bool
}

func (v Smuggle) run(h *handler) error {
	sides, err := h.sides(v.Rows, v.From, v.To)
	if err != nil || sides == nil || sides[0].ID() == sides[1].ID() {
		return err
	}

	from, to := sides[0], sides[1]
	target, passed := to.stock, []*do.Object{from.Object}

	toTank := v.ToTank && to.is("Hero") && !h.repo.Runs(to.ID())
	if toTank {
		target, passed = to.tank, append(passed, to.Object)
	}

	err = h.transact(func() error {
		if len(*from.stock) == 0 || (toTank && h.repo.Runs(to.ID())) {
			return errEmpty
		}

		*target = append(slices.Clone(*target), h.take(from.stock)...)
		h.doom(refusedSmuggling)

		return nil
	}, passed...)

	if h.doomed && errors.Is(err, ai.ErrTransaction) && aicore.IsMistake(err) {
		return nil
	}

	return err
}
