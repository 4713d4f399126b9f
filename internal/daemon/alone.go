package daemon

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// singleID returns the id under which a single daemon reports to PostgreSQL. Daemons that cannot run side by side,
// because they lock the same directory, have the same id. So a restart after a kill does not wait for the dead daemon.
func singleID(data string) do.ID {
	boot, directory := worldfile.BootID(), disk.Identity(data)
	if boot == "" || directory == "" {
		return newID()
	}

	sum := sha256.Sum256([]byte(boot + " " + directory))
	return do.ID(sum[:len(do.ID{})])
}

// attend keeps this daemon from taking the database away from a single daemon. Unless it is of a cluster, it then keeps
// others away. The error is sqldb.ErrAttended if a later attempt may succeed.
func (d *Daemon) attend(ctx context.Context) error {
	if d.cfg.Cluster {
		return explainAttended(d.backend.CheckUnattended(ctx, singleID(d.cfg.Data)))
	}

	if err := d.alone(ctx); err != nil {
		return err
	}
	return explainAttended(d.backend.AttendAlone(ctx, singleID(d.cfg.Data)))
}

func explainAttended(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sqldb.ErrAttended):
		return fmt.Errorf("db: %w: stop it first, or check the setting db; one that was killed counts for 5s", err)
	}
	return fmt.Errorf("db: %w", err)
}

// watchTakeover ends a single daemon whose database another daemon has taken while this one stood still. Its States
// would only notice that at their next write, and the game could create accounts until then.
func (d *Daemon) watchTakeover(ctx context.Context) error {
	for sleep.For(ctx, sightEvery) {
		asking, cancel := context.WithTimeout(ctx, usageTime)
		last, err := d.backend.LastEpoch(asking)
		cancel()

		if err == nil && last > d.world.epoch {
			return fmt.Errorf("%w: another daemon has taken over the database", database.ErrEpoch)
		}
	}
	return nil
}
