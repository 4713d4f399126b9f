package sqldb

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/test/frozen"
	"github.com/otpd/otpd/wire"
)

var created = regexp.MustCompile(`^CREATE (?:UNIQUE )?(?:TABLE|INDEX) (?:IF NOT EXISTS )?(\S+) (.*)`)

func formsOf(statements []string) frozen.Forms {
	forms := frozen.Forms{}
	for _, text := range statements {
		if m := created.FindStringSubmatch(strings.Join(strings.Fields(text), " ")); m != nil {
			forms[m[1]] = m[2]
		}
	}
	return forms
}

func TestOwnTablesAreThoseOfTheLevel(t *testing.T) {
	all := slices.Concat(format3, format5, format5Cluster, format6)
	for _, statements := range ownLevels().tables {
		all = append(all, statements...)
	}
	for _, table := range worldTables {
		all = append(all, table.statements...)
	}
	frozen.Check(t, "tables", formsOf(all))
}

func TestTablesOfClassesAreThoseOfTheLevel(t *testing.T) {
	members := []string{"Name db,unique,nocase string", "Rank db,index int32"}
	for i, typ := range strings.Fields("bool int8 uint16 int64 uint64 float32 float64 bytes time duration id []int32") {
		members = append(members, fmt.Sprintf("F%d db %s", i, typ))
	}

	both(t, func(t *testing.T, address string) {
		plan, err := opened(t, address).Plan(t.Context(), declared(t, "Thing", members...))
		require.NoError(t, err)
		frozen.Check(t, "classes-"+strings.ToLower(filepath.Base(t.Name())), formsOf(plan.Additive))
	})
}

const (
	today = wire.NewestLevel
	next  = today + 1
)

// nextRelease opens a database as a release would that has one more level, with a table.
func nextRelease(t *testing.T, address string) *Backend {
	t.Helper()
	b, err := openFor(t.Context(), address, bare)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })

	b.levels = levels{
		Levels: wire.Levels{Oldest: today, Newest: next},
		tables: map[wire.Level][]string{next: {"CREATE TABLE otpd_next (n integer)"}},
	}
	require.NoError(t, b.Convert(t.Context()))
	return b
}

func requireLevel(t *testing.T, want wire.Level, b *Backend) {
	t.Helper()
	got, err := b.FollowLevel(t.Context())
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func enter(t *testing.T, b *Backend, n uint64, name string) (*Daemons, do.ID) {
	t.Helper()
	id := do.NewID(0, 1, n)
	ds, _, err := b.Enter(t.Context(), Daemon{ID: id, Name: name, Route: name + ":7200"})
	require.NoError(t, err)
	_, err = ds.Beat(t.Context())
	require.NoError(t, err)
	return ds, id
}

func TestOnlyAnOperatorRaisesTheLevel(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		old, b := opened(t, address), nextRelease(t, address)
		_, err := b.SetSchema(t.Context(), 0, declared(t, "Thing", "A db int32"))
		require.NoError(t, err)
		requireLevel(t, today, b)
		requireLevel(t, today, old)

		for range 2 {
			require.NoError(t, b.RaiseLevel(t.Context(), nil))
			requireLevel(t, next, b)
		}
		raw(t, address, "INSERT INTO otpd_next VALUES (1)")

		_, err = old.FollowLevel(t.Context())
		require.ErrorIs(t, err, database.ErrNewer)
	})
}

func TestNewDatabaseBeginsAtTheNewestLevel(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		requireLevel(t, next, nextRelease(t, address))
		raw(t, address, "INSERT INTO otpd_next VALUES (1)")
	})
}

func TestOlderFormatIsConvertedToTheOldestLevel(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		olderFormat(t, address, 5)
		requireLevel(t, today, nextRelease(t, address))
	})
}

func TestLevelWaitsForEveryDaemonThatMayBeRunning(t *testing.T) {
	address := newPostgres(t)
	old, b := opened(t, address), nextRelease(t, address)
	enter(t, b, 1, "alpha")
	_, beta := enter(t, old, 2, "beta")
	gamma, _ := enter(t, old, 3, "gamma")
	raw(t, address, "UPDATE otpd_daemon SET seen = now() + interval '1 hour'")
	require.ErrorContains(t, b.RaiseLevel(t.Context(), nil), "upgrade beta, gamma first")

	require.NoError(t, gamma.Leave(t.Context()))
	raw(t, address, "UPDATE otpd_daemon SET seen = now() - interval '1 minute' WHERE name = 'beta'")
	require.ErrorContains(t, b.RaiseLevel(t.Context(), nil), "nothing is heard of beta.", "it may only be cut off")
	requireLevel(t, today, b)

	require.NoError(t, b.RaiseLevel(t.Context(), []do.ID{beta}))
	_, _, err := old.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 4), Name: "late", Route: "late:7200"})
	require.ErrorIs(t, err, database.ErrNewer)
}

func TestOwnerRaisesTheLevelForARoleThatOwnsNoTable(t *testing.T) {
	address := newPostgres(t)
	opened(t, address)
	user := guarded(t, address, "")("right")
	raw(t, address, "REVOKE CREATE ON SCHEMA public FROM PUBLIC",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO "+testpg.Guarded)

	require.ErrorIs(t, nextRelease(t, user).RaiseLevel(t.Context(), nil), database.ErrDenied)
	require.NoError(t, nextRelease(t, address).RaiseLevel(t.Context(), nil))
	raw(t, user, "INSERT INTO otpd_next VALUES (1)")

	daemon := nextRelease(t, user)
	requireLevel(t, next, daemon)
	raw(t, address, "DROP TABLE otpd_next", fmt.Sprint("UPDATE otpd_meta SET format = ", today))
	level, err := daemon.FollowLevel(t.Context())
	require.ErrorIs(t, err, ErrLevelLost)
	require.Equal(t, next, level)
}

func TestRefusedStartDoesNotTakeBackARaisedLevel(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		lampsOfFormat(t, address, 5)
		b, other := onTrial(t, address), nextRelease(t, address)
		b.levels = other.levels
		require.NoError(t, other.RaiseLevel(t.Context(), nil))

		require.NoError(t, b.Undo(t.Context(), always))
		requireLevel(t, next, other)
	})
}

func TestKilledClusterDoesNotHoldTheLevel(t *testing.T) {
	address := newPostgres(t)
	enter(t, opened(t, address), 1, "alpha")
	raw(t, address, "UPDATE otpd_daemon SET seen = now() - interval '1 minute'")
	require.NoError(t, nextRelease(t, address).RaiseLevel(t.Context(), nil))
}

func TestSingleDaemonHoldsTheLevel(t *testing.T) {
	address := newPostgres(t)
	opened(t, address).Attend(t.Context(), do.NewID(0, 1, 1))
	require.ErrorContains(t, nextRelease(t, address).RaiseLevel(t.Context(), nil), "upgrade the single daemon first")
}

func TestLevelThatAFailoverHasLostIsRestored(t *testing.T) {
	address := newPostgres(t)
	b := nextRelease(t, address)
	requireLevel(t, next, b)

	raw(t, address, "DROP TABLE otpd_next", fmt.Sprint("UPDATE otpd_meta SET format = ", today))
	requireLevel(t, next, b)
	raw(t, address, "INSERT INTO otpd_next VALUES (1)")
	requireLevel(t, next, nextRelease(t, address))

	raw(t, address, "DROP TABLE otpd_meta")
	requireLevel(t, next, b)
	got, err := b.Level(t.Context())
	require.NoError(t, err)
	require.Zero(t, got, "a database that has lost its tables gets no new ones")
}

// An older daemon is in the middle of Enter, and has seen the old level.
func TestLevelWaitsForADaemonThatIsEntering(t *testing.T) {
	address := newPostgres(t)
	old, b := opened(t, address), nextRelease(t, address)
	entering, _ := begin(t, address)
	row := (&Daemons{b: old, me: Daemon{ID: do.NewID(0, 1, 1), Name: "late", Route: "late:7200"}}).insertMe()
	for _, s := range []statement{lockDaemons, row, {sql: "UPDATE otpd_daemon SET seen = now() + interval '1 hour'"}} {
		_, err := entering.Exec(t.Context(), s.sql, s.args...)
		require.NoError(t, err)
	}

	raised := make(chan error, 1)
	go func() { raised <- b.RaiseLevel(t.Context(), nil) }()
	const waiting = `SELECT 1 FROM pg_locks WHERE NOT granted
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`
	require.Eventually(t, func() bool {
		rows, _ := old.readRows(t.Context(), "locks", waiting)
		return len(rows)+len(raised) > 0
	}, time.Minute, time.Millisecond)

	require.NoError(t, entering.Commit(t.Context()))
	require.Error(t, <-raised)
	requireLevel(t, today, b)
}
