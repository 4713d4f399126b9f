package sqldb

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Ping is for otpd's own daemon, and may change with any release. It returns nil if the server answers, and waits for no lock. With fresh
// it opens a connection of its own, which tells a pool that is busy from a server that is out of reach.
func (ds *Daemons) Ping(ctx context.Context, fresh bool) error {
	p, ok := ds.b.engine.(*postgres)
	if !ok {
		return nil
	}
	use := p.use
	if fresh {
		use = p.useFresh
	}
	// Also on a fresh connection, since a pooler accepts those without its server.
	if err := use(ctx, func(conn *pgx.Conn) (bool, error) { return false, postgresError(conn.Ping(ctx)) }); err != nil {
		return fmt.Errorf("database: ping: %w", err)
	}
	return nil
}

// useFresh calls f with a connection outside of the pool, which is made as the pool makes its own.
func (p *postgres) useFresh(ctx context.Context, f func(*pgx.Conn) (bool, error)) error {
	config := p.pool.Config()
	if err := config.BeforeConnect(ctx, config.ConnConfig); err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return postgresError(err)
	}
	defer func() { _ = conn.Close(ctx) }()
	_, err = f(conn)
	return err
}
