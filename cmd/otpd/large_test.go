package main

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// largeWorld is the number of objects in these benchmarks.
const largeWorld = 100_000

// runs is a game that has created many objects below a parent, in zones of a thousand.
type runs struct {
	*ai.Repository
	ids []do.ID
}

func run(b testing.TB, s *server, at ai.Place, count int) *runs {
	b.Helper()
	r, err := ai.Connect(b.Context(), ai.Config{URL: "file:" + s.data + "/join.url", Registry: registered(b, Clock{}), Log: slog.New(slog.DiscardHandler)})
	require.NoError(b, err)
	drive(b, r.Run)
	all := &runs{Repository: r}
	parent := do.New[Clock]()
	require.NoError(b, r.DoWait(b.Context(), func(ctx context.Context) error { return r.CreateWait(ctx, parent, at) }))
	for len(all.ids) < count {
		require.NoError(b, r.DoWait(b.Context(), func(ctx context.Context) error {
			zone := do.Zone(1 + len(all.ids)/1000)
			for range 1000 {
				o := do.New[Clock]()
				if err := r.CreateAs(o, ai.Place{At: do.Location{Parent: parent.ID(), Zone: zone}}); err != nil {
					return err
				}
				all.ids = append(all.ids, o.ID())
			}
			return nil
		}))
	}
	return all
}

// questions are where one object after the other is, by way of a daemon.
type questions struct {
	answered chan struct{}
	worst    atomic.Int64 // the longest time without an answer
	failed   atomic.Int64 // how many had none
}

// ask asks until it is stopped.
func ask(b *testing.B, by *server, ids []do.ID) (q *questions, stop func()) {
	b.Helper()
	r, err := ai.Connect(b.Context(), ai.Config{URL: by.join, Registry: registered(b, Clock{}), Log: slog.New(slog.DiscardHandler)})
	require.NoError(b, err)
	q = &questions{answered: make(chan struct{})}
	end, _ := drive(b, r.Run)
	ctx, cancel := context.WithCancel(b.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = r.DoWait(context.WithoutCancel(ctx), func(h context.Context) error {
			for last := time.Now(); ctx.Err() == nil; {
				if _, err := r.LocationOf(h, ids[rand.IntN(len(ids))]); err != nil && !errors.Is(err, wire.CodeNoObject) {
					q.failed.Add(1)
					_ = r.Sleep(h, time.Millisecond)
					continue
				}
				q.worst.Store(max(q.worst.Load(), int64(time.Since(last))))
				last = time.Now()
				select {
				case q.answered <- struct{}{}:
				default:
				}
			}
			return nil
		})
	}()
	return q, func() { cancel(); <-ended; end() }
}

// gap waits for an answer, and returns the longest time without one since it was last called.
func (q *questions) gap() time.Duration {
	<-q.answered
	return time.Duration(q.worst.Swap(0))
}

// moveTo moves partition 1.
func moveTo(b testing.TB, to *server) {
	b.Helper()
	start(b, nil, otpd(b), "partitions", "move", "1", to.bus(), "--data="+to.data).succeeds()
}

// A daemon joins while a partition with many objects moves to and fro. It gets its share, and every object is there once.
func TestDaemonJoinsWhileObjectsMove(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db, all := daemons(t, 2)
	const count = 20_000
	run(t, all[0], ai.Place{Partition: 1}, count)
	all = append(all, launch(t, t.TempDir(), clustered(db)...))
	joined := func() bool {
		return strings.Contains(all[2].errs.String(), "took over partitions from another daemon")
	}
	for i := 0; !joined(); i++ {
		moveTo(t, all[i%2])
	}
	for _, s := range all {
		s.ready().until(func() bool { return s.metric("otpd_partitions") >= 2 }, "it has its share")
		require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
	}
	there := func() (n uint64) {
		for _, d := range all[0].status().Daemons {
			for _, h := range d.Hosts {
				n += h.Objects
			}
		}
		return n
	}
	all[0].until(func() bool { return there() == count+1 }, "all objects")
}

func reportGaps(b *testing.B, gaps []time.Duration) {
	slices.Sort(gaps)
	b.ReportMetric(gaps[len(gaps)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(gaps[len(gaps)-1].Seconds()*1000, "max-ms")
}

// BenchmarkMove moves a partition with many objects to another daemon and back, while somebody asks for one after the other.
func BenchmarkMove(b *testing.B) {
	_, all := daemons(b, 2)
	game := run(b, all[0], ai.Place{Partition: 1}, largeWorld)
	asked, stop := ask(b, all[0], game.ids)
	moveTo(b, all[0])
	var gaps []time.Duration
	for b.Loop() {
		asked.gap()
		moveTo(b, all[1-len(gaps)%2])
		time.Sleep(time.Second) // what follows from the move counts, too
		gaps = append(gaps, asked.gap())
	}
	stop()
	require.Zero(b, asked.failed.Load())
	reportGaps(b, gaps)
}

// BenchmarkRestart ends a daemon with many objects and starts it again, until all are alive.
func BenchmarkRestart(b *testing.B) {
	data := b.TempDir()
	s := serve(b, data)
	run(b, s, ai.Place{}, largeWorld)
	back := func() bool {
		n := 0
		for i := range 4 {
			n += int(s.metric(`otpd_objects{state="` + strconv.Itoa(i+1) + `"}`))
		}
		return n == largeWorld+1
	}
	s.until(back, "all are there")
	var took time.Duration
	times := 0
	for b.Loop() {
		s.signal(syscall.SIGTERM).wait()
		began := time.Now()
		s = serve(b, data)
		s.until(back, "all are back")
		took += time.Since(began)
		times++
	}
	b.ReportMetric(took.Seconds()/float64(times), "s/restart")
}
