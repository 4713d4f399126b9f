package ai_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

type Coin struct {
	do.Object
	Worth int64 `do:"required,broadcast"`
}

// Handlers that use the same objects at the same time run again, behind each other. What they do then leaves as a whole, too.
func TestWhatRunsAgainIsWhole(t *testing.T) {
	c := testcluster.New(t)
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Pile{}), registry.Class(Coin{})))
	r := runAI(t, c, "bank", registry)
	var ids []do.ID
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		for i := range 8 {
			p := do.New[Pile]()
			p.Gold = 100
			if err := r.CreateWait(ctx, p, ai.Place{Partition: do.Partition(1 + i)}); err != nil {
				return err
			}
			ids = append(ids, p.ID())
		}
		return nil
	}))
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 300 {
				what := rand.IntN(2)
				p1, p2 := rand.IntN(8), rand.IntN(8)
				if p1 == p2 {
					continue
				}
				_ = r.DoWait(t.Context(), func(ctx context.Context) error {
					a, b := ai.Find[Pile](r, ids[p1]), ai.Find[Pile](r, ids[p2])
					a.Gold -= 3
					if what == 0 {
						x := do.New[Coin]()
						x.Worth = 3
						return r.Create(x, do.Location{Parent: ids[0], Zone: 1})
					}
					b.Gold += 3
					if all := ai.FindAll[Coin](r); len(all) > 0 {
						a.Gold += all[0].Worth
						return all[0].Delete()
					}
					return nil
				})
			}
		})
	}
	wg.Wait()
	sum := int64(0)
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		for _, id := range ids {
			sum += ai.Find[Pile](r, id).Gold
		}
		for _, c := range ai.FindAll[Coin](r) {
			sum += c.Worth
		}
		return nil
	}))
	require.EqualValues(t, 800, sum)
}
