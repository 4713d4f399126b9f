package daemon

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/backoff"
)

// A handler that hangs cannot be stopped, so its daemon exits and is restarted. But whatever has hung the role may move
// with it to the next daemon. So a daemon whose role hangs tells the others, and only the first of them exits. The
// others treat the hang like a failed start.

const (
	// hangMemory is how long after a role's last hang the next one counts as the same fault.
	hangMemory = 10 * time.Minute
	// maxHangPause limits the pause after a hang, which doubles each time, because each leaves a goroutine behind.
	maxHangPause = hangMemory / 2
)

// hungRoles remembers when roles and pools have last hung, in any daemon.
type hungRoles struct {
	mu   sync.Mutex
	last map[string]time.Time // Guarded by mu.
}

// note records a hang, and reports whether the role had hung shortly before.
func (h *hungRoles) note(role string, now time.Time) (again bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	before, known := h.last[role]
	if h.last == nil {
		h.last = make(map[string]time.Time)
	}
	h.last[role] = now
	return known && now.Sub(before) < hangMemory
}

// reportHang tells all daemons that a role has hung here, and reports whether any knows of an earlier hang. A daemon
// that does not answer, or whose release refuses the order, knows of none.
func (c *cluster) reportHang(ctx context.Context, role string) bool {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()

	var again atomic.Bool
	again.Store(c.hung.note(role, time.Now()))

	var asking sync.WaitGroup
	daemons, _ := c.d.node.Daemons()
	for _, other := range daemons[1:] {
		asking.Go(func() {
			var done result
			if err := c.d.node.Ask(ctx, other.ID, order{Hung: true, Role: role}, &done); err == nil && done.HungBefore {
				again.Store(true)
			}
		})
	}
	asking.Wait()
	return again.Load()
}

// pauseAfterHang is pauseAfterFailure for a role that has hung.
func (d *Daemon) pauseAfterHang(ctx context.Context, a *runningAI, err error) {
	a.metrics.Store(nil)
	a.hangs++
	least := backoff.Doubling{First: time.Second, Max: maxHangPause}.After(a.hangs)
	d.giveBack(ctx, a, "a role has hung again, so this daemon stays and gives it back: fix the cause", least, err)
}
