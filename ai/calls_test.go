package ai_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

type Market struct {
	do.Object
	Gold int64                 `do:"required,broadcast"`
	Buy  do.Call[do.ID, int64] `do:"clsend"`
	Pay  do.Call[do.ID, int64] `do:"clsend"`
}

type MarketAI struct {
	Market
	r *ai.Repository
}

var errBroke = errors.New("broke")

// OnBuy gives 2 and gets 2 back, in between another handler changes both.
func (m *MarketAI) OnBuy(ctx context.Context, from do.ID) (int64, error) {
	m.Gold += 2
	got, err := ai.Find[MarketAI](m.r, from).Pay.Call(ctx, m.ID())
	if err != nil {
		return 0, err
	}
	m.Gold += got
	return m.Gold, nil
}

func (m *MarketAI) OnPay(_ context.Context, to do.ID) (int64, error) {
	m.Gold -= 3
	ai.Find[MarketAI](m.r, to).Gold--
	if m.Gold%5 == 0 {
		return 0, errBroke
	}
	return 2, nil
}

// Handlers that call each other over several state servers, many at a time, always go on with the present values: nothing is refused but
// by the game.
func TestHandlersThatCallEachOther(t *testing.T) {
	c := testcluster.New(t)
	var r *ai.Repository
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Market{}), registry.Behave(func() *MarketAI { return &MarketAI{r: r} })))
	r = runAI(t, c, "market", registry)
	var ids [4]do.ID
	on(t, r, func(ctx context.Context) error {
		for i := range ids {
			m := do.New[MarketAI]()
			if err := r.CreateWait(ctx, m, ai.Place{Partition: do.Partition(i + 1)}); err != nil {
				return err
			}
			ids[i] = m.ID()
		}
		return nil
	})
	var wg sync.WaitGroup
	var refused atomic.Int64
	for w := range 6 {
		wg.Go(func() {
			for i := range 100 {
				err := r.DoWait(t.Context(), func(ctx context.Context) error {
					_, err := ai.Find[MarketAI](r, ids[(i+w)%4]).Buy.Call(ctx, ids[(i+w+1+i%3)%4])
					return err
				})
				if err != nil {
					refused.Add(1)
					if !strings.Contains(err.Error(), errBroke.Error()) {
						t.Error(err)
					}
				}
			}
		})
	}
	wg.Wait()
	on(t, r, func(context.Context) error {
		sum := int64(0)
		for _, id := range ids {
			sum += ai.Find[MarketAI](r, id).Gold
		}
		require.Equal(t, 2*refused.Load(), sum, "what was given before the wait stays given")
		return nil
	})
}
