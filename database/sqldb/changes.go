package sqldb

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/paymentrow"
)

// Changes, for otpd's own packages, is what differs between a backup and a later database.
type Changes struct {
	Classes  []Change
	Receipts []ChangedReceipt
	Tables   []ChangedTable
	// Unreadable has the error of each table that could not be compared, such as one with a damaged page.
	Unreadable map[string]error
}

// Change, for otpd's own packages, counts the rows of a class that differ between a backup and a later database.
type Change struct {
	Class   string `json:"class"`
	Created int64  `json:"created"`
	Changed int64  `json:"changed"`
	Deleted int64  `json:"deleted"`

	// Access says that the class has accounts or their logins, which Reconcile takes over.
	Access bool `json:"-"`
}

// AccessTables, for otpd's own packages, names the tables that Reconcile takes over from a replaced database.
func AccessTables() []string { return append([]string{accountClass, loginClass}, accessTables...) }

// comparison is a ChangesSince at work. Each table is read in a transaction of its own, because on PostgreSQL an error
// ends the transaction.
type comparison struct {
	then, now *Backend
	schema    *do.Schema // of now
	result    Changes
}

// ChangesSince, for otpd's own packages, compares a backup with a later database of the same kind, on which no daemon
// runs. It changes neither. Apart from the receipts, it holds one row of each in memory.
func ChangesSince(ctx context.Context, backup, later string) (_ Changes, err error) {
	c := comparison{result: Changes{Unreadable: map[string]error{}}}
	c.then, err = openToRead(ctx, backup)
	if err != nil {
		return Changes{}, err
	}
	defer func() { err = errors.Join(err, c.then.Close()) }()

	c.now, c.schema, err = OpenBackup(ctx, later)
	if err != nil {
		return Changes{}, err
	}
	defer func() { err = errors.Join(err, c.now.Close()) }()

	if err := c.compareClasses(ctx); err != nil {
		return Changes{}, err
	}
	if err := c.compareUserTables(ctx); err != nil {
		return Changes{}, err
	}
	return c.result, ctx.Err()
}

func (c *comparison) compareClasses(ctx context.Context) error {
	had, err := c.then.catalog(ctx)
	if err != nil {
		return err
	}
	have, err := c.now.catalog(ctx)
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(have.columns)) {
		if !isOfClass(have.columns[name]) {
			continue
		}

		err := c.compareClass(ctx, name, c.then.versions(ctx, had, name), c.now.versions(ctx, have, name))
		if err != nil {
			c.result.Unreadable[name] = err
		}
	}
	return nil
}

func (c *comparison) compareClass(ctx context.Context, name string, then, now iter.Seq2[sqlRow, error]) error {
	var receipts []ChangedReceipt
	note := func(do.ID, bool) {}
	if name == paymentrow.ClassName && paymentrow.Class(c.schema) != nil {
		note = func(id do.ID, isNew bool) { receipts = append(receipts, ChangedReceipt{ID: id, New: isNew}) }
	}

	change, err := countChanges(then, now, note)
	if err != nil || change == (Change{}) {
		return err
	}

	change.Class = name
	change.Access = accountrow.AuthClass(c.schema) != nil && (name == accountClass || name == loginClass)
	c.result.Classes = append(c.result.Classes, change)
	return c.readReceipts(ctx, receipts)
}

func (b *Backend) catalog(ctx context.Context) (*catalog, error) {
	return read(ctx, b, "compare", func(tx transaction) (*catalog, error) { return b.readCatalog(ctx, tx) })
}

// versionColumns are in the table of each class.
var versionColumns = []string{"otpd_id", "otpd_version", "otpd_updated"}

// isOfClass reports whether a table with some columns has the rows of a class.
func isOfClass(columns map[string]string) bool {
	return !slices.ContainsFunc(versionColumns, func(name string) bool {
		_, ok := columns[name]
		return !ok
	})
}

// versions returns the versionColumns of a table's rows, by id. It is empty unless the table is a class's.
func (b *Backend) versions(ctx context.Context, have *catalog, table string) iter.Seq2[sqlRow, error] {
	return func(yield func(sqlRow, error) bool) {
		if !isOfClass(have.columns[table]) {
			return
		}
		t := copyTable{name: table, names: versionColumns}
		for _, name := range t.names {
			t.from = append(t.from, copyColumn{read: name, kind: have.columns[table][name]})
		}

		wanted := true
		err := b.once(ctx, reading, "compare", func(tx transaction) error {
			for row, err := range t.rows(ctx, tx, t.from, "read") {
				if err != nil {
					return err
				}
				if wanted = yield(row, nil); !wanted {
					break
				}
			}
			return nil
		})
		if err != nil && wanted {
			yield(nil, err)
		}
	}
}

// countChanges compares two results of versions, and calls note for each row that was created or changed.
func countChanges(backup, later iter.Seq2[sqlRow, error], note func(id do.ID, isNew bool)) (c Change, err error) {
	next, stop := iter.Pull2(backup)
	defer stop()
	old, oldErr, _ := next()

	for row, err := range later {
		if err != nil {
			return c, err
		}
		id, _ := asUUID(row[0])

		for ; old != nil && compareRowIDs(old, row) < 0; old, oldErr, _ = next() {
			c.Deleted++
		}
		if old == nil || compareRowIDs(old, row) > 0 {
			c.Created++
			note(do.ID(id), true)
			continue
		}

		if !slices.Equal(old, row) {
			c.Changed++
			note(do.ID(id), false)
		}
		old, oldErr, _ = next()
	}

	for ; old != nil; old, oldErr, _ = next() {
		c.Deleted++
	}
	return c, oldErr
}

func compareRowIDs(a, b sqlRow) int {
	one, _ := asUUID(a[0])
	other, _ := asUUID(b[0])
	return bytes.Compare(one[:], other[:])
}
