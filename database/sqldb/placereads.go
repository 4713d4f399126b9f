package sqldb

import (
	"context"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// surveyTables is how many tables one statement looks into. Each is a column of the result, and both databases limit
// the number of columns.
const surveyTables = 100

// placeCondition returns the condition of a select that asks for nothing but a place, or all places below a parent.
func placeCondition(op *database.Op) (c database.Condition, ok bool) {
	if op.Kind != database.OpSelect || len(op.Where) != 1 {
		return c, false
	}

	c = op.Where[0]
	return c, c.Field == decl.PlaceField && (c.Is == wire.Equal || c.Is == wire.Prefix)
}

// survey has the job of a select also find the classes that have no row in its place: see database.Op.Survey.
func (b *batch) survey(j *job) {
	where, ok := placeCondition(j.op)
	if !ok || b.schema == nil {
		return
	}

	var all []*table
	for _, class := range b.schema.Classes() {
		if persist.ComesWithZone(class) {
			all = append(all, b.tables.of(class))
		}
	}

	var statements []statement
	for some := range slices.Chunk(all, surveyTables) {
		statements = append(statements, surveyStatement(b.d, some, where))
	}

	noteVacant := func(answers [][]sqlRow) {
		j.result.Vacant = nil // of an earlier attempt
		for i, t := range all {
			if answers[i/surveyTables][0][i%surveyTables] == nil {
				j.result.Vacant = append(j.result.Vacant, t.class)
			}
		}
	}

	page := *j
	if page.script == nil {
		j.statements = append(statements, page.statements...)
		j.finish = func(answers [][]sqlRow) error {
			noteVacant(answers)
			return page.finish(answers[len(statements):])
		}
		return
	}

	j.script = func(ctx context.Context, tx transaction) error {
		answers, err := exchange(ctx, tx, statements)
		if err != nil {
			return err
		}

		noteVacant(answers)
		return page.script(ctx, tx)
	}
}

// surveyStatement returns one row, with NULL for each table that has nothing in a place. It asks for the first entry in
// a range of the index. For an equality or for EXISTS, PostgreSQL may read the table in the hope of an early match.
func surveyStatement(d dialect, tables []*table, where database.Condition) statement {
	text, _, _ := fields.ReadString(where.Value) // the select has checked it
	first := string(text)
	col := tables[0].byNum[decl.PlaceField]

	b := builder{d: d}
	within := col.key + " >= " + b.typed(col, first)
	if where.Is == wire.Equal {
		within += " AND " + col.key + " <= " + b.typed(col, first)
	} else if end := prefixEnd(first); end != "" {
		within += " AND " + col.key + " < " + b.typed(col, end)
	}

	probes := make([]string, len(tables))
	for i, t := range tables {
		probes[i] = "(SELECT 1 FROM " + t.name + " WHERE " + within + " ORDER BY " + col.key + " LIMIT 1) AS found"
	}
	return statement{"SELECT " + strings.Join(probes, ", "), b.args}
}

// placePage compiles a page of the rows in one place, by id. It reads a range of the index (place, id). If it asked for
// an equal place in the order of ids, PostgreSQL might walk the primary key through the rows of all other places.
func (j *job) placePage(d dialect, t *table, where database.Condition) error {
	col, err := t.indexed(decl.PlaceField)
	if err != nil {
		return err
	}

	b := builder{d: d}
	place, err := b.sought(col, where.Value)
	if err != nil {
		return err
	}

	cols := t.wanted(j.op)
	after := b.param(d.id(j.op.After))
	b.text("SELECT %s FROM %s", selectList(cols), t.name)
	b.text(" WHERE (%[1]s, otpd_id) > (%[2]s, %[3]s) AND %[1]s <= %[2]s", col.key, place, after)
	b.text(" ORDER BY %s, otpd_id LIMIT %d", col.key, limitOf(j.op))

	j.statements = []statement{b.statement()}
	j.finish = func(answers [][]sqlRow) error { return j.found(answers[0], cols) }
	return nil
}

// walksPlace reports whether placePage is the way to read a select.
func walksPlace(d dialect, op *database.Op) bool {
	_, postgres := d.(postgresDialect)
	where, ok := placeCondition(op)
	return postgres && ok && where.Is == wire.Equal && op.Order == nil && !op.Backward
}
