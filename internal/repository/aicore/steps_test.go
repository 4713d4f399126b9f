package aicore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Cart is steered by inputs.
type Cart struct {
	do.Object
	Body  cartBody        `do:"required,broadcast,predicted"`
	Pedal do.Input[pedal] `do:"rate=30"`
}

type cartBody struct {
	X     int32
	Input uint32
}

type pedal struct{ By int8 }

// CartAI has the handler.
type CartAI struct{ Cart }

func (c *CartAI) OnPedal(in pedal) { c.Body.X += int32(in.By) }

// carts returns an AI with some carts, and a function that gives each its next input in one round.
func carts(tb testing.TB, n int) (x *aiTest, all []*CartAI, round func()) {
	x = newAITest(tb, func(c *Config) {
		require.NoError(tb, c.Registry.Class(Cart{}))
		require.NoError(tb, c.Registry.Behave(func() *CartAI { return new(CartAI) }))
	})
	x.step(shardOf(0, 1, 2, 3, 4))
	for range n {
		c := do.New[CartAI]()
		require.NoError(tb, x.a.Create(c, Place{At: coretest.StreetAt}))
		made := x.one().(*wire.Create)
		x.step(&wire.Done{Context: made.Context, Of: made.Type(), DO: made.DO, Version: do.Version{Inc: 1, N: 1}})
		all = append(all, c)
	}
	input, _ := all[0].Class().Inputs()
	number, u := uint64(0), new(wire.Update)
	return x, all, func() {
		number++
		x.tick(int64(40 * time.Millisecond))
		window := fields.AppendArrayHeader(fields.AppendUint(fields.AppendArrayHeader(nil, 2), number), 1)
		u.Fields = fields.MapOf(fields.Pair{Number: input.Number, Value: fields.AppendInt(fields.AppendArrayHeader(window, 1), 2)})
		m := wire.Message{To: []do.Channel{x.a.Channel()}, From: do.Session(do.WellKnown(9)), Body: u}
		for _, c := range all {
			u.DO, u.Version = c.ID(), x.a.Objects[c.ID()].Version
			u.Version.M++
			x.a.Step(m, x.now)
		}
	}
}

func TestStepsOfARoundShareOneMessage(t *testing.T) {
	x, all, round := carts(t, 3)
	round()
	first := x.one().(*wire.SetEach)
	require.Len(t, first.Sets, 3)
	require.Equal(t, wire.Phase{Part: 1}, first.Phase, "no tick")
	require.NotZero(t, first.Sets[0].Had)

	// A refused step is undone alone, and its input is used again.
	x.step(&wire.Failed{Context: first.Sets[0].Context, Of: wire.TypeSetFields, DO: first.Sets[0].DO, Code: wire.CodeConflict})
	x.acceptEach(&wire.SetEach{Sets: first.Sets[1:]})
	again := x.one().(*wire.SetEach)
	require.Len(t, again.Sets, 1)
	x.acceptEach(again)

	round()
	x.acceptEach(x.one())
	for _, c := range all {
		require.Equal(t, cartBody{X: 4, Input: 2}, c.Body)
	}
	require.Empty(t, x.Errs)
}

// BenchmarkInputs measures what 400 inputs cost an AI, with the answer.
func BenchmarkInputs(b *testing.B) {
	x, _, round := carts(b, 400)
	for b.Loop() {
		round()
		x.acceptEach(x.one())
	}
}
