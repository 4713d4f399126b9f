package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// migrateCmd is `otpd migrate`. It works on the schema of the game merged with that of the database, because the schema of a
// cluster only grows.
type migrateCmd struct {
	Status migrateStatusCmd `cmd:"" help:"Show what a database contains, and whether it matches a schema."`
	Plan   migratePlanCmd   `cmd:"" help:"Print the statements that a schema needs; exit status 1 if some of them could lose data."`
	Up     migrateUpCmd     `cmd:"" help:"Create the tables, columns and indexes that a schema needs. Statements that could lose data are printed and refused."`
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

// migrateTimeout limits reading and planning. Building the index of a large table may take as long as it needs.
const migrateTimeout = time.Minute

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
}

// migration is an open database with its present and its future schema.
type migration struct {
	backend *sqldb.Backend
	state   state
	record  database.SchemaRecord
	schema  *do.Schema // the future schema, nil if neither the game nor the database has one
}

// open opens the database. Only if makes is true does it create a missing SQLite file, or convert an older format.
func (p place) open(ctx context.Context, notices io.Writer, makes bool) (*migration, error) {
	address := p.DB
	if p.Data != "" {
		address = "sqlite:" + filepath.Join(p.Data, daemon.DatabaseFile)
		if _, err := os.Stat(filepath.Join(p.Data, daemon.DatabaseFile)); err != nil && !makes {
			return nil, fmt.Errorf("migrate: no database there yet: %w", err)
		}
	}
	if address == "" {
		return nil, fmt.Errorf("migrate: name the database by --db or --data: %w", daemon.ErrConfig)
	}
	var offered *do.Schema
	if p.Schema != "" {
		var err error
		if offered, _, err = loadSchema(p.Schema, notices); err != nil {
			return nil, fmt.Errorf("migrate: %w", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
	defer cancel()
	open := sqldb.OpenAsIs
	if makes {
		open = sqldb.Open
	}
	b, err := open(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("migrate: %w", err)
	}
	m := &migration{backend: b, state: state{Address: shown(address)}}
	if err := m.read(ctx, offered); err != nil {
		return nil, fmt.Errorf("migrate: %w", errors.Join(err, b.Close()))
	}
	return m, nil
}

// shown returns an address without its password.
func shown(address string) string {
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

func (m *migration) read(ctx context.Context, offered *do.Schema) (err error) {
	cluster, made, err := m.backend.ReadCluster(ctx)
	if err != nil {
		return err
	}
	if made {
		m.state.Cluster, m.state.Partitions, m.state.Created = cluster.ID.String(), cluster.Partitions, cluster.Created
	}
	if m.record, err = m.backend.Schema(ctx); err != nil {
		return err
	}
	m.state.SchemaVersion, m.schema = m.record.Version, offered
	if m.record.Version > 0 {
		have, err := do.ParseSchema(m.record.Text)
		if err != nil {
			return fmt.Errorf("schema record %d: %w", m.record.Version, err)
		}
		m.schema = have
		if offered != nil {
			offered = do.Grow(offered, have)
			if fit, why := do.Compare(have, offered); database.Grown(have, offered) != nil {
				return fmt.Errorf("the database has shorter types: %s: %w", why, errGrow)
			} else if fit == do.Incompatible {
				return fmt.Errorf("the database has an incompatible schema: %s: %w", why, errReplace)
			}
			if m.schema, err = do.Merge(have, offered); err != nil {
				return err
			}
		}
		m.state.NewVersion = string(m.schema.Text()) != string(m.record.Text)
	} else {
		m.state.NewVersion = offered != nil
	}
	if m.schema == nil {
		return nil
	}
	m.state.Classes = len(m.schema.Classes())
	plan, err := m.backend.Plan(ctx, m.schema)
	m.state.Additive, m.state.Destructive = plan.Additive, plan.Destructive
	return err
}

// migrateStatusCmd is `otpd migrate status`.
type migrateStatusCmd struct{ place }

// Run prints the status.
func (c migrateStatusCmd) Run(out io.Writer, notices noticeWriter) (err error) {
	m, err := c.open(context.Background(), notices, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.backend.Close()) }()
	if c.JSON {
		return json.NewEncoder(out).Encode(m.state)
	}
	s := &m.state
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
	case len(s.Destructive) > 0:
		fmt.Fprintf(out, "tables      need a manual migration: %d statements, see otpd migrate plan\n", len(s.Destructive))
	case len(s.Additive) > 0 || s.NewVersion:
		fmt.Fprintf(out, "tables      %d statements to run, see otpd migrate plan\n", len(s.Additive))
	default:
		fmt.Fprintf(out, "tables      up to date, %d classes\n", s.Classes)
	}
	return nil
}

// migratePlanCmd is `otpd migrate plan`.
type migratePlanCmd struct{ place }

// errLossy is the error of plan and up if a person has to decide.
var errLossy = errors.New("migrate: some statements could lose data: run them yourself when you are sure")

// Run prints the plan.
func (c migratePlanCmd) Run(out io.Writer, notices noticeWriter) (err error) {
	m, err := c.open(context.Background(), notices, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.backend.Close()) }()
	if err := m.print(out, c.JSON); err != nil {
		return err
	}
	if len(m.state.Destructive) > 0 {
		return errLossy
	}
	return nil
}

func (m *migration) print(out io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(m.state)
	}
	if m.schema == nil {
		return fmt.Errorf("migrate: the database has no schema yet: name the game's: %w", daemon.ErrConfig)
	}
	for _, s := range m.state.Additive {
		fmt.Fprintf(out, "%s;\n", s)
	}
	for _, s := range m.state.Destructive {
		fmt.Fprintf(out, "-- could lose data: %s;\n", s)
	}
	if len(m.state.Additive)+len(m.state.Destructive) == 0 {
		fmt.Fprintln(out, "-- nothing to do")
	}
	return nil
}

// errReplace explains --replace.
var errReplace = errors.New("leave that field as it was, and append another; or stop the daemon and run otpd migrate up --replace")

// replace applies the schema even if it contradicts that of the database.
func (c migrateUpCmd) replace(ctx context.Context, out, notices io.Writer) (err error) {
	if c.Schema == "" {
		return fmt.Errorf("migrate: name the schema that should replace the current one: %w", daemon.ErrConfig)
	}
	offered, _, err := loadSchema(c.Schema, notices)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	c.Schema = ""
	m, err := c.open(ctx, notices, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.backend.Close()) }()
	if m.state.Cluster != "" { // so that a daemon that is still running ends here
		if _, err := database.Begin(ctx, m.backend, database.Cluster{Partitions: m.state.Partitions}); err != nil {
			return fmt.Errorf("migrate: %w", err)
		}
	}
	aside, err := m.backend.Replace(ctx, offered)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	for _, text := range aside {
		fmt.Fprintln(out, "-- set aside:", printable.Line(text))
	}
	version, err := m.unbind(ctx, offered, out)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	slog.New(slog.NewTextHandler(notices, nil)).Info("migrated", "version", version)
	return nil
}

// unbind drops the UberDOGs that the game does not have any more: clients would wait for their answers.
func (m *migration) unbind(ctx context.Context, game *do.Schema, out io.Writer) (version uint64, err error) {
	record, err := m.backend.Schema(ctx)
	if err != nil {
		return 0, err
	}
	before, err := do.ParseSchema(record.Text)
	if err != nil {
		return 0, err
	}
	s, err := do.Unbind(before, game)
	if err != nil || len(s.UberDOGs()) == len(before.UberDOGs()) {
		return record.Version, err
	}
	for _, u := range before.UberDOGs() {
		if !slices.Contains(s.UberDOGs(), u) {
			fmt.Fprintf(out, "-- no UberDOG any more: %s\n", u.Class)
		}
	}
	return m.backend.SetSchema(ctx, record.Version, s)
}

// migrateUpCmd is `otpd migrate up`.
type migrateUpCmd struct {
	place
	Replace bool `help:"Also accept a schema that is incompatible with the database's. Values that no longer fit are set aside and listed. Stop the daemon first."`
	Grow    bool `help:"Also accept a schema with longer structs or arrays. All values are kept, including those of the world file in the data directory. Stop the daemon first."`
}

// Run applies the plan.
func (c migrateUpCmd) Run(out io.Writer, notices noticeWriter) (err error) {
	ctx := context.Background()
	if c.Replace {
		return c.replace(ctx, out, notices)
	}
	if c.Grow {
		if err := c.grow(ctx, out, notices); err != nil {
			return fmt.Errorf("migrate: %w", err)
		}
	}
	m, err := c.open(ctx, notices, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.backend.Close()) }()
	if err := m.print(out, c.JSON); err != nil {
		return err
	}
	if len(m.state.Destructive) > 0 {
		return errLossy
	}
	if err := m.backend.MakeAdminTables(ctx); err != nil { // a daemon may not be allowed to
		slog.New(slog.NewTextHandler(notices, nil)).Warn("cannot create the tables of the admin API", "err", err)
	}
	if len(m.state.Additive) == 0 && !m.state.NewVersion {
		return nil
	}
	version, err := m.backend.SetSchema(ctx, m.record.Version, m.schema)
	if errors.Is(err, database.ErrLocked) {
		return fmt.Errorf("migrate: nothing was changed; run it again when the lock is released: %w", err)
	}
	if errors.Is(err, database.ErrSchemaVersion) {
		return fmt.Errorf("migrate: another process has changed the schema in the meantime; check the plan again: %w", err)
	}
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	slog.New(slog.NewTextHandler(notices, nil)).Info("migrated", "version", version)
	return nil
}
