package sqldb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/migration"
)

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
