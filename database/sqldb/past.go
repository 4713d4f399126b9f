package sqldb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/migration"
)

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
	if r.before, err = do.ParseSchema(record.Text); err != nil {
		return fmt.Errorf("schema record %d: %w", record.Version, err)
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
