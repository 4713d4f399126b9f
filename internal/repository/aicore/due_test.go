package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestTickThatTakesInputsSaysWhenItIsDue(t *testing.T) {
	const period = 50 * time.Millisecond
	for name, c := range map[string]struct {
		spread, takes, says bool
	}{
		"Tick":           {takes: true, says: true},
		"TickEach":       {spread: true, takes: true, says: true},
		"without inputs": {spread: true},
	} {
		t.Run(name, func(t *testing.T) {
			x, all, _ := carts(t, 1)
			visit := func(_ context.Context, cart *CartAI, _ time.Duration) error {
				cart.Body.X++
				if c.takes {
					for in := range cart.Pedal.Take() {
						cart.OnPedal(in)
					}
				}
				return cart.Save()
			}

			began := x.now
			if c.spread {
				TickEach(x.a, period, visit)
			} else {
				x.a.StartTicks(period, func(ctx context.Context, dt time.Duration) error {
					return visit(ctx, all[0], dt)
				})
			}
			x.tick(int64(period))
			x.acceptEach(x.one().(*wire.SetEach))
			x.tick(int64(period + 7*time.Millisecond))

			var want wire.Phase
			if c.says {
				want = wire.Phase{Step: uint32(period), Due: began + int64(2*period)}
			}
			require.Equal(t, want, x.one().(*wire.SetEach).Phase)
			require.Zero(t, x.a.Phase, "it does not stick to another tick")
		})
	}
}
