package sqldb

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// Replace makes the tables fit a schema that may contradict the old one (do.Replace), and stores it as the schema record. Values
// that still fit their field stay in it. If some do not, the whole old column is kept under another name. aside lists these
// columns, and those that belong to no field or class any more. Nothing is deleted. Only duplicates in a field that becomes
// nocase make it fail. No daemon may use the database meanwhile.
func (b *Backend) Replace(ctx context.Context, s *do.Schema) (aside []string, err error) {
	err = b.change(ctx, func(tx transaction) error {
		aside = nil
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		record, err := b.readSchema(ctx, tx)
		if err != nil {
			return err
		}
		if record.Version > 0 {
			before, err := do.ParseSchema(record.Text)
			if err != nil {
				return fmt.Errorf("schema record %d: %w", record.Version, err)
			}
			// Pages may be built from the game's own schema, whose fingerprint is not the cluster's if other classes stay.
			if err := b.remember(ctx, tx, record.Version+1, s.Text()); err != nil {
				return err
			}
			var left []string
			s, left = do.Replace(before, s)
			for _, class := range left {
				aside = append(aside, fmt.Sprintf("class %s does not fit with the others any more: its objects stay in the table of this name", class))
			}
			r := replacement{Backend: b, tx: tx, before: before, version: record.Version + 1}
			if err := r.tables(ctx, s); err != nil {
				return err
			}
			aside = append(aside, r.aside...)
		}
		if err := b.migrate(ctx, tx, s); err != nil {
			return err
		}
		return b.writeSchema(ctx, tx, record, s.Text())
	})
	if err != nil {
		return nil, fmt.Errorf("database: replace schema: %w", err)
	}
	return aside, nil
}

// replacement is a Replace in its transaction.
type replacement struct {
	*Backend
	tx      transaction
	before  *do.Schema
	version uint64 // of the new schema record
	have    *catalog
	aside   []string
}

// tables changes each table so that migrate only has to add to it for the schema s.
func (r *replacement) tables(ctx context.Context, s *do.Schema) (err error) {
	if r.have, err = r.readCatalog(ctx, r.tx); err != nil {
		return err
	}
	for _, class := range s.Classes() {
		old := r.before.Class(class.Name())
		if old == nil || r.have.columns[class.Name()] == nil {
			continue
		}
		t, before := newTable(r.d, class), newTable(r.d, old)
		if t == nil {
			t = &table{class: class, name: quote(class.Name())}
		}
		if before == nil {
			before = &table{}
		}
		if err := r.table(ctx, t, before); err != nil {
			return err
		}
	}
	return nil
}

func (r *replacement) table(ctx context.Context, t, before *table) error {
	for i := range before.columns {
		if f := before.columns[i].field; t.named(f.Name) == nil {
			r.aside = append(r.aside, fmt.Sprintf("%s is no stored field any more: its values stay in the column of this name", f))
		}
	}
	for i := range t.columns {
		col := &t.columns[i]
		typ, exists := r.have.columns[t.class.Name()][col.field.Name]
		if !exists {
			continue
		}
		was := before.named(col.field.Name)
		was = cmp.Or(was, col) // of an even earlier schema, which may be the same as the new one
		if err := r.column(ctx, t, col, was, typ); err != nil {
			return fmt.Errorf("%s: %w", col.field, err)
		}
	}
	var plan database.Plan
	t.planUnique(r.have, &plan)
	return r.run(ctx, plan.Destructive...)
}

// named returns the column of a field, nil if there is none.
func (t *table) named(field string) *column {
	for i := range t.columns {
		if t.columns[i].field.Name == field {
			return &t.columns[i]
		}
	}
	return nil
}

// unique reports whether no two rows may have the same value.
func (t *table) unique(col *column) bool {
	for _, ix := range t.indexes {
		if ix.column == col && ix.unique {
			return true
		}
	}
	return false
}

// column gives a column the present type of its field. was is the column as it was written, typ its type in the database.
func (r *replacement) column(ctx context.Context, t *table, col, was *column, typ string) error {
	// Duplicates of a nocase field are not set aside: these are names, and migrate lists them for a person.
	unique := t.unique(col) && !col.nocase() && !r.have.indexes[indexName(t.class.Name(), col.field.Name, true)]
	same := strings.EqualFold(typ, col.decl) && was.field.Type.Bare().Equal(col.field.Type.Bare())
	if same && was != col && col.field.Type.Includes(was.field.Type) && !unique {
		return nil
	}
	var rows []sqlRow
	readable := strings.EqualFold(typ, was.decl)
	read := was.read
	if !readable { // it only counts the values
		read = "CASE WHEN %s IS NULL THEN NULL ELSE 0 END"
	}
	rows, err := r.tx.query(ctx, statement{sql: fmt.Sprintf("SELECT otpd_id, "+read+" FROM %s WHERE %s IS NOT NULL ORDER BY otpd_id", was.name, t.name, was.name)})
	if err != nil {
		return err
	}
	kept, seen := map[int][]byte{}, map[string]bool{}
	for i, row := range rows {
		if !readable {
			break
		}
		encoded, ok := convert(col, was, row[1])
		if !ok || unique && seen[string(encoded)] {
			continue
		}
		kept[i], seen[string(encoded)] = encoded, true
	}
	if same && len(kept) == len(rows) {
		return nil
	}
	return r.rewrite(ctx, t, col, rows, kept)
}

// convert converts a value of the column was to col: to the same value, a longer one, or one with the same text.
func convert(col, was *column, v any) (encoded []byte, ok bool) {
	encoded, err := was.encode(v)
	if err != nil {
		return nil, false
	}
	if col.check(encoded) == nil {
		return encoded, true
	}
	if t := col.field.Type; was.field.Type.Grown(t).Bare().Equal(t.Bare()) {
		encoded, err = t.Reshape(was.field.Type, encoded, nil)
		return encoded, err == nil && col.check(encoded) == nil
	}
	encoded, err = col.field.Type.ParseText(was.field.Type.Text(encoded))
	return encoded, err == nil && col.check(encoded) == nil
}

// rewrite replaces a column by one with the values that can be kept. If some cannot, the old column stays under another name.
func (r *replacement) rewrite(ctx context.Context, t *table, col *column, rows []sqlRow, kept map[int][]byte) error {
	columns, name := r.have.columns[t.class.Name()], col.field.Name
	for n := r.version; columns[name] != ""; n++ {
		suffix := fmt.Sprintf("_before_%d", n)
		name = col.field.Name[:min(len(col.field.Name), maxIdentifier-len(suffix))] + suffix
	}
	columns[name] = "taken"
	class, field := t.class.Name(), col.field.Name
	for _, index := range []string{indexName(class, field, true), indexName(class, field, false), keyIndexName(class, field)} {
		if err := r.run(ctx, "DROP INDEX IF EXISTS "+quote(index)); err != nil {
			return err
		}
		delete(r.have.indexes, index)
	}
	if err := r.run(ctx, fmt.Sprintf("ALTER TABLE %s RENAME COLUMN %s TO %s", t.name, col.name, quote(name)),
		fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s", t.name, declare(col))); err != nil {
		return err
	}
	for i, row := range rows {
		if kept[i] == nil {
			continue
		}
		id, ok := asUUID(row[0])
		if !ok {
			return fmt.Errorf("%w: a %T as otpd_id", database.ErrValue, row[0])
		}
		q := builder{d: r.d}
		value, err := q.value(col, kept[i])
		if err != nil {
			return err
		}
		q.text("UPDATE %s SET %s = %s WHERE otpd_id = %s", t.name, col.name, value, q.param(r.d.id(do.ID(id))))
		if _, err := r.tx.query(ctx, q.statement()); err != nil {
			return err
		}
	}
	if len(kept) == len(rows) {
		return r.run(ctx, fmt.Sprintf("ALTER TABLE %s DROP COLUMN %s", t.name, quote(name)))
	}
	r.aside = append(r.aside, fmt.Sprintf("%s does not take %d of its %d values any more: the column from before is %s now",
		col.field, len(rows)-len(kept), len(rows), quote(name)))
	return nil
}

func (r *replacement) run(ctx context.Context, statements ...string) error {
	for _, text := range statements {
		if _, err := r.tx.query(ctx, statement{sql: text}); err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}
