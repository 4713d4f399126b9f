package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/stored/migration"
)

// migrateOptions are those of otpd migrate, without a schema: it is the game's own.
type migrateOptions struct {
	DB   string `placeholder:"URL" env:"OTPD_DB" help:"The database at a postgres:// URL."`
	Data string `placeholder:"DIR" env:"OTPD_DATA" help:"The SQLite database in a daemon's data directory."`
	JSON bool   `help:"Print JSON, for programs."`

	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"Take db and data from this YAML file."`

	Status struct{}   `cmd:"" help:"Show what a database contains, and whether it matches this release."`
	Plan   conversion `cmd:"" help:"Show what up would do, and change nothing. The daemon may be running."`
	Up     struct {
		conversion
		AllTables bool `help:"Also create the tables that a daemon would create at their first use."`
		migrate.BackupFlags
	} `cmd:"" help:"Give a database what this release needs."`
	Restore struct {
		DryRun    bool   `help:"Only list the values, and what would become of them. The daemon may be running."`
		Only      string `placeholder:"CLASS[.FIELD]" help:"Only the values of this class or field."`
		Overwrite bool   `help:"Also restore values whose field has changed since the migration. These changes are lost."`
		Discard   bool   `help:"Delete the values for good instead."`
	} `cmd:"" help:"Put back the values that migrations have set aside. Stop the daemon first."`
}

type conversion struct {
	Replace bool `help:"Also run the game's steps, and accept incompatible classes. Values that no longer fit are set aside. Stop the daemon before up."`
	Grow    bool `help:"Also accept longer structs and arrays. Stop the daemon before up."`
	Tighten bool `help:"With --replace: also apply the limits that earlier releases have tightened. Values beyond them are reset, and set aside."`
}

// AfterApply chooses the database as otpd migrate does: a flag wins over a variable, and OTPD_DB over OTPD_DATA.
func (o *migrateOptions) AfterApply(k *kong.Context) error {
	given := func(name string) bool {
		return slices.ContainsFunc(k.Path, func(e *kong.Path) bool { return e.Flag != nil && e.Flag.Name == name })
	}
	if given("db") && given("data") {
		return errors.New("--db and --data can't be used together")
	}
	if given("data") {
		o.DB = ""
	}
	return nil
}

// migrate runs the command migrate. args lack that word.
func (g Game) migrate(args []string) error {
	for _, warning := range hiddenFlags(g.Flags, flagsBelow(modelOf(new(migrateOptions)))) {
		commands.Notef("%s", warning)
	}

	rest := skipFlags(g.Flags, args, nil)
	var o migrateOptions
	parsed, err := daemon.Parse(&o, rest, false, kong.Name(g.title()+" migrate"),
		kong.Description("Migrate a database to this release of the game."))
	if err != nil {
		return usageError{err}
	}

	// A flag counts even if it is empty: it may have been meant for a copy of the world.
	_, byFlag := flagValue(args, "--db", "--data")
	_, byFile := flagValue(args, "--config", "-c")
	switch {
	case byFlag && o.ConfigFile != "":
		return usageError{errors.New("--config can't be used with --db or --data")}
	case byFlag:
	case o.ConfigFile != "", !byFile && o.DB == "" && o.Data == "":
		serviceArgs, leave, err := g.enterServiceFor(rest)
		if err != nil {
			return g.reword(err)
		}
		defer leave()

		if err := o.useSettings(); err != nil {
			return g.reword(usageError{err})
		}
		args = slices.Concat(serviceArgs, args) // the game's classes may depend on its flags
	case o.DB == "":
		if cfg, err := o.settings(); err == nil && cfg.DB != "" {
			commands.Notef("because OTPD_DATA is set, db in the configuration file is ignored: name the file with -c")
		}
	}

	if _, err := takeFlags(g.Flags, args); err != nil {
		return usageError{err}
	}
	return g.runMigration(parsed.Context.Command(), &o)
}

// settings returns the settings that a start would have.
func (o *migrateOptions) settings() (daemon.Config, error) {
	var args []string
	if o.ConfigFile != "" {
		args = []string{"--config", o.ConfigFile}
	}

	var start options
	_, err := daemon.Parse(&start, args, true)
	return start.config(), err
}

// useSettings chooses the database that a start would open. Nobody has named it, so it has to exist.
func (o *migrateOptions) useSettings() error {
	cfg, err := o.settings()
	if err != nil {
		return err
	}

	o.DB, o.Data = cfg.DB, cfg.Data
	o.Up.BackupDir = cmp.Or(o.Up.BackupDir, cfg.BackupDir)
	o.Up.DBDirect = cmp.Or(o.Up.DBDirect, cfg.DBDirect)
	if err := daemon.RefuseLostWorld(context.Background(), cfg); err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	if _, err := os.Stat(filepath.Join(o.Data, daemon.DatabaseFile)); err != nil && o.DB == "" {
		return fmt.Errorf("migrate: name the database by --db or --data: %w", err)
	}
	return nil
}

func (g Game) runMigration(subcommand string, o *migrateOptions) error {
	registry, err := g.registry()
	if err != nil {
		return err
	}
	c := migrationOf(registry, o.DB, o.Data)
	c.JSON, c.Replace, c.Grow = o.JSON, o.Plan.Replace || o.Up.Replace, o.Plan.Grow || o.Up.Grow
	c.Tighten = o.Plan.Tighten || o.Up.Tighten
	c.AllTables = o.Up.AllTables
	c.BackupFlags = o.Up.BackupFlags
	if !o.JSON {
		c.Out = reportWriter{c.Out, g.title()}
	}

	switch ctx, r := context.Background(), o.Restore; subcommand {
	case "status":
		err = c.Status(ctx)
	case "plan":
		err = c.Plan(ctx)
	case "up":
		err = c.Up(ctx)
	default:
		c.Schema = nil
		err = c.Restore(ctx, migration.Restore{Only: r.Only, Overwrite: r.Overwrite, Discard: r.Discard}, r.DryRun)
	}
	return g.advise(err, o.DB, o.Data)
}

func migrationOf(game *do.Registry, db, data string) *migrate.Command {
	return &migrate.Command{
		DB: db, Data: data, Schema: game.Schema(), Steps: migration.StepsOf(game), Out: os.Stdout, Notices: os.Stderr,
		Tables: tablestore.DeclaredIn(game),
	}
}

// runSteps runs the game's new steps before a whole server starts in dev mode, and logs the report.
func runSteps(ctx context.Context, game *do.Registry, cfg daemon.Config, log *slog.Logger) error {
	if game == nil || game.Schema().Step() == 0 || !cfg.RunsSteps() {
		return nil
	}
	var report strings.Builder
	c := migrationOf(game, cfg.DB, cfg.Data)
	c.Out = &report
	err := c.RunSteps(ctx)
	for line := range strings.Lines(report.String()) {
		log.Info("migrate: " + strings.TrimSpace(strings.TrimPrefix(line, "--")))
	}
	return err
}
