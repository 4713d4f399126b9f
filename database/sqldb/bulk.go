package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Most writes come from state servers: sets of the same few fields of many objects, and new persistent objects. Those of a batch share statements.

// bulkRow is a write that can share a statement.
type bulkRow struct {
	table   *table
	columns []*column
	params  []any // as columns
}

// fill makes r the row of a set or a repeatable create, and returns it. It returns nil if the write needs statements of its own: if it is
// wrong, has conditions besides the version, removes values, sets a unique field or an SQL array, or leaves a new row's value to its default.
func (r *bulkRow) fill(d dialect, t *table, op *database.Op) *bulkRow {
	n, creates := op.Fields.Len(), op.Kind == database.OpCreate && op.Repeatable
	if t == nil || op.Kind != database.OpSet && !creates || len(op.Unset)+op.Equals.Len()+len(op.Empty) > 0 || n == 0 || n > maxBulkColumns {
		return nil
	}
	r.table, r.columns, r.params = t, slices.Grow(r.columns, n), slices.Grow(r.params, n)
	it := op.Fields.Iter()
	for it.Next() {
		col := t.byNum[it.Number()]
		if col == nil || col.shape == shapeList && !col.json || col.field.Keywords.Has(fields.Unique) || col.check(it.Value()) != nil {
			return nil
		}
		v, err := col.param(d, it.Value())
		if err != nil {
			return nil
		}
		r.columns, r.params = append(r.columns, col), append(r.params, v)
	}
	for i := 0; creates && i < len(t.columns); i++ {
		if col := &t.columns[i]; !slices.Contains(r.columns, col) && col.filled() {
			return nil
		}
	}
	if it.Err() != nil {
		return nil
	}
	return r
}

// pooledJob is the memory for the job of a group, or of one of its sets. A busy world has tens of thousands of these in a second.
type pooledJob struct {
	job    job
	result database.Result
	row    bulkRow
	parts  [4]*job
	next   *pooledJob // of the same batch
}

var jobPool = sync.Pool{New: func() any { return new(pooledJob) }}

// borrow returns an empty job that is valid until release.
func (b *batch) borrow() *pooledJob {
	p := jobPool.Get().(*pooledJob)
	p.next, b.borrowed = b.borrowed, p
	return p
}

// release ends the batch. Its results do not refer to its jobs.
func (b *batch) release() {
	for b.borrowed != nil {
		p := b.borrowed
		b.borrowed = p.next
		clear(p.row.params)
		*p = pooledJob{row: bulkRow{columns: p.row.columns[:0], params: p.row.params[:0]}}
		jobPool.Put(p)
	}
}

const (
	// leastBulk is the least number of sets that are worth a common statement.
	leastBulk = 4
	// maxBulkColumns keeps a statement of SQLite below its limit of 32766 parameters.
	maxBulkColumns = 500
)

// runBulk runs the writes that can share statements and returns the other jobs in order. Operations on an object that the batch
// names more than once are not shared, so that they stay in order. Rows that were not in the expected state are left to single
// statements, which find out why.
func (b *batch) runBulk(ctx context.Context, tx transaction, jobs []*job) (rest []*job, err error) {
	var alike [][]*job // same kind, same table, same fields
	waiting := make(map[do.ID]*job, len(jobs))
	for _, j := range jobs {
		if j.row == nil || b.named[j.op.ID] > 1 {
			continue
		}
		i := slices.IndexFunc(alike, func(g []*job) bool { return g[0].op.Kind == j.op.Kind && slices.Equal(g[0].row.columns, j.row.columns) })
		if i < 0 {
			i, alike = len(alike), append(alike, nil)
		}
		alike[i], waiting[j.op.ID] = append(alike[i], j), j
	}
	for _, sets := range alike {
		for len(sets) >= leastBulk {
			from, n := b.d.bulk(sets, sets[0].row.columns)
			answers, err := exchange(ctx, tx, b.bulkStatements(sets[:n], from))
			if err != nil {
				return nil, apart(err)
			}
			if sets = sets[n:]; !noteVersions(answers[0], waiting) {
				return nil, fmt.Errorf("%w: a write returned %v", database.ErrValue, answers[0])
			}
		}
	}
	for _, j := range jobs {
		if j.row == nil || j.result.Version == 0 {
			rest = append(rest, j)
		}
	}
	return rest, nil
}

// noteVersions gives the sets the versions that a shared statement returned.
func noteVersions(rows []sqlRow, sets map[do.ID]*job) bool {
	for _, row := range rows {
		id, err := row.id()
		if err != nil || sets[id] == nil {
			return false
		}
		if sets[id].result.Version, err = row.version(); err != nil {
			return false
		}
	}
	return true
}

// bulk has one array for each column, so that the text does not depend on the number of rows.
func (d postgresDialect) bulk(sets []*job, columns []*column) (statement, int) {
	sets = sets[:min(len(sets), wire.ChunkRows)]
	ids, expect := make([]pgtype.UUID, len(sets)), make([]int64, len(sets))
	for i, j := range sets {
		ids[i], expect[i] = pgtype.UUID{Bytes: j.op.ID, Valid: true}, int64(j.op.Expect)
	}
	q := builder{d: d}
	from, names := fmt.Sprintf("%s::uuid[], %s::bigint[]", q.param(ids), q.param(expect)), "column1, column2"
	for c, col := range columns {
		values := make([]any, len(sets))
		for i, j := range sets {
			values[i] = j.row.params[c]
		}
		decl := col.decl
		if col.json {
			decl = "text"
		}
		from += fmt.Sprintf(", %s::%s[]", q.param(values), decl)
		names += fmt.Sprintf(", column%d", c+3)
	}
	return statement{"unnest(" + from + ") AS otpd_new(" + names + ")", q.args}, len(sets)
}

// bulk takes 4, 16 or 64 rows, so that few statements have to be prepared.
func (d sqliteDialect) bulk(sets []*job, columns []*column) (statement, int) {
	n := 64
	for n > len(sets) {
		n /= 4
	}
	args := make([]any, 0, n*(2+len(columns)))
	for _, j := range sets[:n] {
		args = append(append(args, d.id(j.op.ID), int64(j.op.Expect)), j.row.params[:len(columns)]...)
	}
	row := "(?, ?" + strings.Repeat(", ?", len(columns)) + ")"
	return statement{"(VALUES " + row + strings.Repeat(", "+row, n-1) + ") AS otpd_new", args}, n
}

// bulkStatements returns the statements that some writes share. The first one returns the rows that it has written. That of creates leaves
// out those that exist.
func (b *batch) bulkStatements(writes []*job, from statement) []statement {
	r := writes[0].row
	if writes[0].op.Kind == database.OpSet {
		return []statement{{bulkUpdate(b.d, r, from.sql), from.args}}
	}
	names, values := "otpd_id, otpd_version, otpd_created, otpd_updated", fmt.Sprintf("column1, 1, %s, %[1]s", b.d.now())
	for c, col := range r.columns {
		names, values = names+", "+col.name, values+", "+fmt.Sprintf(col.write, fmt.Sprint("column", c+3))
	}
	// Without a WHERE, SQLite takes the ON for that of a join. The name of a class is an identifier, so it has no quote.
	const insert = "INSERT INTO %s (%s) SELECT %s FROM %s WHERE true ON CONFLICT (otpd_id) DO NOTHING"
	ids, _ := b.d.bulk(writes, nil)
	return []statement{
		{fmt.Sprintf(insert, r.table.name, names, values, from.sql) + " RETURNING otpd_id, otpd_version", from.args},
		{fmt.Sprintf(insert, "otpd_object", "otpd_id, class", "column1, '"+r.table.class.Name()+"'", ids.sql), ids.args},
	}
}

// bulkUpdate returns the text of the statement that some sets share.
func bulkUpdate(d dialect, r *bulkRow, from string) string {
	q := builder{d: d}
	q.text("UPDATE %s SET otpd_version = otpd_version + 1, otpd_updated = %s", r.table.name, d.now())
	for c, col := range r.columns {
		q.text(", %s = "+col.write, col.name, fmt.Sprint("otpd_new.column", c+3))
	}
	q.text(" FROM %s WHERE otpd_id = otpd_new.column1 AND (otpd_new.column2 = 0 OR otpd_version = otpd_new.column2)", from)
	q.text(" RETURNING otpd_id, otpd_version")
	return q.sql.String()
}
