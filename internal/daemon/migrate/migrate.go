// Package migrate is the commands migrate status, plan, up and restore, for otpd and for a game's own program.
//
// A compatible schema is merged with the database's, beside running daemons. Anything else is a conversion (package migration) of the
// rows and of the saved world, in one transaction, which is refused while a daemon runs.
package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/wire"
)

// Command is what the commands are given.
type Command struct {
	DB   string // the address of the database; without one it is the SQLite file in Data
	Data string // the daemon's data directory, which has the world file; empty if it is not known

	Schema  *do.Schema      // the game's, or nil
	Steps   migration.Steps // of the game; those that have not run need Replace
	Replace bool            // accept an incompatible schema
	Grow    bool            // accept longer structs and arrays
	Tighten bool            // with Replace: see migration.Options

	// Tables are those of the game, whose pushed versions have to fit. A schema alone does not have them.
	Tables []tablestore.Declared

	// AllTables also creates the tables that a daemon would create at their first use. Daemons need that if their
	// database user may not create tables.
	AllTables bool

	BackupFlags

	JSON         bool
	Out, Notices io.Writer

	hasLock bool // of Data
}

// Errors that a person has to decide about.
var (
	ErrLossy   = errors.New("migrate: some statements could lose data: run them yourself when you are sure")
	ErrGrow    = errors.New("stop the daemon and run otpd migrate up --grow, which keeps all values")
	ErrReplace = errors.New("leave that field as it was, and append another; or stop the daemon and run otpd migrate up --replace, which otpd migrate plan --replace shows beforehand")
	ErrRename  = errors.New("stop the daemon and run otpd migrate up --replace, which carries the values over")
)

// timeout limits opening and planning. Reading or converting a large table may take as long as it needs.
const timeout = time.Minute

// state is what a database has, and what it needs.
type state struct {
	Address       string    `json:"address"`
	Cluster       string    `json:"cluster,omitempty"`
	Partitions    uint16    `json:"partitions,omitempty"`
	Created       time.Time `json:"created,omitzero"`
	SchemaVersion uint64    `json:"schema_version"`
	Classes       int       `json:"classes"`
	NewVersion    bool      `json:"new_version"` // the schema record lacks something of the schema
	Additive      []string  `json:"additive"`
	Destructive   []string  `json:"destructive"`

	// RaisesLevel is the level to which the schema raises the world, or 0.
	RaisesLevel wire.Level `json:"raises_level,omitempty"`

	Tighter    []string          `json:"tighter_limits,omitempty"` // each with who enforces it
	Pushed     []string          `json:"pushed_tables,omitempty"`  // what becomes of each pushed version
	Conversion *migration.Result `json:"conversion,omitempty"`
}

// session is a command with its open database.
type session struct {
	*Command
	backend *sqldb.Backend
	state   state
	record  database.SchemaRecord
	schema  *do.Schema // the future schema, nil if neither the game nor the database has one
	convert bool       // it takes a conversion
}

// with opens the database for f. Only if makes is true does it create a missing SQLite file. An older format stays
// until f changes the database.
func (c *Command) with(ctx context.Context, makes bool, f func(*session) error) (err error) {
	address := c.DB
	if address == "" && c.Data == "" {
		return fmt.Errorf("migrate: name the database by --db or --data: %w", daemon.ErrConfig)
	}
	if !c.hasLock { // or else a daemon is starting, and has looked already
		if err := c.refuseWrongWorld(ctx); err != nil {
			return fmt.Errorf("migrate: %w", err)
		}
	}
	if address == "" {
		file := filepath.Join(c.Data, daemon.DatabaseFile)
		address = "sqlite:" + file
		if _, err := os.Stat(file); err != nil {
			if !makes {
				return fmt.Errorf("migrate: no database there yet: %w", err)
			}
			defer disk.Inherit(file)
		}
	}
	if c.Schema == nil && c.Replace {
		return fmt.Errorf("migrate: name the schema that should replace the current one: %w", daemon.ErrConfig)
	}
	if c.Tighten && !c.Replace {
		return fmt.Errorf("migrate: --tighten needs --replace: %w", daemon.ErrConfig)
	}
	if c.Schema == nil && c.Grow {
		return fmt.Errorf("migrate: name the schema with the longer types: %w", daemon.ErrConfig)
	}
	opening, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	b, err := sqldb.OpenAsIs(opening, address)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	b.LetSchemasRaiseLevel()
	s := &session{Command: c, backend: b, state: state{Address: Shown(address)}}
	if err := s.read(opening); err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	return f(s)
}

// refuseWrongWorld protects the SQLite file of a data directory. A PostgreSQL database may be a copy for a rehearsal,
// whatever OTPD_DATA says.
func (c *Command) refuseWrongWorld(ctx context.Context) error {
	cfg := daemon.Config{Data: c.Data, DB: c.DB}
	if c.DB != "" || daemon.RefuseForgottenDB(ctx, cfg) != nil {
		return daemon.RefuseLostWorld(ctx, cfg)
	}
	return daemon.RefuseWrongDatabase(ctx, cfg)
}

// Shown returns an address without its password.
func Shown(address string) string {
	if strings.HasPrefix(address, "sqlite:") {
		return address
	}
	address = daemon.WithoutPassword(address)
	before, after, ok := strings.Cut(address, "@")
	scheme, who, okWho := strings.Cut(before, "://")
	if !ok || !okWho {
		return address
	}
	user, _, _ := strings.Cut(who, ":")
	return scheme + "://" + user + "@" + after
}

func (s *session) read(ctx context.Context) (err error) {
	cluster, made, err := s.backend.ReadCluster(ctx)
	if err != nil {
		return err
	}
	if made {
		s.state.Cluster, s.state.Partitions, s.state.Created = cluster.ID.String(), cluster.Partitions, cluster.Created
	}
	if s.record, err = s.backend.Schema(ctx); err != nil {
		return err
	}
	s.state.SchemaVersion, s.schema = s.record.Version, s.Schema
	if s.record.Version > 0 {
		have, err := do.ParseSchema(s.record.Text)
		if err != nil {
			return fmt.Errorf("schema record %d: %w", s.record.Version, err)
		}
		if s.schema, s.convert, err = s.future(have); err != nil {
			return err
		}
		s.warnOfOwnerless(ctx, have)
		if s.Schema != nil && !s.convert {
			s.state.Tighter = tighterLimits(have, s.Schema)
		}
	}
	if s.schema == nil {
		return nil
	}
	if err := s.readLevel(ctx); err != nil {
		return err
	}
	s.state.Classes, s.state.NewVersion = len(s.schema.Classes()), s.convert || string(s.schema.Text()) != string(s.record.Text)
	if s.convert {
		return nil
	}
	plan, err := s.backend.Plan(ctx, s.schema)
	s.state.Additive, s.state.Destructive = plan.Additive, plan.Destructive
	return err
}

// readLevel finds out whether the future schema needs a higher level, and says so.
func (s *session) readLevel(ctx context.Context) error {
	level, err := s.backend.Level(ctx)
	if err != nil {
		return err
	}

	if newer := max(level, wire.OldestLevel).Lacks(evolve.Guarded(s.schema)); newer != 0 {
		s.state.RaisesLevel = wire.NewestLevel
		s.log().Warn("this migration finishes the upgrade of otpd: the last release cannot run the world afterwards",
			"keywords", newer.String(), "level", wire.NewestLevel)
	}
	return nil
}

// future returns the schema that the database is to get, and whether that takes a conversion.
func (c *Command) future(have *do.Schema) (s *do.Schema, convert bool, err error) {
	switch {
	case c.Schema == nil:
		return have, false, nil
	case c.Replace:
		return c.Schema, true, nil
	}
	if steps := migration.PendingSteps(have, c.Schema); steps != "" {
		return nil, false, fmt.Errorf("%s: %w", steps, ErrSteps)
	}
	if rename := migration.Pending(have, c.Schema); rename != "" {
		return nil, false, fmt.Errorf("%s: %w", rename, ErrRename)
	}
	offered := evolve.Grow(c.Schema, have)
	fit, why := evolve.Compare(have, offered)
	switch grown := database.Grown(have, offered); {
	case grown != nil && c.Grow:
		return grown, true, nil
	case grown != nil:
		return nil, false, fmt.Errorf("the database has shorter types: %s: %w", why, ErrGrow)
	case fit == evolve.Incompatible:
		return nil, false, fmt.Errorf("the database has an incompatible schema: %s: %w%s", why, ErrReplace, migration.Hint(have, offered))
	}
	s, err = evolve.Extend(have, offered) // only a release that runs retires a field, or puts it back in use
	return s, false, err
}

// tighterLimits describes the limits that a compatible schema tightens. They need no statement, so a plan would be silent about them.
func tighterLimits(have, offered *do.Schema) (texts []string) {
	for _, d := range evolve.Differences(have, evolve.Grow(offered, have)) {
		if d.Tighter() {
			texts = append(texts, d.Text)
		}
	}
	return texts
}

func (c *Command) log() *slog.Logger { return slog.New(slog.NewTextHandler(c.Notices, nil)) }

// Status prints what the database contains, and whether it matches the schema.
func (c *Command) Status(ctx context.Context) error {
	return c.with(ctx, false, func(m *session) error {
		s, out := &m.state, c.Out
		if c.JSON {
			return json.NewEncoder(out).Encode(s)
		}
		fmt.Fprintf(out, "database    %s\n", s.Address)
		if s.Cluster == "" {
			fmt.Fprintln(out, "cluster     none yet")
		} else {
			fmt.Fprintf(out, "cluster     %s, %d partitions, made %s\n", s.Cluster, s.Partitions, s.Created.Format(time.RFC3339))
		}
		if s.SchemaVersion == 0 {
			fmt.Fprintln(out, "schema      none yet")
		} else {
			fmt.Fprintf(out, "schema      version %d\n", s.SchemaVersion)
		}
		switch {
		case m.schema == nil:
		case m.convert:
			fmt.Fprintln(out, "tables      have values to convert, see migrate plan")
		case len(s.Destructive) > 0:
			fmt.Fprintf(out, "tables      need a manual migration: %d statements, see otpd migrate plan\n", len(s.Destructive))
		case len(s.Additive) > 0 || s.NewVersion:
			fmt.Fprintf(out, "tables      %d statements to run, see otpd migrate plan\n", len(s.Additive))
		default:
			fmt.Fprintf(out, "tables      up to date, %d classes\n", s.Classes)
		}
		return nil
	})
}

// Plan prints what Up would do, and changes nothing.
func (c *Command) Plan(ctx context.Context) error {
	return c.with(ctx, false, func(s *session) error {
		if err := s.reviewPushed(ctx); err != nil {
			return err
		}
		if s.convert {
			return s.conversion(ctx, true)
		}
		return s.printStatements()
	})
}

// printStatements prints the plan of a compatible schema. It returns ErrLossy if that cannot be run.
func (s *session) printStatements() error {
	switch {
	case s.JSON:
		if err := json.NewEncoder(s.Out).Encode(s.state); err != nil {
			return err
		}
	case s.schema == nil:
		return fmt.Errorf("migrate: the database has no schema yet: name the game's: %w", daemon.ErrConfig)
	case len(s.state.Additive)+len(s.state.Destructive) == 0:
		fmt.Fprintln(s.Out, "-- nothing to do")
	default:
		for _, text := range s.state.Additive {
			fmt.Fprintf(s.Out, "%s;\n", text)
		}
		for _, text := range s.state.Destructive {
			fmt.Fprintf(s.Out, "-- could lose data: %s;\n", text)
		}
	}
	if !s.JSON {
		s.print("-- ", s.state.Tighter)
	}
	if len(s.state.Destructive) > 0 {
		return ErrLossy
	}
	return nil
}

// Up gives the database the schema.
func (c *Command) Up(ctx context.Context) error {
	converts := c.Replace
	if c.Grow && !converts { // an error is returned below
		_ = c.with(ctx, false, func(s *session) error { converts = s.convert; return nil })
	}
	if converts {
		if err := c.stopped(ctx); err != nil {
			return err
		}
	}
	return c.with(ctx, true, func(s *session) error {
		if c.Replace && s.state.Cluster == "" {
			// Scripts rely on success at their first deployment, so the warning can only have the last word.
			defer c.log().Warn("this database is new, so there is nothing to convert: check --data or --db, "+
				"and that the game's disk is mounted", "db", s.state.Address)
		}
		if err := s.reviewPushed(ctx); err != nil {
			return err
		}
		if err := s.backUp(ctx); err != nil {
			return err
		}
		if err := s.up(ctx); err != nil {
			return err
		}
		if err := s.backend.MakeAdminTables(ctx); err != nil { // a daemon may not be allowed to
			c.log().Warn("cannot create the tables of the admin API", "err", err)
		}
		if err := s.backend.IndexAsides(ctx); err != nil {
			c.log().Warn("cannot index the values that are set aside", "err", err)
		}
		if !c.AllTables {
			return nil
		}
		return errors.Join(s.backend.MakeRestrictionTable(ctx), s.backend.MakeJumpTable(ctx),
			s.backend.Records().MakeTable(ctx))
	})
}

// up changes the format, the tables and the schema record in one transaction, so a refusal leaves all as they were.
func (s *session) up(ctx context.Context) error {
	if s.convert {
		return s.conversion(ctx, false)
	}

	if err := s.checkDaemons(ctx); err != nil {
		return err
	}
	if err := s.printStatements(); err != nil {
		return err
	}

	next := s.schema
	if s.Schema != nil {
		next = evolve.MarkTightened(next, s.Schema)
	}
	if len(s.state.Additive) == 0 && !s.state.NewVersion && next == s.schema {
		if err := s.backend.Convert(ctx); err != nil {
			return explained(err)
		}
		return nil
	}

	version, err := s.backend.SetSchema(ctx, s.record.Version, next)
	if err != nil {
		return explained(err)
	}
	s.log().Info("migrated", "version", version)
	return nil
}

// checkDaemons refuses a schema with keywords that a running daemon does not know. That daemon could neither read the
// stored schema nor start again.
func (s *session) checkDaemons(ctx context.Context) error {
	if s.schema == nil || evolve.Guarded(s.schema) == 0 {
		return nil
	}

	unknown, err := s.backend.UnknownKeywords(ctx, evolve.Guarded(s.schema))
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	if s.dataInUse() {
		unknown |= daemon.UnknownKeywords(s.dataDir(), evolve.Guarded(s.schema))
	}

	if unknown != 0 {
		return fmt.Errorf("migrate: nothing was changed: a daemon of an older release is running, "+
			"and the schema %s %s. Update otpd first, or stop the daemon", decl.GuardNotice, unknown)
	}
	return nil
}

// explained adds what to do to the error of a change.
func explained(err error) error {
	switch {
	case errors.Is(err, sqldb.ErrInUse):
		return fmt.Errorf("%w (%w)", ErrRunning, err)
	case errors.Is(err, sqldb.ErrLowerLevel):
		return fmt.Errorf("migrate: nothing was changed: %w", err)
	case errors.Is(err, database.ErrLocked):
		return fmt.Errorf("migrate: nothing was changed; run it again when the lock is released: %w", err)
	case errors.Is(err, database.ErrSchemaVersion):
		return fmt.Errorf("migrate: another process has changed the schema in the meantime; check the plan again: %w", err)
	}
	return fmt.Errorf("migrate: %w", err)
}

// ErrRunning refuses a conversion or a restore. The daemon would lose the objects in its memory, and the writes that it has acknowledged.
var ErrRunning = errors.New("migrate: a daemon is running, so nothing was changed: stop it first; migrate plan and restore --dry-run work while it runs")

// stopped returns ErrRunning if a daemon uses the data directory or the database.
func (c *Command) stopped(ctx context.Context) error {
	if c.dataInUse() {
		return ErrRunning
	}
	if !strings.HasPrefix(c.DB, "postgres") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := sqldb.CheckStopped(ctx, c.DB); err != nil {
		return explained(err)
	}
	return nil
}

// dataDir returns the data directory, "" if it is not known. A daemon's SQLite file is always in it.
func (c *Command) dataDir() string {
	if path, ok := strings.CutPrefix(c.DB, "sqlite:"); ok && filepath.Base(path) == daemon.DatabaseFile {
		return filepath.Dir(strings.TrimPrefix(path, "//"))
	}
	return c.Data
}

func (c *Command) dataInUse() bool {
	return !c.hasLock && (&daemon.WorldKeeper{Data: c.dataDir()}).Running()
}

// guardedKeeper looks for a daemon once more, within the transaction. One that starts later waits for its end.
type guardedKeeper struct {
	migration.Keeper
	command *Command
}

// Load implements migration.Keeper.
func (k guardedKeeper) Load(s migration.Stopped) (*migration.World, error) {
	if k.command.dataInUse() {
		return nil, fmt.Errorf("%w: %s %w", sqldb.ErrInUse, k.command.dataDir(), daemon.ErrLocked)
	}
	return k.Keeper.Load(s)
}
