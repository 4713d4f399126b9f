package sqldb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/stored/migration"
)

// Tables and columns are changed where they are, and not copied, so that privileges, and the indexes and triggers of the game's
// operators, stay with them.

// renameTables gives the tables of renamed classes their new names, also in otpd's own tables.
func (r *replacement) renameTables(ctx context.Context, change *migration.Change) error {
	names := map[string]string{} // old to new
	for _, k := range change.Classes {
		if k.OldName() != k.To.Name() {
			names[k.OldName()] = k.To.Name()
		}
	}
	if len(names) == 0 {
		return nil
	}
	moved := slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(old string) bool { return !r.hasTable(old) })
	for i, old := range moved { // in two steps, because classes may exchange their names
		for _, index := range slices.Sorted(maps.Keys(r.have.own)) {
			if r.have.own[index].table == old {
				if err := r.dropIndex(ctx, index); err != nil {
					return err
				}
			}
		}
		if err := r.alter(ctx, "ALTER TABLE %s RENAME TO otpd_renamed_%d", quote(old), i); err != nil {
			return err
		}
	}
	for i, old := range moved {
		if !slices.Contains(moved, names[old]) && r.hasTable(names[old]) {
			if err := r.dropEmpty(ctx, names[old], old); err != nil {
				return err
			}
		}
		if err := r.alter(ctx, "ALTER TABLE otpd_renamed_%d RENAME TO %s", i, quote(names[old])); err != nil {
			return err
		}
	}
	return r.write(ctx, r.renaming("otpd_object", "class", names, ""), r.renaming(asideName, "class", names, ""))
}

// dropEmpty makes room for the table of the class old.
func (r *replacement) dropEmpty(ctx context.Context, table, old string) error {
	n, err := countOf(ctx, r.tx, "SELECT count(*) FROM "+quote(table))
	if err != nil {
		return err
	}
	if n > 0 {
		return fmt.Errorf("%w: class %s cannot become %s, which has %d rows of its own: keep these in a class with another name and was=%[3]s, or delete them",
			database.ErrDestructive, old, table, n)
	}
	return r.alter(ctx, "DROP TABLE %s", quote(table))
}

// renaming returns the statement that replaces names in a column of one of otpd's tables. With a class it is about that one's fields.
func (r *replacement) renaming(table, column string, names map[string]string, class string) statement {
	q := builder{d: r.d}
	q.text("UPDATE %s SET %s = CASE %[2]s", table, column)
	var old []any
	for _, name := range slices.Sorted(maps.Keys(names)) {
		q.text(" WHEN %s THEN %s", q.param(name), q.param(names[name]))
		old = append(old, name)
	}
	q.text(" END WHERE %s IN (", column)
	q.list(old)
	if q.text(")"); class != "" {
		q.text(" AND class = %s AND NOT orphan", q.param(class))
	}
	return q.statement()
}

func (r *replacement) dropIndex(ctx context.Context, name string) error {
	delete(r.have.indexes, name)
	return r.alter(ctx, "DROP INDEX IF EXISTS %s", quote(name))
}

// tableChange converts the rows of one class.
type tableChange struct {
	*replacement
	k       *migration.Class
	name    string            // quoted
	columns map[string]string // as they were
	from    []*column         // by source; nil without a readable column
	to      []*column         // by target; nil without a column
	inPlace []bool            // by target: its column is that of its source
	keyed   []bool            // by target: the index of its nocase keys stays
	spent   []string          // columns to drop at the end, quoted
	place   *column           // of decl.PlaceField; nil unless the class is persistent
}

// convertTable changes a table so that migrate only has to add to it.
func (r *replacement) convertTable(ctx context.Context, k *migration.Class) error {
	if err := r.followRenames(ctx, k); err != nil || !r.hasTable(k.OldName()) {
		return err
	}
	t := &tableChange{replacement: r, k: k, name: quote(k.To.Name()), columns: r.have.columns[k.OldName()]}
	if r.job.DryRun {
		t.name = quote(k.OldName())
	}
	t.describe()
	err := t.alterColumns(ctx)
	if err == nil && k.ReadsRows() {
		err = t.convertRows(ctx)
	} else if err == nil {
		err = t.countRows(ctx)
	}
	for _, name := range t.spent {
		if err == nil {
			err = r.alter(ctx, "ALTER TABLE %s DROP COLUMN %s", t.name, name)
		}
	}
	if err == nil && r.job.DryRun {
		err = t.checkSpellings(ctx)
	}
	if err != nil {
		return fmt.Errorf("class %s: %w", k.To, err)
	}
	return nil
}

// columnFor returns the column that values of a class were stored in.
func (b *Backend) columnFor(class *do.Class, c migration.Column) *column {
	col := newColumn(b.d, &do.Field{Class: class, Name: c.Name, Type: c.Type})
	return &col
}

func (t *tableChange) describe() {
	for _, s := range t.k.Sources {
		var col *column
		if typ, exists := t.columns[s.Name]; exists && s.InRow() {
			if col = t.columnFor(t.k.To, s.Column); !strings.EqualFold(typ, col.decl) {
				col = nil
			}
		}
		t.from = append(t.from, col)
	}
	for _, target := range t.k.Targets {
		var col *column
		if target.InRow() {
			col = t.tables.of(t.k.To).byNum[target.Field.Number]
		}
		inPlace := target.Moves() && t.from[target.Source.Index] != nil && t.from[target.Source.Index].decl == col.decl
		t.to, t.inPlace = append(t.to, col), append(t.inPlace, inPlace)
	}
}

// alterColumns gives each field its column. Those that are still to be read get another name.
func (t *tableChange) alterColumns(ctx context.Context) error {
	for i, s := range t.k.Sources {
		if t.from[i] != nil && !s.Stays() {
			if err := t.release(ctx, s); err != nil {
				return err
			}
		}
	}
	for i, col := range t.to {
		t.keyed = append(t.keyed, col != nil && col.nocase() && t.have.indexes[col.keyIndex(t.k.To.Name())])
		if col == nil {
			continue
		}
		err := t.moveStranger(ctx, col.field.Name)
		switch s := t.k.Targets[i].Source; {
		case err != nil:
		case t.inPlace[i] && s.Name != col.field.Name:
			err = t.rename(ctx, t.from[s.Index], col.name)
		case !t.inPlace[i]:
			err = t.alter(ctx, "ALTER TABLE %s ADD COLUMN %s", t.name, declare(col))
		}
		if err != nil {
			return err
		}
	}
	if next := t.tables.of(t.k.To); next != nil {
		var plan database.Plan
		if t.place = next.byNum[decl.PlaceField]; t.place != nil && t.columns[t.place.field.Name] == "" {
			plan.Additive = []string{fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s", t.name, declare(t.place))}
		}
		next.planUnique(t.have, &plan)
		for _, text := range append(plan.Additive, plan.Destructive...) {
			if err := t.alter(ctx, "%s", text); err != nil {
				return err
			}
		}
	}
	return nil
}

// release frees the name of a column unless it goes on as it is, and drops the indexes that would be in the way.
func (t *tableChange) release(ctx context.Context, s *migration.Source) error {
	reused := s.Target != nil && t.inPlace[s.Target.Index]
	stays := reused && s.Target.Field.Name == s.Name
	if stays && s.Target.Keeps() {
		return nil
	}
	for _, index := range t.have.indexesOn(t.k.OldName(), s.Name) {
		if err := t.dropIndex(ctx, index); err != nil {
			return err
		}
	}
	if stays {
		return nil
	}
	if _, exists := t.columns[keyName(s.Name)]; exists {
		if err := t.alter(ctx, "ALTER TABLE %s DROP COLUMN %s", t.name, quote(keyName(s.Name))); err != nil {
			return err
		}
	}
	name := fmt.Sprint("otpd_old_", s.Index)
	if !reused {
		t.spent = append(t.spent, name)
	}
	return t.rename(ctx, t.from[s.Index], name)
}

func (t *tableChange) rename(ctx context.Context, col *column, quoted string) error {
	err := t.alter(ctx, "ALTER TABLE %s RENAME COLUMN %s TO %s", t.name, col.name, quoted)
	if !t.job.DryRun {
		col.name = quoted
	}
	return err
}

// moveStranger renames a column that has the name of a field, and values whose type nobody knows.
func (t *tableChange) moveStranger(ctx context.Context, field string) error {
	for _, old := range slices.Sorted(maps.Keys(t.columns)) {
		if !strings.EqualFold(old, field) || slices.ContainsFunc(t.from, func(c *column) bool { return c != nil && c.field.Name == old }) {
			continue
		}
		name := old
		for n, taken := t.record.Version+1, true; taken; n++ {
			name = beforeName(old, n)
			_, taken = t.columns[name]
		}
		for _, index := range t.have.indexesOn(t.k.OldName(), old) {
			if err := t.dropIndex(ctx, index); err != nil {
				return err
			}
		}
		t.notes = append(t.notes, fmt.Sprintf("the column of %s.%s does not have the type of its field: it is %s now", t.k.To, old, quote(name)))
		if err := t.alter(ctx, "ALTER TABLE %s RENAME COLUMN %s TO %s", t.name, quote(old), quote(name)); err != nil {
			return err
		}
	}
	return nil
}

// beforeName returns the name of a column that the migration to a version has put aside as a whole.
func beforeName(field string, version uint64) string {
	suffix := fmt.Sprintf("_before_%d", version)
	return field[:min(len(field), maxIdentifier-len(suffix))] + suffix
}

// countRows counts the values of a table that needs no conversion.
func (t *tableChange) countRows(ctx context.Context) error {
	list := "count(*)"
	for _, col := range t.from {
		if col == nil {
			list += ", 0"
		} else {
			list += ", count(" + col.name + ")"
		}
	}
	rows, err := t.tx.query(ctx, statement{sql: "SELECT " + list + " FROM " + t.name})
	if err != nil {
		return err
	}
	counts := make([]int64, len(rows[0]))
	for i, v := range rows[0] {
		counts[i], _ = asInt(v)
	}
	t.k.Count(counts[0], counts[1:])
	return nil
}

// checkSpellings finds in a dry run the duplicates for which migrate would refuse a field that becomes nocase.
func (t *tableChange) checkSpellings(ctx context.Context) error {
	for i, col := range t.to {
		if target := t.k.Targets[i]; col != nil && col.nocase() && t.inPlace[i] && target.Keeps() && !t.k.ReadsRows() &&
			target.Source.Name == col.field.Name && t.k.OldName() == t.k.To.Name() {
			if err := (&keyless{table: t.tables.of(t.k.To), column: col}).read(ctx, t.tx, t.have); err != nil {
				return err
			}
		}
	}
	return nil
}

// A page has up to maxPage rows, and fewer if these would have more than about pageBytes.
const (
	firstPage = 16
	maxPage   = 512
	pageBytes = 2 << 20
)

// nextPage returns the number of rows to read after a page of some rows and bytes.
func nextPage(rows, size int) int { return max(1, min(2*rows, maxPage, rows*pageBytes/(size+1))) }

// scan calls page with all rows of a table in the order of their ids. They have the id, the version and the values of list.
func (r *replacement) scan(ctx context.Context, table, list string, page func([]sqlRow) error) error {
	for limit, after := firstPage, any(nil); ; {
		q := builder{d: r.d}
		if q.text("SELECT otpd_id, otpd_version%s FROM %s", list, table); after != nil {
			q.text(" WHERE otpd_id > %s", q.param(after))
		}
		q.text(" ORDER BY otpd_id LIMIT %s", q.param(int64(limit)))
		rows, err := r.tx.query(ctx, q.statement())
		if err != nil || len(rows) == 0 {
			return err
		}
		if err := page(rows); err != nil {
			return err
		}
		limit, after = nextPage(len(rows), sizeOfRows(rows)), rows[len(rows)-1][0]
	}
}

func sizeOfRows(rows []sqlRow) (size int) {
	for _, row := range rows {
		for _, v := range row {
			switch v := v.(type) {
			case string:
				size += len(v)
			case []byte:
				size += len(v)
			case []any:
				size += sizeOfRows([]sqlRow{v})
			}
			size += 16
		}
	}
	return size
}

func (t *tableChange) convertRows(ctx context.Context) error {
	total, err := countOf(ctx, t.tx, "SELECT count(*) FROM "+t.name)
	if err != nil {
		return err
	}
	list, done := "", int64(0)
	for _, col := range t.from {
		if col == nil {
			list += ", NULL"
		} else {
			list += ", " + fmt.Sprintf(col.read, col.name)
		}
	}
	if t.columns["otpd_parent"] != "" {
		list += ", otpd_parent"
	} else {
		list += ", NULL"
	}
	if t.place != nil && t.columns[t.place.field.Name] != "" {
		list += ", " + t.place.name
	} else {
		list += ", NULL"
	}
	return t.scan(ctx, t.name, list, func(rows []sqlRow) error {
		var updates []statement
		var aside []migration.Aside
		for _, row := range rows {
			update, more, err := t.convertRow(row)
			if errors.Is(err, migration.ErrRemoved) {
				updates = append(updates, t.removeRow(row)...)
				continue
			}
			if err != nil {
				return err
			}
			if aside = append(aside, more...); update.sql != "" {
				updates = append(updates, update)
			}
		}
		if err := t.write(ctx, updates...); err != nil {
			return err
		}
		done += int64(len(rows))
		t.progress(t.k.To.Name(), done, total)
		return t.setAside(ctx, aside)
	})
}

// removeRow returns the statements that delete a row which a step has removed.
func (t *tableChange) removeRow(row sqlRow) (statements []statement) {
	id, _ := row.id() // as in convertRow
	t.k.Removed(id, isTrue(row[len(row)-2]))

	for _, table := range []string{t.name, "otpd_object"} {
		q := builder{d: t.d}
		q.text("DELETE FROM %s WHERE otpd_id = %s", table, q.param(row[0]))
		statements = append(statements, q.statement())
	}
	if t.result.Earlier > 0 {
		statements = append(statements, dropAsides(t.d, id, t.k.To))
	}
	return statements
}

// stored returns the encoding of what a column has, whatever the limits of its type. ok is false if it is no value of the type.
func (c *column) stored(v any) (encoded []byte, ok bool) {
	if v == nil {
		return nil, true
	}
	encoded, err := c.encodeAny(v)
	if err != nil || c.field.Type.Bare().Check(encoded) != nil {
		return nil, false
	}
	return encoded, true
}

// convertRow returns the statement that writes what changes in a row, if anything does. The row keeps its version, which the objects in
// the world file know.
func (t *tableChange) convertRow(row sqlRow) (update statement, aside []migration.Aside, err error) {
	id, _ := row.id() // a row that a person has made with a wrong id must not hold up all others
	version, _ := row.version()
	old, cleared := make([][]byte, len(t.from)), make([]bool, len(t.from))
	for i, s := range t.k.Sources {
		var ok bool
		if old[i], ok = t.from[i].stored(row[2+i]); !ok && !s.Stays() {
			aside, cleared[i] = append(aside, t.k.Unreadable(id, s, fmt.Sprint(row[2+i]))), true
		}
	}
	was, _ := row[len(row)-1].(string)
	place := was
	next, more, err := t.k.Row(id, version, old, &place)
	if err != nil {
		return update, nil, err
	}
	q := builder{d: t.d}
	var sets []string
	for i, col := range t.to {
		s := t.k.Targets[i].Source
		switch {
		case col == nil:
		case next[i] == nil && t.inPlace[i] && (old[s.Index] != nil || cleared[s.Index]):
			if sets = append(sets, col.name+" = NULL"); t.keyed[i] {
				sets = append(sets, col.key+" = NULL")
			}
		case next[i] == nil, t.inPlace[i] && bytes.Equal(next[i], old[s.Index]) && s.Type.Bare().Equal(col.field.Type.Bare()):
		case t.keyed[i]:
			names, values, err := q.assigned(col, next[i])
			if err != nil {
				return update, nil, fmt.Errorf("%s: %w", id, err)
			}
			sets = append(sets, names[0]+" = "+values[0], names[1]+" = "+values[1])
		default:
			v, err := col.param(t.d, next[i])
			if err != nil {
				return update, nil, fmt.Errorf("%s: %w", id, err)
			}
			sets = append(sets, col.name+" = "+fmt.Sprintf(col.write, q.param(v)))
		}
	}
	if t.place != nil && place != was {
		sets = append(sets, t.place.name+" = "+q.param(place))
	}
	if len(sets) > 0 {
		q.text("UPDATE %s SET %s WHERE otpd_id = %s", t.name, strings.Join(sets, ", "), q.param(row[0]))
	}
	return q.statement(), append(aside, more...), nil
}
