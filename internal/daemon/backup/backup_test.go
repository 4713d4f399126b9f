package backup

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/disk"
)

var night = time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC)

// newWorld returns a job for a world with so many purses of 100 gold and 3 kB, and a connection to its database.
func newWorld(t testing.TB, seed uint64, purses int) (Job, *sql.DB) {
	path := filepath.Join(t.TempDir(), "my 100% world#1.db")
	b, err := sqldb.OpenSQLite(t.Context(), path)
	require.NoError(t, err)
	_, err = b.Cluster(t.Context(), database.Cluster{ID: do.NewID(0, 1, seed), Partitions: 1, Created: night})
	require.NoError(t, err)
	_, err = b.RaiseEpoch(t.Context(), []do.Partition{0, 1})
	require.NoError(t, err)
	require.NoError(t, b.Close())

	db := openFile(t, path)
	_, err = db.Exec(`CREATE TABLE purse (gold integer, bag blob);
		WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
		INSERT INTO purse SELECT 100, zeroblob(3000) FROM n`, purses)
	require.NoError(t, err)

	files := map[string][]byte{"data/reset.key": []byte("key")}
	return Job{Database: "sqlite:" + path, Dir: t.TempDir(), Time: night, Files: files}, db
}

func openFile(t testing.TB, path string) *sql.DB {
	db, err := sql.Open("sqlite", sqliteURI(path, ""))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func made(t testing.TB, j Job) Entry {
	e, err := j.Run(t.Context())
	require.NoError(t, err)
	return e
}

func contentsOf(t *testing.T, dir string) []string {
	paths, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	return paths
}

func TestABackupIsOneSnapshotAlthoughEachStepMeetsACommit(t *testing.T) {
	job, live := newWorld(t, 1, 2000)
	steps := 0
	job.space = func(string) disk.Space {
		steps++
		require.Less(t, steps, 20, "the copy begins again and again")
		_, err := live.Exec("UPDATE purse SET gold = gold + 1 WHERE rowid IN (1, 2000)")
		require.NoError(t, err)
		return disk.Space{}
	}

	e := made(t, job)
	require.Greater(t, steps, 3)
	var gold int
	require.NoError(t, openFile(t, e.Path).QueryRow("SELECT sum(gold) FROM purse").Scan(&gold))
	require.Equal(t, 200_000, gold)
	require.Equal(t, []string{e.Path}, contentsOf(t, job.Dir), "neither writer nor reader leaves a file")

	info, err := os.Stat(e.Path)
	require.NoError(t, err)
	require.EqualValues(t, 0o600, info.Mode().Perm())
}

func TestAFailedBackupLeavesNothing(t *testing.T) {
	job, live := newWorld(t, 1, 2000)
	fails := func(ctx context.Context, text string) {
		t.Helper()
		_, err := job.Run(ctx)
		require.ErrorContains(t, err, text)
		require.Empty(t, contentsOf(t, job.Dir))
	}

	job.space = func(string) disk.Space { return disk.Space{Total: 100e6, Free: 15e6} }
	fails(t.Context(), "and leave 10 MB")

	free := int64(90e6)
	job.space = func(string) disk.Space { // another program fills it meanwhile
		free -= 30e6
		return disk.Space{Total: 100e6, Free: free}
	}
	fails(t.Context(), "too little")

	ctx, cancel := context.WithCancel(t.Context())
	job.space = func(string) disk.Space {
		cancel()
		return disk.Space{}
	}
	fails(ctx, "canceled")

	_, err := live.Exec(`CREATE INDEX rich ON purse (gold); PRAGMA writable_schema = ON;
		UPDATE sqlite_schema SET sql = 'CREATE INDEX rich ON purse (bag)' WHERE name = 'rich'`)
	require.NoError(t, err)
	fails(t.Context(), "it is damaged")
}

func TestErrorsNameTheirCause(t *testing.T) {
	require.ErrorContains(t, cannotWrite("dir", syscall.EROFS), "ReadWritePaths")
	require.ErrorContains(t, cannotWrite("dir", &fs.PathError{Err: syscall.EACCES}), "chown")

	// On a full disk, SQLite fails to open a database with "disk I/O error".
	job, _ := newWorld(t, 1, 1)
	job.Database = "sqlite:" + t.TempDir()
	job.space = func(string) disk.Space { return disk.Space{Total: 100e6} }
	_, err := job.Run(t.Context())
	require.ErrorContains(t, err, "is full")
}

func TestOnlyTheRemainsOfAKilledBackupAreRemoved(t *testing.T) {
	job, _ := newWorld(t, 1, 1)
	running, cleanUp, err := BeginPartial(job.Dir)
	require.NoError(t, err)
	defer cleanUp()
	killed := filepath.Join(job.Dir, ".otpd-backup-1.partial", partialName)
	require.NoError(t, os.Mkdir(filepath.Dir(killed), 0o700))
	require.NoError(t, os.WriteFile(killed, nil, 0o600))
	require.NoError(t, os.WriteFile(running, nil, 0o600))

	e := made(t, job)
	require.ElementsMatch(t, []string{e.Path, filepath.Dir(running)}, contentsOf(t, job.Dir))
}

func TestPruneRemovesOnlyTheWorldsOldRegularBackups(t *testing.T) {
	ours, _ := newWorld(t, 1, 1)
	theirs, _ := newWorld(t, 2, 1)
	at := func(j Job, day int, regular bool) Entry {
		j.Dir, j.Time, j.Regular = ours.Dir, night.AddDate(0, 0, day), regular
		return made(t, j)
	}

	old, renamed, cut := at(ours, 0, true), filepath.Join(ours.Dir, "launch.backup"), at(ours, 6, true).Path
	require.NoError(t, os.Rename(at(ours, 1, true).Path, renamed))
	require.NoError(t, os.Truncate(cut, 5000))
	stay := []string{
		renamed, cut, at(theirs, 0, true).Path, at(ours, 0, false).Path, at(ours, 0, false).Path,
		at(ours, 3, true).Path, at(ours, 4, true).Path, at(ours, 5, false).Path, at(ours, 365, true).Path,
	}

	folder, now := &Folder{Dir: ours.Dir, World: old.World}, night.AddDate(0, 0, 7)
	require.NoError(t, folder.Prune(now, 2))
	require.ElementsMatch(t, stay, contentsOf(t, ours.Dir))
	require.Eventually(t, func() bool { return folder.Newest(now).Equal(night.AddDate(0, 0, 5)) }, time.Minute, 1)
}

func smallBackup(t testing.TB) ([]byte, Entry) {
	job, _ := newWorld(t, 1, 1)
	e := made(t, job)
	file, err := os.ReadFile(e.Path)
	require.NoError(t, err)
	return file, e
}

func readWhole(file []byte) (*File, error) {
	f, err := Read(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}
	return f, f.CopyDatabase(context.Background(), io.Discard)
}

func TestDamageIsNoticedWhereverItMatters(t *testing.T) {
	file, e := smallBackup(t)
	for i := range file {
		inDatabase := int64(i) < e.Size
		if inDatabase && i > 100 && i%499 != 0 {
			continue
		}

		_, err := readWhole(file[:i])
		require.Equal(t, int64(i) == e.Size, err == nil, "cut at %d", i)

		file[i] ^= 4
		if f, err := readWhole(file); err == nil { // a zip archive has unused bytes
			require.False(t, inDatabase, "byte %d", i)
			require.Equal(t, e.Manifest, f.Manifest)
		}
		file[i] ^= 4
	}
}

func TestAnArchiveCannotNameFilesElsewhere(t *testing.T) {
	job, _ := newWorld(t, 1, 1)
	job.Files["settings/../../x"] = nil
	_, err := job.Run(t.Context())
	require.ErrorContains(t, err, "cannot have the file")
}

func FuzzRead(f *testing.F) {
	dump := &File{Manifest: Manifest{Format: format, Size: 5, SHA256: "0"}, Files: map[string][]byte{"data/a": {1}}}
	file := bytes.NewBufferString("PGDMP")
	require.NoError(f, dump.writeArchive(file))
	f.Add(file.Bytes())
	f.Add([]byte("SQLite format 3\x00\x00\x01"))

	f.Fuzz(func(t *testing.T, file []byte) {
		if got, _ := readWhole(file); got != nil {
			require.LessOrEqual(t, got.Size, int64(len(file)))
			for name := range got.Files {
				require.True(t, filepath.IsLocal(name))
			}
		}
	})
}
