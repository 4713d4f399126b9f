//go:build linux

package load

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/bench/rush"
	"github.com/otpd/otpd/client"
)

// Logins lets all players log in at once. If restart is set, it is called when all are in, and their return is
// measured instead. It kills the server, and returns the id of the next one's process when that is ready.
func Logins(ctx context.Context, cfg Config, restart func() (pid int, err error)) (Result, error) {
	r := &run{Config: cfg, zero: time.Now()}
	carrier := client.WebSocket
	if cfg.Protocol == QUIC {
		carrier = client.QUIC
	}

	before := r.usage()
	players, err := rush.Start(ctx, cfg.Players, cfg.Port, carrier, cfg.TLS)
	if err != nil {
		return Result{}, err
	}
	defer players.Stop()

	if restart != nil {
		if _, err := players.Await(ctx); err != nil {
			return Result{}, err
		}

		before = r.usage()
		before.server = 0 // the start of the next one counts
		pid, err := restart()
		if err != nil {
			return Result{}, err
		}
		r.Processes = []int{pid}
	}

	r.Measuring()
	wave, err := players.Await(ctx)
	if err != nil {
		return Result{}, err
	}

	for _, at := range wave.Entries {
		r.latency = append(r.latency, at.Sub(r.zero)-before.at)
	}
	r.deliveries = cfg.Players
	slices.Sort(wave.Calls)

	x := r.result(before, r.usage(), cfg.Players)
	x.Came = 1
	x.CallP99 = quantile(wave.Calls, 0.99, len(wave.Calls))
	x.Failures = float64(wave.Failures)
	return x, nil
}

// idle measures sessions that send only heartbeats and pings.
func (r *run) idle(ctx context.Context) (Result, error) {
	never := func() bool { return false }
	if _, err := r.until(ctx, r.from, never); err != nil {
		return Result{}, err
	}

	r.Measuring()
	before := r.usage()
	_, err := r.until(ctx, r.to, never)

	x := r.result(before, r.usage(), 0)
	return Result{Came: 1, Cores: x.Cores, Memory: x.Memory, Generator: x.Generator, Others: x.Others}, err
}
