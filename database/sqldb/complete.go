package sqldb

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

var _ database.Completer = (*Backend)(nil)

const (
	// fillRows is how many rows one transaction fills. Writes to these wait for it.
	fillRows = 1000
	// choreRounds is how often chores are tried. Rows that others had locked need another round, and so does a build that met another one.
	choreRounds = 5
	// chorePause is the time before a chore is tried again, and between two looks at another process's build.
	chorePause = 200 * time.Millisecond
)

// Complete implements database.Completer. It fills columns in short transactions, and on PostgreSQL creates and drops indexes
// concurrently. If another process is building an index, it waits for that.
func (b *Backend) Complete(ctx context.Context) error {
	if _, examined := b.engine.(undoing); examined {
		return nil
	}
	var failed error
	for round := 0; ; {
		chores, err := read(ctx, b, "complete the tables", func(tx transaction) ([]chore, error) { return b.openChores(ctx, tx) })
		if err != nil || len(chores) == 0 {
			return err
		}
		building, err := b.building(ctx)
		switch {
		case err != nil:
			return err
		case building:
		case round < choreRounds:
			if round, failed = round+1, b.doChores(ctx, chores); failed == nil && round == 1 {
				continue
			}
		case failed != nil:
			return fmt.Errorf("database: complete the tables: %w", failed)
		default:
			return fmt.Errorf("database: complete the tables: %w: %s", database.ErrLocked, chores[0].text(false))
		}
		select {
		case <-time.After(chorePause):
		case <-ctx.Done():
			return fmt.Errorf("database: complete the tables: %w: %w", database.ErrUnavailable, ctx.Err())
		}
	}
}

// openChores returns the chores for the schema record. It reads that itself: the caller's schema may be older, and lack an index.
func (b *Backend) openChores(ctx context.Context, tx transaction) ([]chore, error) {
	record, err := b.readSchema(ctx, tx)
	if err != nil || record.Version == 0 {
		return nil, err
	}
	s, err := do.ParseSchema(record.Text)
	if err != nil {
		return nil, fmt.Errorf("schema record %d: %w", record.Version, err)
	}
	have, err := b.readCatalog(ctx, tx)
	if err != nil {
		return nil, err
	}
	return b.chores(ctx, tx, s, have)
}

// building reports whether an index is being built. Until that ends, the index looks like what a failed build leaves.
func (b *Backend) building(ctx context.Context) (bool, error) {
	if !b.isPostgres() {
		return false, nil
	}
	rows, err := b.readRows(ctx, "complete the tables", "SELECT 1 FROM pg_stat_progress_create_index WHERE datname = current_database()")
	return len(rows) > 0, err
}

func (b *Backend) doChores(ctx context.Context, chores []chore) (err error) {
	server, concurrently := b.engine.(*postgres)
	for _, c := range chores {
		text := c.text(concurrently)
		switch {
		case c.fill != nil:
			err = b.fill(ctx, c)
		case concurrently:
			err = server.alone(ctx, text)
		default:
			err = b.change(ctx, func(tx transaction) error {
				_, err := tx.query(ctx, statement{sql: text})
				return err
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}

// fill goes through the table once, by id. It skips rows that are locked, so that it never waits for a batch that waits for it. The
// version of a row stays, because its object has had this value all along.
func (b *Backend) fill(ctx context.Context, c chore) error {
	skip := ""
	if b.isPostgres() {
		skip = " FOR NO KEY UPDATE SKIP LOCKED"
	}
	for after := b.d.id(do.ID{}); ; {
		var end []sqlRow
		err := b.change(ctx, func(tx transaction) (err error) {
			q := builder{d: b.d}
			some := "otpd_id > " + q.param(after)
			q.text("SELECT otpd_id FROM %s WHERE %s ORDER BY otpd_id LIMIT 1 OFFSET %d", c.table.name, some, fillRows-1)
			if end, err = tx.query(ctx, q.statement()); err != nil {
				return err
			}
			if len(end) > 0 {
				some += " AND otpd_id <= " + q.param(end[0][0])
			}
			_, err = tx.query(ctx, statement{args: q.args, sql: fmt.Sprintf(
				"UPDATE %[1]s SET %[2]s = %[3]s WHERE %[4]s AND otpd_id IN (SELECT otpd_id FROM %[1]s WHERE %[4]s AND %[2]s IS NULL%[5]s)",
				c.table.name, c.fill.name, c.literal, some, skip)})
			return err
		})
		if err != nil || len(end) == 0 {
			return err
		}
		after = end[0][0]
	}
}

// alone runs a statement outside of a transaction. It may take long, so it gets a connection that is not of the pool.
func (p *postgres) alone(ctx context.Context, text string) error {
	return p.useFresh(ctx, func(conn *pgx.Conn) (bool, error) {
		_, err := conn.Exec(ctx, text)
		return true, postgresError(err)
	})
}
