package server

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/migration"
)

// migrateOptions are those of otpd migrate, without a schema: it is the game's own.
type migrateOptions struct {
	DB   string `placeholder:"URL" env:"OTPD_DB" help:"The database at a postgres:// URL."`
	Data string `placeholder:"DIR" env:"OTPD_DATA" help:"The SQLite database in a daemon's data directory."`
	JSON bool   `help:"Print JSON, for programs."`

	Status  struct{}   `cmd:"" help:"Show what a database contains, and whether it matches this release."`
	Plan    conversion `cmd:"" help:"Show what up would do, and change nothing. The daemon may be running."`
	Up      conversion `cmd:"" help:"Give a database what this release needs."`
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

// migrate runs the command migrate. args follow that word.
func (g Game) migrate(args []string) error {
	args, err := takeFlags(g.Flags, args)
	if err != nil {
		return usageError{err}
	}
	var o migrateOptions
	parsed, err := daemon.Parse(&o, args, false, kong.Name(g.Name+" migrate"), kong.Description("Migrate a database to this release of the game."))
	if err != nil {
		return usageError{err}
	}
	registry, err := g.registry()
	if err != nil {
		return err
	}
	c := migrationOf(registry, o.DB, o.Data)
	c.JSON, c.Replace, c.Grow = o.JSON, o.Plan.Replace || o.Up.Replace, o.Plan.Grow || o.Up.Grow
	switch ctx, r := context.Background(), o.Restore; parsed.Context.Command() {
	case "status":
		return c.Status(ctx)
	case "plan":
		return c.Plan(ctx)
	case "up":
		return c.Up(ctx)
	default:
		c.Schema = nil
		return c.Restore(ctx, migration.Restore{Only: r.Only, Overwrite: r.Overwrite, Discard: r.Discard}, r.DryRun)
	}
}

func migrationOf(game *do.Registry, db, data string) *migrate.Command {
	return &migrate.Command{DB: db, Data: data, Schema: game.Schema(), Steps: migration.StepsOf(game), Out: os.Stdout, Notices: os.Stderr}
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
