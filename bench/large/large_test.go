// Package large measures a world of a million objects in memory, and checks that a large world reaches the next process of its role.
package large

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"os"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
)

var (
	objects = flag.Int("objects", 100_000, "in the world of BenchmarkLargeWorld")
	heap    = flag.String("heap", "", "a file for the heap profile of that world")
)

type Land struct{ do.Object }

type Tree struct {
	do.Object
	X, Y float32 `do:"required,broadcast"`
	Kind uint8   `do:"required,broadcast"`
}

type Wall struct {
	do.Object `do:"persistent"`
	Height    int32 `do:"required,db"`
	Lit       bool  `do:"ram"`
}

type Chunk struct {
	do.Object
	Blocks []byte `do:"required,broadcast"`
	Turn   int32  `do:"ram"`
}

var (
	landID = do.WellKnown(1)
	quiet  = slog.New(slog.DiscardHandler)
)

// world is a daemon in this process. AI processes join it through a socket.
type world struct {
	*daemon.Daemon
	tb  testing.TB
	cfg daemon.Config
}

func start(tb testing.TB, shards, queueMiB int) *world {
	w := &world{tb: tb, cfg: daemon.Config{
		Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Data: tb.TempDir(), Proxies: "192.0.2.1", Migrate: "auto", World: "end",
		BusToken: "token-that-outlives-the-daemon-0123456789", Partitions: 4, Shards: shards, Agents: 1, BusQueue: queueMiB, BusQueues: 2 * queueMiB,
	}}
	w.start()
	w.cfg.Bus = w.BusAddr()
	tb.Cleanup(func() { require.NoError(tb, w.Stop()) })
	return w
}

func (w *world) start() {
	var err error
	w.Daemon, err = daemon.Start(context.Background(), w.cfg, quiet)
	require.NoError(w.tb, err)
}

// game is a process of the role that has all objects.
type game struct {
	*ai.Repository
	tb   testing.TB
	stop func()
}

func (w *world) join(url string) *game {
	classes := do.NewRegistry()
	require.NoError(w.tb, errors.Join(classes.Class(Land{}), classes.Class(Tree{}), classes.Class(Chunk{}), classes.Class(Wall{})))
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	repo, err := ai.Connect(ctx, ai.Config{URL: url, Registry: classes, Role: "land", Grace: -1, Log: quiet, Timeout: 5 * time.Minute})
	require.NoError(w.tb, err)
	ended := make(chan error, 1)
	go func() { ended <- repo.Run(ctx) }()
	return &game{repo, w.tb, func() { cancel(); require.NoError(w.tb, <-ended) }}
}

func (g *game) do(fn func(context.Context) error) {
	require.NoError(g.tb, g.DoWait(context.Background(), fn))
}

// fill creates the land and n objects, a zone at a time.
func (g *game) fill(n, inZone int, object func(i int) any) {
	g.do(func(ctx context.Context) error { return g.CreateWait(ctx, new(Land), ai.Place{ID: landID}) })
	for z := range n / inZone {
		g.do(func(context.Context) (err error) {
			for i := range inZone {
				err = errors.Join(err, g.Create(object(z*inZone+i), do.Location{Parent: landID, Zone: do.Zone(z)}))
			}
			return err
		})
	}
}

// count returns how many objects of a class the game has. It can change the last of them, so its link is in order.
func count[T any](g *game, change func(*T)) (n int) {
	g.do(func(context.Context) error {
		all := ai.FindAll[T](g.Repository)
		if n = len(all); n > 0 {
			change(all[n-1])
		}
		return nil
	})
	return n
}

// The world is three times as large as what may be queued for a process, and takes seconds to pass the link. It has to arrive, and once.
func TestALargeWorldIsHandedOverInPages(t *testing.T) {
	tier.Integration(t)
	const chunks, size, bytesInSecond = 768, 16 << 10, 5 << 20
	w := start(t, 2, 4)
	first := w.join(w.JoinURL())
	first.fill(chunks, 16, func(int) any { return &Chunk{Blocks: make([]byte, size)} })
	first.stop()

	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(t, err)
	var carried atomic.Int64
	link := relay.New(port, relay.Path{To: w.BusAddr(), Window: 4, Write: func(to net.Conn, b []byte, toServer, _ bool) error {
		if !toServer {
			carried.Add(int64(len(b)))
			time.Sleep(time.Duration(len(b)) * time.Second / bytesInSecond) // the link is slow
		}
		_, err := to.Write(b)
		return err
	}})
	defer link.Close()
	far, err := url.Parse(w.JoinURL())
	require.NoError(t, err)
	far.Host = link.Addr()
	arrives := func(what string, g *game) {
		require.Equal(t, chunks, count(g, func(c *Chunk) { c.Blocks[0]++ }), what)
		require.InDelta(t, chunks*size, carried.Swap(0), chunks*size/4, what)
	}

	next := w.join(far.String())
	arrives("the next process", next)

	require.NoError(t, w.Stop())
	w.start()
	changeAll := func(context.Context) error { // fails while one of them is in doubt
		for _, c := range ai.FindAll[Chunk](next.Repository) {
			c.Turn++
		}
		return nil
	}
	require.Eventually(t, func() bool { return carried.Load() >= chunks*size && next.DoWait(t.Context(), changeAll) == nil }, time.Minute, 10*time.Millisecond)
	arrives("the process that has outlived its daemon", next)

	next.stop()
	require.NoError(t, w.Stop())
	w.start()
	last := w.join(far.String())
	defer last.stop()
	arrives("the first process of a restarted server", last)
}

// Each object with a row is read again after a restart. There are more of them than the database role lets wait.
func TestARestartedServerHasAllItsWallsAgain(t *testing.T) {
	tier.Integration(t)
	const walls = 70_000
	w := start(t, 1, 512)
	g := w.join(w.JoinURL())
	g.fill(walls, 1000, func(int) any { return &Wall{Height: 3, Lit: true} })
	g.stop()
	require.NoError(t, w.Stop())
	w.start()
	g = w.join(w.JoinURL())
	defer g.stop()
	g.do(func(context.Context) error {
		all := ai.FindAll[Wall](g.Repository)
		assert.Equal(t, walls, len(all)) // require would end the goroutine of the loop
		assert.False(t, slices.ContainsFunc(all, func(w *Wall) bool { return w.Height != 3 || !w.Lit }), "with what only memory had")
		return nil
	})
}

func liveBytes() float64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64())
}

func settledBytes() float64 {
	runtime.GC()
	runtime.GC() // for what pools hold
	return liveBytes()
}

// peak runs fn, and returns its seconds and the largest live heap that a collection has found meanwhile.
func peak(fn func()) (seconds, most float64) {
	began, done := time.Now(), make(chan struct{})
	go func() { defer close(done); fn() }()
	for look := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-look:
			most = max(most, liveBytes())
		case <-done:
			return time.Since(began).Seconds(), max(most, liveBytes())
		}
	}
}

// BenchmarkLargeWorld reports the bytes of a small object in AI and daemon, and the time and the memory that it takes to hand all of them to
// a new process, and to restart from the world file. Memory is the live heap of both, against that of the world at rest.
func BenchmarkLargeWorld(b *testing.B) {
	for b.Loop() {
		w, n := start(b, 1, 512), *objects
		empty := settledBytes()
		g := w.join(w.JoinURL())
		g.fill(n, 500, func(i int) any { return &Tree{X: float32(i), Y: 0.5, Kind: 3} })
		g.stop()
		g = nil
		alone := settledBytes()
		join := func() {
			g = w.join(w.JoinURL())
			require.Equal(b, n, count(g, func(t *Tree) { t.Kind++ }))
		}
		takeover, takeoverBytes := peak(join)
		whole := settledBytes()
		if *heap != "" {
			f, err := os.Create(*heap)
			require.NoError(b, errors.Join(err, pprof.WriteHeapProfile(f), f.Close()))
		}
		g.stop()
		g = nil
		settledBytes()
		stop, stopBytes := peak(func() { require.NoError(b, w.Stop()) })
		w.Daemon = nil
		settledBytes()
		restart, restartBytes := peak(func() { w.start(); join() })
		g.stop()

		b.ReportMetric((whole-alone)/float64(n), "B/object-in-AI")
		b.ReportMetric((alone-empty)/float64(n), "B/object-in-daemon")
		b.ReportMetric(takeover, "s/takeover")
		b.ReportMetric(takeoverBytes/whole, "memory/takeover")
		b.ReportMetric(stop, "s/stop")
		b.ReportMetric(stopBytes/whole, "memory/stop")
		b.ReportMetric(restart, "s/restart")
		b.ReportMetric(restartBytes/whole, "memory/restart")
	}
	b.ReportMetric(0, "ns/op")
}
