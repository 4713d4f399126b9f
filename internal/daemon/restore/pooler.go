package restore

import (
	"context"

	"github.com/otpd/otpd/database/sqldb"
)

// disconnectPooler ends the idle sessions that a pooler keeps for the game. They would block the renaming, and pass
// for a daemon's. The operator of a hosted database cannot stop its pooler.
func (r *restorer) disconnectPooler(ctx context.Context) error {
	if r.Config.DBDirect == "" {
		return nil
	}
	if err := sqldb.CheckStopped(ctx, r.Config.DBDirect); err != nil { // a daemon may have started meanwhile
		return err
	}

	conn, err := r.connect(ctx, "")
	if err != nil {
		return err
	}
	defer hangUp(conn)

	// A role may end the sessions of roles whose privileges it has, but only a superuser those of a superuser.
	const terminate = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity a JOIN pg_roles r ON r.oid = a.usesysid
		WHERE datname = current_database() AND state = 'idle' AND pg_has_role(r.oid, 'USAGE')
			AND (NOT rolsuper OR current_setting('is_superuser')::boolean)`
	_, err = conn.Exec(ctx, terminate)
	return err
}
