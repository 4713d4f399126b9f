package sqldb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// catalog has the existing tables.
type catalog struct {
	columns map[string]map[string]string // table, column, type in the form of the database
	indexes map[string]bool              // those that can be used
	// own has the indexes that otpd has made, including what a failed concurrent build has left.
	own map[string]existingIndex
}

type existingIndex struct {
	table   string
	columns []string
}

// indexesOn returns the names of otpd's indexes that have the column of a field, or that of its keys.
func (c *catalog) indexesOn(table, field string) (names []string) {
	for name, ix := range c.own {
		if ix.table == table && (slices.Contains(ix.columns, field) || slices.Contains(ix.columns, keyName(field))) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (b *Backend) readCatalog(ctx context.Context, tx transaction) (*catalog, error) {
	c := &catalog{columns: map[string]map[string]string{}, indexes: map[string]bool{}, own: map[string]existingIndex{}}
	rows, err := tx.query(ctx, statement{sql: b.d.listColumns()})
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		table, name, typ := fmt.Sprint(r[0]), fmt.Sprint(r[1]), fmt.Sprint(r[2])
		if c.columns[table] == nil {
			c.columns[table] = map[string]string{}
		}
		c.columns[table][name] = typ
	}
	rows, err = tx.query(ctx, statement{sql: b.d.listIndexes()})
	for _, r := range rows {
		name := fmt.Sprint(r[0])
		if r[3] != nil {
			c.indexes[name] = true
		}
		if strings.HasPrefix(name, "otpd_") {
			c.own[name] = existingIndex{fmt.Sprint(r[1]), strings.Split(fmt.Sprint(r[2]), ",")}
		}
	}
	return c, err
}

// Plan implements database.Backend.
func (b *Backend) Plan(ctx context.Context, s *do.Schema) (database.Plan, error) {
	return read(ctx, b, "plan", func(tx transaction) (database.Plan, error) { return b.plan(ctx, tx, s) })
}

func (b *Backend) plan(ctx context.Context, tx transaction, s *do.Schema) (database.Plan, error) {
	plan, chores, err := b.planApart(ctx, tx, s)
	for _, c := range chores {
		plan.Additive = append(plan.Additive, c.text(c.large && b.isPostgres()))
	}
	return plan, err
}

// planApart returns the changes without which the tables cannot be used, and those that may follow later.
func (b *Backend) planApart(ctx context.Context, tx transaction, s *do.Schema) (database.Plan, []chore, error) {
	var plan database.Plan
	if err := database.CheckNames(s); err != nil {
		return plan, nil, err
	}
	have, err := b.readCatalog(ctx, tx)
	if err != nil {
		return plan, nil, err
	}
	for _, class := range s.Classes() {
		if t := b.tables.of(class); t != nil {
			t.plan(b.d, have, &plan)
		}
	}
	b.planLedger(s, have, &plan)
	chores, err := b.chores(ctx, tx, s, have)
	return plan, chores, err
}

// plan appends the changes that the table needs, other than its chores.
func (t *table) plan(d dialect, have *catalog, plan *database.Plan) {
	columns, exists := have.columns[t.class.Name()]
	switch {
	case !exists:
		plan.Additive = append(plan.Additive, t.create(d))
	case columns["otpd_id"] == "" || columns["otpd_version"] == "":
		plan.Destructive = append(plan.Destructive,
			fmt.Sprintf("ALTER TABLE %s RENAME TO %s", t.name, quote(t.class.Name()+"_before_otpd")))
		return
	default:
		t.planColumns(d, columns, plan)
	}
	for _, ix := range t.indexes {
		if ix.unique && !have.indexes[ix.name] {
			plan.Additive = append(plan.Additive, t.createUnique(ix))
		}
	}
	t.planUnique(have, plan)
}

// create returns the statement that makes the table.
func (t *table) create(d dialect) string {
	var b strings.Builder
	fmt.Fprintf(&b, "CREATE TABLE %s (otpd_id %s PRIMARY KEY NOT NULL, otpd_version bigint NOT NULL, otpd_created %s NOT NULL, otpd_updated %s NOT NULL",
		t.name, d.idDecl(), d.timeDecl(), d.timeDecl())
	for i := range t.columns {
		col := &t.columns[i]
		if fmt.Fprintf(&b, ", %s", declare(col)); col.nocase() {
			fmt.Fprintf(&b, ", %s", declareKey(d, col))
		}
	}
	b.WriteString(")")

	// With room on its page, an updated row needs no new entries in the indexes: it is a heap-only tuple.
	if _, ok := d.(postgresDialect); ok {
		b.WriteString(" WITH (fillfactor = 90)")
	}
	return b.String()
}

// declare returns the name and type of a column.
func declare(col *column) string {
	return strings.TrimSuffix(col.name+" "+col.decl, " ")
}

// createUnique returns the statement that makes a unique index.
func (t *table) createUnique(ix index) string {
	on := ix.column.equal
	if ix.name == indexName(t.class.Name(), ix.column.field.Name, true) { // a nocase field has this one, too
		on = ix.column.name
	}
	return fmt.Sprintf("CREATE UNIQUE INDEX %s ON %s (%s)", quote(ix.name), t.name, on)
}

// planColumns adds missing columns, and reports those with another type as destructive changes.
func (t *table) planColumns(d dialect, have map[string]string, plan *database.Plan) {
	for i := range t.columns {
		col := &t.columns[i]
		typ, exists := have[col.field.Name]
		switch {
		case !exists:
			plan.Additive = append(plan.Additive, fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s", t.name, declare(col)))
		case !strings.EqualFold(typ, col.decl):
			plan.Destructive = append(plan.Destructive, d.alterType(t, col, typ)...)
		}
		if _, exists := have[keyName(col.field.Name)]; col.nocase() && !exists {
			plan.Additive = append(plan.Additive, fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s", t.name, declareKey(d, col)))
		}
	}
}

// planUnique reports the unique index of a field that is not unique or not nocase any more, because it would refuse values.
func (t *table) planUnique(have *catalog, plan *database.Plan) {
	for i := range t.columns {
		f := t.columns[i].field
		for _, name := range []string{indexName(t.class.Name(), f.Name, true), keyIndexName(t.class.Name(), f.Name), lookIndexName(t.class.Name(), f.Name)} {
			if have.indexes[name] && !slices.ContainsFunc(t.indexes, func(ix index) bool { return ix.name == name }) {
				plan.Destructive = append(plan.Destructive, "DROP INDEX "+quote(name))
			}
		}
	}
}

// destructiveError lists the statements, one on a line.
func destructiveError(statements []string) error {
	return fmt.Errorf("%w; run these yourself when you are sure, then try again:\n\t%s", database.ErrDestructive, strings.Join(statements, ";\n\t")+";")
}

// chore is a change of a table that only makes queries faster, and so can be made while the table is in use. It writes an implied value to
// the rows that lack one, or creates or drops an index that is not unique.
type chore struct {
	table *table
	large bool // the table has more than smallTable rows

	fill    *column
	literal string // the value for fill
	create  *index
	drop    string
}

// smallTable is how many rows a table may have for its chores to be done at once, while all writes wait.
const smallTable = 10000

// holdsUp reports whether a chore is better left to Complete. SQLite has one writer, so that writes would wait for an index anyway.
func (b *Backend) holdsUp(c chore) bool { return c.large && (b.isPostgres() || c.fill != nil) }

// text returns the statement.
func (c chore) text(concurrently bool) string {
	how := ""
	if concurrently {
		how = "CONCURRENTLY "
	}
	switch {
	case c.fill != nil:
		return fmt.Sprintf("UPDATE %s SET %s = %s WHERE %[2]s IS NULL", c.table.name, c.fill.name, c.literal)
	case c.create == nil:
		return "DROP INDEX " + how + "IF EXISTS " + quote(c.drop)
	}
	on := c.create.column.key
	if second := c.create.second; second != nil {
		on += ", " + second.key
	}
	return fmt.Sprintf("CREATE INDEX %s%s ON %s (%s, otpd_id)", how, quote(c.create.name), c.table.name, on)
}

// chores returns those of all tables of a schema, for the time when these have all their columns.
func (b *Backend) chores(ctx context.Context, tx transaction, s *do.Schema, have *catalog) (all []chore, err error) {
	for _, class := range s.Classes() {
		t, columns := b.tables.of(class), have.columns[class.Name()]
		if t == nil || columns != nil && columns["otpd_id"] == "" { // somebody else's table
			continue
		}
		list := t.indexChores(have)
		if columns != nil {
			fills, err := b.fillChores(ctx, tx, t, have)
			if err != nil {
				return nil, fmt.Errorf("table %s: %w", t.name, err)
			}
			list = append(fills, list...) // a new index need not follow the writes
		}
		var beyond []sqlRow
		if columns != nil && len(list) > 0 {
			if beyond, err = tx.query(ctx, statement{sql: fmt.Sprintf("SELECT 1 FROM %s LIMIT 1 OFFSET %d", t.name, smallTable)}); err != nil {
				return nil, fmt.Errorf("table %s: %w", t.name, err)
			}
		}
		for _, c := range list {
			c.table, c.large = t, len(beyond) > 0
			all = append(all, c)
		}
	}
	return all, nil
}

// has reports whether an index that is not unique can be used. One of its name may be left from a failed build, or have followed a column
// that was renamed.
func (t *table) has(have *catalog, ix index) bool {
	there := have.own[ix.name]
	return have.indexes[ix.name] && strings.EqualFold(there.table, t.class.Name()) && slices.EqualFunc(there.columns, ix.columns(), strings.EqualFold)
}

// indexChores creates the missing indexes, and then drops those that the table does not need any more.
func (t *table) indexChores(have *catalog) (list []chore) {
	for i, ix := range t.indexes {
		if ix.unique || t.has(have, ix) {
			continue
		}
		if _, taken := have.own[ix.name]; taken {
			list = append(list, chore{drop: ix.name})
		}
		list = append(list, chore{create: &t.indexes[i]})
	}
	for _, name := range slices.Sorted(maps.Keys(have.own)) {
		notUnique := strings.HasPrefix(name, plainIndex) || strings.HasPrefix(name, bytesIndex) || strings.HasPrefix(name, pairIndex)
		if notUnique && have.own[name].table == t.class.Name() && !slices.ContainsFunc(t.indexes, func(ix index) bool { return ix.name == name }) {
			list = append(list, chore{drop: name})
		}
	}
	return list
}

// fillChores fills the columns in which a row lacks the implied value. Where no index can tell that quickly, it assumes so.
func (b *Backend) fillChores(ctx context.Context, tx transaction, t *table, have *catalog) (list []chore, err error) {
	for _, ix := range t.indexes {
		col := ix.column
		if ix.second != nil || !col.filled() {
			continue
		}
		lacks := true
		if t.has(have, ix) {
			if lacks, err = t.lacks(ctx, tx, col); err != nil {
				return nil, err
			}
		}
		if !lacks {
			continue
		}
		q := builder{d: b.d}
		value, err := q.value(col, database.Implied(col.field))
		if err != nil {
			return nil, err
		}
		q.text("SELECT %s(%s)", b.d.literal(), value)
		rows, err := tx.query(ctx, q.statement())
		if err != nil {
			return nil, err
		}
		list = append(list, chore{fill: col, literal: fmt.Sprint(rows[0][0])})
	}
	return list, nil
}
