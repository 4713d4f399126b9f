package sqldb

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
)

// The schemas that a database has had. The table is created on first use, so it is no part of a format.
const (
	historyName  = "otpd_schema_history"
	historyTable = "CREATE TABLE " + historyName + " (fingerprint text PRIMARY KEY, version bigint NOT NULL, text text NOT NULL)"
)

// The history keeps the newest schemas, up to both limits. A daemon parses all of them when it starts.
const (
	historySchemas = 100
	historyBytes   = 8 << 20
)

// remember adds the text of a schema to the history, and drops the oldest ones beyond the limits. A role that may not create or write
// the table can still change the schema record, as it always could: then nothing is remembered.
func (b *Backend) remember(ctx context.Context, tx transaction, version uint64, text []byte) error {
	if _, err := tx.query(ctx, statement{sql: "SAVEPOINT history"}); err != nil {
		return err
	}
	if b.addToHistory(ctx, tx, version, text) == nil {
		return nil
	}
	_, err := tx.query(ctx, statement{sql: "ROLLBACK TO SAVEPOINT history"})
	return err
}

func (b *Backend) addToHistory(ctx context.Context, tx transaction, version uint64, text []byte) error {
	have, err := b.readCatalog(ctx, tx)
	if err != nil {
		return err
	}
	if have.columns[historyName] == nil {
		if _, err := tx.query(ctx, statement{sql: historyTable}); err != nil {
			return err
		}
	}
	schema, err := do.ParseSchema(text)
	if err != nil {
		return err
	}
	sum := schema.Fingerprint()
	q := builder{d: b.d}
	q.text("INSERT INTO %s (fingerprint, version, text) VALUES (%s, %s, %s) ON CONFLICT (fingerprint) DO UPDATE SET version = excluded.version, text = excluded.text",
		historyName, q.param(hex.EncodeToString(sum[:])), q.param(int64(version)), q.param(string(text)))
	if _, err := tx.query(ctx, q.statement()); err != nil {
		return err
	}
	_, err = tx.query(ctx, statement{sql: fmt.Sprintf(`DELETE FROM %s WHERE fingerprint IN (SELECT fingerprint FROM (
		SELECT fingerprint, count(*) OVER newer AS n, sum(length(text)) OVER newer AS size FROM %[1]s WINDOW newer AS (ORDER BY version DESC, fingerprint)
		) AS kept WHERE n > %d OR n > 1 AND size > %d)`, historyName, historySchemas, historyBytes)})
	return err
}

// EarlierSchema returns the schema with that fingerprint, or nil if the database does not remember having had it.
func (b *Backend) EarlierSchema(ctx context.Context, fingerprint []byte) (*do.Schema, error) {
	rows, err := read(ctx, b, "read an earlier schema", func(tx transaction) ([]sqlRow, error) {
		return b.history(ctx, tx, "WHERE fingerprint = "+b.d.placeholder(1), hex.EncodeToString(fingerprint))
	})
	if len(rows) == 0 {
		return nil, err
	}
	text, _ := rows[0][0].(string)
	return do.ParseSchema([]byte(text))
}

// Superseded returns the earlier schemas of the database that are incompatible with its present one: the first difference, by the
// fingerprint in hex. The database remembers the last 100 schemas, up to 8 MiB of text.
func (b *Backend) Superseded(ctx context.Context) (map[string]string, error) {
	var present *do.Schema
	rows, err := read(ctx, b, "read earlier schemas", func(tx transaction) (rows []sqlRow, err error) {
		if rows, err = b.history(ctx, tx, ""); len(rows) > 0 {
			present, err = b.storedSchema(ctx, tx)
		}
		if present == nil {
			return nil, err
		}
		return rows, nil
	})
	if err != nil {
		return nil, err
	}
	superseded := map[string]string{}
	for _, row := range rows {
		text, _ := row[0].(string)
		fingerprint, _ := row[1].(string)
		earlier, err := do.ParseSchema([]byte(text))
		if err != nil {
			return nil, fmt.Errorf("database: earlier schema %s: %w", fingerprint, err)
		}
		if fit, why := evolve.Compare(earlier, present); fit == evolve.Incompatible {
			superseded[fingerprint] = why
		}
	}
	return superseded, nil
}

// past has the schemas of the history, the newest first. They tell what the columns mean that the present schema has no field for.
type past struct {
	versions []uint64
	texts    []string
	schemas  []*do.Schema // parsed on first use
}

func (b *Backend) readPast(ctx context.Context, tx transaction, have *catalog) (*past, error) {
	p := &past{}
	if have.columns[historyName] == nil {
		return p, nil
	}
	if b.isPostgres() { // a role may be without privileges on it: see remember
		if rows, err := tx.query(ctx, statement{sql: "SELECT 1 WHERE has_table_privilege('" + historyName + "', 'SELECT')"}); len(rows) == 0 {
			return p, err
		}
	}
	rows, err := tx.query(ctx, statement{sql: "SELECT version, text FROM " + historyName + " ORDER BY version DESC, length(text) DESC"})
	for _, row := range rows {
		version, _ := asInt(row[0])
		p.versions, p.texts = append(p.versions, uint64(version)), append(p.texts, fmt.Sprint(row[1]))
	}
	p.schemas = make([]*do.Schema, len(rows))
	return p, err
}

// class returns a class of the i-th schema, or nil.
func (p *past) class(i int, name string) *do.Class {
	if !strings.Contains(p.texts[i], "dclass "+name+" ") {
		return nil
	}
	if p.schemas[i] == nil {
		var err error
		if p.schemas[i], err = do.ParseSchema([]byte(p.texts[i])); err != nil {
			return nil
		}
	}
	return p.schemas[i].Class(name)
}

// like returns the last schema before the present one that had all classes of s, or nil.
func (p *past) like(s *do.Schema, present database.SchemaRecord) *do.Schema {
	for i := range p.texts {
		if p.versions[i] < present.Version && !slices.ContainsFunc(s.Classes(), func(c *do.Class) bool {
			earlier := p.class(i, c.Name())
			return earlier == nil || earlier.Fingerprint() != c.Fingerprint()
		}) {
			return p.schemas[i]
		}
	}
	return nil
}

// field returns the newest db field with a name that a class has had, under its present name or its earlier one.
func (p *past) field(class, was, name string) *do.Field {
	for i, text := range p.texts {
		if !strings.Contains(text, " "+name+" ") {
			continue
		}
		c := p.class(i, class)
		if was != "" && (c == nil || c.Was() != was) && p.class(i, was) != nil {
			c = p.class(i, was)
		}
		if f := storedField(c, name); f != nil {
			return f
		}
	}
	return nil
}

// storedField returns the db field with a name, nil if there is none. The class may be nil.
func storedField(c *do.Class, name string) *do.Field {
	if c == nil {
		return nil
	}
	if f := c.FieldByName(name); f != nil && f.Kind == do.FieldState && f.Keywords.Has(fields.DB) {
		return f
	}
	return nil
}

// retired returns the columns of a table that belong to no field of the present schema. If the history has forgotten one, the offered
// field of its name is taken to describe it.
func (r *replacement) retired(table string, offered *do.Schema) (list []migration.Column) {
	if !r.hasTable(table) {
		return nil
	}
	class, was := r.before.Class(table), ""
	if class != nil {
		was = class.Was()
	}
	for _, name := range slices.Sorted(maps.Keys(r.have.columns[table])) {
		if strings.HasPrefix(name, "otpd_") || storedField(class, name) != nil {
			continue
		}
		f := r.past.field(table, was, name)
		if f == nil {
			f = storedField(offered.Class(table), name)
		}
		if f != nil && strings.EqualFold(r.have.columns[table][name], newColumn(r.d, f).decl) {
			list = append(list, migration.ColumnOf(f))
		}
	}
	return list
}

// checkRetired refuses a compatible schema with a new field that would find the values of an earlier one: in its own column, where they
// have another meaning, or in the column that its was= names.
func (b *Backend) checkRetired(ctx context.Context, tx transaction, record database.SchemaRecord, s *do.Schema) error {
	if record.Version == 0 {
		return nil
	}
	r := replacement{Backend: b}
	var err error
	if r.before, err = parseRecord(record); err != nil {
		return err
	}
	if r.have, err = b.readCatalog(ctx, tx); err != nil {
		return err
	}
	for _, class := range s.Classes() {
		before, columns := r.before.Class(class.Name()), r.have.columns[class.Name()]
		for _, f := range class.Fields() {
			_, exists := columns[f.Name]
			_, renamed := columns[f.Was[""]]
			if !exists && !renamed || storedField(class, f.Name) == nil || storedField(before, f.Name) != nil {
				continue
			}
			if r.past == nil {
				if r.past, err = b.readPast(ctx, tx, r.have); err != nil {
					return err
				}
			}
			for _, c := range r.retired(class.Name(), s) {
				if c.Name == f.Name && !f.Type.Includes(c.Type) || c.Name == f.Was[""] && !exists {
					return fmt.Errorf("%w: %s continues the column %s, whose values are %s: stop the daemon and run otpd migrate up --replace, which converts them",
						database.ErrDestructive, f, c.Name, c.Type)
				}
			}
		}
	}
	return nil
}

// checkRevived refuses a schema that puts a different field where the record has a removed one. The record keeps only the place of such a
// field, so the history has to say what it was. A place of which it knows nothing is free.
func (b *Backend) checkRevived(ctx context.Context, tx transaction, record database.SchemaRecord, s *do.Schema) error {
	before, err := do.ParseSchema(record.Text)
	if err != nil {
		return nil // then no field is known to be removed
	}
	var history []sqlRow
	for _, class := range s.Classes() {
		for i, f := range evolve.Own(class) {
			if was := declAt(before, class, i); f.Gone || was == nil || !was.Gone {
				continue
			}
			if history == nil {
				if history, err = b.history(ctx, tx, "ORDER BY version DESC"); err != nil {
					return err
				}
			}
			if was := lastDeclared(history, class, i); was != nil && (was.Name != f.Name || was.Kind != f.Kind || !sameShape(was.Type, f.Type)) {
				return fmt.Errorf("%w: class %s: field %d (%s) has the place of a different field, %s, which is gone: keep the do.Gone, and append the new field",
					database.ErrSchema, class, i, f.Name, was.Name)
			}
		}
	}
	return nil
}

// history returns text and fingerprint of the earlier schemas that the end of a select asks for, none if there is no such table.
func (b *Backend) history(ctx context.Context, tx transaction, clauses string, args ...any) ([]sqlRow, error) {
	have, err := b.readCatalog(ctx, tx)
	if err != nil || have.columns[historyName] == nil {
		return nil, err
	}
	return tx.query(ctx, statement{"SELECT text, fingerprint FROM " + historyName + " " + clauses, args})
}

// declAt returns what the class of that name in s declares at an index, or nil.
func declAt(s *do.Schema, class *do.Class, i int) *decl.Field {
	if c := s.Class(class.Name()); c != nil && i < len(evolve.Own(c)) {
		return &evolve.Own(c)[i]
	}
	return nil
}

// lastDeclared returns the last field that a class has had at an index, or nil.
func lastDeclared(history []sqlRow, class *do.Class, i int) *decl.Field {
	for _, row := range history {
		text, _ := row[0].(string)
		if s, err := do.ParseSchema([]byte(text)); err == nil {
			if f := declAt(s, class, i); f != nil && !f.Gone {
				return f
			}
		}
	}
	return nil
}

// sameShape reports whether two types differ at most in limits. Both may be nil.
func sameShape(a, b *fields.Type) bool {
	return a == b || a != nil && b != nil && a.Bare().Equal(b.Bare())
}
