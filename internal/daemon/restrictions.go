package daemon

import (
	"context"
	"errors"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
)

// readRestrictions reads mutes and maintenance before the agents start, so that no player slips in after a restart.
func (d *Daemon) readRestrictions(ctx context.Context) (err error) {
	d.restrictions, err = d.backend.Restrictions(ctx, sqldb.Restrictions{})
	if errors.Is(err, database.ErrDenied) { // grants from before the table was made must not keep the world down
		d.log.Error("mutes and maintenance have no effect: grant access to the table otpd_restriction", "err", err)
		return nil
	}

	if m := d.restrictions.Maintenance; m != nil {
		d.log.Warn("the world is down for maintenance: only staff can play until otpd maintenance end",
			"reason", m.Reason)
	}
	return err
}
