package aicore

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// aiTest drives an AI by messages.
type aiTest struct {
	*coretest.World
	t     testing.TB
	a     *State
	class *do.Class
	now   int64
}

func newAITest(t testing.TB, edit ...func(*Config)) *aiTest {
	w := &coretest.World{}
	cfg := configOf(t, w)
	for _, e := range edit {
		e(&cfg)
	}
	cfg.Recover = true
	x := &aiTest{World: w, t: t, a: New(cfg, AIConfig{Instance: do.NewID(1, 1, 99)}), now: coretest.Second}
	x.class = cfg.Registry.Schema().Class("Avatar")
	x.a.Start(x.now)
	out := x.sent()
	require.Len(t, out, 3)
	require.IsType(t, &wire.AddChannels{}, out[0].Body)
	require.IsType(t, &wire.AddPostRemove{}, out[1].Body, "rule 51")
	set := out[2].Body.(*wire.SchemaSet)
	x.step(&wire.SchemaRecord{Context: set.Context, Version: 1, Text: set.Text, Partitions: 4})
	require.True(t, x.a.Ready())
	x.a.Writes.NeverAsks = true
	t.Cleanup(x.a.Close)
	return x
}

// shardOf returns the answer of a State that has the given partitions.
func shardOf(partitions ...do.Partition) *wire.Shard {
	return &wire.Shard{Protocol: uint64(wire.NewestLevel), Partitions: partitions}
}

func (x *aiTest) step(bodies ...wire.Body) { x.from(do.Channel{}, bodies...) }

func (x *aiTest) from(from do.Channel, bodies ...wire.Body) {
	for _, b := range bodies {
		x.a.Step(wire.Message{To: []do.Channel{x.a.Channel()}, From: from, Body: b}, x.now)
	}
}

func (x *aiTest) tick(ns int64) {
	x.now += ns
	x.a.Tick(x.now)
}

func (x *aiTest) sent() []wire.Message {
	return slices.DeleteFunc(x.a.TakeOutput(), func(m wire.Message) bool {
		_, asksForZones := m.Body.(*wire.AskHeldZones)
		return asksForZones || m.To[0] == wire.ShardsChannel()
	})
}

// one gives the only message that was sent.
func (x *aiTest) one() wire.Body {
	x.t.Helper()
	out := x.sent()
	require.Len(x.t, out, 1, "%v", out)
	return out[0].Body
}

// accept answers writes, and gives the last of them.
func (x *aiTest) accept(list ...wire.Body) wire.Body {
	x.t.Helper()
	for _, b := range list {
		context := b.Facts().Asked()
		require.NotZero(x.t, context, "%v", b)
		id := do.ID{}
		for _, w := range repository.RequestsOf[*Write](&x.a.Requests) {
			if w.Context == context {
				id = w.Lead().ID
			}
		}
		v := do.Version{}
		if o := x.a.Objects[id]; o != nil {
			v = o.Version
			v.N++
		}
		x.step(&wire.Done{Context: context, Of: b.Type(), DO: id, Version: v})
	}
	return list[len(list)-1]
}

// made creates an avatar and acknowledges it.
func (x *aiTest) made(name string, p Place) *coretest.AvatarAI {
	x.t.Helper()
	a := do.New[coretest.AvatarAI]()
	a.World, a.Name = x.World, name
	if p.At.IsZero() {
		p.At = coretest.StreetAt
	}
	require.NoError(x.t, x.a.Create(a, p))
	c := x.one().(*wire.Create)
	x.step(&wire.Done{Context: c.Context, Of: c.Type(), DO: c.DO, Version: do.Version{Inc: 1, N: 1}})
	x.Heard()
	return a
}

// do runs fn as a handler; the result is there at once unless it waits.
func (x *aiTest) do(fn func(ctx context.Context) error) *error {
	result := new(error)
	*result = coretest.ErrPending
	x.a.Do(context.Background(), fn, func(err error) { *result = err })
	return result
}

// configOf returns the Config of an AI in a world.
func configOf(t testing.TB, w *coretest.World) Config {
	w.Caller = func(ctx context.Context) do.Channel { return CallerOf(ctx).Channel }
	return Config{Registry: w.Registry(t), Random: w.NextRandom, Report: w.Report}
}
