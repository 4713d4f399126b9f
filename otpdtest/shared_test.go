package otpdtest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type Pocket struct{ Coins []int32 }

type Coat struct {
	do.Object
	Items   map[string]int32 `do:"required,broadcast"`
	Marks   []int32          `do:"required,broadcast"`
	Pockets []Pocket         `do:"required,broadcast"`
}

func TestDevModeSaysThatTwoObjectsShareAValue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		give   func(a, b *Coat)
		change func(a, b *Coat)
		want   string
	}{
		"map": {
			func(a, b *Coat) { a.Items = map[string]int32{"rope": 1}; b.Items = a.Items },
			func(a, _ *Coat) { a.Items["rope"]++ }, "shares a map, slice or pointer with Items of Coat",
		},
		"part of a slice": {
			func(a, b *Coat) { a.Marks = []int32{1, 2, 3}; b.Marks = a.Marks[1:] },
			func(a, _ *Coat) { a.Marks[2]++ }, "shares a map, slice or pointer with Marks of Coat",
		},
		"deep in another field": {
			func(a, b *Coat) { a.Pockets = []Pocket{{Coins: []int32{1}}}; b.Marks = a.Pockets[0].Coins },
			func(a, _ *Coat) { a.Pockets[0].Coins[0]++ }, "shares a map, slice or pointer with Pockets of Coat",
		},
		"nothing is shared": {
			func(a, b *Coat) { a.Marks, b.Marks = []int32{1}, []int32{1} },
			func(a, b *Coat) { a.Marks[0]++; b.Marks[0]++ }, "through a pointer from outside the handler",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := do.NewRegistry()
			require.NoError(t, r.Class(Coat{}))
			w, a, b := New(t, r), do.New[Coat](), do.New[Coat]()
			c.give(a, b)
			game := w.AI("game", func(_ context.Context, r *ai.Repository) error {
				require.NoError(t, r.Create(a, do.Location{}))
				return r.Create(b, do.Location{})
			})
			w.Expect(c.want)
			w.Do(game, func(context.Context) error { c.change(ai.Find[Coat](game, a.ID()), b); return nil })
		})
	}
}
