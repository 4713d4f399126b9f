package sqldb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/migration"
)

// The values that migrations have set aside: see migration.Aside. Types and values are text, so that a person can read them. version is
// that of the schema that the migration made. Rows with a negative n describe a wholeColumn.
const (
	asideName  = "otpd_aside"
	asideTable = "CREATE TABLE " + asideName + ` (n bigint PRIMARY KEY, version bigint NOT NULL, class text NOT NULL, field text NOT NULL,
		otpd_id {id} NOT NULL, why text NOT NULL, secret {bool} NOT NULL, orphan {bool} NOT NULL, type text NOT NULL, was text, value text NOT NULL,
		left_type text, left_was text, left_value text)`
	asideColumns = "n, version, class, field, otpd_id, why, secret, orphan, type, was, value, left_type, left_was, left_value"
)

func (r *replacement) countAsides(ctx context.Context) error {
	if r.have.columns[asideName] == nil { // a dry run leaves an older format as it is
		return nil
	}
	rows, err := r.tx.query(ctx, statement{sql: "SELECT count(*), coalesce(max(n), 0) FROM " + asideName + " WHERE n > 0"})
	if err == nil {
		r.result.Earlier, _ = asInt(rows[0][0])
		r.asides, _ = asInt(rows[0][1])
	}
	if err == nil && r.result.Earlier > 0 { // steps may remove their objects
		err = r.write(ctx, statement{sql: asideIndex})
	}
	return err
}

func (r *replacement) setAside(ctx context.Context, list []migration.Aside) error {
	if r.job.DryRun || len(list) == 0 {
		return nil
	}
	r.hasAsides.Store(r.serves.Load()) // otherwise findAsides is yet to come

	q := builder{d: r.d}
	q.text("INSERT INTO %s (%s) VALUES (", asideName, asideColumns)
	q.list(make([]any, strings.Count(asideColumns, ",")+1))
	q.text(")")
	for some := range slices.Chunk(list, maxPage) {
		statements := make([]statement, len(some))
		for i, a := range some {
			r.asides++
			args := []any{r.asides, int64(r.record.Version + 1), a.Class, a.Name, r.d.id(a.ID), a.Why, r.d.scalarParam(a.Secret), r.d.scalarParam(a.Orphan)}
			statements[i] = statement{q.sql.String(), appendTyped(appendTyped(args, a.Column, a.Value), a.Left, a.LeftValue)}
		}
		if err := r.write(ctx, statements...); err != nil {
			return fmt.Errorf("set values aside: %w", err)
		}
	}
	return nil
}

// appendTyped appends the type, the earlier names and the text of a value.
func appendTyped(args []any, c migration.Column, value []byte) []any {
	if value == nil {
		return append(args, nil, nil, nil)
	}
	var was any
	if len(c.Was) > 0 {
		text, _ := json.Marshal(c.Was) // strings always have a form in JSON
		was = string(text)
	}
	return append(args, c.Type.String(), was, c.Type.Text(value))
}

// renamedFields returns the new names of a class's fields by their old ones.
func renamedFields(k *migration.Class) map[string]string {
	names := map[string]string{}
	for _, s := range k.Sources {
		if s.Target != nil && s.Target.Field.Name != s.Name {
			names[s.Name] = s.Target.Field.Name
		}
	}
	return names
}

// followRenames keeps the values that were set aside before with their fields.
func (r *replacement) followRenames(ctx context.Context, k *migration.Class) error {
	if r.result.Earlier == 0 && len(r.whole) == 0 {
		return nil
	}
	orphan := func(name string, is bool) statement {
		q := builder{d: r.d}
		q.text("UPDATE %s SET orphan = %s WHERE class = %s AND field = %s", asideName, q.param(r.d.scalarParam(is)), q.param(k.To.Name()), q.param(name))
		return q.statement()
	}
	var statements []statement
	names := renamedFields(k)
	for _, name := range slices.Sorted(maps.Values(names)) {
		if names[name] == "" { // whatever had this name is gone
			statements = append(statements, orphan(name, true))
		}
	}
	if len(names) > 0 {
		statements = append(statements, r.renaming(asideName, "field", names, k.To.Name()))
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		// The name is free again, also for a field that comes back without a conversion.
		if !slices.ContainsFunc(k.Targets, func(t *migration.Target) bool { return strings.EqualFold(t.Field.Name, name) }) {
			statements = append(statements, orphan(name, false))
		}
	}
	for _, t := range k.Targets {
		if t.Source == nil {
			statements = append(statements, orphan(t.Field.Name, false))
		}
	}
	return r.write(ctx, statements...)
}

// restoring puts values back.
type restoring struct {
	*replacement
	core  *migration.Restoring
	types map[string]*fields.Type
}

// waiting is a value that is set aside, with the statement that removes it.
type waiting struct {
	migration.Aside
	settle statement
}

func (r *replacement) restore(ctx context.Context, world *migration.World) (*migration.World, error) {
	g := restoring{r, migration.NewRestoring(*r.job.Restore, r.before, world), map[string]*fields.Type{}}
	if err := g.fromTable(ctx); err != nil {
		return nil, err
	}
	for _, c := range r.whole {
		if err := g.fromColumn(ctx, c); err != nil {
			return nil, fmt.Errorf("column %s.%s: %w", c.class, c.name, err)
		}
	}
	world, r.result.Restored = g.core.Finish()
	return world, nil
}

func (g *restoring) fromTable(ctx context.Context) error {
	for limit, below, done := firstPage, g.asides+1, int64(0); done < g.result.Earlier; {
		q := builder{d: g.d}
		q.text("SELECT %s FROM %s WHERE n > 0 AND n < %s ORDER BY n DESC LIMIT %s", asideColumns, asideName, q.param(below), q.param(int64(limit)))
		rows, err := g.tx.query(ctx, q.statement())
		if err != nil || len(rows) == 0 {
			return err
		}
		var page []waiting
		for _, row := range rows {
			below, _ = asInt(row[0])
			w := waiting{Aside: migration.Aside{Class: fmt.Sprint(row[2]), Why: fmt.Sprint(row[5]), Orphan: isTrue(row[7])}}
			w.Name, w.Secret = fmt.Sprint(row[3]), isTrue(row[6])
			if !g.core.Wants(w.Class, w.Name) {
				continue
			}
			var errs [3]error
			w.ID, errs[0] = row[4:].id()
			w.Value, errs[1] = g.readTyped(&w.Column, row[8:11])
			w.LeftValue, errs[2] = g.readTyped(&w.Left, row[11:14])
			if errors.Join(errs[:]...) != nil { // their texts may have the value, which may be secret
				return fmt.Errorf("%w: %s has no readable value where n = %d: correct or delete that row", database.ErrValue, asideName, below)
			}
			w.settle = statement{"DELETE FROM " + asideName + " WHERE n = " + g.d.placeholder(1), []any{below}}
			page = append(page, w)
		}
		if err := g.put(ctx, page); err != nil {
			return err
		}
		limit, done = nextPage(len(rows), sizeOfRows(rows)), done+int64(len(rows))
		g.progress("", done, g.result.Earlier)
	}
	return nil
}

// readTyped is the inverse of appendTyped.
func (g *restoring) readTyped(c *migration.Column, row sqlRow) (value []byte, err error) {
	if row[2] == nil {
		return nil, nil
	}
	text := fmt.Sprint(row[0])
	if c.Type = g.types[text]; c.Type == nil {
		if c.Type, err = fields.ParseType(text); err != nil {
			return nil, err
		}
		g.types[text] = c.Type
	}
	if was, ok := row[1].(string); ok {
		if err := json.Unmarshal([]byte(was), &c.Was); err != nil {
			return nil, err
		}
	}
	return c.Type.Bare().ParseText(fmt.Sprint(row[2]))
}

// put restores a page of values.
func (g *restoring) put(ctx context.Context, page []waiting) error {
	columns := make([]*column, len(page))
	var reads []statement
	for i := range page {
		if f := g.core.Field(&page[i].Aside); f != nil && f.Keywords.Has(fields.DB) {
			t := g.tables.of(g.before.Class(page[i].Class))
			columns[i] = t.byNum[f.Number]
			q := builder{d: g.d}
			q.text("SELECT "+columns[i].read+" FROM %s WHERE otpd_id = %s", columns[i].name, t.name, q.param(g.d.id(page[i].ID)))
			reads = append(reads, q.statement())
		}
	}
	answers, err := exchange(ctx, g.tx, reads)
	if err != nil {
		return err
	}
	type place struct {
		id  do.ID
		col *column
	}
	var writes []statement
	written := map[place][]byte{}
	for i, col := range columns {
		w, table := &page[i], quote(page[i].Class)
		var cell migration.Cell
		if col != nil {
			if cell.HasRow = len(answers[0]) > 0; cell.HasRow {
				value, ok := col.stored(answers[0][0][0])
				cell.Value, cell.Unreadable = value, !ok
			}
			if answers = answers[1:]; written[place{w.ID, col}] != nil {
				cell.Value, cell.Unreadable = written[place{w.ID, col}], false
			}
		}
		cell.Taken = func(value []byte) (bool, error) {
			err := g.write(ctx, writes...)
			if writes = nil; err != nil {
				return false, err
			}
			return g.taken(ctx, table, col, w.ID, value)
		}
		value, settled, err := g.core.Put(&w.Aside, cell)
		if err != nil {
			return err
		}
		if value != nil {
			q := builder{d: g.d}
			names, values, err := q.assigned(col, value)
			if err != nil {
				return err
			}
			for j := range names {
				names[j] += " = " + values[j]
			}
			q.text("UPDATE %s SET %s WHERE otpd_id = %s", table, strings.Join(names, ", "), q.param(g.d.id(w.ID)))
			writes, written[place{w.ID, col}] = append(writes, q.statement()), value
		}
		if settled {
			writes = append(writes, w.settle)
		}
	}
	return g.write(ctx, writes...)
}

// taken reports whether another row has a value in a unique column.
func (g *restoring) taken(ctx context.Context, table string, col *column, id do.ID, value []byte) (bool, error) {
	q := builder{d: g.d}
	sought, err := q.sought(col, value)
	if err != nil {
		return false, err
	}
	q.text("SELECT 1 FROM %s WHERE %s = %s AND otpd_id <> %s", table, col.equal, sought, q.param(g.d.id(id)))
	rows, err := g.tx.query(ctx, q.statement())
	return len(rows) > 0, err
}

// wholeColumn is a column FIELD_before_N, in which an earlier release has set values aside. It has the type that the field had in
// version N-1 of the schema.
type wholeColumn struct {
	class *do.Class
	name  string
	migration.Column
}

// findWholeColumns finds those whose type is known. It notes their types, because the history forgets a version when its schema
// comes back, and that is just when the values can be restored.
func (r *replacement) findWholeColumns(ctx context.Context) (err error) {
	var noted []sqlRow
	if r.have.columns[asideName] != nil {
		if noted, err = r.tx.query(ctx, statement{sql: "SELECT class, value, field, type, secret, n FROM " + asideName + " WHERE n < 0 ORDER BY n"}); err != nil {
			return err
		}
	}
	var n int64
	if len(noted) > 0 {
		n, _ = asInt(noted[0][5])
	}
	for _, class := range r.before.Classes() {
		for _, name := range slices.Sorted(maps.Keys(r.have.columns[class.Name()])) {
			if !strings.Contains(name, "_before_") || class.FieldByName(name) != nil {
				continue
			}
			c := wholeColumn{class: class, name: name}
			if i := slices.IndexFunc(noted, func(row sqlRow) bool { return row[0] == class.Name() && row[1] == name }); i >= 0 {
				c.Name, c.Secret = fmt.Sprint(noted[i][2]), isTrue(noted[i][4])
				c.Type, err = fields.ParseType(fmt.Sprint(noted[i][3]))
			} else if f := r.fieldBefore(class.Name(), name); f != nil {
				c.Column, n = migration.ColumnOf(f), n-1
				q := builder{d: r.d}
				q.text("INSERT INTO %s (n, version, class, field, otpd_id, why, secret, orphan, type, value) VALUES (", asideName)
				q.list([]any{
					n, int64(r.record.Version), class.Name(), c.Name, r.d.id(do.ID{}), "a whole column",
					r.d.scalarParam(c.Secret), r.d.scalarParam(false), c.Type.String(), name,
				})
				q.text(")")
				err = r.write(ctx, q.statement())
			}
			if err != nil {
				return err
			}
			if c.Type != nil {
				r.whole = append(r.whole, c)
			}
		}
	}
	return nil
}

// fieldBefore returns the field whose column that was, nil if the history does not tell.
func (r *replacement) fieldBefore(class, column string) *do.Field {
	for i, version := range r.past.versions {
		if field, ok := strings.CutSuffix(column, beforeName("", version+1)); ok {
			f := storedField(r.past.class(i, class), field)
			if f != nil && strings.EqualFold(r.have.columns[class][column], newColumn(r.d, f).decl) {
				return f
			}
		}
	}
	return nil
}

func (g *restoring) fromColumn(ctx context.Context, c wholeColumn) error {
	if !g.core.Wants(c.class.Name(), c.Name) {
		return nil
	}
	col, table := g.columnFor(c.class, c.Column), quote(c.class.Name())
	settle := fmt.Sprintf("UPDATE %s SET %s = NULL WHERE otpd_id = %s", table, quote(c.name), g.d.placeholder(1))
	return g.scan(ctx, table, ", "+fmt.Sprintf(col.read, quote(c.name)), func(rows []sqlRow) error {
		var page []waiting
		for _, row := range rows {
			id, err := row.id()
			if value, _ := col.stored(row[2]); err == nil && value != nil {
				page = append(page, waiting{migration.Aside{Class: c.class.Name(), ID: id, Column: c.Column, Value: value}, statement{settle, []any{row[0]}}})
			}
		}
		return g.put(ctx, page)
	})
}
