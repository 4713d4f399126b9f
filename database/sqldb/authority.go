package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/database"
)

// authorityTable has the authority that issues the daemons' certificates, sealed: see internal/authority.
const authorityTable = `CREATE TABLE IF NOT EXISTS otpd_authority (one integer PRIMARY KEY CHECK (one = 1), sealed text NOT NULL)`

// Authority returns the cluster's authority as it was stored. If there is none yet, made makes one. That takes long on a busy machine, and
// no transaction may wait for it.
func (b *Backend) Authority(ctx context.Context, made func() (sealed string, err error)) (sealed string, err error) {
	sealed, err = b.authority(ctx, "")
	if err == nil && sealed == "" {
		if sealed, err = made(); err == nil {
			sealed, err = b.authority(ctx, sealed)
		}
	}
	if err != nil {
		return "", fmt.Errorf("database: the cluster's authority: %w", err)
	}
	return sealed, nil
}

// ReplaceAuthority stores the cluster's authority anew, after it was sealed with another secret.
func (b *Backend) ReplaceAuthority(ctx context.Context, sealed string) error {
	err := b.change(ctx, func(tx transaction) error {
		_, err := tx.query(ctx, statement{"UPDATE otpd_authority SET sealed = $1", []any{sealed}})
		return err
	})
	if err != nil {
		return fmt.Errorf("database: store the cluster's authority: %w", err)
	}
	return nil
}

// authority returns what is stored, which is fresh if there was nothing.
func (b *Backend) authority(ctx context.Context, fresh string) (sealed string, err error) {
	err = b.change(ctx, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: tableExists("otpd_authority")})
		if sealed = fresh; err != nil || len(rows) == 0 { // an older database that is only examined
			return err
		}
		if fresh != "" { // of two daemons that get here together, the first wins
			insert := statement{"INSERT INTO otpd_authority (one, sealed) VALUES (1, $1) ON CONFLICT DO NOTHING", []any{fresh}}
			if _, err := tx.query(ctx, insert); err != nil {
				return err
			}
		}
		rows, err = tx.query(ctx, statement{sql: "SELECT sealed FROM otpd_authority"})
		if err != nil || len(rows) == 0 {
			return err
		}
		var ok bool
		if sealed, ok = rows[0][0].(string); !ok {
			return fmt.Errorf("%w: otpd_authority has %v", database.ErrValue, rows[0])
		}
		return nil
	})
	return sealed, err
}
