package sqldb

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
