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
	ping := p.pool.Ping
	if fresh {
		ping = p.pingFresh
	}
	if err := ping(ctx); err != nil {
		return fmt.Errorf("database: ping: %w", postgresError(err))
	}
	return nil
}

func (p *postgres) pingFresh(ctx context.Context) error {
	conn, err := pgx.ConnectConfig(ctx, p.pool.Config().ConnConfig)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	return conn.Ping(ctx) // a pooler accepts connections without its server
}
