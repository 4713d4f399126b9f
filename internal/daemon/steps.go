package daemon

import (
	"context"

	"github.com/otpd/otpd/do"
)

// LacksSteps reports whether a game's schema has steps that have not run in the database.
func (d *Daemon) LacksSteps(ctx context.Context, game *do.Schema) (bool, error) {
	record, err := d.backend.Schema(ctx)
	if err != nil || record.Version == 0 {
		return false, err
	}
	have, err := do.ParseSchema(record.Text)
	return err == nil && game.Step() > have.Step(), err
}

// RunsSteps reports whether a game in the daemon's process converts its data without being told, as in dev mode.
func (c *Config) RunsSteps() bool { return c.forgives() }
