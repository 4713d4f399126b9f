package sim

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Half of the AIs have a game loop, which works on the same objects as their handlers. It pays between coffers inside Atomic, and tries
// to make gold outside of it. The rows of the coffers are added up after each write, and all views must agree in the end.

// startTicks may start the AI's game loop.
func (a *process) startTicks() {
	if a.ai.Config.Registry == a.w.tickedGame { // it goes on after the play, until all inputs are used
		repository.TickEach(&a.ai.State, 50*time.Millisecond, takeInputs)
	}
	if a.w.chance(50) {
		return
	}
	period, spread := time.Duration(20*ms+a.w.within(100*ms)), a.w.chance(50)
	var loops []*repository.Timer
	loops = append(loops, a.ai.StartTicks(period, func(ctx context.Context, _ time.Duration) error {
		if !a.w.playing {
			for _, loop := range loops {
				a.ai.StopTimer(loop)
			}
			return nil
		}
		if a.w.count.Ticks++; !spread {
			a.tickCoffers(ctx)
			a.tickLooks()
		}
		return a.tickAvatar()
	}))
	if spread {
		loops = append(loops, repository.TickEach(&a.ai.State, period, a.visitAvatar),
			repository.TickEach(&a.ai.State, period, func(ctx context.Context, _ *cofferAI, _ time.Duration) error {
				if a.w.playing && a.w.chance(30) {
					a.tickCoffers(ctx)
				}
				return nil
			}))
	}
}

// visitAvatar is a tick that is spread. Now and then the avatar crosses into another part.
func (a *process) visitAvatar(_ context.Context, x *Avatar, _ time.Duration) error {
	if a.ai.Phase.Parts > 0 {
		a.w.count.SpreadVisits++
	}
	if a.w.playing && a.w.chance(40) {
		x.Look++
	}
	if a.w.playing && a.w.chance(2) {
		a.moveSomething()
	}
	return nil
}

func (a *process) tickCoffers(ctx context.Context) {
	w := a.w
	if a.coffers == nil || len(a.coffers.stored) == 0 {
		return
	}
	var here []*cofferAI
	for _, id := range a.coffers.ids {
		if c, ok := a.ai.Find(id).(*cofferAI); ok {
			here = append(here, c)
		}
	}
	if len(here) == 0 {
		return
	}
	if w.chance(10) {
		a.coffers.tickLetters(ctx, a, pick(w, here))
	}
	for range w.rand.IntN(4) {
		from, to, amount := pick(w, here), pick(w, here), 1+w.rand.Int64N(9)
		from.Dust++
		if w.chance(15) {
			w.count.TicksForged++
			to.Gold += amount
			continue
		}
		fails := w.chance(20)
		err := repository.Atomic(ctx, func(context.Context) error {
			if to.Gold += amount; fails {
				return errors.Join(to.Save(), errNo)
			}
			from.Gold -= amount
			to.Dust++
			return nil
		})
		if a.attempt("pay in a tick", err); err == nil {
			w.count.TicksPaid++
		}
	}
}

// tickLooks now and then changes a latest field of most avatars that are here, as a game loop moves all that it runs.
func (a *process) tickLooks() {
	if !a.w.chance(40) {
		return
	}
	for _, x := range repository.FindAll[Avatar](&a.ai.State) {
		if a.w.chance(80) {
			x.Look++
		}
	}
}

// setsOf returns the messages that a SetEach stands for, so that the oracles need not know it.
func setsOf(m wire.Message) (sets []wire.Message) {
	if b, ok := m.Body.(*wire.SetEach); ok {
		for i := range b.Sets {
			sets = append(sets, b.Sets[i].Alone(m.From))
		}
	}
	return sets
}

// latestOf returns the latest values in a frame.
func (w *world) latestOf(f wire.Frame) (values []wire.ClientLatest) {
	switch f := f.(type) {
	case *wire.ClientLatest:
		values = append(values, *f)
	case *wire.ClientLatestBatch:
		w.count.LatestBatches++
		for r := f.Reader(); r.Next(); {
			values = append(values, r.Latest)
		}
	}
	return values
}

// tickAvatar does to an avatar or a place what a handler might.
func (a *process) tickAvatar() error {
	switch n := a.w.rand.IntN(100); {
	case n < 30:
		if x := a.oneOfMine(); x != nil {
			a.change(x)
		}
	case n < 38:
		a.moveSomething()
	case n < 39:
		a.removeSomething()
	case n < 41:
		a.makeSomething()
	case n < 43:
		return a.takeZone()
	case n < 45:
		return errNo
	}
	return nil
}

// takeZone takes a zone instead of the one before. Other AIs may have taken it, too. It is at sea, where nothing comes that must keep its AI.
func (a *process) takeZone() (err error) {
	at := a.w.atSea()
	a.w.count.ZonesTaken++
	if a.taken != nil && !a.taken.Closed() {
		return a.taken.Alter(at.Parent, at.Zone)
	}
	a.taken, err = a.ai.TakeZones(at.Parent, at.Zone)
	return err
}
