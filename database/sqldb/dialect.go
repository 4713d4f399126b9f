package sqldb

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// dialect is how the two databases differ in the text of statements and the form of parameters.
type dialect interface {
	steering

	// placeholder returns the n-th parameter, from 1.
	placeholder(n int) string
	// shapeColumn sets decl, read, write and json.
	shapeColumn(c *column)
	// scalarParam converts a result of scalar to a parameter for the driver.
	scalarParam(v any) any
	// id returns a DoID as a parameter.
	id(id do.ID) any
	// bulk returns the table otpd_new with the first n of some writes that have the same fields. Its columns are the id, the expected
	// version, and the values of columns, which are the first of these fields.
	bulk(writes []*job, columns []*column) (from statement, n int)
	// lockRow ends the select of a row that the transaction is about to change.
	lockRow() string
	// fence returns the statement with which a batch keeps the epochs of its partitions from being raised, before it reads them.
	// If exclusive is true, it is the statement with which RaiseEpoch waits for such batches. It is empty if there is only one
	// writer at a time.
	fence(partitions []do.Partition, exclusive bool) []statement
	// now is the present time in the form of the time columns.
	now() string
	// ago is the time some hours ago.
	ago(hours int) string
	// later is the later of two times.
	later(a, b string) string
	// The types of the columns otpd_id, and otpd_created and otpd_updated.
	idDecl() string
	timeDecl() string
	// boolDecl is the type of a bool.
	boolDecl() string
	// byBytes follows a text that is to be compared by its bytes. It is empty if all texts are.
	byBytes() string
	// literal is the function that writes a value as SQL.
	literal() string

	// metaExists is a query with a row if otpd_meta exists.
	metaExists() string
	// lockSchema and lockEpochs are statements that admit one transaction at a time. They are empty if there is only one writer
	// at a time. lockSchema also limits how long the statements after it wait for a lock.
	lockSchema() []statement
	lockEpochs() []statement
	// listColumns is a query for table, column and type of all columns, listIndexes one for all indexes: the name, the
	// table, the columns with commas between them, and a value that is NULL unless the index can be used.
	listColumns() string
	listIndexes() string
	// alterType returns the statements with which a person changes the type of a column from have to the declared one.
	alterType(t *table, c *column, have string) []string
}

type postgresDialect struct{}

func (postgresDialect) placeholder(n int) string { return fmt.Sprintf("$%d", n) }
func (postgresDialect) lockRow() string          { return " FOR UPDATE" }
func (postgresDialect) now() string              { return "clock_timestamp()" }
func (postgresDialect) boolDecl() string         { return "boolean" }
func (postgresDialect) byBytes() string          { return ` COLLATE "C"` }
func (postgresDialect) literal() string          { return "quote_literal" }
func (postgresDialect) idDecl() string           { return "uuid" }
func (postgresDialect) timeDecl() string         { return "timestamp with time zone" }
func (postgresDialect) id(id do.ID) any          { return [16]byte(id) }

func (postgresDialect) later(a, b string) string { return "greatest(" + a + ", " + b + ")" }

func (postgresDialect) ago(hours int) string {
	// Not clock_timestamp: PostgreSQL does not use an index for a value that changes within a statement.
	return fmt.Sprintf("statement_timestamp() - interval '%d hours'", hours)
}

// fenceLock is the first key of the locks of partitions: an arbitrary number that all releases of otpd share. The second key is
// one of fences, because the server has room for only some thousand locks.
const (
	fenceLock = 0x6f747065
	fences    = 64
)

// Advisory locks, because a row that several transactions lock costs a MultiXactId each time, and a server that uses many of
// these has to vacuum all its tables again and again. They are taken in ascending order.
func (d postgresDialect) fence(partitions []do.Partition, exclusive bool) []statement {
	var keys []int32
	for _, p := range partitions {
		keys = append(keys, int32(p%fences))
	}
	slices.Sort(keys)
	mode := "_shared"
	if exclusive {
		mode = ""
	}
	q := builder{d: d}
	q.text("SELECT pg_advisory_xact_lock%s(%d, k)::text FROM unnest(%s::integer[]) AS k", mode, fenceLock, q.param(slices.Compact(keys)))
	return []statement{q.statement()}
}

// schemaLock is an arbitrary number that all releases of otpd share.
const schemaLock = 0x6f747064

// ddlLockTimeout is how long a change of a table waits for its lock. Every other use of the table queues up behind it, so it is
// less than the 2 s that a statement of a batch has. It is more than the default deadlock_timeout, after which autovacuum gives way.
const ddlLockTimeout = 1200 * time.Millisecond

// The timeout is set second: waiting for another migration holds nobody up.
func (postgresDialect) lockSchema() []statement {
	return []statement{
		{sql: fmt.Sprintf("SELECT pg_advisory_xact_lock(%d)::text", schemaLock)},
		{sql: fmt.Sprintf("SELECT set_config('lock_timeout', '%d', true)", ddlLockTimeout.Milliseconds())},
	}
}

// Not a lock on the table: that would wait for vacuum, and for a batch that restores an epoch while it holds the fence.
func (postgresDialect) lockEpochs() []statement {
	return []statement{{sql: fmt.Sprintf("SELECT pg_advisory_xact_lock(%d, %d)::text", fenceLock, fences)}}
}

// ownSchema is the PostgreSQL schema of new tables.
const ownSchema = "(SELECT oid FROM pg_namespace WHERE nspname = current_schema())"

// tableExists is a query with a row if PostgreSQL has one of otpd's own tables.
func tableExists(name string) string {
	return "SELECT 1 FROM pg_class WHERE relname = '" + name + "' AND relnamespace = " + ownSchema
}

func (postgresDialect) metaExists() string { return tableExists("otpd_meta") }

func (postgresDialect) listColumns() string {
	return "SELECT c.relname::text, a.attname::text, format_type(a.atttypid, a.atttypmod) FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid" +
		" WHERE c.relkind IN ('r', 'p') AND a.attnum > 0 AND NOT a.attisdropped AND c.relnamespace = " + ownSchema
}

func (postgresDialect) listIndexes() string {
	return `SELECT c.relname::text, t.relname::text, (SELECT string_agg(a.attname::text, ',' ORDER BY k.place)
			FROM unnest(i.indkey::smallint[]) WITH ORDINALITY AS k(attnum, place) JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = k.attnum),
		nullif(i.indisvalid, false)
		FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_class t ON t.oid = i.indrelid WHERE c.relnamespace = ` + ownSchema
}

func (postgresDialect) alterType(t *table, c *column, _ string) []string {
	return []string{fmt.Sprintf("ALTER TABLE %s ALTER COLUMN %s TYPE %s USING %s::%s", t.name, c.name, c.decl, c.name, c.decl)}
}

// shapeColumn gives each parameter its type: else it would be that of the column, and where somebody has changed that the
// driver could not send the value, which it does not tell from a broken connection.
func (postgresDialect) shapeColumn(c *column) {
	switch c.shape {
	case shapeScalar:
		c.decl = postgresType(c.field.Type)
	case shapeList:
		c.decl = postgresType(c.field.Type.Elem()) + "[]"
	default:
		// As text, because pgx would turn the numbers of a jsonb into float64.
		c.decl, c.json = "jsonb", true
		c.read, c.write = "%s::text", "%s::text::jsonb"
		return
	}
	c.write = "%s::" + c.decl
}

// postgresType returns the type of a scalar in the form of format_type.
func postgresType(t *fields.Type) string {
	switch t.Kind() {
	case fields.KindBool:
		return "boolean"
	case fields.KindInt8, fields.KindUint8, fields.KindInt16:
		return "smallint"
	case fields.KindUint16, fields.KindInt32:
		return "integer"
	case fields.KindUint64:
		return "numeric(20,0)"
	case fields.KindFloat32:
		return "real"
	case fields.KindFloat64, fields.KindPacked:
		return "double precision"
	case fields.KindString:
		return "text"
	case fields.KindBytes:
		return "bytea"
	case fields.KindTime:
		return "timestamp with time zone"
	case fields.KindID:
		return "uuid"
	}
	return "bigint"
}

func (postgresDialect) scalarParam(v any) any {
	switch v := v.(type) {
	case uint64:
		return pgtype.Numeric{Int: new(big.Int).SetUint64(v), Valid: true}
	case uuid.UUID:
		return [16]byte(v)
	}
	return v
}

type sqliteDialect struct{}

func (sqliteDialect) placeholder(n int) string { return fmt.Sprintf("?%d", n) }
func (sqliteDialect) lockRow() string          { return "" } // one writer, which holds the whole database
func (sqliteDialect) now() string              { return "strftime('%Y-%m-%dT%H:%M:%fZ', 'now')" }
func (sqliteDialect) boolDecl() string         { return "INTEGER" }
func (sqliteDialect) byBytes() string          { return "" }
func (sqliteDialect) literal() string          { return "quote" }
func (sqliteDialect) idDecl() string           { return "TEXT" }
func (sqliteDialect) timeDecl() string         { return "TEXT" }
func (sqliteDialect) id(id do.ID) any          { return uuid.UUID(id).String() }

func (sqliteDialect) later(a, b string) string { return "max(" + a + ", " + b + ")" }

func (sqliteDialect) ago(hours int) string {
	return fmt.Sprintf("strftime('%%Y-%%m-%%dT%%H:%%M:%%fZ', 'now', '%+d hours')", -hours)
}

func (sqliteDialect) fence([]do.Partition, bool) []statement { return nil }

func (sqliteDialect) lockSchema() []statement { return nil }
func (sqliteDialect) lockEpochs() []statement { return nil }

func (sqliteDialect) metaExists() string {
	return "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'otpd_meta'"
}

func (sqliteDialect) listColumns() string {
	return "SELECT m.name, c.name, c.type FROM sqlite_master m, pragma_table_info(m.name) c WHERE m.type = 'table'"
}

func (sqliteDialect) listIndexes() string {
	return "SELECT m.name, m.tbl_name, (SELECT group_concat(name, ',' ORDER BY seqno) FROM pragma_index_info(m.name)), 1" +
		" FROM sqlite_master m WHERE m.type = 'index'"
}

// SQLite cannot change the type of a column. The old column is renamed, and its index is dropped, because the new one has the
// same name.
func (sqliteDialect) alterType(t *table, c *column, have string) []string {
	var statements []string
	for _, ix := range t.indexes {
		if ix.column == c || ix.second == c {
			statements = append(statements, "DROP INDEX IF EXISTS "+quote(ix.name))
		}
	}
	return append(statements, fmt.Sprintf("ALTER TABLE %s RENAME COLUMN %s TO %s", t.name, c.name, quote(c.field.Name+"_"+have)))
}

func (sqliteDialect) shapeColumn(c *column) {
	if c.shape != shapeScalar {
		c.decl, c.json = "TEXT", true
		return
	}
	switch c.field.Type.Kind() {
	case fields.KindUint64:
		c.decl = "" // no affinity: integers stay integers, text stays text
	case fields.KindFloat32, fields.KindFloat64, fields.KindPacked:
		c.decl = "REAL"
	case fields.KindString, fields.KindTime, fields.KindID:
		c.decl = "TEXT"
	case fields.KindBytes:
		c.decl = "BLOB"
	default:
		c.decl = "INTEGER"
	}
}

// sqliteTime has a fixed width, so that the texts sort as the times do.
const sqliteTime = "2006-01-02T15:04:05.000000Z"

func (sqliteDialect) scalarParam(v any) any {
	switch v := v.(type) {
	case bool:
		if v {
			return int64(1)
		}
		return int64(0)
	case uint64:
		if v > math.MaxInt64 {
			return fmt.Sprintf("%020d", v)
		}
		return int64(v)
	case float32:
		return sqliteFloat(float64(v))
	case float64:
		return sqliteFloat(v)
	case time.Time:
		return v.Format(sqliteTime)
	case uuid.UUID:
		return v.String()
	}
	return v
}

// sqliteFloat keeps a NaN as text, because SQLite would make it NULL.
func sqliteFloat(f float64) any {
	if math.IsNaN(f) {
		return "NaN"
	}
	return f
}
