package daemon

import (
	"context"
	"time"

	"github.com/otpd/otpd/internal/sys/backoff"
)

// A handler that hangs cannot be stopped, so its daemon exits and is restarted. But whatever has hung the role may move
// with it to the next daemon. So a daemon whose role hangs notes that in the database, and only the first one exits.
// The others treat the hang like a failed start.

const (
	// hangMemory is how long after a role's last hang the next one counts as the same fault.
	hangMemory = 10 * time.Minute
	// maxHangPause limits the pause after a hang, which doubles each time, because each leaves a goroutine behind.
	maxHangPause = hangMemory / 2
)

// reportHang records that a role has hung here, and reports whether it had hung shortly before, in any daemon. Without
// the database, only this daemon's own last hang counts.
func (d *Daemon) reportHang(ctx context.Context, a *runningAI) bool {
	ctx, cancel := context.WithTimeout(ctx, usageTime)
	defer cancel()

	now := d.now()
	before, err := d.backend.NoteHang(ctx, a.name(), now)
	if err != nil {
		d.log.Warn("cannot tell the other daemons that a role has hung", "role", a.name(), "err", err)
		before = a.lastHang
	}
	a.lastHang = now
	return now.Sub(before) < hangMemory
}

// pauseAfterHang is pauseAfterFailure for a role that has hung.
func (d *Daemon) pauseAfterHang(ctx context.Context, a *runningAI, err error) {
	a.metrics.Store(nil)
	a.hangs++
	least := backoff.Doubling{First: time.Second, Max: maxHangPause}.After(a.hangs)
	d.giveBack(ctx, a, "a role has hung again, so this daemon stays and gives it back: fix the cause", least, err)
}
