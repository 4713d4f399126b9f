package sim

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// With Options.Bypass, AIs borrow the bodies of avatars and the glow of vaults. Their steps take other links than what
// the States say, so each overtakes the other, and either can be cut off alone.

// stroll gives an own avatar an input in each period, for a while. Nearly all are plain steps.
func (c *player) stroll() {
	x, ok := c.seen(ownAvatar).(*avatarCL)
	if !ok || x.walks > 0 {
		return
	}
	if x.predictor == nil {
		c.steer()
		return
	}

	x.walks = 5 + c.w.rand.IntN(30)
	client := c.client
	c.later(33*ms, func() bool { return x.walks > 0 && c.client == client }, func() {
		x.walks--
		in := Stick{Salt: c.w.rand.Uint32()}
		if c.w.chance(8) {
			in.Act = stickFires
		}

		c.run(func() {
			x.predictor.Reconcile()
			c.attempt("input", x.predictor.Add(in))
		})
	})
}

// startDrift starts a game loop that moves what the AI runs, and now and then pushes what other AIs run.
func (a *process) startDrift() {
	w := a.w
	moves := func(id do.ID) bool { return (a.ai.Runs(id) && w.chance(60)) || w.chance(2) }

	var loop *aicore.Timer
	loop = a.ai.StartTicks(30*time.Millisecond, func(context.Context, time.Duration) error {
		if !w.playing {
			a.ai.StopTimer(loop)
			return nil
		}

		for _, x := range aicore.FindAll[Avatar](a.ai) {
			if moves(x.ID()) {
				x.Body.Path = w.rand.Uint32()
				w.tellings.drifted[x.Body.Path] = true
			}
		}
		for _, x := range aicore.FindAll[Vault](a.ai) {
			if moves(x.ID()) {
				x.Glow = w.rand.Uint32()
			}
		}
		a.leaveTrails()
		return nil
	})
}

// observeBypass counts what loans meet, and shows the other oracles the values in steps.
func (w *world) observeBypass(from *participant, m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Steps:
		for i := range b.Steps {
			step := &b.Steps[i]
			if b.Stored {
				w.count.StepsStored++
				w.observeSent(from, wire.Message{To: m.To[step.At:][:1], From: m.From, Body: new(bypass.Update(step))})
			} else {
				w.count.StepsDirect++
				w.tellings.numbered(step.DO, step.Version, step.Serial, step.Fields)
				w.observeTrail(from, step)
			}
		}
	case *wire.Inputs:
		w.count.InputsDirect += len(b.Inputs)
	case *wire.RecallLoan:
		w.count.LoansRecalled++
		if w.promoting {
			w.count.LoansInherited++
		}
	case *wire.Failed:
		if b.Text == "its steps were taken back" {
			w.count.ReportsRefused++
		}
	}
}

// numberedValue is a value of a field that can be lent, as an AI or a State has told it.
type numberedValue struct {
	life   do.Incarnation
	serial uint16
	value  string
}

// numbered is all for values with a serial. A field that can be lent has two sources, so the order of its values is
// that of their serials, and not that in which they were sent.
func (t *tellings) numbered(id do.ID, v do.Version, serial uint16, m fields.Map) {
	var f *do.Field
	if class := t.class[id]; class != nil && t.w.opts.Bypass {
		f = bypass.Field(class)
	}
	if f == nil {
		t.all(id, m)
		return
	}

	t.all(id, m.Filter(func(n fields.Number) bool { return n != f.Number }))
	value, ok := m.Get(f.Number)
	x, told := slot{id, int(f.Number)}, numberedValue{v.Inc, serial, string(value)}
	if !ok || fields.IsNil(value) {
		return
	}

	// The list only grows, so the values that come after this one are added to it again.
	sorted := t.bySerial[x]
	at := len(sorted)
	for at > 0 && !sorted[at-1].before(told) {
		at--
	}
	if !slices.Contains(sorted, told) {
		t.bySerial[x] = slices.Insert(sorted, at, told)
	} else if !t.w.promoting { // a standby repeats the latest sets that it lacks, be they reports or not
		return
	}
	for _, later := range t.bySerial[x][at:] {
		t.one(x, later.value)
	}
}

func (n numberedValue) before(other numberedValue) bool {
	return n.life < other.life || (n.life == other.life && serials.Newer(other.serial, n.serial))
}
