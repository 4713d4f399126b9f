package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// errGrow explains --grow.
var errGrow = errors.New("stop the daemon and run otpd migrate up --grow, which keeps all values")

// grow applies a schema with longer structs or arrays than those of the database. It does nothing if there are none.
func (c migrateUpCmd) grow(ctx context.Context, out, notices io.Writer) (err error) {
	if c.Schema == "" {
		return fmt.Errorf("name the schema with the longer types: %w", daemon.ErrConfig)
	}
	offered, _, err := loadSchema(c.Schema, notices)
	if err != nil {
		return err
	}
	c.Schema = ""
	m, err := c.open(ctx, notices, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.backend.Close()) }()
	var grown *do.Schema
	if m.schema != nil {
		grown = database.Grown(m.schema, offered)
	}
	if grown == nil {
		return nil
	}
	kept := false
	if m.state.Cluster != "" { // so that a daemon that is still running ends here
		opening, err := database.Begin(ctx, m.backend, database.Cluster{Partitions: m.state.Partitions})
		if err == nil && c.worldDir != "" { // first, so that a migration that fails does not cost the world
			kept, err = daemon.KeepWorld(c.worldDir, opening.Cluster.ID, opening.Epoch)
		}
		if err != nil {
			return err
		}
	}
	aside, err := m.backend.Replace(ctx, grown)
	if err != nil {
		return err
	}
	for _, text := range aside {
		fmt.Fprintln(out, "-- set aside:", printable.Line(text))
	}
	slog.New(slog.NewTextHandler(notices, nil)).Info("migrated", "version", m.record.Version+1, "world_kept", kept)
	return nil
}
