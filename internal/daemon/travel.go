package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/disk"
)

// A world at another date runs its alarms and lets things expire, which cannot be undone. So only otpd dev can ask for
// one, by Hosted.TimeOffset, and only on a copy that CopyForTravel has made.

// travelFile marks a data directory as such a copy.
const travelFile = "throwaway"

var errProductionTravels = errors.New("it has run in production, and such data never runs at another date")

// CopyForTravel makes the new data directory to, with a copy of the SQLite world in from if there is one.
func CopyForTravel(ctx context.Context, from, to string) error {
	if disk.Exists(filepath.Join(from, productionFile)) {
		return errProductionTravels
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}

	if disk.Exists(filepath.Join(from, DatabaseFile)) {
		// With the same certificate, clients that have its pin can connect.
		if err := copyDataInto(ctx, from, to, []string{devCertFile, resetFile}); err != nil {
			return err
		}
		if err := refuseProduction(ctx, Config{Data: to}); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(to, travelFile), nil, 0o600)
}

// refuseProduction asks the database, which may have come without productionFile.
func refuseProduction(ctx context.Context, cfg Config) (err error) {
	b, err := sqldb.OpenAsIs(ctx, cfg.Database())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	usage, err := b.Usage(ctx)
	if err == nil && usage.Production {
		return errProductionTravels
	}
	return err
}

// checkTravel refuses another date for all but a copy, and a copy for all but dev mode.
func checkTravel(cfg Config, offset time.Duration) error {
	isCopy := disk.Exists(filepath.Join(cfg.Data, travelFile))
	switch {
	case offset != 0 && (!isCopy || !cfg.Dev || cfg.DB != ""):
		return errors.New("only a copy of a world in dev mode can run at another date")
	case offset == 0 && isCopy:
		return fmt.Errorf("%s is a copy that otpd dev --now has run at another date: delete it", cfg.Data)
	}
	return nil
}

// realNow is now without Hosted.TimeOffset, for certificates: clients check those by their own clocks.
func (d *Daemon) realNow() time.Time { return d.now().Add(-d.game.TimeOffset) }
