package ai_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// levelLayout says where the coins of a level are. The state servers take a different path for each.
type levelLayout struct {
	name      string
	partition do.Partition // of the coins; 0: all partitions
	children  bool         // each coin has an object below it
}

var levelLayouts = []levelLayout{
	{"all partitions", 0, false},
	{"one partition", 2, false},
	{"all partitions with children", 0, true},
	{"one partition with children", 2, true},
}

// playLevel runs four handlers, which create, set, move and delete n objects. Each runs within measure, until the state servers
// have applied it.
func playLevel(tb testing.TB, l levelLayout, n int, measure func(verb string, run func())) {
	c := testcluster.New(tb)
	registry := do.NewRegistry()
	require.NoError(tb, errors.Join(registry.Class(Pile{}), registry.Class(Coin{})))
	r := runAI(tb, c, "level", registry)
	handle := func(fn func(context.Context) error) {
		ctx, cancel := context.WithTimeout(tb.Context(), 5*time.Minute)
		defer cancel()
		require.NoError(tb, r.DoWait(ctx, fn))
	}
	first, second := do.WellKnown(3), do.WellKnown(4)
	handle(func(ctx context.Context) error {
		return errors.Join(r.CreateWait(ctx, do.New[Pile](), ai.Place{ID: first}), r.CreateWait(ctx, do.New[Pile](), ai.Place{ID: second}))
	})
	measure("create", func() {
		handle(func(context.Context) (err error) {
			for i := 0; i < n && err == nil; i++ {
				x := do.New[Coin]()
				err = r.CreateAs(x, ai.Place{At: do.Location{Parent: first, Zone: do.Zone(i % 100)}, Partition: l.partition})
				if l.children && err == nil {
					err = r.Create(do.New[Pile](), do.Location{Parent: x.ID(), Zone: 1})
				}
			}
			return err
		})
	})
	each := func(verb string, fn func(x *Coin) error) {
		measure(verb, func() {
			handle(func(context.Context) (err error) {
				for _, x := range ai.FindAll[Coin](r) {
					err = errors.Join(err, fn(x))
				}
				return err
			})
		})
	}
	each("set", func(x *Coin) error { x.Worth++; return nil })
	each("move", func(x *Coin) error { return x.Move(do.Location{Parent: second, Zone: 2}) })
	each("delete", func(x *Coin) error { err := x.Delete(); x.Worth++; return err })
	require.Len(tb, c.Truth(), 2)
}

// The AI and the state servers are in this process, so its allocations are those of both.
func TestHandlerOfManyObjectsAllocatesLinearly(t *testing.T) {
	for _, l := range levelLayouts {
		t.Run(l.name, func(t *testing.T) {
			allocated := func(n int) map[string]uint64 {
				bytes := make(map[string]uint64)
				playLevel(t, l, n, func(verb string, run func()) {
					var before, after runtime.MemStats
					runtime.ReadMemStats(&before)
					run()
					runtime.ReadMemStats(&after)
					bytes[verb] = after.TotalAlloc - before.TotalAlloc
				})
				return bytes
			}
			few, many := allocated(300), allocated(3000)
			for verb := range few {
				require.Less(t, many[verb], 25*few[verb], "bytes to %s ten times the objects", verb)
			}
		})
	}
}

func BenchmarkHandlerOfManyObjects(b *testing.B) {
	for _, l := range levelLayouts {
		for _, n := range []int{10_000, 100_000} {
			b.Run(fmt.Sprint(l.name, "/", n), func(b *testing.B) {
				spent := make(map[string]time.Duration)
				for b.Loop() {
					playLevel(b, l, n, func(verb string, run func()) {
						start := time.Now()
						run()
						spent[verb] += time.Since(start)
					})
				}
				for verb, d := range spent {
					b.ReportMetric(float64(d)/float64(b.N*n), "ns/"+verb)
				}
			})
		}
	}
}
