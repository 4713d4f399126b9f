package aicore

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/wire"
)

type trialKey struct{}

// WithTrial returns a context that carries AIConfig.Trial from a daemon to the game in its process.
func WithTrial(ctx context.Context) context.Context { return context.WithValue(ctx, trialKey{}, true) }

// OnTrial reports whether a context comes from WithTrial.
func OnTrial(ctx context.Context) bool { return ctx.Value(trialKey{}) != nil }

// trial lets a game fail in its Start without a trace. The States keep the role's calls and events until Start has
// succeeded, and what Start has sent stays in this process until they have handed those over. If it left earlier, an
// interest could bring an event that is also kept.
type trial struct {
	s        *State
	open     bool // the output is withheld
	withheld []wire.Message
	since    atomic.Int64 // when the game's Start was called; 0: it is not running. Any goroutine may read it
}

// holds reports whether the States are to keep the calls and events after they have sent the objects.
func (t *trial) holds() bool { return t.s.ac.Trial && t.s.role.waitsForBegin() }

// AwaitStart is called when the AI is ready, before the game gets it.
func (s *State) AwaitStart() {
	s.trial.open = s.trial.holds()
	if s.trial.open {
		s.trial.since.Store(s.Now())
	}
}

// Starting returns for how long the game has been in its Start, or 0.
func (m *Mover) Starting(now time.Time) time.Duration {
	game := m.game.Load()
	if game == nil || game.ai.Scheduler.Closed.Load() {
		return 0
	}

	if since := game.ai.trial.since.Load(); since != 0 {
		return now.Sub(time.Unix(0, since))
	}
	return 0
}

// begin asks for the kept messages. A game that has failed is closed by now, and its output is never sent.
func (t *trial) begin() {
	t.since.Store(0)
	if r := &t.s.role; t.open && !t.s.Scheduler.Closed.Load() {
		r.askStates(func(context uint32) wire.Body { return &wire.BeginAI{Context: context, AI: r.ai, Turn: r.turn} })
	}
}

// end releases the output, if the game has started.
func (t *trial) end() {
	if t.s.role.begun {
		t.open = false
	}
}

// filter returns the messages that may be sent now, given those of a round.
func (t *trial) filter(round []wire.Message) (out []wire.Message) {
	if !t.open {
		if len(t.withheld) > 0 {
			round, t.withheld = append(t.withheld, round...), nil
		}
		return round
	}

	for _, m := range round {
		if _, asks := m.Body.(*wire.BeginAI); asks {
			out = append(out, m)
		} else {
			t.withheld = append(t.withheld, m)
		}
	}
	return out
}
