package aicore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Mule has an inventory, which its ticks leave alone.
type Mule struct {
	do.Object `do:"manualrow"`
	X         float32          `do:"required,broadcast,latest"`
	Stamina   int32            `do:"required,broadcast"`
	Gold      int64            `do:"required,db"`
	Load      map[string]int32 `do:"required,db"`
}

// mules returns an AI with 400 mules, each with an inventory of some entries.
func mules(b *testing.B, entries int) *aiTest {
	x := newAITest(b, func(c *Config) { require.NoError(b, c.Registry.Class(Mule{})) })
	x.step(shardOf(0, 1, 2, 3, 4))
	for range 400 {
		m := &Mule{Load: map[string]int32{}}
		for i := range entries {
			m.Load[fmt.Sprint("item ", i)] = 1
		}

		require.NoError(b, x.a.Create(m, Place{At: coretest.StreetAt}))
		made := x.one().(*wire.Create)
		x.step(&wire.Done{Context: made.Context, Of: made.Type(), DO: made.DO, Version: do.Version{Inc: 1, N: 1}})
	}
	return x
}

// BenchmarkVisits measures what a tick over 400 objects costs an AI, with the answers.
func BenchmarkVisits(b *testing.B) {
	visits := []struct {
		name  string
		visit func(m *Mule)
	}{
		{"idle", func(*Mule) {}},
		{"step", func(m *Mule) { m.X++ }},
		{"step and stamina", func(m *Mule) { m.X++; m.Stamina++ }},
	}

	for _, entries := range []int{0, 5, 200, 2000} {
		for _, v := range visits {
			b.Run(fmt.Sprintf("%s/entries=%d", v.name, entries), func(b *testing.B) {
				x := mules(b, entries)
				TickEach(x.a, period, func(_ context.Context, m *Mule, _ time.Duration) error {
					v.visit(m)
					return nil
				})

				for b.Loop() {
					for range 2 { // the parts of a tick
						x.tick(int64(period / 2))
						for _, body := range x.bodies() {
							x.acceptEach(body)
						}
					}
				}
				require.Empty(b, x.Errs)
			})
		}
	}
}
