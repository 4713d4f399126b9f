package sqldb

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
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

// Complete implements database.Completer. It fills columns in short transactions, and on PostgreSQL drops indexes
// and creates those of large tables concurrently. If another process is building an index, it waits for that.
func (b *Backend) Complete(ctx context.Context) error {
	if _, examined := b.engine.(undoing); examined {
		return nil
	}
	if err := b.awaitTrial(ctx); err != nil {
		return err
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
		if !sleep.For(ctx, chorePause) {
			return fmt.Errorf("database: complete the tables: %w: %w", database.ErrUnavailable, ctx.Err())
		}
	}
}

// openChores returns the chores for the schema record. It reads that itself: the caller's schema may be older, and lack an index.
func (b *Backend) openChores(ctx context.Context, tx transaction) ([]chore, error) {
	s, err := b.storedSchema(ctx, tx)
	if s == nil {
		return nil, err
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
	server, isPostgres := b.engine.(*postgres)
	for _, c := range chores {
		concurrently := isPostgres && (c.large || c.create == nil) // a plain DROP INDEX would wait for a backup
		text := c.text(concurrently)
		switch {
		case c.fill != nil:
			err = b.fill(ctx, c)
		case concurrently:
			err = server.alone(ctx, text)
		default:
			// setSchema also creates a small table's missing index. The lock keeps the index from appearing
			// between its plan and its CREATE INDEX.
			err = b.change(ctx, func(tx transaction) error {
				return execute(ctx, tx, append(b.d.lockSchema(), statement{sql: text})...)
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

// alone runs a statement outside of a transaction, and without the server's timeouts. It may take long, so it
// gets a connection that is not of the pool.
func (p *postgres) alone(ctx context.Context, text string) error {
	return p.useFresh(ctx, func(conn *pgx.Conn) (bool, error) {
		return true, postgresError(execUnlimited(ctx, conn.PgConn(), text))
	})
}

// execUnlimited lifts the session's timeouts, runs a statement, and restores them, also after an error.
// Each is a transaction of its own, as CREATE INDEX CONCURRENTLY demands. All three are sent at once, because a pooler
// keeps its connection to the server for a client only while that has requests open.
func execUnlimited(ctx context.Context, conn *pgconn.PgConn, text string) error {
	lift, restore := undoDumpInSession+";", ""
	for _, name := range append(durationLimits(conn), "lock_timeout") {
		lift += "SET " + name + " = 0;"
		restore += "RESET " + name + ";"
	}

	steps := []string{lift, text, restore}
	for _, step := range steps {
		conn.Frontend().SendQuery(&pgproto3.Query{String: step})
	}
	if err := conn.Frontend().Flush(); err != nil {
		return err
	}

	var failed error
	for left := len(steps); left > 0; {
		message, err := conn.ReceiveMessage(ctx)
		if err != nil {
			cancelStatement(ctx, conn)
			return cmp.Or(failed, err)
		}

		switch message := message.(type) {
		case *pgproto3.ErrorResponse:
			failed = cmp.Or[error](failed, pgconn.ErrorResponseToPgError(message))
		case *pgproto3.ReadyForQuery:
			left--
		}
	}
	return failed
}

// cancelStatement asks the server to end a statement that nobody waits for any more, because it holds locks.
func cancelStatement(ctx context.Context, conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_ = conn.CancelRequest(ctx) // otherwise it runs to its end
}

// Queries see database.Implied where a row has NULL. An index cannot, so that value is written to the rows: see chore. Until all rows have it,
// and for unique fields, a query reads the table through an expression. That is slow, so it first asks the index whether there is such a row.

// filled reports whether the implied value is written to the rows that have none.
func (c *column) filled() bool {
	return database.Implied(c.field) != nil && !c.field.Keywords.Has(fields.Unique)
}

// lacks reports whether a row has no value in a column. The order makes PostgreSQL use the index even if its statistics are from the
// time when most rows had none.
func (t *table) lacks(ctx context.Context, tx transaction, col *column) (bool, error) {
	rows, err := tx.query(ctx, statement{sql: t.firstLacking(col)})
	return len(rows) > 0, err
}

func (t *table) firstLacking(col *column) string {
	return fmt.Sprintf("SELECT 1 FROM %[1]s WHERE %[2]s IS NULL AND %[3]s IS NULL ORDER BY %[2]s LIMIT 1",
		t.name, col.equal, col.name)
}

// lacking returns those of some columns in which a row has no value. It takes one exchange.
func (t *table) lacking(ctx context.Context, tx transaction, d dialect, cols []*column) (found []*column, _ error) {
	probes := make([]string, len(cols))
	for i, col := range cols {
		probes[i] = "(" + t.firstLacking(col) + ")"
	}

	rows, err := askAmid(ctx, tx, d.followingIndexes(statement{sql: "SELECT " + strings.Join(probes, ", ")}))
	if err != nil {
		return nil, err
	}

	for i, v := range rows[0] {
		if v != nil {
			found = append(found, cols[i])
		}
	}
	return found, nil
}

// search compiles a find, list, select, count or rank.
func (j *job) search(d dialect, t *table) error {
	if err := j.query(d, t); err != nil {
		return err
	}
	doubtful := t.implying(j.op)
	if len(doubtful) == 0 {
		return nil
	}
	plain := *j
	j.statements, j.finish = nil, nil
	j.script = func(ctx context.Context, tx transaction) error {
		lacking, err := t.lacking(ctx, tx, d, doubtful)
		if err != nil {
			return err
		}
		if len(lacking) == 0 {
			return plain.runOnce(ctx, tx)
		}
		view, args, err := t.withImplied(d, lacking)
		if err != nil {
			return err
		}
		slow := &job{op: j.op, result: j.result}
		if err := slow.query(d, view, args...); err != nil {
			return err
		}
		return slow.runOnce(ctx, tx)
	}
	return nil
}

// implying returns the columns of a checked query whose implied value meets all its conditions on them.
func (t *table) implying(op *database.Op) (cols []*column) {
	where := conditionsOf(op)
	add := func(n fields.Number) {
		col := t.byNum[n]
		implied := database.Implied(col.field)
		if implied == nil || slices.Contains(cols, col) {
			return
		}
		implied, _ = database.Normal(col.field, implied) // a schema has only valid defaults
		if !slices.ContainsFunc(where, func(c database.Condition) bool { return c.Field == n && !c.Holds(col.field, implied) }) {
			cols = append(cols, col)
		}
	}
	for _, c := range where {
		add(c.Field)
	}
	if op.Order != nil && op.Kind != database.OpCount {
		if add(op.Order.Field); op.Order.Then != nil {
			add(op.Order.Then.Field)
		}
	}
	return cols
}

// withImplied returns a view of the table that has the implied values of some columns in place of NULL, and no
// indexes over these. Its name is a subquery, with args as the first parameters.
func (t *table) withImplied(d dialect, cols []*column) (view *table, args []any, err error) {
	view = &table{class: t.class, columns: slices.Clone(t.columns), byNum: map[fields.Number]*column{}}
	b := builder{d: d}
	var list strings.Builder
	for i := range view.columns {
		col := &view.columns[i]
		if view.byNum[col.field.Number] = col; !slices.Contains(cols, &t.columns[i]) {
			continue
		}
		value, err := b.value(col, database.Implied(col.field))
		if err != nil {
			return nil, nil, err
		}
		key, err := b.sought(col, database.Implied(col.field))
		if err != nil {
			return nil, nil, err
		}
		fmt.Fprintf(&list, ", coalesce(%[1]s, %[2]s) AS otpd_implied%[5]d, CASE WHEN %[1]s IS NULL THEN %[3]s ELSE %[4]s END AS otpd_implied_key%[5]d",
			col.name, value, key, col.key, i)
		col.name, col.key = fmt.Sprint("otpd_implied", i), fmt.Sprint("otpd_implied_key", i)
		col.equal = col.key
	}

	for _, ix := range t.indexes {
		if slices.Contains(cols, ix.column) || slices.Contains(cols, ix.second) || t.hasSpellings(ix) {
			continue
		}

		ix.name = "" // a subquery cannot be told which index to use
		ix.column = view.byNum[ix.column.field.Number]
		if ix.second != nil {
			ix.second = view.byNum[ix.second.field.Number]
		}
		view.indexes = append(view.indexes, ix)
	}

	view.name = fmt.Sprintf("(SELECT *%s FROM %s) AS otpd_rows", &list, t.name)
	return view, b.args, nil
}

// A nocase field has a second column with database.Key of its value, and a unique index on that. The databases cannot compute it: SQLite
// knows only the case of ASCII, and what PostgreSQL knows depends on its release and locale.

func (c *column) nocase() bool { return c.field.Keywords.Has(fields.NoCase) }

// keyName returns the name of the column with the keys of a nocase field, without quotes.
func keyName(field string) string { return shortName("otpd_nocase_"+field, field, false) }

// keyIndexName returns the name of the index of that column.
func keyIndexName(class, field string) string { return nameFor("otpd_nocase_", class, field) }

// lookIndexName is keyIndexName for a nolookalike field. The name of the index is what tells which kind of keys the column has.
func lookIndexName(class, field string) string { return nameFor("otpd_look_", class, field) }

// keyIndex returns the name of the index of the column's keys.
func (c *column) keyIndex(class string) string {
	if c.field.Keywords.Has(fields.NoLookalike) {
		return lookIndexName(class, c.field.Name)
	}
	return keyIndexName(class, c.field.Name)
}

// declareKey returns the name and type of that column. It is ordered by bytes in both databases.
func declareKey(d dialect, col *column) string {
	if _, ok := d.(postgresDialect); ok {
		return col.key + ` text COLLATE "C"`
	}
	return col.key + " TEXT"
}

// assigned adds an encoded value for a column as parameters, and returns the columns that it sets with their placeholders.
func (b *builder) assigned(col *column, encoded []byte) (names, values []string, err error) {
	value, err := b.value(col, encoded)
	if err != nil || !col.nocase() {
		return []string{col.name}, []string{value}, err
	}
	key, err := b.sought(col, encoded)
	return []string{col.name, col.key}, []string{value, key}, err
}

// keyless is a nocase field whose keys have to be written.
type keyless struct {
	table    *table
	column   *column
	values   []database.Spelling
	complete bool // it has turned out to have all keys
}

// findKeyless reads the values of the fields that become nocase, and of those in which another program has left rows without a key. It
// refuses duplicates.
func (b *Backend) findKeyless(ctx context.Context, tx transaction, s *do.Schema) (list []keyless, err error) {
	for _, class := range s.Classes() {
		if t := b.tables.of(class); t != nil {
			for i := range t.columns {
				if col := &t.columns[i]; col.nocase() {
					list = append(list, keyless{table: t, column: col})
				}
			}
		}
	}
	if len(list) == 0 {
		return nil, nil
	}
	have, err := b.readCatalog(ctx, tx)
	for i := 0; i < len(list) && err == nil; i++ {
		err = list[i].read(ctx, tx, have)
	}
	return slices.DeleteFunc(list, func(k keyless) bool { return k.complete }), err
}

func (k *keyless) read(ctx context.Context, tx transaction, have *catalog) error {
	t, col := k.table, k.column
	class, field := t.class.Name(), col.field.Name
	if have.columns[class][field] == "" {
		return nil
	}
	values := fmt.Sprintf("SELECT otpd_id, %[1]s FROM %[2]s WHERE %[1]s IS NOT NULL", col.name, t.name)
	if have.indexes[col.keyIndex(class)] {
		rows, err := tx.query(ctx, statement{sql: values + " AND " + col.key + " IS NULL LIMIT 1"})
		if k.complete = len(rows) == 0; err != nil || k.complete {
			return err
		}
	}
	rows, err := tx.query(ctx, statement{sql: values + " ORDER BY otpd_id"})
	if err != nil {
		return err
	}
	for _, row := range rows {
		id, err := row.id()
		text, ok := row[1].(string)
		if err != nil || !ok {
			return fmt.Errorf("%w: %s has %v", database.ErrValue, col.field, row)
		}
		k.values = append(k.values, database.Spelling{ID: id, Text: text})
	}
	return database.CheckSpellings(col.field, k.values)
}

// write writes the keys, once their column exists. Old ones go first: they may be from a time when the field was nocase before.
func (k *keyless) write(ctx context.Context, tx transaction, d dialect) error {
	t, col := k.table, k.column
	_, err := tx.query(ctx, statement{sql: fmt.Sprintf("UPDATE %[1]s SET %[2]s = NULL WHERE %[2]s IS NOT NULL", t.name, col.key)})
	for some := range slices.Chunk(k.values, wire.ChunkRows) {
		if err != nil {
			break
		}
		statements := make([]statement, len(some))
		for i, v := range some {
			q := builder{d: d}
			q.text("UPDATE %s SET %s = "+col.write+" WHERE otpd_id = %s", t.name, col.key, q.param(database.Key(col.field, v.Text)), q.param(d.id(v.ID)))
			statements[i] = q.statement()
		}
		_, err = exchange(ctx, tx, statements)
	}
	if err != nil {
		return fmt.Errorf("write the keys of %s: %w", col.field, err)
	}
	return nil
}
