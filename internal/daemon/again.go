package daemon

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/internal/migration"
)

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
	cfg.Listen = link.JoinEndpoints(d.sockets[0].Endpoints())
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
	next, err := start(ctx, cfg, d.log, origin{game: d.game, cert: d.cert.Load(), schema: over.Schema, adminKey: d.adminKey})
	if next != nil {
		next.given = d.given
	}
	return next, err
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
		if fit, _ := do.Compare(before, schema); fit != do.Incompatible {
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
