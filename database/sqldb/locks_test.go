package sqldb

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// SQLite gets the write lock after the batch that asked for it has run out of time. The next batch must be written.
func TestSQLiteWritesAfterALockThatOutlastsABatch(t *testing.T) {
	s := newStored(t, newSQLite(t), "int32")
	other, err := sql.Open("sqlite", sqliteDSN(strings.TrimPrefix(s.address, "sqlite:"), "_txlock=immediate"))
	require.NoError(t, err)
	defer other.Close()
	lock, err := other.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = lock.Rollback() })

	_, err = s.b.Do(ctx, s.schema, []database.Op{s.set(8)})
	require.ErrorIs(t, err, database.ErrUnavailable)
	s.has(7)
	s.takes(9)
	raw(t, s.address, `UPDATE "Thing" SET "A" = 10`) // and the file is not left locked
}

// The writes that wait behind the one that asks for the lock run out of time first, and name the lock, too.
func TestSQLiteNamesTheLockOfAnotherProgram(t *testing.T) {
	s := newStored(t, newSQLite(t), "int32")
	other, err := sql.Open("sqlite", sqliteDSN(strings.TrimPrefix(s.address, "sqlite:"), "_txlock=immediate"))
	require.NoError(t, err)
	defer other.Close()
	lock, err := other.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first := make(chan error, 1)
	go func() { first <- s.b.Probe(ctx) }()
	require.Eventually(t, func() bool { return s.b.engine.(*sqliteEngine).asking.Load() != 0 }, time.Minute, time.Millisecond)

	short, stop := context.WithTimeout(t.Context(), 2*lockedAfter)
	defer stop()
	second := s.b.Probe(short)
	cancel()
	require.NoError(t, lock.Rollback())
	require.ErrorIs(t, <-first, database.ErrUnavailable)
	require.ErrorIs(t, second, database.ErrUnavailable)
	require.ErrorContains(t, second, "another program has locked")
}

// holding runs statements in a transaction that stays open until release is called or the test ends.
func holding(t *testing.T, address, statements string) (release func()) {
	t.Helper()
	tx, conn := begin(t, address)
	_, err := tx.Exec(t.Context(), statements)
	require.NoError(t, err)
	release = func() { _ = conn.Close(context.Background()) }
	t.Cleanup(release)
	return release
}

// startInCluster does to the database what a daemon of a cluster does when it starts and takes the lead.
func startInCluster(t *testing.T, b *Backend, n uint64) {
	t.Helper()
	ctx := t.Context()
	o, err := database.Read(ctx, b, database.Cluster{ID: do.NewID(1, 1, 1), Created: time.Now()})
	require.NoError(t, err)
	sealed, err := b.Authority(ctx, func() (string, error) { return "sealed", nil })
	require.NoError(t, err)
	require.Equal(t, "sealed", sealed)
	ds, _, err := b.Enter(ctx, Daemon{ID: do.NewID(0, 1, n), Name: fmt.Sprint(n), Route: fmt.Sprint("host:", n)})
	require.NoError(t, err)
	_, err = ds.Claim(ctx, time.Second, true)
	require.NoError(t, err)
	_, err = ds.Beat(ctx)
	require.NoError(t, err)
	epoch, _ := claimShard(t, ds, o.Partitions...)
	require.NoError(t, ds.Own(ctx, o.Partitions, ShardRow{Epoch: epoch}, do.ID{}))
	require.NoError(t, ds.SaveShard(ctx, o.Partitions, ShardRow{Epoch: epoch}, []byte("world")))
	require.NoError(t, ds.Leave(ctx))
	_, err = b.RaiseEpoch(ctx, o.Partitions)
	require.NoError(t, err)
}

// likeBackup locks all tables as pg_dump does.
const likeBackup = `DO $$ BEGIN EXECUTE (SELECT 'LOCK TABLE ' || string_agg(quote_ident(tablename), ', ') || ' IN ACCESS SHARE MODE'
	FROM pg_tables WHERE schemaname = 'public'); END $$;`

// A start or a check of the configuration waits neither for a backup nor for a migration.
func TestStartTakesNoLockThatItDoesNotNeed(t *testing.T) {
	tier.Integration(t)
	address := newPostgres(t)
	startInCluster(t, opened(t, address), 1)
	holding(t, address, likeBackup+postgresDialect{}.lockSchema()[0].sql)

	impatient := address + "&lock_timeout=1" // any wait is an error
	startInCluster(t, opened(t, impatient), 2)
	checked, _, err := Examine(t.Context(), impatient)
	require.NoError(t, err)
	defer checked.Close()
	require.NoError(t, checked.Probe(t.Context()))
	_, err = checked.Authority(t.Context(), nil)
	require.NoError(t, err)
}

// A migration gives up on a table that a backup is reading, changes nothing, and succeeds afterwards.
func TestMigrationDoesNotWaitForABackup(t *testing.T) {
	tier.Integration(t)
	s := newStored(t, newPostgres(t), "int32")
	release := holding(t, s.address, `LOCK TABLE "Thing" IN ACCESS SHARE MODE`)
	w := database.Work{Number: 1, Kind: database.WorkWriteSchema, Expect: 1, Schema: declared(t, "Thing", "A db int32", "B db int32")}

	is := w.Run(t.Context(), s.b).Body.(*wire.DBSchemaIs)
	require.Equal(t, wire.CodeNotReady, is.Code, is.Reason)
	require.Contains(t, is.Reason, `ALTER TABLE "Thing"`)
	require.Contains(t, is.Reason, "backup")
	s.takes(9)

	release()
	is = w.Run(t.Context(), s.b).Body.(*wire.DBSchemaIs)
	require.Equal(t, wire.CodeOK, is.Code, is.Reason)
}

// The owner converts the tables of an older release, and the role that could use those can use the new ones.
func TestClusterRunsAsARoleThatOwnsNoTable(t *testing.T) {
	tier.Integration(t)
	address := newPostgres(t)
	olderFormat(t, address, 3)
	user := guarded(t, address, "")("right")
	raw(t, address, "REVOKE CREATE ON SCHEMA public FROM PUBLIC", "CREATE TABLE unrelated (a integer)",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON otpd_meta, otpd_schema, otpd_partition, otpd_object, otpd_outcome TO "+testpg.Guarded)
	_, err := Open(t.Context(), user)
	require.ErrorIs(t, err, database.ErrDenied)
	require.ErrorContains(t, err, "otpd migrate up")
	opened(t, address)
	startInCluster(t, opened(t, user), 1)
	startInCluster(t, opened(t, user), 2)
	raw(t, address, "DO $$ BEGIN ASSERT NOT has_table_privilege('"+testpg.Guarded+"', 'unrelated', 'SELECT'); END $$")
}

func TestMissingPrivilegesAreNamed(t *testing.T) {
	tier.Integration(t)
	s := newStored(t, newPostgres(t), "int32")
	user := guarded(t, s.address, "")("right")
	const privileges = "SELECT, INSERT, UPDATE, DELETE"
	grant := "GRANT " + privileges + " ON ALL TABLES IN SCHEMA public TO " + testpg.Guarded
	raw(t, s.address, grant, `REVOKE INSERT, DELETE ON "Thing" FROM `+testpg.Guarded, "CREATE TABLE unrelated (a integer)")
	_, err := s.b.SetSchema(t.Context(), 1, declared(t, "Thing", "A db int32", "B db int32")) // creates the history
	require.NoError(t, err)
	b := opened(t, user)
	classes, own, err := b.MissingPrivileges(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{`INSERT, DELETE ON "Thing"`}, classes)
	require.Equal(t, []string{privileges + ` ON "otpd_schema_history"`}, own)

	raw(t, s.address, grant)
	classes, own, err = b.MissingPrivileges(t.Context())
	require.NoError(t, err)
	require.Empty(t, append(classes, own...))
}
