package daemon

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/otpd/otpd/internal/repository/aicore"
)

// gameStoppedFile exists after all AIs of a single daemon have stopped in order. No durable message has ended that
// daemon, so the next one delivers its backlog at full speed. runningFile cannot tell, because a daemon whose game
// hangs ends in order.
const gameStoppedFile = "game.stopped"

// trackCleanStops returns the context for the AIs, and a function that is called once at the end of each.
func (d *Daemon) trackCleanStops(ctx context.Context) (_ context.Context, noteEnd func(clean bool)) {
	path := filepath.Join(d.cfg.Data, gameStoppedFile)
	if os.Remove(path) == nil && d.cluster == nil {
		ctx = aicore.WithCleanStart(ctx)
	}

	var stopped atomic.Int64
	return ctx, func(clean bool) {
		if clean && d.cluster == nil && stopped.Add(1) == int64(len(d.ais)) {
			_ = os.WriteFile(path, nil, 0o600) // without the file, the next start is only slower
		}
	}
}
