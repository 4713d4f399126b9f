// Package cpu says how much CPU time this process uses.
package cpu

import (
	"context"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/cputime"
)

// Meter knows the load of this process.
type Meter struct{ bits atomic.Uint64 }

// Load is the part of the processors that the process used in the last second, from 0 to 1.
func (m *Meter) Load() float64 { return math.Float64frombits(m.bits.Load()) }

// Run measures until ctx ends.
func (m *Meter) Run(ctx context.Context) error {
	tick := time.Tick(time.Second)
	at, used := time.Now(), cputime.Used()
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
		since, before := at, used
		at, used = time.Now(), cputime.Used()
		m.bits.Store(math.Float64bits(float64(used-before) / float64(at.Sub(since)) / float64(runtime.GOMAXPROCS(0))))
	}
}
