package sqldb

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Ping is for otpd's own daemon, and may change with any release. It returns nil if the server answers, and waits for no lock. With fresh
// it opens a connection of its own, which tells a pool that is busy from a server that is out of reach.
func (ds *Daemons) Ping(ctx context.Context, fresh bool) error {
	use := ds.server().use
	if fresh {
		use = ds.server().useFresh
	}
	// Also on a fresh connection, since a pooler accepts those without its server.
	if err := use(ctx, func(conn *pgx.Conn) (bool, error) {
		began := time.Now()
		err := conn.Ping(ctx)
		if err == nil {
			ds.server().noteTrip(began)
		}
		return false, postgresError(err)
	}); err != nil {
		return fmt.Errorf("database: ping: %w", err)
	}
	return nil
}

// RoundTrip is for otpd's own daemon, and may change with any release. It returns how far away the server is: the fastest of the last three
// answers to a ping or a BEGIN, rounded down to 5 ms and at most 500 ms. It is 0 for SQLite.
func (b *Backend) RoundTrip() time.Duration {
	p, ok := b.engine.(*postgres)
	if !ok {
		return 0
	}
	fastest := time.Duration(min(p.trips[0].Load(), p.trips[1].Load(), p.trips[2].Load()))
	return min(fastest, 500*time.Millisecond).Truncate(5 * time.Millisecond)
}

// noteTrip takes the time of a statement that has just been answered, and waits for no lock and no disk.
func (p *postgres) noteTrip(began time.Time) {
	p.trips[p.tripCount.Add(1)%3].Store(int64(time.Since(began)))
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
