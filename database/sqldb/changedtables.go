package sqldb

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
)

// ChangedTable, for otpd's own packages, is a table of the user's own whose rows differ between a backup and a later
// database. A count is nil where that database lacks the table.
type ChangedTable struct {
	Name     string `json:"name"`
	Rows     *int64 `json:"rows"`
	InBackup *int64 `json:"rows_in_backup"`
}

// These queries list the tables that belong neither to otpd nor to the database or Litestream: the name for people, and
// a query for the rows. On PostgreSQL a backup has all schemas of the database.
const (
	postgresUserTables = `SELECT CASE nspname WHEN current_schema() THEN '' ELSE nspname || '.' END || relname,
			format('SELECT ROW(t.*)::text FROM ONLY %I.%I t', nspname, relname)
		FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE relkind = 'r' AND nspname !~ '^pg_' AND nspname <> 'information_schema'
			AND NOT (nspname = current_schema() AND relname ~ '^otpd_')`
	sqliteUserTables = `SELECT name, format('SELECT * FROM "%w"', name) FROM sqlite_master
		WHERE type = 'table' AND rootpage > 0
			AND name NOT GLOB 'otpd_*' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '_litestream_*'`
)

// userTables returns a query for the rows of each table that is the user's own, by its name.
func (b *Backend) userTables(ctx context.Context) (map[string]string, error) {
	have, err := b.catalog(ctx)
	if err != nil {
		return nil, err
	}

	list := sqliteUserTables
	if b.isPostgres() {
		list = postgresUserTables
	}
	rows, err := b.readRows(ctx, "list tables", list)
	if err != nil {
		return nil, err
	}

	queries := map[string]string{}
	for _, row := range rows {
		if name := fmt.Sprint(row[0]); !isOfClass(have.columns[name]) {
			queries[name] = fmt.Sprint(row[1])
		}
	}
	return queries, nil
}

func (c *comparison) compareUserTables(ctx context.Context) error {
	had, err := c.then.userTables(ctx)
	if err != nil {
		return err
	}
	have, err := c.now.userTables(ctx)
	if err != nil {
		return err
	}

	all := maps.Clone(had)
	maps.Copy(all, have)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := c.compareUserTable(ctx, name, had[name], have[name]); err != nil {
			c.result.Unreadable[name] = err
		}
	}
	return nil
}

// compareUserTable takes the table's query in each database, which is empty if that lacks the table.
func (c *comparison) compareUserTable(ctx context.Context, name, thenQuery, nowQuery string) error {
	seed := maphash.MakeSeed()
	then, err := c.then.digest(ctx, thenQuery, seed)
	if err != nil {
		return err
	}
	now, err := c.now.digest(ctx, nowQuery, seed)
	if err != nil {
		return err
	}

	if then != now {
		c.result.Tables = append(c.result.Tables, ChangedTable{Name: name, Rows: now.count(), InBackup: then.count()})
	}
	return nil
}

// tableDigest stands for the rows of a table in any order, since a user's table need not have a key.
type tableDigest struct {
	exists bool
	rows   int64
	sum    uint64 // of the rows' hashes
}

func (d tableDigest) count() *int64 {
	if !d.exists {
		return nil
	}
	return &d.rows
}

func (b *Backend) digest(ctx context.Context, query string, seed maphash.Seed) (d tableDigest, err error) {
	if query == "" {
		return d, nil
	}

	d.exists = true
	err = b.once(ctx, reading, "compare", func(tx transaction) error {
		return tx.(streamer).stream(ctx, query, func(row sqlRow) error {
			d.rows++
			d.sum += maphash.String(seed, fmt.Sprintf("%#v", row))
			return nil
		})
	})
	return d, err
}
