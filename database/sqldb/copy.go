package sqldb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The errors of Copy.
var (
	ErrNoWorld  = errors.New("it has no tables of otpd")
	ErrInUse    = errors.New("it is in use")
	ErrNotEmpty = errors.New("it is not empty")
	ErrDiffers  = errors.New("the copy differs from the source")
)

// Copied is the result of Copy.
type Copied struct {
	Tables []CopiedTable `json:"tables"`
	Rows   int64         `json:"rows"` // of all tables
	// Omitted describes what only the source has: tables and columns that are not in the schema, and the memory of a stopped cluster.
	Omitted []string `json:"omitted"`
}

// CopiedTable is a table that Copy has copied and compared.
type CopiedTable struct {
	Name string `json:"name"`
	Rows int64  `json:"rows"`
}

// CopyProgress says how far Copy is. Done begins again at 0 for the comparison.
type CopyProgress struct {
	Comparing   bool
	Table       string
	Done, Total int64 // rows of all tables
}

// progressEvery is the number of rows between two reports of progress.
const progressEvery = 1000

// Copy copies a world from one database into an empty one, and compares the two row by row. The addresses are those of Open, of the
// same kind or not. It calls progress, unless that is nil, every 1,000 rows. It holds one row at a time in memory.
//
// The target is written in one transaction, which is committed after the comparison: after an error or a crash it has no tables. The
// source is only read. The copy has the world's id and epochs, so the world file of a single daemon fits it. It has none of the
// tables by which the daemons of a cluster find and trust each other.
//
// A PostgreSQL source to which a daemon is connected is refused with ErrInUse. The caller keeps daemons away from an SQLite source.
// The comparison reads a new snapshot of the source, so a write to it during the copy is ErrDiffers.
func Copy(ctx context.Context, from, to string, progress func(CopyProgress)) (copied Copied, err error) {
	c := &copier{progress: progress}
	if c.from, err = openFor(ctx, from, bare); err != nil {
		return Copied{}, fmt.Errorf("source: %w", err)
	}
	defer func() { err = errors.Join(err, c.from.Close()) }()
	if err := c.from.awaitUnused(ctx); err != nil {
		return Copied{}, fmt.Errorf("source: %w", err)
	}
	if c.to, err = openFor(ctx, to, bare); err != nil {
		return Copied{}, fmt.Errorf("target: %w", err)
	}
	defer func() { err = errors.Join(err, c.to.Close()) }()
	err = c.to.once(ctx, changing, "target", func(target transaction) error {
		err := c.from.once(ctx, reading, "source", func(source transaction) error { return c.fill(ctx, source, target) })
		if err != nil {
			return err
		}
		return c.from.once(ctx, reading, "source", func(source transaction) error { return c.compare(ctx, source, target) })
	})
	if err != nil {
		return Copied{}, err
	}
	return c.result, nil
}

// once runs f in a transaction without time limits, which is not repeated. The errors of f are returned as they are, and those of the
// transaction itself with the name of the database.
func (b *Backend) once(ctx context.Context, mode mode, name string, f func(tx transaction) error) error {
	var failed error
	ran := false
	err := b.engine.transact(ctx, mode, func(tx transaction) error {
		if ran {
			return errors.New("the database has given up the transaction")
		}
		if ran = true; b.isPostgres() {
			const unlimited = "SELECT set_config('idle_in_transaction_session_timeout', '0', true), set_config('statement_timeout', '0', true)"
			if _, err := tx.query(ctx, statement{sql: unlimited}); err != nil {
				return err
			}
		}
		if failed = f(tx); failed != nil {
			return errUndone
		}
		return nil
	})
	if failed != nil || err == nil {
		return failed
	}
	return fmt.Errorf("%s: %w", name, err)
}

// copySuffix ends the application_name of a copy's connections, so that it can tell them from those of daemons.
const copySuffix = " db copy"

// daemonConnections counts the connections of daemons to this database. A single daemon has no row that says it lives.
const daemonConnections = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
	AND (application_name = 'otpd' OR application_name || '` + copySuffix + `' = current_setting('application_name'))`

// awaitUnused returns an error unless the database has a world on which no daemon runs. The connections of one that has just ended
// are listed for a moment longer.
func (b *Backend) awaitUnused(ctx context.Context) error {
	const pause, tries = 50 * time.Millisecond, 20
	for try := 1; ; try++ {
		err := b.engine.transact(ctx, reading, func(tx transaction) error { return b.unused(ctx, tx) })
		if !errors.Is(err, ErrInUse) || try == tries {
			return err
		}
		time.Sleep(pause) // the next transaction notices the end of ctx
	}
}

func (b *Backend) unused(ctx context.Context, tx transaction) error {
	switch got, err := b.readFormat(ctx, tx); {
	case err == nil && got == 0:
		return ErrNoWorld
	case err != nil || !b.isPostgres():
		return err
	}
	living, err := b.living(ctx, tx)
	if err != nil {
		return err
	}
	if len(living) > 0 {
		return fmt.Errorf("%w by the daemons %v: stop them first; one that was killed counts for %v", ErrInUse, living, alive)
	}
	n, err := countOf(ctx, tx, daemonConnections)
	if err == nil && n > 0 {
		err = fmt.Errorf("%w: a daemon is connected to it: stop the daemon first", ErrInUse)
	}
	return err
}

func countOf(ctx context.Context, tx transaction, text string) (int64, error) {
	rows, err := tx.query(ctx, statement{sql: text})
	if err != nil {
		return 0, err
	}
	n, _ := asInt(rows[0][0])
	return n, nil
}

// Each of otpd's own tables is in one of these lists. Copy refuses a source with any other, because it is of a newer release.
var (
	// worldTables are copied.
	worldTables = map[string]worldTable{
		"otpd_meta":      {key: "one"},
		"otpd_schema":    {key: "one"},
		"otpd_partition": {key: "partition"},
		"otpd_object":    {key: "otpd_id"},
		"otpd_outcome":   {key: "tx"},
		"otpd_operator":  {key: "name"},
		"otpd_login":     {key: "token"},
		"otpd_audit":     {"id", adminTables}, // which makes all three
		jumpName:         {"id", jumpTable},
		ledgerName:       {"id", ledgerTable},
		restrictionName:  {"id", []string{restrictionTable}},
		recordName:       {"id", recordTable},
		asideName:        {key: "n"},
		historyName:      {"fingerprint", []string{historyTable}},
	}
	// serverTables describe the daemons and the server of one database. With their rows a copy would pass for the original.
	serverTables = []string{"otpd_transaction", "otpd_daemon", "otpd_authority", "otpd_cluster", "otpd_shard", "otpd_saved"}
)

// worldTable is one of otpd's own tables that belongs to the world.
type worldTable struct {
	key        string   // the column of its primary key
	statements []string // for define, if it is made on first use
}

// copier is a Copy at work.
type copier struct {
	from, to *Backend
	progress func(CopyProgress)

	level  wire.Level // of the copy: that of the source, or the oldest if the source has an older format
	tables []copyTable
	at     CopyProgress
	result Copied
}

// fill makes the tables of the target, and copies the rows.
func (c *copier) fill(ctx context.Context, source, target transaction) error {
	format, err := c.from.readFormat(ctx, source)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	c.level = max(wire.Level(format), c.to.levels.Oldest)

	var schema *do.Schema
	have, err := c.from.readCatalog(ctx, source)
	if err == nil {
		schema, err = c.from.storedSchema(ctx, source)
	}
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	made, err := c.prepare(ctx, target, have, schema)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if err := c.plan(ctx, source, have, made, schema); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	for i := range c.tables {
		if err := c.copyRows(ctx, source, target, &c.tables[i]); err != nil {
			return fmt.Errorf("copy table %s: %w", c.tables[i].name, err)
		}
	}
	return nil
}

// prepare makes empty tables with their indexes, and returns them.
func (c *copier) prepare(ctx context.Context, target transaction, have *catalog, schema *do.Schema) (*catalog, error) {
	if err := c.to.lockSchema(ctx, target); err != nil { // a daemon that starts meanwhile waits for it
		return nil, err
	}
	before, err := c.to.readCatalog(ctx, target)
	if err != nil {
		return nil, err
	}
	if names := slices.Sorted(maps.Keys(before.columns)); len(names) > 0 {
		if len(names) > 3 {
			names = append(names[:3], "...")
		}
		return nil, fmt.Errorf("%w: it has the tables %s; copy into a new database", ErrNotEmpty, strings.Join(names, ", "))
	}
	if err := c.to.makeTables(ctx, target, 0, c.level); err != nil {
		return nil, err
	}
	more := []string{"DELETE FROM otpd_meta"} // its row is copied
	for name, t := range worldTables {
		if have.columns[name] != nil {
			more = append(more, t.statements...)
		}
	}
	if err = c.to.define(ctx, target, more); err == nil && schema != nil {
		err = c.to.migrate(ctx, target, schema)
	}
	if err != nil {
		return nil, err
	}
	return c.to.readCatalog(ctx, target)
}

// plan decides what is copied, and counts the rows.
func (c *copier) plan(ctx context.Context, source transaction, have, made *catalog, schema *do.Schema) error {
	c.result.Omitted = []string{}
	omit := func(format string, a ...any) { c.result.Omitted = append(c.result.Omitted, fmt.Sprintf(format, a...)) }
	for _, name := range slices.Sorted(maps.Keys(have.columns)) {
		switch {
		case slices.Contains(serverTables, name), strings.HasPrefix(name, "sqlite_"):
		case made.columns[name] == nil && strings.HasPrefix(name, "otpd_"):
			return fmt.Errorf("this release does not know the table %s: use the release that made it", name)
		case made.columns[name] == nil:
			omit("table %s, which is not in the schema", name)
		default:
			for _, column := range slices.Sorted(maps.Keys(have.columns[name])) {
				if _, ok := made.columns[name][column]; !ok {
					omit("column %s.%s, which is not in the schema", name, column)
				}
			}
		}
	}
	if have.columns["otpd_saved"] != nil {
		n, err := countOf(ctx, source, "SELECT count(*) FROM otpd_saved")
		if err != nil {
			return err
		}
		if n > 0 {
			omit("the objects that the cluster had in memory when it stopped")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(made.columns)) {
		if slices.Contains(serverTables, name) || name == asideName && have.columns[name] == nil { // an older format lacks it
			continue
		}
		n, err := countOf(ctx, source, "SELECT count(*) FROM "+quote(name))
		if err != nil {
			return fmt.Errorf("table %s: %w", name, err)
		}
		c.tables = append(c.tables, c.newTable(name, have, made, schema))
		c.result.Tables = append(c.result.Tables, CopiedTable{name, n})
		c.result.Rows += n
	}
	c.at.Total = c.result.Rows
	return nil
}

// advance counts a row.
func (c *copier) advance(ctx context.Context, t *copyTable) error {
	if c.at.Done++; c.at.Done%progressEvery != 0 {
		return nil
	}
	if c.at.Table = t.name; c.progress != nil {
		c.progress(c.at)
	}
	return ctx.Err()
}
