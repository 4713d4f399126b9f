package sqldb

import (
	"context"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
)

// lackingPrivileges is a query for each table on which the role lacks privileges, and their names.
const lackingPrivileges = `SELECT relname::text, string_agg(p, ', ' ORDER BY n)
	FROM pg_class c, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) WITH ORDINALITY AS needed (p, n)
	WHERE relkind IN ('r', 'p') AND relnamespace = ` + ownSchema + ` AND NOT has_table_privilege(c.oid, p) GROUP BY relname ORDER BY relname`

// MissingPrivileges returns what the role lacks on the tables of the stored schema's classes, and on otpd's own tables.
// Each item has the form of a GRANT: INSERT, DELETE ON "Avatar". SQLite has no privileges.
func (b *Backend) MissingPrivileges(ctx context.Context) (classes, own []string, err error) {
	if !b.isPostgres() {
		return nil, nil, nil
	}
	record, err := b.Schema(ctx)
	if err != nil {
		return nil, nil, err
	}
	var schema *do.Schema
	if record.Version > 0 {
		if schema, err = do.ParseSchema(record.Text); err != nil {
			return nil, nil, fmt.Errorf("database: schema record %d: %w", record.Version, err)
		}
	}
	rows, err := b.readRows(ctx, "read privileges", lackingPrivileges)
	for _, row := range rows {
		name := fmt.Sprint(row[0])
		grant := fmt.Sprintf("%s ON %s", row[1], quote(name))
		switch {
		case name == "otpd_transaction": // no row can be read or written without it
			classes = append(classes, grant)
		case name == asideName: // only migrations use it
		case strings.HasPrefix(name, "otpd_"):
			own = append(own, grant)
		case schema != nil && schema.Class(name) != nil && b.tables.of(schema.Class(name)) != nil:
			classes = append(classes, grant)
		}
	}
	return classes, own, err
}
