package clientcore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// clientTest drives a Client by frames.
type clientTest struct {
	*coretest.World
	t     testing.TB
	c     *Client
	class *do.Class
	now   int64
}

func newClientTest(t testing.TB) *clientTest {
	w := &coretest.World{}
	cfg := configOf(t, w)
	cfg.Version, cfg.Datagrams = "1", true
	x := &clientTest{World: w, t: t, c: NewClient(cfg), now: coretest.Second}
	x.class = cfg.Registry.Schema().Class("Avatar")
	x.c.Start(x.now)
	sum := cfg.Registry.Schema().Fingerprint()
	reads := wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch | wire.ReadsTiming | wire.ReadsRest
	hello := &wire.ClientHello{Version: "1", Schema: sum[:], Enters: true, Reads: reads}
	require.Equal(t, []wire.Frame{hello}, x.sent())
	x.feed(&wire.ClientWelcome{Session: do.NewID(1, 1, 7), Schema: sum[:], Partitions: 4, Now: 5})
	require.True(t, x.c.Ready())
	x.sent()
	x.grams()
	t.Cleanup(x.c.Close)
	return x
}

func (x *clientTest) feed(fs ...wire.Frame) {
	x.t.Helper()
	var b []byte
	for _, f := range fs {
		b = wire.AppendFrame(b, f)
	}
	require.NoError(x.t, x.c.Receive(b, false, x.now))
}

func (x *clientTest) tick(ns int64) {
	x.now += ns
	x.c.Tick(x.now)
}

// sent decodes what went on the stream; heartbeats and pings are left out.
func (x *clientTest) sent() []wire.Frame {
	out := x.c.link.out.Stream
	x.c.link.out.Stream = nil
	return decode(x.t, out)
}

func (x *clientTest) grams() []wire.Frame {
	var out []wire.Frame
	for _, d := range x.c.link.out.Datagrams {
		out = append(out, decode(x.t, d)...)
	}
	x.c.link.out.Datagrams = nil
	return out
}

func decode(t testing.TB, b []byte) []wire.Frame {
	var out []wire.Frame
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		require.NoError(t, err)
		b = b[n:]
		switch f.(type) {
		case *wire.ClientHeartbeat, *wire.ClientPing:
		default:
			out = append(out, f)
		}
	}
	return out
}

// enter brings an avatar into view.
func (x *clientTest) enter(alias uint32, n uint64, owned bool, kv ...any) *coretest.AvatarCL {
	x.t.Helper()
	id := do.NewID(2, 1, n)
	x.feed(&wire.ClientEnter{
		Alias: alias, DO: id, Class: x.class.Number(), Location: coretest.StreetAt, Owned: owned,
		Version: do.Version{Inc: 1, N: 1}, Fields: coretest.Values(x.t, x.class, kv...),
	})
	a, ok := x.c.Find(id).(*coretest.AvatarCL)
	require.True(x.t, ok)
	return a
}

func (x *clientTest) do(fn func(ctx context.Context) error) *error {
	result := new(error)
	*result = coretest.ErrPending
	x.c.Do(context.Background(), fn, func(err error) { *result = err })
	return result
}

// configOf returns the Config of a client in a world.
func configOf(t testing.TB, w *coretest.World) Config {
	return Config{Registry: w.Registry(t), Report: w.Report}
}
