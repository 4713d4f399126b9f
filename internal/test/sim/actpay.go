package sim

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/wire"
)

// payByTask moves gold between two of the AI's own vaults in a task, which must use the values at the time when it runs.
func (a *process) payByTask() {
	from := oneOf(a, func(v *vaultAI) bool { return slices.Contains(a.vaults[v.ID().Partition()], v.ID()) })
	if from == nil {
		return
	}
	to := oneOf(a, func(v *vaultAI) bool {
		return v != from && v.ID().Partition() == from.ID().Partition() && slices.Contains(a.vaults[v.ID().Partition()], v.ID())
	})
	if to == nil {
		return
	}
	amount := a.w.rand.Int64N(20)
	a.task(func(context.Context) error {
		if err := a.ai.Change(&from.Object, &to.Object); err != nil {
			return err
		}
		if from.Gold < amount {
			return errNo
		}
		from.Gold -= amount
		to.Gold += amount
		return nil
	}, func(err error) {
		switch {
		case err == nil:
			a.w.count.SwapsDone++
		case errors.Is(err, wire.CodeLinkLost):
			a.w.count.SwapsInDoubt++
		}
		a.attempt("pay", err)
	})
}

// hears passes a message to an AI. Around the loss of a link it pays more often, also just before it handles the news of the
// loss.
func (a *process) hears(m wire.Message) {
	lost, _ := m.Body.(*wire.LinkLost)
	if lost != nil && len(lost.Hosts) > 0 {
		a.lostAt = a.w.now
	}
	if b, ok := m.Body.(*wire.Call); ok {
		a.w.asks.isAsked(b)
	}
	if b, ok := m.Body.(*wire.CallReply); ok {
		a.w.keepers.replies(a, b)
	}
	if b, ok := m.Body.(*wire.SendFields); ok {
		a.isPassed(b)
	}
	busy := lost != nil && len(lost.Hosts) > 0 && a.w.playing && a.w.chance(50)
	a.run(func() {
		for i := 0; busy && i < 3; i++ {
			a.payByTask()
		}
		a.ai.Step(m, a.w.now+a.part.skew)
		switch b := m.Body.(type) {
		case *wire.Update:
			a.sees(b.DO)
		case *wire.EnterLocation:
			a.sees(b.Entry.DO)
		case *wire.ChangingLocation:
			a.sees(b.DO)
		}
	})
	for i := 0; busy && i < 5; i++ {
		d := a.w.within(30 * ms)
		a.soon(d, a.payFromVault)
		a.soon(d, a.payByTask)
	}
}
