package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/stored/migration"
)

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

	migrate.BackupFlags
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
	m.BackupFlags = c.BackupFlags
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
