package daemon

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// The zones of a parent that is not paged open only when everything that is stored below it has been loaded. In a large
// world that takes long, and the program is not ready meanwhile. Its admin port is open, so it counts as alive.

const (
	// loadingLook is the time between two looks at a world that is loading.
	loadingLook = 5 * time.Millisecond
	// loadingNotice is how long a world loads before the log says so.
	loadingNotice = 2 * time.Second
	// loadingPatience is how long the number of parents that are loading may stand still. A parent with an unreadable
	// row never finishes, and must not keep players from the rest of the world.
	loadingPatience = time.Minute
)

var errLoading = errors.New("loading the stored children of parents that are not paged")

// AwaitLoaded waits until the parents that a game runs have their stored children. It reports false if ctx ends first.
func AwaitLoaded(ctx context.Context, game ai.Measured, log *slog.Logger) bool {
	began := time.Now()
	changed := began
	noticed := false

	for left := parentsLoading(game); left > 0; {
		if !noticed && time.Since(began) >= loadingNotice {
			noticed = true
			log.Info("not ready yet: "+errLoading.Error(), "parents", left)
		}
		if time.Since(changed) >= loadingPatience {
			log.Warn("some parents are still loading, and their zones stay closed until that ends", "parents", left)
			break
		}

		if !sleep.For(ctx, loadingLook) {
			return false
		}
		if now := parentsLoading(game); now != left {
			left = now
			changed = time.Now()
		}
	}
	return true
}

func parentsLoading(game ai.Measured) (n int) {
	for _, m := range game.Metrics() {
		if m.Name == "otpd_ai_parents_loading" {
			n += int(m.Value)
		}
	}
	return n
}

// holdReadiness keeps the daemon from being ready while a game that has just begun to serve loads its world. A daemon
// of a cluster that has players stays ready when it takes over the game's role: a load balancer might cut them off.
func (d *Daemon) holdReadiness(ctx context.Context, game ai.Measured) {
	hasPlayers := d.up.Load() && slices.ContainsFunc(d.ownAgents(), func(a Agent) bool { return a.Sessions > 0 })
	if hasPlayers || parentsLoading(game) == 0 {
		return
	}

	d.loading.Add(1)
	go func() {
		defer d.loading.Add(-1)
		AwaitLoaded(ctx, game, d.log)
	}()
}

// AwaitWorld waits until the games in the daemon's process have loaded their worlds, or have stopped. It reports false
// if ctx ends first.
func (d *Daemon) AwaitWorld(ctx context.Context) bool {
	for d.loading.Load() > 0 {
		if !sleep.For(ctx, loadingLook) {
			return false
		}
	}
	return true
}
