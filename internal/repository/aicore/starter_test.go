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
