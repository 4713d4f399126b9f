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

// Ware is an entry with several members.
type Ware struct {
	Count int32
	Wear  float32
	Maker string
}

// Pedlar has an inventory in each of the usual forms, of which a benchmark fills one.
type Pedlar struct {
	do.Object `do:"manualrow"`
	Pos       coretest.Ground  `do:"required,broadcast,position"`
	Counts    map[string]int32 `do:"required,db"`
	Wares     map[string]Ware  `do:"required,db"`
	Sorted    do.Map[Ware]     `do:"required,db"`
	Slots     []Ware           `do:"required,db"`
}

// BenchmarkLookAtNeighbours measures a handler that finds 100 players with 200 items each, and changes none of them.
// A tick has moved all of them before, and its time is left out.
func BenchmarkLookAtNeighbours(b *testing.B) {
	for _, c := range []struct {
		name string
		add  func(p *Pedlar, item string)
	}{
		{"empty", func(*Pedlar, string) {}},
		{"map of numbers", func(p *Pedlar, item string) { p.Counts[item] = 1 }},
		{"map of structs", func(p *Pedlar, item string) { p.Wares[item] = Ware{Count: 1, Maker: item} }},
		{"do.Map of structs", func(p *Pedlar, item string) { p.Sorted.Set(item, Ware{Count: 1, Maker: item}) }},
		{"list of structs", func(p *Pedlar, item string) { p.Slots = append(p.Slots, Ware{Count: 1, Maker: item}) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			x := newAITest(b, func(c *Config) {
				c.AlwaysSkims = true // as after the first few thousand visits
				require.NoError(b, c.Registry.Class(Pedlar{}))
			})
			x.step(shardOf(0, 1, 2, 3, 4))

			var p *Pedlar
			for range 101 {
				p = do.New[Pedlar]()
				for i := range 200 {
					c.add(p, fmt.Sprint("item ", i))
				}
				require.NoError(b, x.a.Create(p, Place{At: coretest.StreetAt}))
				made := x.one().(*wire.Create)
				first := do.Version{Inc: 1, N: 1}
				x.step(&wire.Done{Context: made.Context, Of: made.Type(), DO: made.DO, Version: first})
			}
			TickEach(x.a, period, func(_ context.Context, p *Pedlar, _ time.Duration) error {
				p.Pos.X++
				return nil
			})

			found := 0
			for b.Loop() {
				b.StopTimer()
				x.tick(int64(period))
				for _, body := range x.bodies() {
					x.acceptEach(body)
				}
				b.StartTimer()

				x.do(func(context.Context) error {
					found = len(Near[Pedlar](x.a, &p.Object, 10))
					return nil
				})
			}
			require.Equal(b, 100, found)
			require.Empty(b, x.Errs)
		})
	}
}

// A visit that changes only a large Go map needs Atomic for that.
func TestAVisitSendsTheChangeOfADoMapAtOnce(t *testing.T) {
	x := newAITest(t, func(c *Config) {
		c.AlwaysSkims = true
		require.NoError(t, c.Registry.Class(Pedlar{}))
	})
	x.step(shardOf(0, 1, 2, 3, 4))

	p := do.New[Pedlar]()
	for i := range 200 {
		p.Sorted.Set(fmt.Sprint("item ", i), Ware{Count: 1})
	}
	require.NoError(t, x.a.Create(p, Place{At: coretest.StreetAt}))
	x.accept(x.one())

	visits := 0
	TickEach(x.a, period, func(_ context.Context, p *Pedlar, _ time.Duration) error {
		if visits++; visits == 3 {
			p.Sorted.Set("item 7", Ware{Count: 2})
		}
		return nil
	})
	for want := range 3 {
		x.tick(int64(period))
		require.Len(t, x.bodies(), want/2)
	}
	require.Empty(t, x.Errs)
}
