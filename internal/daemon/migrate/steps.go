package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/migration"
)

// ErrSteps refuses a schema with steps that have not run.
var ErrSteps = errors.New("stop the daemon and run the game's own program, as in: mygame migrate up --replace")

// RunSteps is Up with Replace if the game has steps that have not run, for a daemon that is about to start. A database that cannot be
// read, or a data directory that is in use, is left to that daemon, which waits or says why it cannot start.
func (c Command) RunSteps(ctx context.Context) error {
	unlock, err := daemon.Lock(c.Data)
	if err == nil {
		defer func() { _ = unlock() }() // the daemon says so if it cannot get the lock
	} else if errors.Is(err, daemon.ErrLocked) {
		return nil
	}
	pending := false
	c.Replace, c.hasLock = true, true
	_ = c.with(ctx, false, func(s *session) error {
		have, err := do.ParseSchema(s.record.Text)
		pending = err == nil && s.record.Version > 0 && migration.PendingSteps(have, c.Schema) != ""
		return nil
	})
	if !pending {
		return nil
	}
	if err := c.Up(ctx); err != nil {
		return fmt.Errorf("the stored data is unchanged: %w", err)
	}
	return nil
}
