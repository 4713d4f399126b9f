package sqldb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// lockSchema keeps others from changing tables until the transaction ends. It comes before all DDL, which then fails with
// database.ErrLocked rather than wait long for a table.
func (b *Backend) lockSchema(ctx context.Context, tx transaction) error {
	return execute(ctx, tx, b.d.lockSchema()...)
}

// Cluster implements database.Backend.
func (b *Backend) Cluster(ctx context.Context, want database.Cluster) (database.Cluster, error) {
	got := database.Cluster{}
	err := b.change(ctx, func(tx transaction) error {
		if err := b.awaitConversion(ctx, tx); err != nil { // a daemon begins here, and reads the schema next
			return err
		}
		q := builder{d: b.d}
		q.text("UPDATE otpd_meta SET cluster = %s, partitions = %s, created = %s WHERE cluster IS NULL RETURNING 1",
			q.param(b.d.id(want.ID)), q.param(int64(want.Partitions)), q.param(b.d.scalarParam(wholeMicros(want.Created.UTC()))))
		if _, err := tx.query(ctx, q.statement()); err != nil {
			return err
		}
		rows, err := tx.query(ctx, statement{sql: "SELECT cluster, partitions, created FROM otpd_meta"})
		if err != nil {
			return err
		}
		got, err = readCluster(rows)
		return err
	})
	if err != nil {
		return database.Cluster{}, fmt.Errorf("database: cluster record: %w", err)
	}
	return got, b.findAsides(ctx)
}

// ReadCluster reads the cluster record. made is false if there is none yet.
func (b *Backend) ReadCluster(ctx context.Context) (c database.Cluster, made bool, err error) {
	rows, err := b.readRows(ctx, "cluster record", "SELECT cluster, partitions, created FROM otpd_meta WHERE cluster IS NOT NULL")
	if len(rows) > 0 {
		c, err = readCluster(rows)
	}
	return c, len(rows) > 0 && err == nil, err
}

func readCluster(rows []sqlRow) (database.Cluster, error) {
	if len(rows) == 1 {
		id, okID := asUUID(rows[0][0])
		partitions, okPartitions := asInt(rows[0][1])
		created, okCreated := asTime(rows[0][2])
		if okID && okPartitions && okCreated && partitions > 0 && partitions <= math.MaxUint16 {
			return database.Cluster{ID: do.ID(id), Partitions: uint16(partitions), Created: created.UTC().Truncate(time.Microsecond)}, nil
		}
	}
	return database.Cluster{}, fmt.Errorf("%w: otpd_meta has %v", database.ErrValue, rows)
}

// Schema implements database.Backend.
func (b *Backend) Schema(ctx context.Context) (database.SchemaRecord, error) {
	return read(ctx, b, "schema record", func(tx transaction) (database.SchemaRecord, error) { return b.readSchema(ctx, tx) })
}

// marksKept is the last line of the text in otpd_schema, if the record keeps decl.Field.Tightened. In a stored
// record without this line, any limit may have been tightened.
const marksKept = "// tightened limits are marked\n"

func (b *Backend) readSchema(ctx context.Context, tx transaction) (database.SchemaRecord, error) {
	record, err := b.readRecord(ctx, tx)
	record.Text = bytes.TrimSuffix(record.Text, []byte(marksKept))
	return record, err
}

// readRecord reads the row of otpd_schema as it is.
func (b *Backend) readRecord(ctx context.Context, tx transaction) (database.SchemaRecord, error) {
	rows, err := tx.query(ctx, statement{sql: "SELECT version, text FROM otpd_schema"})
	if err != nil || len(rows) == 0 {
		return database.SchemaRecord{}, err
	}
	version, okVersion := asInt(rows[0][0])
	text, okText := rows[0][1].(string)
	if !okVersion || !okText || version < 1 {
		return database.SchemaRecord{}, fmt.Errorf("%w: otpd_schema has %v", database.ErrValue, rows)
	}
	return database.SchemaRecord{Version: uint64(version), Text: []byte(text)}, nil
}

// storedSchema returns the schema of the record, nil if there is none yet.
func (b *Backend) storedSchema(ctx context.Context, tx transaction) (*do.Schema, error) {
	record, err := b.readSchema(ctx, tx)
	if err != nil || record.Version == 0 {
		return nil, err
	}
	return parseRecord(record)
}

func parseRecord(record database.SchemaRecord) (*do.Schema, error) {
	s, err := do.ParseSchema(record.Text)
	if err != nil {
		return nil, fmt.Errorf("schema record %d: %w", record.Version, err)
	}
	return s, nil
}

// SetSchema implements database.Backend. The chores of large tables follow its transaction, so that a daemon can keep using them: see
// Complete. If these fail, the schema is stored nevertheless, and the error says so.
func (b *Backend) SetSchema(ctx context.Context, expect uint64, s *do.Schema) (uint64, error) {
	left, err := b.setSchema(ctx, expect, s)
	if err != nil {
		return 0, err
	}
	if left {
		err = b.Complete(ctx)
	}
	if err != nil { // not wrapped, because callers take the errors of this method to mean that nothing has changed
		return 0, fmt.Errorf("database: the schema is stored, but some queries are slow until another attempt succeeds: %v", err)
	}
	return expect + 1, nil
}

// BeginSchema implements database.Completer.
func (b *Backend) BeginSchema(ctx context.Context, expect uint64, s *do.Schema) (uint64, error) {
	if _, err := b.setSchema(ctx, expect, s); err != nil {
		return 0, err
	}
	return expect + 1, nil
}

// setSchema reports whether it has left chores.
func (b *Backend) setSchema(ctx context.Context, expect uint64, s *do.Schema) (left bool, err error) {
	err = b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		if err := b.upgrade(ctx, tx); err != nil {
			return err
		}
		record, err := b.readSchema(ctx, tx)
		if err != nil {
			return err
		}
		if record.Version != expect {
			return fmt.Errorf("%w: %d, expected %d", database.ErrSchemaVersion, record.Version, expect)
		}
		if err := b.checkRevived(ctx, tx, record, s); err != nil {
			return err
		}
		if err := b.checkRetired(ctx, tx, record, s); err != nil {
			return err
		}
		if left, err = b.migrateExcept(ctx, tx, s, b.holdsUp); err != nil {
			return err
		}
		return b.writeSchema(ctx, tx, record, s)
	})
	if err != nil {
		return false, fmt.Errorf("database: set schema: %w", err)
	}
	return left, nil
}

// writeSchema replaces the schema record, which goes into the history.
func (b *Backend) writeSchema(ctx context.Context, tx transaction, before database.SchemaRecord, s *do.Schema) error {
	if err := b.admit(ctx, tx, s); err != nil {
		return err
	}
	if before.Version > 0 {
		if err := b.remember(ctx, tx, before.Version, before.Text); err != nil {
			return err
		}
	}
	if t := b.trial.Load(); t != nil {
		stored, err := b.readRecord(ctx, tx)
		if err != nil {
			return err
		}
		t.replaces(stored)
	}
	return b.storeRecord(ctx, tx, before.Version+1, slices.Concat(s.Text(), []byte(marksKept)))
}

// storeRecord writes the row of otpd_schema.
func (b *Backend) storeRecord(ctx context.Context, tx transaction, version uint64, text []byte) error {
	q := builder{d: b.d}
	q.text("INSERT INTO otpd_schema (one, version, text, updated) VALUES (1, %s, %s, %s)", q.param(int64(version)), q.param(string(text)), b.d.now())
	q.text(" ON CONFLICT (one) DO UPDATE SET version = excluded.version, text = excluded.text, updated = excluded.updated")
	return execute(ctx, tx, q.statement())
}

// migrate runs the additive statements of the plan for s, unless there are destructive ones.
func (b *Backend) migrate(ctx context.Context, tx transaction, s *do.Schema) error {
	_, err := b.migrateExcept(ctx, tx, s, func(chore) bool { return false })
	return err
}

// migrateExcept is migrate without some chores. It reports whether there were such.
func (b *Backend) migrateExcept(ctx context.Context, tx transaction, s *do.Schema, later func(chore) bool) (left bool, err error) {
	plan, chores, err := b.planApart(ctx, tx, s)
	if err != nil {
		return false, err
	}
	for _, c := range chores {
		if later(c) {
			left = true
		} else {
			plan.Additive = append(plan.Additive, c.text(false))
		}
	}
	return left, b.carryOut(ctx, tx, s, plan)
}

// carryOut runs the plan for s.
func (b *Backend) carryOut(ctx context.Context, tx transaction, s *do.Schema, plan database.Plan) error {
	if len(plan.Destructive) > 0 {
		return destructiveError(plan.Destructive)
	}
	keyless, err := b.findKeyless(ctx, tx, s)
	if err != nil {
		return err
	}
	for _, text := range plan.Additive {
		_, err := tx.query(ctx, statement{sql: text})
		if _, ok := errors.AsType[*uniqueError](err); ok {
			return fmt.Errorf("%w: rows have the same value, so this fails: %s", database.ErrDestructive, text)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	for _, k := range keyless {
		if err := k.write(ctx, tx, b.d); err != nil {
			return err
		}
	}
	return nil
}

// The format is the version of otpd's own tables. A release refuses a higher one than it knows. From 6 on, the
// formats are levels: see level.go.
const firstFormat = 3 // 4 has the same tables, and says that a cluster has used them

// The statements that make otpd's own tables. {id} is the type of a DoID, {time} of a time, {bool} of a bool. A conversion only
// creates tables: ALTER TABLE would wait for a running backup.
var (
	format3 = []string{
		`CREATE TABLE otpd_meta (one integer PRIMARY KEY CHECK (one = 1), format integer NOT NULL, cluster {id}, partitions integer, created {time})`,
		`CREATE TABLE otpd_schema (one integer PRIMARY KEY CHECK (one = 1), version bigint NOT NULL, text text NOT NULL, updated {time} NOT NULL)`,
		`CREATE TABLE otpd_partition (partition integer PRIMARY KEY, epoch bigint NOT NULL)`,
		`CREATE TABLE otpd_object (otpd_id {id} PRIMARY KEY NOT NULL, class text NOT NULL)`,
		`CREATE TABLE otpd_outcome (tx {id} PRIMARY KEY NOT NULL, committed {bool} NOT NULL, decided {time} NOT NULL)`,
		`CREATE INDEX otpd_outcome_decided ON otpd_outcome (decided)`, // without it, deleting old outcomes reads the whole table
		`INSERT INTO otpd_meta (one, format) VALUES (1, 3)`,
	}
	format5 = []string{
		`CREATE TABLE otpd_transaction (previous bigint PRIMARY KEY, number bigint NOT NULL)`,
		`UPDATE otpd_meta SET format = 5`,
	}
	// format5Cluster are the tables of a cluster, which needs PostgreSQL. An older database may have the first two.
	format5Cluster = []string{daemonTable, authorityTable, clusterTable, clusterRow, shardTable, savedTable}
	// format6 keeps out the daemons that would skip the newer words of a schema, and has a place for what migrations set aside.
	format6 = []string{
		asideTable,
		`UPDATE otpd_meta SET format = 6`,
	}
)

// checkFormat checks the format of the database, makes the tables in an empty one, and converts an older one unless it is to stay
// as it is.
func (b *Backend) checkFormat(ctx context.Context, asIs bool) error {
	got := 0
	err := b.engine.transact(ctx, reading, func(tx transaction) (err error) {
		got, err = b.readFormat(ctx, tx)
		return err
	})
	if err != nil || b.speaks(got) || got != 0 && asIs {
		return err
	}
	return b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		return b.upgrade(ctx, tx)
	})
}

// speaks reports whether a format is one of the levels of this release, which need no conversion.
func (b *Backend) speaks(format int) bool { return b.levels.Has(wire.Level(format)) }

// upgrade gives the database a format that this release speaks, unless it has one. The caller has called lockSchema.
func (b *Backend) upgrade(ctx context.Context, tx transaction) error {
	got, err := b.readFormat(ctx, tx)
	switch {
	case err != nil || b.speaks(got):
		return err
	case got == 0:
		return b.makeTables(ctx, tx, 0, b.levels.Newest)
	}

	err = b.convert(ctx, tx, got)
	if errors.Is(err, database.ErrDenied) && !errors.Is(err, database.ErrReadOnly) {
		err = fmt.Errorf("run otpd migrate up as the owner of the tables: %w", err)
	}
	if err != nil {
		return fmt.Errorf("convert from format %d to %d: %w", got, b.levels.Oldest, err)
	}
	return nil
}

// Convert gives a database that was opened by OpenAsIs a format that this release speaks. SetSchema and Migrate do
// that themselves, in their own transaction, so that the format stays as it is if they are refused.
func (b *Backend) Convert(ctx context.Context) error {
	return during("open", b.checkFormat(ctx, false))
}

// makeTables runs the statements that lead from a format to a level. An empty database has the format 0.
func (b *Backend) makeTables(ctx context.Context, tx transaction, from int, to wire.Level) error {
	var all []string
	if from < 3 {
		all = append(all, format3...)
	}
	if from < 5 {
		all = append(all, format5...)
	}
	if from < 5 && b.isPostgres() {
		all = append(all, format5Cluster...)
	}
	if from < 6 {
		all = append(all, format6...)
	}
	for level := wire.Level(from + 1); level <= to; level++ {
		all = append(all, b.levels.tables[level]...)
	}
	return b.define(ctx, tx, append(all, fmt.Sprint("UPDATE otpd_meta SET format = ", to)))
}

// ownTypes fills in the types in the statements that make otpd's own tables.
func (b *Backend) ownTypes() *strings.Replacer {
	return strings.NewReplacer("{id}", b.d.idDecl(), "{time}", b.d.timeDecl(), "{bool}", b.d.boolDecl())
}

// define runs statements that make otpd's own tables.
func (b *Backend) define(ctx context.Context, tx transaction, all []string) error {
	types := b.ownTypes()
	for _, text := range all {
		if _, err := tx.query(ctx, statement{sql: types.Replace(text)}); err != nil {
			return err
		}
	}
	return nil
}

func (b *Backend) isPostgres() bool {
	_, ok := b.d.(postgresDialect)
	return ok
}

// ErrOlderDaemons says that the database was not converted, because a cluster of an older release is using it.
var ErrOlderDaemons = errors.New("daemons of an older release are running")

// grantsText is a query for the statements that give the tables made in this transaction the privileges of otpd_partition.
const grantsText = `SELECT format('GRANT %s ON %s TO %s', a.privilege_type, made.oid::regclass, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
	FROM pg_class made, pg_class model, aclexplode(coalesce(model.relacl, acldefault('r', model.relowner))) a
	WHERE model.oid = 'otpd_partition'::regclass AND made.relnamespace = model.relnamespace AND made.relkind = 'r'
		AND age(made.xmin) = 0 AND a.grantee <> made.relowner`

// convert brings the tables of an older format to the oldest level.
func (b *Backend) convert(ctx context.Context, tx transaction, from int) error {
	older, err := b.living(ctx, tx)
	if err != nil {
		return err
	}
	if len(older) > 0 {
		return fmt.Errorf("%w %v: stop all of them first; one that was killed counts for %v", ErrOlderDaemons, older, alive)
	}
	return b.addTables(ctx, tx, from, b.levels.Oldest)
}

// addTables is makeTables for a database that is in use. The roles that could use the old tables can use the new ones.
func (b *Backend) addTables(ctx context.Context, tx transaction, from int, to wire.Level) error {
	if err := b.makeTables(ctx, tx, from, to); err != nil || !b.isPostgres() {
		return err
	}
	rows, err := tx.query(ctx, statement{sql: grantsText})
	if err != nil {
		return err
	}
	for _, row := range rows {
		if _, err := tx.query(ctx, statement{sql: fmt.Sprint(row[0])}); err != nil {
			return err
		}
	}
	return nil
}

// readFormat returns the format of otpd's tables, 0 if there are none, and refuses those of a newer release.
func (b *Backend) readFormat(ctx context.Context, tx transaction) (int, error) {
	rows, err := tx.query(ctx, statement{sql: b.d.metaExists()})
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	rows, err = tx.query(ctx, statement{sql: "SELECT format FROM otpd_meta"})
	if err != nil {
		return 0, err
	}
	if len(rows) != 1 {
		return 0, fmt.Errorf("%w: otpd_meta has %d rows", database.ErrSchema, len(rows))
	}
	got, ok := asInt(rows[0][0])
	if !ok || got < firstFormat {
		return 0, fmt.Errorf("%w: otpd_meta has the format %v", database.ErrSchema, rows[0][0])
	}
	if newest := b.levels.Newest; wire.Level(got) > newest {
		return 0, fmt.Errorf("%w: %d, and this release knows up to %d: use a newer otpd",
			database.ErrNewer, got, newest)
	}
	return int(got), nil
}
