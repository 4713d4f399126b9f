package sim

import (
	"context"
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The simulation believes each answer. A handler turns the dial of a coffer, and its caller is told the new number.
// By then the coffer's row must have had that number, or a crash at that moment would lose it.

// Turning asks a coffer to turn the dial of a coffer, which may be itself.
type Turning struct {
	Dial do.ID
	Pays bool // the two also exchange gold
	Sent bool // the change leaves at a wait, and not with the reply
}

// OnTurn returns the new number of the dial.
func (x *cofferAI) OnTurn(_ context.Context, t Turning) (uint64, error) {
	return x.p.process.turn(x, t)
}

func (a *process) turn(x *cofferAI, t Turning) (uint64, error) {
	dial, _ := a.ai.Find(t.Dial).(*cofferAI)
	if dial == nil {
		return 0, errNo
	}

	x.Dust++
	dial.Turns++
	if t.Pays {
		x.Gold--
		dial.Gold++
	}

	turns := dial.Turns
	if t.Sent {
		return turns, a.ai.SendTransaction("turn")
	}
	return turns, nil
}

// turn has a dial turned by a call, or as DoWait does, and judges the answer.
func (c *coffers) turn(a *process) {
	w, byCall := a.w, a.w.chance(60)
	id := pick(w, c.ids)
	t := Turning{Dial: id, Pays: w.chance(30), Sent: w.chance(20)}
	if w.chance(50) {
		t.Dial = pick(w, c.ids)
	}

	var turns uint64
	task := func(ctx context.Context) (err error) {
		x, _ := a.ai.Find(id).(*cofferAI)
		switch {
		case x == nil:
			return errNo
		case byCall:
			turns, err = x.Turn.Call(ctx, t)
		default:
			turns, err = a.turn(x, t)
		}
		return err
	}

	a.tasks++
	a.state().DoConfirmed(context.Background(), task, func(err error) {
		a.tasks--
		c.judgeTurn(a, t.Dial, turns, err)
	})
}

func (c *coffers) judgeTurn(a *process, dial do.ID, turns uint64, err error) {
	w := a.w
	switch {
	case err == nil && c.turns[dial] < turns:
		w.problem("%s is told that %s has had %d turns, and its row has %d",
			a.name, w.nameOf(dial), turns, c.turns[dial])
	case err == nil:
		w.count.Confirmed++
	case errors.Is(err, wire.CodeAway):
		w.count.RefusedInOutage++
	}
	a.attempt("turn", err)
}
