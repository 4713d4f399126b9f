package main

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/tier"
)

// litestream runs Litestream for one data directory, with a folder as its replica.
type litestream struct {
	t                      *testing.T
	program, file, replica string
}

func newLitestream(t *testing.T, data string) litestream {
	tier.Integration(t)
	program, err := exec.LookPath("litestream")
	if err != nil {
		install := start(t, nil, "bash", "../../scripts/conda.sh",
			"litestream", "bin/litestream", "litestream=0.5", "Litestream 0.5")
		install.longer = 5 * time.Minute
		program = strings.TrimSpace(install.succeeds().out.String())
	}
	return litestream{t, program, filepath.Join(data, daemon.DatabaseFile), "file://" + t.TempDir()}
}

func (l litestream) replicate() *process {
	return start(l.t, nil, l.program, "replicate", l.file, l.replica)
}

// fetch returns a new file with the replica's latest state, or "" if it has none yet.
func (l litestream) fetch() string {
	path := filepath.Join(l.t.TempDir(), "recovered.db")
	if start(l.t, nil, l.program, "restore", "-o", path, l.replica).wait() != 0 {
		return ""
	}
	return path
}

// await waits until the replica has the commits that the database has now, and returns that number of commits.
func (l litestream) await() (commits int) {
	commits = commitsIn(l.t, l.file)
	require.Eventually(l.t, func() bool {
		path := l.fetch()
		return path != "" && commitsIn(l.t, path) >= commits
	}, patience, 200*time.Millisecond, "the replica does not catch up")
	return commits
}

// commitsIn checks a bank's database, and returns the number of its commits.
func commitsIn(t *testing.T, path string) int {
	require.Equal(t, "ok", askSQLite(t, path, "PRAGMA integrity_check"))
	require.Equal(t, strconv.Itoa(cofferCount*cofferGold), askSQLite(t, path, `SELECT sum("Gold") FROM "Coffer"`))

	commits, err := strconv.Atoi(askSQLite(t, path, `SELECT sum("Count") FROM "Coffer"`))
	require.NoError(t, err)
	return commits
}

// The section on Litestream in docs/operations/restore.md.
func TestLitestreamBesideAGame(t *testing.T) {
	t.Parallel()
	b := &bank{t: t, data: t.TempDir(), random: rand.New(rand.NewPCG(7, 1))}
	l, night := newLitestream(t, b.data), filepath.Join(t.TempDir(), "night")
	b.open()

	// It runs beside the game and its backups. To create its tables, it needs a pause between the game's writes.
	replicating := l.replicate()
	l.await()
	stop := b.load()
	b.progress(3)
	l.await()
	onWorld(t, b.data, "", "backup", night).succeeds()
	b.progress(20)
	replicated := l.await()
	require.NotContains(t, b.s.errs.String(), "database: away")
	require.NotContains(t, replicating.out.String()+replicating.errs.String(), "level=ERROR")

	// The machine is lost. The backup has its certificate, and the replica its latest state.
	pin := b.s.pin
	replicating.kill()
	b.kill()
	stop()
	require.NoError(t, os.RemoveAll(b.data))
	onWorld(t, t.TempDir(), "", "restore", l.fetch(), "--yes").succeeds()
	onWorld(t, b.data, "", "restore", night, "--yes").succeeds()
	onWorld(t, b.data, "", "restore", l.fetch(), "--yes", "--accounts-from-backup").succeeds()
	require.GreaterOrEqual(t, commitsIn(t, l.file), replicated)

	// The same replica goes on from the restored world.
	b.startDaemon()
	require.Equal(t, pin, b.s.pin)
	b.wake()
	replicating, stop = l.replicate(), b.load()
	b.progress(20)
	stop()
	l.await()
	b.s.signal(syscall.SIGINT).succeeds()
	b.end()

	// The file is not exchanged under Litestream, whose own tables are not the user's.
	preview := onWorld(t, b.data, "", "restore", night)
	preview.failsWith("add --yes")
	require.NotContains(t, preview.out.String(), "litestream")
	onWorld(t, b.data, "", "restore", night, "--yes").failsWith("such as Litestream")

	replicating.signal(syscall.SIGTERM).succeeds()
	onWorld(t, b.data, "", "restore", night, "--yes").succeeds()
	atNight := commitsIn(t, l.file)
	require.Less(t, atNight, replicated)

	// The replica follows the world back.
	b.startDaemon()
	l.replicate()
	require.Eventually(t, func() bool {
		path := l.fetch()
		return path != "" && commitsIn(t, path) == atNight
	}, patience, 200*time.Millisecond)
}
