package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// ReadSchema reads .dc files, whose names are separated by commas, as one. notices are what the files say and a schema cannot
// express. Errors have file, line and column.
func ReadSchema(paths string) (s *do.Schema, files *dc.File, notices []dc.Notice, err error) {
	var sources []dc.Source
	legacy := false
	for path := range strings.SplitSeq(paths, ",") {
		path = strings.TrimSpace(path)
		text, err := textfile.Read(path, userfile.Schema)
		if err != nil {
			return nil, nil, nil, err
		}
		legacy = legacy || textfile.IsLegacy(text)
		sources = append(sources, dc.Source{Name: path, Text: text})
	}
	if files, err = dc.Read(sources...); err == nil {
		s, notices, err = files.Schema()
	}
	if err != nil && legacy {
		err = fmt.Errorf("%w; %s", err, textfile.SaveAsUTF8)
	}
	if err == nil && len(s.Classes()) == 0 {
		notices = append(notices,
			dc.Notice{At: decl.Position{File: paths, Line: 1, Col: 1}, Text: "it defines no classes"})
	}
	return s, files, notices, err
}

// readSchema reads .dc files and logs the notices.
func (d *Daemon) readSchema(paths string) (*do.Schema, error) {
	schema, _, notices, err := ReadSchema(paths)
	if err != nil {
		return nil, fmt.Errorf("schema: %w", err)
	}
	for _, n := range notices {
		d.log.Warn("schema", "notice", n.String())
	}
	return schema, nil
}

// maxDifference is how many bytes of a difference an agent keeps. All of them are in the header of its recording.
const maxDifference = 300

// readSuperseded finds the schemas whose clients the agents refuse. Once is enough: an incompatible change restarts every daemon.
func (d *Daemon) readSuperseded(ctx context.Context) {
	all, err := d.backend.Superseded(ctx)
	if err != nil {
		d.log.Warn("pages with an old client library and an incompatible schema will not be refused", "err", err)
	}
	for fingerprint, why := range all {
		if len(why) > maxDifference {
			all[fingerprint] = strings.ToValidUTF8(why[:maxDifference], "") + "..."
		}
	}
	if len(all) > 0 {
		d.superseded = &clientagent.Superseded{Differences: all}
	}
}

// How long the database has to accept the schema, and how often it is asked while it is not ready.
const (
	offerTimeout = 15 * time.Second
	offerRetry   = 100 * time.Millisecond
)

// fits returns an error if the cluster would refuse the configured schema, so that a daemon with a wrong one does not join at all.
func (d *Daemon) fits(ctx context.Context, schema *do.Schema) error {
	if schema == nil || d.cfg.forgives() {
		return nil
	}
	if err := d.checkSchema(ctx, schema); err != nil {
		return fmt.Errorf("schema: %s: %w", d.cfg.Schema, asRefusal(err))
	}
	return nil
}

// checkSchema returns why the world would refuse a schema.
func (d *Daemon) checkSchema(ctx context.Context, schema *do.Schema) error {
	if err := d.backend.CheckLevelFor(ctx, schema); err != nil {
		return err
	}
	return database.Fits(ctx, d.backend, schema, d.cfg.manual())
}

// asRefusal gives an error of database.Fits the code with which the database role refuses the same schema.
func asRefusal(err error) error {
	if !errors.Is(err, database.ErrSchema) && !errors.Is(err, database.ErrDestructive) {
		return err
	}
	return namedError{errors.Join(err, wire.CodeSchema.Err(err.Error())), err.Error()}
}

// offerConfigured merges the schema that is configured, if there is one.
func (d *Daemon) offerConfigured(ctx context.Context, schema *do.Schema) error {
	if schema == nil {
		return nil
	}
	return d.offerSchema(ctx, d.cfg.Schema, schema)
}

// offerSchema merges the configured file into the cluster's schema, so that clients are served before any AI process has joined.
// If it contradicts the cluster's schema, the error names the first difference.
func (d *Daemon) offerSchema(ctx context.Context, paths string, schema *do.Schema) error {
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	p := d.director.Join("schema")
	defer p.Leave()
	self := do.AI(newID())
	p.Route([]wire.Message{{
		To: []do.Channel{do.Control(do.RoleDirector)}, From: self, Body: &wire.AddChannels{Channels: []do.Channel{self}},
	}})
	var batch []wire.Message
	for context := uint32(1); ; context++ {
		p.Route([]wire.Message{{
			To: []do.Channel{do.Control(do.RoleDatabase)}, From: self, Body: &wire.SchemaSet{Context: context, Text: schema.Text()},
		}})
		answer, err := offered(ctx, p, &batch, context)
		switch {
		case err == nil:
			d.log.Info("schema", "file", paths, "version", answer.Version, "classes", len(schema.Classes()))
			return nil
		case !errors.Is(err, wire.CodeNotReady) && !errors.Is(err, wire.CodeAway):
			// Of the temporary codes, only those of a start are waited for. The operator hears of the others at once.
			return fmt.Errorf("schema: %s: %w", paths, err)
		}
		if !sleep.For(ctx, offerRetry) {
			return fmt.Errorf("schema: %s: %w", paths, err)
		}
	}
}

// offered waits for the answer to a SchemaSet.
func offered(ctx context.Context, p *messagedirector.Participant, batch *[]wire.Message, context uint32) (*wire.SchemaRecord, error) {
	for {
		got, err := p.Inbox().Wait(ctx, batch)
		if err != nil {
			return nil, err
		}
		for _, m := range got {
			switch b := m.Body.(type) {
			case *wire.SchemaRecord:
				if b.Context == context {
					return b, nil
				}
			case *wire.Failed:
				if b.Context == context {
					return nil, b.Code.Err(b.Text)
				}
			}
		}
	}
}

// LacksSteps reports whether a game's schema has steps that have not run in the database.
func (d *Daemon) LacksSteps(ctx context.Context, game *do.Schema) (bool, error) {
	record, err := d.backend.Schema(ctx)
	if err != nil || record.Version == 0 {
		return false, err
	}
	have, err := do.ParseSchema(record.Text)
	return err == nil && game.Step() > have.Step(), err
}

// RunsSteps reports whether a game in the daemon's process converts its data without being told, as in dev mode.
func (c *Config) RunsSteps() bool { return c.forgives() }

// StartOver is the error of a daemon in dev mode that has ended because a game joined with classes that contradict the cluster's:
// see Daemon.Again.
type StartOver struct{ *database.Replacement }

func (s StartOver) Error() string { return "a game has other classes: " + s.Difference }

// forgives reports whether any change of a class is accepted.
func (c *Config) forgives() bool { return c.Dev && c.Migrate == "" && !c.Cluster }

// startOver ends the daemon in order, so that everything is written before the tables change.
func (d *Daemon) startOver(r *database.Replacement) {
	select {
	case d.failed <- StartOver{r}:
	default: // the daemon is ending already
	}
}

// Again restarts a daemon that has ended with over, with the game's classes. It has the same addresses as before: AI processes
// join again, and players can come back.
func (d *Daemon) Again(ctx context.Context, over StartOver) (*Daemon, error) {
	cfg := d.given
	cfg.Listen = transport.JoinEndpoints(d.sockets[0].Endpoints())
	if cfg.Bus != "" {
		u, err := url.Parse(d.JoinURL())
		if err != nil {
			return nil, fmt.Errorf("bus: %w", err)
		}
		cfg.Bus, cfg.BusToken = u.Host, cmp.Or(cfg.BusToken, u.User.Username())
	}
	if cfg.Admin != "" {
		cfg.Admin = d.AdminAddr()
	}
	return start(ctx, cfg, d.log, origin{
		game: d.game, given: &d.given, cert: d.cert.Load(), schema: over.Schema, adminKey: d.adminKey,
	})
}

// replaceSchema makes schema the cluster's even if it contradicts the present one, as dev mode allows. It logs what cannot be
// kept.
func (d *Daemon) replaceSchema(ctx context.Context, schema *do.Schema) error {
	if schema == nil || !d.cfg.forgives() {
		return nil
	}
	record, err := d.backend.Schema(ctx)
	if err != nil || record.Version == 0 {
		return err
	}
	before, err := do.ParseSchema(record.Text)
	if err != nil {
		return fmt.Errorf("schema record %d: %w", record.Version, err)
	}
	if migration.Pending(before, schema) == "" {
		if fit, _ := evolve.Compare(before, schema); fit != evolve.Incompatible {
			return nil
		}
		schema = cmp.Or(database.Grown(before, schema), schema)
	}
	aside, err := d.backend.Replace(ctx, schema)
	for _, text := range aside {
		d.log.Warn("set aside: " + text)
	}
	return err
}
