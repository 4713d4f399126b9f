package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/stored/migration"
)

// dbCmd is `otpd db`.
type dbCmd struct {
	Copy dbCopyCmd `cmd:"" help:"Copy a stopped world into an empty database, and compare the two row by row."`

	Reconcile dbReconcileCmd `cmd:"" help:"After restoring a backup: end old logins, and take over later operators and bans."`
}

// dbCopyCmd is `otpd db copy`.
type dbCopyCmd struct {
	From string `arg:"" help:"The source: a data directory, sqlite:FILE or a postgres:// URL."`
	To   string `arg:"" help:"The target, in the same forms. A PostgreSQL database must exist, and have no tables."`
	JSON bool   `help:"Print the result as JSON, for programs."`
}

// store is one end of a copy.
type store struct {
	address string // for sqldb
	shown   string // without a password
	file    string // empty for PostgreSQL
}

// parseStore does not quote what it refuses, which may be a mistyped URL with a password.
func parseStore(name, arg string) (store, error) {
	if strings.HasPrefix(arg, "postgres://") || strings.HasPrefix(arg, "postgresql://") {
		return store{address: arg, shown: daemon.WithoutPassword(arg)}, nil
	}
	file, isFile := strings.CutPrefix(arg, "sqlite:")
	file = strings.TrimPrefix(file, "//")
	if file == "" || strings.Contains(file, ":/") && filepath.VolumeName(file) == "" || strings.Contains(file, "password=") {
		return store{}, fmt.Errorf("%s: want a data directory, sqlite:FILE or a postgres:// URL: %w", name, daemon.ErrConfig)
	}
	if info, err := os.Stat(file); !isFile && (err != nil || info.IsDir()) {
		file = filepath.Join(file, daemon.DatabaseFile)
	}
	return store{address: "sqlite:" + file, shown: file, file: file}, nil
}

// Run copies. Progress goes to notices.
func (c *dbCopyCmd) Run(out io.Writer, notices noticeWriter) (err error) {
	from, err := parseStore("FROM", c.From)
	if err != nil {
		return err
	}
	to, err := parseStore("TO", c.To)
	if err != nil {
		return err
	}
	release, err := reserve(from, to)
	if err != nil {
		return err
	}
	ctx, began := untilSignal(), time.Now()
	copied, err := sqldb.Copy(ctx, from.address, to.address, progressPrinter(notices))
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted: the target is still empty, and the copy can be run again")
	}
	if err = errors.Join(err, release()); err != nil {
		return err
	}
	if c.JSON {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(struct {
			From string `json:"from"`
			To   string `json:"to"`
			sqldb.Copied
			Seconds float64 `json:"seconds"`
		}{from.shown, to.shown, copied, time.Since(began).Seconds()})
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "TABLE\tROWS")
	for _, table := range copied.Tables {
		fmt.Fprintf(t, "%s\t%d\n", table.Name, table.Rows)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, what := range copied.Omitted {
		fmt.Fprintln(out, "not copied:", printable.Lines(what))
	}
	_, err = fmt.Fprintf(out, "copied %d rows from %s to %s in %.1f s, and compared all of them\n", copied.Rows, from.shown, to.shown, time.Since(began).Seconds())
	return err
}

// reserve locks the directories of SQLite files as a daemon would, so that none runs on them before release is called. It creates the
// target's file, which only its owner may read.
func reserve(from, to store) (release func() error, err error) {
	var unlocks []func() error
	unlockAll := func() (err error) {
		for _, unlock := range unlocks {
			err = errors.Join(err, unlock())
		}
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, unlockAll())
		}
	}()
	if from.file != "" {
		if _, err := os.Stat(from.file); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("source: there is no database at %s", from.shown)
		}
		unlock, err := daemon.Lock(filepath.Dir(from.file))
		if err != nil {
			return nil, fmt.Errorf("source: %w: stop the daemon first", err)
		}
		unlocks = append(unlocks, unlock)
	}
	if to.file == "" {
		return unlockAll, nil
	}
	dir := filepath.Dir(to.file)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	if from.file == "" || !sameFile(dir, filepath.Dir(from.file)) {
		unlock, err := daemon.Lock(dir)
		if err != nil {
			return nil, fmt.Errorf("target: %w", err)
		}
		unlocks = append(unlocks, unlock)
	}
	f, err := os.OpenFile(to.file, os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	return unlockAll, f.Close()
}

func sameFile(a, b string) bool {
	one, errOne := os.Stat(a)
	other, errOther := os.Stat(b)
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// progressPrinter prints a line when the copy or the comparison begins, and then one a second.
func progressPrinter(w io.Writer) func(sqldb.CopyProgress) {
	var last time.Time
	comparing := false
	return func(p sqldb.CopyProgress) {
		if p.Comparing == comparing && time.Since(last) < time.Second {
			return
		}
		last, comparing = time.Now(), p.Comparing
		verb := map[bool]string{false: "copying", true: "comparing"}[comparing]
		fmt.Fprintf(w, "%s %s: %d of %d rows (%d %%)\n", verb, p.Table, p.Done, p.Total, 100*p.Done/max(p.Total, 1))
	}
}

// migrateCmd is `otpd migrate`. It works on the schema of the game merged with that of the database, because the schema of a
// cluster only grows.
type migrateCmd struct {
	Status  migrateStatusCmd  `cmd:"" help:"Show what a database contains, and whether it matches a schema."`
	Plan    migratePlanCmd    `cmd:"" help:"Print the statements that a schema needs; exit status 1 if some of them could lose data. With --replace or --grow, print which values are kept, converted and set aside."`
	Up      migrateUpCmd      `cmd:"" help:"Create the tables, columns and indexes that a schema needs. Statements that could lose data are printed and refused."`
	Restore migrateRestoreCmd `cmd:"" help:"Put back the values that migrations have set aside, where they fit and nothing has changed since. Stop the daemon first."`
}

// place selects the database.
type place struct {
	DB     string `placeholder:"URL" env:"OTPD_DB" help:"The database at a postgres:// URL."`
	Data   string `placeholder:"DIR" env:"OTPD_DATA" help:"The SQLite database in a daemon's data directory."`
	JSON   bool   `help:"Print JSON, for programs."`
	Schema string `arg:"" optional:"" help:"The game's schema: a .dc file (several with commas), a data directory, a database's address, or a join URL."`

	worldDir string // the daemon's data directory, if it is known, wherever the database is
}

// AfterApply chooses between the two places. A flag wins over a variable. Of two variables OTPD_DB wins, as it does in otpd run:
// a container image sets OTPD_DATA whatever the database is.
func (p *place) AfterApply(k *kong.Context) error {
	given := func(name string) bool {
		return slices.ContainsFunc(k.Path, func(e *kong.Path) bool { return e.Flag != nil && e.Flag.Name == name })
	}
	p.worldDir = p.Data
	switch {
	case given("db") && given("data"):
		return errors.New("--db and --data can't be used together")
	case given("data"):
		p.DB = ""
	case p.DB != "":
		p.Data = ""
	}
	return nil
}

// command reads the schema, if there is one.
func (p place) command(out, notices io.Writer) (c *migrate.Command, err error) {
	c = &migrate.Command{DB: p.DB, Data: cmp.Or(p.Data, p.worldDir), JSON: p.JSON, Out: out, Notices: notices}
	if p.Schema == "" {
		return c, nil
	}
	if c.Schema, _, err = loadSchema(p.Schema, notices); err != nil {
		return nil, fmt.Errorf("migrate: %w", err)
	}
	return c, nil
}

// migrateStatusCmd is `otpd migrate status`.
type migrateStatusCmd struct{ place }

// Run prints the status.
func (c migrateStatusCmd) Run(out io.Writer, notices noticeWriter) error {
	m, err := c.command(out, notices)
	if err != nil {
		return err
	}
	return m.Status(context.Background())
}

// migratePlanCmd is `otpd migrate plan`.
type migratePlanCmd struct {
	place
	Replace bool `help:"Show what otpd migrate up --replace would do. The daemon may be running."`
	Grow    bool `help:"Show what otpd migrate up --grow would do. The daemon may be running."`
	Tighten bool `help:"With --replace: show what otpd migrate up --replace --tighten would do."`
}

// Run prints the plan.
func (c migratePlanCmd) Run(out io.Writer, notices noticeWriter) error {
	m, err := c.command(out, notices)
	if err != nil {
		return err
	}
	m.Replace, m.Grow = c.Replace, c.Grow
	m.Tighten = c.Tighten
	return m.Plan(context.Background())
}

// migrateUpCmd is `otpd migrate up`.
type migrateUpCmd struct {
	place
	Replace bool `help:"Also accept a schema that is incompatible with the database's. Values are carried over by name, including those of the saved world; those that no longer fit are set aside and listed. Stop the daemon first."`
	Grow    bool `help:"Also accept a schema with longer structs or arrays. All values are kept, including those of the saved world. Stop the daemon first."`
	Tighten bool `help:"With --replace: also apply the limits that earlier releases have tightened. Values beyond them are reset, and set aside."`

	AllTables bool `help:"Also create the tables for mutes, maintenance, players' records and the alarms of sums."`
}

// Run applies the plan.
func (c migrateUpCmd) Run(out io.Writer, notices noticeWriter) error {
	m, err := c.command(out, notices)
	if err != nil {
		return err
	}
	m.Replace, m.Grow = c.Replace, c.Grow
	m.Tighten = c.Tighten
	m.AllTables = c.AllTables
	return m.Up(context.Background())
}

// migrateRestoreCmd is `otpd migrate restore`.
type migrateRestoreCmd struct {
	DB        string `placeholder:"URL" env:"OTPD_DB" help:"The database at a postgres:// URL."`
	Data      string `placeholder:"DIR" env:"OTPD_DATA" help:"The SQLite database in a daemon's data directory."`
	JSON      bool   `help:"Print JSON, for programs."`
	DryRun    bool   `help:"Only list the values, and what would become of them. The daemon may be running."`
	Only      string `placeholder:"CLASS[.FIELD]" help:"Only the values of this class or field."`
	Overwrite bool   `help:"Also restore values whose field has changed since the migration. These changes are lost."`
	Discard   bool   `help:"Delete the values for good instead."`

	place place
}

// AfterApply chooses the database as the other commands do. This one takes no schema.
func (c *migrateRestoreCmd) AfterApply(k *kong.Context) error {
	c.place = place{DB: c.DB, Data: c.Data, JSON: c.JSON}
	return c.place.AfterApply(k)
}

// Run restores the values.
func (c migrateRestoreCmd) Run(out io.Writer, notices noticeWriter) error {
	m, err := c.place.command(out, notices)
	if err != nil {
		return err
	}
	return m.Restore(context.Background(), migration.Restore{Only: c.Only, Overwrite: c.Overwrite, Discard: c.Discard}, c.DryRun)
}
