package main

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/server"
)

// BenchmarkQuietTick reports the CPU time of a whole server for a tick that looks at 100,000 objects and changes 1 % of them.
func BenchmarkQuietTick(b *testing.B) {
	const objects, period = 100_000, 100 * time.Millisecond
	var repo *ai.Repository
	s, err := server.Start(b.Context(), server.Game{
		Name: "quiet", Classes: world.Classes, Start: func(r *ai.Repository) error { repo = r; return nil },
	}, "--data", b.TempDir(), "--migrate=auto", "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--log-level=error",
		"--proxies=192.0.2.1") // without such a setting it would run in dev mode
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, s.Stop()) })
	handle := func(b *testing.B, fn func(context.Context) error) { require.NoError(b, repo.DoWait(b.Context(), fn)) }
	handle(b, func(ctx context.Context) error {
		return repo.CreateWait(ctx, do.New[world.World](), ai.Place{ID: world.ID()})
	})
	for z := range uint32(objects / 100) {
		handle(b, func(context.Context) (err error) {
			for range 100 {
				err = errors.Join(err, repo.Create(do.New[world.Creature](), zone(1+z)))
			}
			return err
		})
	}

	visits, ticked := 0, make(chan struct{}, 1000)
	visit := func(_ context.Context, c *world.Creature, _ time.Duration) error {
		if visits++; (visits+visits/objects)%100 == 0 { // others in each tick
			c.At.X++
		}
		if visits%objects == 0 {
			ticked <- struct{}{}
		}
		return nil
	}
	run := func(name string, start func() *ai.Timer) {
		b.Run(name, func(b *testing.B) {
			var timer *ai.Timer
			ticks := make(chan struct{}, 1000)
			handle(b, func(context.Context) error { visits, ticked, timer = 0, ticks, start(); return nil })
			runtime.GC()
			<-ticks
			<-ticks // the first ones sort and copy
			for len(ticks) > 0 {
				<-ticks
			}
			before := cputime.Used()
			for b.Loop() {
				<-ticks
			}
			b.ReportMetric((cputime.Used()-before).Seconds()*1e3/float64(b.N), "cpu-ms/tick")
			b.ReportMetric(0, "ns/op") // that is the period
			handle(b, func(context.Context) error { repo.Stop(timer); return nil })
		})
	}
	run("TickEach", func() *ai.Timer { return ai.TickEach(repo, period, visit) })
	run("Tick", func() *ai.Timer {
		return repo.Tick(period, func(ctx context.Context, dt time.Duration) error {
			for _, c := range ai.FindAll[world.Creature](repo) {
				_ = visit(ctx, c, dt)
			}
			return nil
		})
	})
}
