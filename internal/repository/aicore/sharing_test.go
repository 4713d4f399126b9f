package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
)

// Satchel has each kind of value that an assignment does not copy.
type Satchel struct {
	do.Object
	Coins   map[string]int32   `do:"ram"`
	Slots   []int32            `do:"ram"`
	Pockets [1]satchelPocket   `do:"ram"`
	Pouches map[string][]int32 `do:"ram"`
}

type satchelPocket struct {
	Items []int32
	Cache []int32 `do:"-"`
}

// Assigning a map or slice to a second object makes a handler of either change both. Dev mode tells that from a forgotten Find.
func TestDevModeNamesTheObjectThatSharesAValue(t *testing.T) {
	const forgotten = "through a pointer from outside the handler"
	for name, c := range map[string]struct {
		share  func(a, b *Satchel)
		change func(a, b *Satchel)
		want   string
	}{
		"map":     {func(a, b *Satchel) { b.Coins = a.Coins }, func(a, _ *Satchel) { a.Coins["gold"]++ }, "pointer with Coins of Satchel"},
		"slice":   {func(a, b *Satchel) { b.Slots = a.Slots[1:] }, func(a, _ *Satchel) { a.Slots[1]++ }, "pointer with Slots of Satchel"},
		"member":  {func(a, b *Satchel) { b.Pockets[0].Items = a.Slots }, func(a, _ *Satchel) { a.Slots[0]++ }, "pointer with Slots of Satchel"},
		"entry":   {func(a, b *Satchel) { b.Pouches = map[string][]int32{"": a.Slots} }, func(a, _ *Satchel) { a.Slots[0]++ }, "pointer with Slots of Satchel"},
		"own map": {func(_, b *Satchel) { b.Coins = map[string]int32{} }, func(_, b *Satchel) { b.Coins["gold"]++ }, forgotten},
		"no part of the value": {
			func(a, b *Satchel) { b.Pockets[0] = satchelPocket{Items: []int32{1}, Cache: a.Slots} },
			func(_, b *Satchel) { b.Pockets[0].Items[0]++ }, forgotten,
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t, func(c *repository.Config) {
				c.Dev = true
				require.NoError(t, c.Registry.Class(Satchel{}))
			})
			a, b := do.New[Satchel](), do.New[Satchel]()
			a.Coins, a.Slots = map[string]int32{"gold": 1}, []int32{1, 2}
			c.share(a, b)
			for _, s := range []*Satchel{a, b} {
				require.NoError(t, x.a.Create(s, Place{At: coretest.StreetAt}))
				x.accept(x.one())
			}
			x.do(func(context.Context) error {
				x.a.Find(a.ID())
				c.change(a, b)
				return nil
			})
			require.ErrorContains(t, x.reported(), c.want)
		})
	}
}
