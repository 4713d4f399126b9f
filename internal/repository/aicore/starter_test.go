package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

func TestAdviceOnWhatAnUndoneHandlerHasStarted(t *testing.T) {
	type task = func(context.Context) error
	after := func(x *aiTest, fn task) { x.a.After(time.Second, fn) }
	later := func(x *aiTest, fn task) { x.a.Do(x.a.Caused(context.Background()), fn, nil) }

	for name, c := range map[string]struct {
		start           func(*aiTest, task)
		fails, conflict bool // what becomes of the handler
		stored          bool // what the task changes
		advice          string
	}{
		"timer of a failed handler":    {start: after, fails: true, stored: true, advice: "has failed, but a timer"},
		"Do of a failed handler":       {start: later, fails: true, stored: true, advice: "undone, but the repo.Do"},
		"timer of a repeated handler":  {start: after, conflict: true, stored: true},
		"timer that stores nothing":    {start: after, fails: true},
		"timer of a handler that pays": {start: after, stored: true},
		"Do of a handler that pays":    {start: later, stored: true},
	} {
		t.Run(name, func(t *testing.T) {
			var advice []string
			x := newAITest(t, inDevMode, func(c *repository.Config) {
				c.Advise = func(a repository.Advice) { advice = append(advice, a.Text) }
			})
			buyer, sword := x.made("Buyer", Place{}), x.made("Sword", Place{})

			delivered := 0
			x.do(func(context.Context) error {
				c.start(x, func(context.Context) error {
					delivered++
					if c.stored {
						x.find(sword).Gold++
					}
					return nil
				})
				x.find(buyer).Gold++
				if c.fails {
					return errTooPoor
				}
				return nil
			})
			if c.conflict {
				x.refuseWith(wire.CodeConflict, x.one())
			}
			for _, m := range x.sent() {
				x.accept(m.Body)
			}
			x.tick(int64(time.Second))

			require.Equal(t, 1, delivered)
			if c.advice == "" {
				require.Empty(t, advice)
				return
			}
			require.Len(t, advice, 1)
			require.Contains(t, advice[0], c.advice)
		})
	}
}

func TestAdviceOnUndoneStartersIsGivenOnceInAnyMode(t *testing.T) {
	for name, c := range map[string]struct {
		timer, fails bool // otherwise a Do, and a conflict
		want         repository.Advice
	}{
		"Do of a failed handler":    {fails: true, want: repository.Advice{Text: "but the repo.Do"}},
		"timer of a failed handler": {timer: true, fails: true, want: repository.Advice{Text: "but a timer"}},
		"Do before the conflict":    {want: repository.Advice{Text: "after the repo.Do"}},
		"timer not started again":   {timer: true, want: repository.Advice{Text: "not start again"}},
	} {
		for mode, dev := range map[string]bool{"dev mode": true, "production": false} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				var advice []repository.Advice
				x := newAITest(t, func(c *repository.Config) {
					c.Dev = dev
					c.Advise = func(a repository.Advice) { advice = append(advice, a) }
				})
				buyer, sword := x.made("Buyer", Place{}), x.made("Sword", Place{})

				deliver := func(context.Context) error {
					x.find(sword).Gold++
					return nil
				}
				buy := func(ctx context.Context) error {
					switch {
					case repository.Again(ctx):
					case c.timer:
						x.a.After(time.Second, deliver)
					default:
						x.a.Do(x.a.Caused(context.Background()), deliver, nil)
					}
					x.find(buyer).Gold++
					if c.fails {
						return errTooPoor
					}
					return nil
				}

				for range 2 {
					x.do(buy)
					for round := range 3 {
						for i, m := range x.sent() {
							if round == 0 && i == 0 && !c.fails {
								x.refuseWith(wire.CodeConflict, m.Body)
							} else {
								x.accept(m.Body)
							}
						}
						x.tick(int64(time.Second))
					}
				}

				require.Len(t, advice, 1)
				require.Contains(t, advice[0].Text, c.want.Text)
				require.Equal(t, c.want.Since, advice[0].Since)
			})
		}
	}
}

// BenchmarkDoFromHandler runs a handler that starts another, 10,000 times in each second of the game.
func BenchmarkDoFromHandler(b *testing.B) {
	x, _ := crowded(b, 1)
	start := func(context.Context) error {
		x.a.Do(x.a.Caused(context.Background()), func(context.Context) error { return nil }, nil)
		return nil
	}

	for i := 0; b.Loop(); i++ {
		x.a.Do(context.Background(), start, nil)
		if i%1000 == 0 {
			x.tick(int64(100 * time.Millisecond))
		}
	}
}
