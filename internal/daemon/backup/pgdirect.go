package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/database/sqldb"
)

// ErrPooled says that an address leads to a pooler whose clients share sessions. PostgreSQL's programs need a session
// of their own, and would leave their settings to the game.
var ErrPooled = errors.New("the address leads to a pooler such as PgBouncer, which backups and restores cannot use: " +
	"set db_direct to a URL that leads directly to the database")

// connect connects as the game does. Its queries prepare no statement, so they also work through a pooler.
func connect(ctx context.Context, address string) (*pgx.Conn, error) {
	config, err := sqldb.ConnConfig(address)
	if err != nil {
		return nil, err
	}

	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	config.RuntimeParams["application_name"] = "otpd backup" // or it could pass for a daemon
	return pgx.ConnectConfig(ctx, config)
}

// hangUp closes a connection, also after an interruption. Nothing was written.
func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx)
}

// CheckDirect returns ErrPooled unless each connection to an address has a session of its own.
func CheckDirect(ctx context.Context, address string) error {
	conn, err := connect(ctx, address)
	if err != nil {
		return err
	}
	defer hangUp(conn)

	return refusePooler(ctx, conn, address)
}

// refusePooler is CheckDirect with a connection to the address. Some hosts, such as Neon, have a proxy even in front of
// their direct address, so a proxy is refused only if it shares sessions. A pooler that takes its sessions in turn
// gives conn another one, and a pooler that prefers the last one gives a second client the session of conn.
func refusePooler(ctx context.Context, conn *pgx.Conn, address string) error {
	proxied, err := sqldb.IsProxied(ctx, conn)
	if err != nil || !proxied {
		return err
	}

	second, err := connect(ctx, address)
	if err != nil {
		return err
	}
	defer hangUp(second)

	const rounds = 8 // under load, a pooler's choices are as good as random
	var first uint32
	for range rounds {
		for _, asker := range []*pgx.Conn{conn, conn, second} {
			var pid uint32
			if err := asker.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid); err != nil {
				return err
			}

			first = cmp.Or(first, pid)
			if (pid == first) != (asker == conn) {
				return ErrPooled
			}
		}
	}
	return nil
}

// CheckSame returns an error unless the settings db and db_direct lead to the same database, or one is empty.
func CheckSame(ctx context.Context, db, direct string) error {
	if db == "" || direct == "" || direct == db {
		return nil
	}
	if strings.HasPrefix(db, "sqlite:") {
		return errors.New("db_direct is set, but db is not: set both, or neither")
	}

	same, err := SameDatabase(ctx, db, direct)
	if err != nil {
		return fmt.Errorf("compare db_direct with db: %w", err)
	}
	if !same {
		return errors.New("db_direct leads to another database than db: correct its host and its database's name")
	}
	return nil
}

// SameDatabase reports whether two URLs lead to one database, which is so if a lock through one keeps the other out.
// The id of a world could not tell that, since each copy has it, too.
func SameDatabase(ctx context.Context, one, other string) (bool, error) {
	key := rand.Int64()

	var free bool
	for _, address := range []string{other, one} {
		conn, err := connect(ctx, address)
		if err != nil {
			return false, err
		}
		defer hangUp(conn)

		tx, err := conn.Begin(ctx)
		if err != nil {
			return false, err
		}
		defer func() { _ = tx.Rollback(ctx) }() // so that a pooler can keep the session

		if err := tx.QueryRow(ctx, "SELECT pg_try_advisory_xact_lock($1)", key).Scan(&free); err != nil {
			return false, err
		}
	}
	return !free, nil
}
