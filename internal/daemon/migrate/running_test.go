package migrate

import (
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/stored/migration"
)

const (
	short = "dclass Lamp { blob Light db; //! type=\"[2]int16\"\n};"
	long  = "dclass Lamp { blob Light db; //! type=\"[3]int16\"\n};"
)

func command(t *testing.T, db, data, text string) *Command {
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)

	c := &Command{DB: db, Data: data, Schema: s, Out: io.Discard, Notices: io.Discard}
	c.BackupDir = t.TempDir() // by default, a backup may go to the working directory
	return c
}

func TestAConversionIsRefusedWhileADaemonRuns(t *testing.T) {
	for _, kind := range []string{"data", "file in data", "postgres", "cluster"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			cfg := daemon.Config{Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Partitions: 2, Shards: 1, Agents: 1}
			var db, data string
			switch kind {
			case "data":
				data = cfg.Data
			case "file in data":
				db = "sqlite:" + filepath.Join(cfg.Data, daemon.DatabaseFile)
			default:
				db = testpg.URL(t)
				if cfg.DB, cfg.Cluster = db, kind == "cluster"; cfg.Cluster {
					cfg.BusToken = strings.Repeat("t", 32)
				}
			}
			require.NoError(t, command(t, db, data, short).Up(t.Context()))
			d, err := daemon.Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			defer d.Stop()

			c := command(t, db, data, long)
			c.Grow = true
			require.ErrorIs(t, c.Up(t.Context()), ErrRunning)
			require.NoError(t, c.Plan(t.Context()))
			c.Grow, c.Replace = false, true
			require.ErrorIs(t, c.Up(t.Context()), ErrRunning)
			require.ErrorIs(t, c.Restore(t.Context(), migration.Restore{}, false), ErrRunning)
			require.NoError(t, command(t, db, data, short).Up(t.Context()), "the schema is unchanged")
			require.NoError(t, d.Stop())
			require.NoError(t, c.Up(t.Context()))
		})
	}
}

// Both have read the database before the first conversion commits.
func TestTheSecondOfTwoConversionsHasNothingToDo(t *testing.T) {
	data, out := t.TempDir(), new(strings.Builder)
	require.NoError(t, command(t, "", data, short).Up(t.Context()))
	first, second := command(t, "", data, long), command(t, "", data, long)
	first.Replace, second.Replace, second.Out = true, true, out
	require.NoError(t, second.with(t.Context(), true, func(s *session) error {
		require.NoError(t, first.Up(t.Context()))
		return s.conversion(t.Context(), false)
	}))
	require.Contains(t, out.String(), "nothing to do")
}

// No daemon has used this database yet, so the conversion has no partitions to take over.
func TestADaemonWaitsForAConversion(t *testing.T) {
	ctx, address := t.Context(), testpg.URL(t)
	c := command(t, address, "", short)
	require.NoError(t, c.Up(ctx))
	b, err := sqldb.Open(ctx, address)
	require.NoError(t, err)
	defer b.Close()
	_, err = b.Do(ctx, c.Schema, []database.Op{{Kind: database.OpCreate, ID: do.NewID(1, 1, 1), Class: c.Schema.Class("Lamp")}})
	require.NoError(t, err)
	var starting error
	_, err = b.Migrate(ctx, &migration.Job{Schema: command(t, address, "", long).Schema, Keeper: &daemon.WorldKeeper{}, Progress: func(migration.Progress) {
		ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		defer cancel()
		_, starting = database.Read(ctx, b, database.Cluster{ID: do.NewID(1, 1, 9), Partitions: 1, Created: time.Now()})
	}})
	require.NoError(t, err)
	require.ErrorIs(t, starting, database.ErrUnavailable, "it must not read the old schema, and has to try again")
}
