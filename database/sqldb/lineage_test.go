package sqldb

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// committer is a process that commits as a database role does.
type committer struct {
	t      *testing.T
	b      *Backend
	schema *do.Schema
	last   Position
}

var testWorld = do.WellKnown(1)

// newWorld gives a database a world with a class.
func newWorld(t *testing.T, address string) string {
	b, err := Open(t.Context(), address)
	require.NoError(t, err)
	cluster := database.Cluster{ID: testWorld, Partitions: 1, Created: time.Now().Truncate(time.Second)}
	_, err = database.Begin(t.Context(), b, cluster)
	require.NoError(t, err)
	_, err = b.Replace(t.Context(), declared(t, "Jar", "Gold db int64"))
	require.NoError(t, err)
	require.NoError(t, b.Close())
	return address
}

func newCommitter(t *testing.T, address string) *committer {
	c := &committer{t: t, b: opened(t, address), schema: declared(t, "Jar", "Gold db int64")}
	c.b.FollowCommits(func(p Position) { c.last = p })
	return c
}

func (c *committer) try() error {
	found, err := c.b.Lineage(c.t.Context())
	if err != nil {
		return err
	}

	_, err = c.b.Do(c.t.Context(), c.schema, []database.Op{
		{Kind: database.OpCreate, ID: do.NewID(0, 1, rand.Uint64()), Class: c.schema.Class("Jar")},
		{Kind: database.OpNumber, Expect: uint64(found.Commit), Next: uint64(time.Now().UnixNano())},
	})
	return err
}

func (c *committer) commit() Sighting {
	c.t.Helper()
	require.NoError(c.t, c.try())
	return Sighting{World: testWorld, Position: c.last}
}

func lineageOf(t *testing.T, address string) *Lineage {
	t.Helper()
	found, err := ReadLineage(t.Context(), address)
	require.NoError(t, err)
	return &found
}

// Copies of a database are made at any time, and go their own ways, each with several processes.
func TestDatabaseHasExactlyTheCommitsOfItsAncestors(t *testing.T) {
	type branch struct {
		address   string
		processes []*committer
		has       []Sighting
	}

	for seed := range uint64(3) {
		random := rand.New(rand.NewPCG(seed, 0))
		branches := []*branch{{address: newWorld(t, newSQLite(t))}}
		var all []Sighting

		for range 60 {
			b := branches[random.IntN(len(branches))]
			switch event := random.IntN(10); {
			case event == 0:
				path := fmt.Sprint(t.TempDir(), "/copy.db")
				require.NoError(t, opened(t, b.address).Rescue(t.Context(), path))
				branches = append(branches, &branch{address: "sqlite:" + path, has: slices.Clone(b.has)})
			case event == 1 || len(b.processes) == 0:
				b.processes = append(b.processes, newCommitter(t, b.address))
			default:
				seen := b.processes[random.IntN(len(b.processes))].commit()
				b.has, all = append(b.has, seen), append(all, seen)
				require.Equal(t, seen.Position, lineageOf(t, b.address).Position)
			}
		}

		for _, b := range branches {
			found := lineageOf(t, b.address)
			for _, seen := range all {
				require.Equal(t, slices.Contains(b.has, seen), found.Has(seen), "seed %d", seed)
				require.False(t, found.Supersedes(seen), "seed %d", seed)
			}
		}
	}
}

func TestProcessesThatTakeTurnsBeginRuns(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		one, other := newCommitter(t, newWorld(t, address)), newCommitter(t, address)
		all := []Sighting{one.commit(), one.commit(), other.commit(), one.commit()}

		found := lineageOf(t, address)
		require.Len(t, found.list.Runs, 3)
		for _, seen := range all {
			require.True(t, found.Has(seen))
		}
	})
}

func TestRunGoesOnInADatabaseThatHasGoneBack(t *testing.T) {
	address := newWorld(t, newPostgres(t))
	c := newCommitter(t, address)
	repaired := c.commit()
	require.NoError(t, c.b.change(t.Context(), func(tx transaction) error {
		return execute(t.Context(), tx, statement{sql: "DELETE FROM otpd_transaction"},
			statement{sql: "DELETE FROM otpd_object WHERE class LIKE 'runs of commits%'"})
	}))

	c.commit()
	require.True(t, lineageOf(t, address).Has(repaired))
}

func TestAcceptanceCoversOnlyWhatCameBefore(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		c := newCommitter(t, newWorld(t, address))
		lost := c.commit()
		lost.Commit++
		replaced := Sighting{World: do.WellKnown(2), Position: Position{Run: 1, Commit: 1}}
		stranger := Sighting{World: do.WellKnown(3), Position: replaced.Position}
		require.NoError(t, Accept(t.Context(), address, replaced))
		require.NoError(t, Accept(t.Context(), address))

		elsewhere := Sighting{World: testWorld, Position: Position{Run: lost.Run, Commit: time.Now().UnixNano()}}
		found := lineageOf(t, address)
		require.True(t, found.Supersedes(lost))
		require.True(t, found.Supersedes(replaced))
		require.False(t, found.Supersedes(stranger))
		require.False(t, found.Has(elsewhere) || found.Supersedes(elsewhere))

		// A wrong clock has dated the lost commits in the future.
		ahead := Sighting{World: testWorld, Position: Position{Run: lost.Run, Commit: lost.Commit + int64(time.Hour)}}
		require.NoError(t, Accept(t.Context(), address, ahead))
		later := newCommitter(t, address).commit()
		later.Commit++
		found = lineageOf(t, address)
		require.True(t, found.Supersedes(ahead))
		require.False(t, found.Has(later) || found.Supersedes(later))
	})
}

func TestForgottenRunsAreSuperseded(t *testing.T) {
	address := newWorld(t, newSQLite(t))
	processes := []*committer{newCommitter(t, address), newCommitter(t, address)}
	var all []Sighting
	for i := range maxRuns + 2 {
		all = append(all, processes[i%2].commit())
	}

	found := lineageOf(t, address)
	require.Len(t, found.list.Runs, maxRuns)
	for i, seen := range all {
		require.Equal(t, i >= 2, found.Has(seen), i)
		require.Equal(t, i < 2, found.Supersedes(seen), i)
	}
}

func TestNothingIsCommittedToFilesThatAreGone(t *testing.T) {
	for _, suffix := range []string{"", "-wal"} {
		address := newWorld(t, newSQLite(t))
		path := strings.TrimPrefix(address, "sqlite:") + suffix
		c := newCommitter(t, address)
		c.commit()

		require.NoError(t, os.Rename(path, path+".moved"))
		require.ErrorIs(t, c.b.CheckFiles(), ErrFileGone)
		for range sqliteReaders + 1 { // with each connection for reading
			require.ErrorIs(t, c.try(), ErrFileGone)
		}
		require.NoFileExists(t, path)

		require.NoError(t, os.Rename(path+".moved", path))
		seen := c.commit()
		require.True(t, lineageOf(t, address).Has(seen))
	}
}

func TestFileThatReplacesAnOpenOneDoesNotGetItsJournal(t *testing.T) {
	address, other := newWorld(t, newSQLite(t)), newWorld(t, newSQLite(t))
	c := newCommitter(t, address)
	c.commit()

	path := strings.TrimPrefix(address, "sqlite:")
	require.NoError(t, os.Rename(strings.TrimPrefix(other, "sqlite:"), path))
	require.ErrorIs(t, c.try(), ErrFileGone)
	require.NoError(t, c.b.Close())

	require.Zero(t, lineageOf(t, address).Commit)
	require.FileExists(t, path+"-wal.old")
}

func TestOnlyOneOfSeveralDaemonsAttends(t *testing.T) {
	address := newWorld(t, newPostgres(t))
	results := make(chan error)
	for i := range uint64(4) {
		b := opened(t, address)
		go func() { results <- b.AttendAlone(t.Context(), do.NewID(0, 1, i)) }()
	}

	refused := 0
	for range 4 {
		if err := <-results; err != nil {
			require.ErrorIs(t, err, ErrAttended)
			refused++
		}
	}
	require.Equal(t, 3, refused)
	require.ErrorIs(t, Accept(t.Context(), address), ErrInUse)
}

func TestSingleDaemonCountsAsAliveAfterAnOutageOfItsDatabase(t *testing.T) {
	server := testpg.Own(t)
	address, silent, other := newWorld(t, server.URL()), do.NewID(0, 1, 1), do.NewID(0, 1, 2)
	b := opened(t, address)
	require.NoError(t, b.change(t.Context(), func(tx transaction) error {
		return execute(t.Context(), tx, statement{attendText, []any{b.d.id(silent), ""}},
			statement{sql: "UPDATE otpd_daemon SET asked = asked - interval '1 minute'"})
	}))

	require.NoError(t, server.Kill())
	require.NoError(t, server.Restart(t.Context()))
	b = opened(t, address)
	require.ErrorIs(t, b.CheckUnattended(t.Context(), other), ErrAttended)
	require.NoError(t, b.CheckUnattended(t.Context(), silent))
}

// BenchmarkCommit shows what a commit's number costs on SQLite.
func BenchmarkCommit(b *testing.B) {
	for _, follows := range []bool{false, true} {
		b.Run(fmt.Sprint("numbered=", follows), func(b *testing.B) {
			ctx, schema := b.Context(), declared(b, "Jar", "Gold db int64")
			db, err := OpenSQLite(ctx, b.TempDir()+"/otpd.db")
			require.NoError(b, err)
			defer db.Close()
			_, err = db.Replace(ctx, schema)
			require.NoError(b, err)
			if follows {
				db.FollowCommits(func(Position) {})
			}

			for b.Loop() {
				id := do.NewID(0, 1, rand.Uint64())
				create := database.Op{Kind: database.OpCreate, ID: id, Class: schema.Class("Jar")}
				_, err := db.Do(ctx, schema, []database.Op{create})
				require.NoError(b, err)
			}
		})
	}
}
