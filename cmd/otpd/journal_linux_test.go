package main

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/rig/tier"
)

type Jar struct {
	do.Object
	Gold  int64  `do:"required,db"`
	Note  string `do:"required,db"`
	Label string `do:"required"`
	Shelf int32  `do:"required,broadcast,latest"`
	Lid   string `do:"ram,db"`
}

type Crumb struct{ do.Object }

// pantry is a daemon with default settings, and a game with one stored Jar.
type pantry struct {
	*server
	t    *testing.T
	args []string
	repo *ai.Repository
	stop func()
	id   do.ID
}

func newPantry(t *testing.T, data string, args ...string) *pantry {
	p := &pantry{t: t, args: args}
	p.open(data)
	p.handle(func(ctx context.Context) (err error) {
		if p.id, err = p.repo.CreateStored(ctx, new(Jar), ai.Place{}); err != nil {
			return err
		}
		_, err = p.repo.Activate(ctx, p.id, ai.Place{})
		return err
	})
	return p
}

// open starts the daemon, and a new process of the game, which so knows only what the daemon has kept.
func (p *pantry) open(data string) {
	if p.stop != nil {
		p.stop()
	}
	p.server = serve(p.t, data, p.args...)

	registry := do.NewRegistry()
	require.NoError(p.t, registry.Class(Jar{}))
	require.NoError(p.t, registry.Class(Crumb{}))
	require.NoError(p.t, registry.Behave(func() *jarAI { return new(jarAI) }))
	cfg := ai.Config{URL: p.join, Registry: registry, Role: "pantry", Timeout: patience}
	cfg.Log = slog.New(slog.DiscardHandler)
	repo, err := ai.Connect(p.t.Context(), cfg)
	require.NoError(p.t, err)

	ctx, cancel := context.WithCancel(p.t.Context())
	p.repo, p.stop = repo, cancel
	go func() { _ = repo.Run(ctx) }()
}

func (p *pantry) handle(fn func(ctx context.Context) error) {
	require.NoError(p.t, p.repo.DoWait(p.t.Context(), fn))
}

// change changes the jar as a timer does, for which nobody waits. It returns the jar once the daemon has answered.
func (p *pantry) change(fn func(*Jar)) (heard Jar) {
	require.NoError(p.t, p.repo.Do(func(context.Context) error {
		fn(ai.Find[Jar](p.repo, p.id))
		return nil
	}))
	return p.jar()
}

// jar returns the values of the jar, which it loads if it is not in memory.
func (p *pantry) jar() (values Jar) {
	p.handle(func(ctx context.Context) error {
		active, err := p.repo.IsActive(ctx, p.id)
		if err == nil && !active {
			_, err = p.repo.Activate(ctx, p.id, ai.Place{})
		}
		if err != nil {
			return err
		}

		jar := ai.Find[Jar](p.repo, p.id)
		values = Jar{Gold: jar.Gold, Label: jar.Label, Shelf: jar.Shelf, Lid: jar.Lid}
		return nil
	})
	return values
}

func (p *pantry) kill() {
	p.signal(syscall.SIGKILL)
	p.wait()
}

// breakFiles makes each write of the daemon to a file fail.
func (p *pantry) breakFiles() {
	limit := unix.Rlimit{Cur: 0, Max: unix.RLIM_INFINITY}
	require.NoError(p.t, unix.Prlimit(p.cmd.Process.Pid, unix.RLIMIT_FSIZE, &limit, nil))
}

func earn(jar *Jar) { jar.Gold++ }

// smallDisk returns a directory on a file system of its own.
func smallDisk(t *testing.T) string {
	if syscall.Geteuid() != 0 {
		t.Skip("only root can mount a file system")
	}

	dir := t.TempDir()
	require.NoError(t, syscall.Mount("otpd", dir, "tmpfs", 0, "size=16m"))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

func TestAFullDiskTakesBackNothingThatWasHeardOf(t *testing.T) {
	tier.Integration(t)
	for _, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		t.Run(end.String(), func(t *testing.T) {
			t.Parallel()
			disk := smallDisk(t)
			p := newPantry(t, filepath.Join(disk, "data"))
			p.until(func() bool { return hasSchema(p.data) }, "the journal and its spare are in place")

			filler := filepath.Join(disk, "filler")
			require.ErrorIs(t, os.WriteFile(filler, make([]byte, 16<<20), 0o600), syscall.ENOSPC)

			var heard Jar
			for round := range 300 { // several times what the journal has room for
				heard = p.change(func(jar *Jar) {
					jar.Gold++
					jar.Label = strconv.Itoa(round)
					jar.Note = strings.Repeat(jar.Label, 3000)
				})
			}
			require.EqualValues(t, 300, heard.Gold)
			p.says("disk is full")

			p.signal(end)
			p.wait()
			require.NotContains(t, p.errs.String(), "cannot write the world file")
			saved, err := worldfile.Read(filepath.Join(p.data, "world"))
			require.NoError(t, err)
			require.Equal(t, end == syscall.SIGTERM, saved.Ended, "a clean stop survives a reboot")

			require.NoError(t, os.Remove(filler))
			p.open(p.data)
			require.Equal(t, heard, p.jar())
		})
	}
}

// After a clean stop SQLite cannot create its helper files, and only says "disk I/O error".
func TestAStartOnAFullDiskNamesTheCauseAndLosesNothing(t *testing.T) {
	tier.Integration(t)
	for _, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		t.Run(end.String(), func(t *testing.T) {
			t.Parallel()
			disk := smallDisk(t)
			p := newPantry(t, filepath.Join(disk, "data"))
			p.until(func() bool { return hasSchema(p.data) }, "the journal and its spare are in place")
			heard := p.change(func(jar *Jar) { jar.Gold, jar.Label = 7, "plums" })
			p.signal(end).wait()

			filler := filepath.Join(disk, "filler")
			require.ErrorIs(t, os.WriteFile(filler, make([]byte, 16<<20), 0o600), syscall.ENOSPC)
			refused := launch(t, p.data, "--db-wait=1s")
			require.Equal(t, 1, refused.wait())
			require.Regexp(t, `disk (of \S+ )?is full`, refused.errs.String())

			require.NoError(t, os.Remove(filler))
			p.open(p.data)
			require.Equal(t, heard, p.jar())
		})
	}
}

func hasSchema(data string) bool {
	saved, err := worldfile.Read(filepath.Join(data, "world"))
	spare, _ := os.Stat(filepath.Join(data, "world.spare"))
	return err == nil && strings.Contains(saved.Schema, "Jar") &&
		spare != nil && spare.Sys().(*syscall.Stat_t).Blocks > 0
}

func TestAFailedJournalKeepsWhatTheDatabaseLacks(t *testing.T) {
	for _, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		t.Run(end.String(), func(t *testing.T) {
			t.Parallel()
			pg := newDatabase(t)
			p := newPantry(t, t.TempDir(), "--db="+pg.URL())

			require.NoError(t, pg.Kill())
			require.EqualValues(t, 1, p.change(earn).Gold)
			p.says("database: away")
			require.EqualValues(t, 2, p.change(earn).Gold, "the journal keeps it")

			p.breakFiles()
			require.Equal(t, "plums", p.change(func(jar *Jar) { jar.Label = "plums" }).Label)
			p.says("cannot write the world file")
			require.EqualValues(t, 2, p.change(earn).Gold, "nothing would keep it")

			p.signal(end)
			p.wait()
			require.NoError(t, pg.Restart(t.Context()))
			p.open(p.data)
			require.EqualValues(t, 2, p.jar().Gold)
		})
	}
}

func TestAFailedJournalUndoesNothingThatTheDatabaseHas(t *testing.T) {
	t.Parallel()
	pg := newDatabase(t)
	p := newPantry(t, t.TempDir(), "--db="+pg.URL())

	require.NoError(t, pg.Kill())
	p.change(earn)
	p.breakFiles()
	p.change(func(jar *Jar) { jar.Label = "plums" })
	p.says("cannot write the world file")

	require.NoError(t, pg.Restart(t.Context()))
	p.until(func() bool {
		err := p.repo.DoWait(t.Context(), func(context.Context) error {
			ai.Find[Jar](p.repo, p.id).Gold = 50
			return nil
		})
		return err == nil
	}, "the database is back")

	p.kill()
	p.open(p.data)
	require.EqualValues(t, 50, p.jar().Gold)
}

func TestAKillKeepsAWorldOfManyPages(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const handlers, each = 40, 250
	p := newPantry(t, t.TempDir())
	for range handlers {
		p.handle(func(ctx context.Context) error {
			for range each - 1 {
				if err := p.repo.CreateAs(new(Crumb), ai.Place{}); err != nil {
					return err
				}
			}
			return p.repo.CreateWait(ctx, new(Crumb), ai.Place{})
		})
	}
	p.kill()
	p.stop()

	serve(t, p.data).kill() // no game has made it write an object again
	p.open(p.data)
	p.handle(func(context.Context) error {
		assert.Equal(t, handlers*each, len(ai.FindAll[Crumb](p.repo)))
		return nil
	})
}

func TestAKillKeepsPositionsThatAreASecondOld(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newPantry(t, t.TempDir())
	p.until(func() bool { return hasSchema(p.data) }, "the journal is not about to be renewed")

	p.handle(func(context.Context) error {
		ai.TickEach(p.repo, 10*time.Millisecond, func(_ context.Context, jar *Jar, _ time.Duration) error {
			jar.Shelf = min(jar.Shelf+1, 20)
			return nil
		})
		return nil
	})
	p.until(func() bool { return p.jar().Shelf == 20 }, "the jar has arrived")
	time.Sleep(3 * time.Second) // the promise is about time

	p.kill()
	p.open(p.data)
	require.EqualValues(t, 20, p.jar().Shelf)
}

func TestASeriesOfCrashesEndsWithoutTheObjectsInMemory(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newPantry(t, t.TempDir())
	p.change(func(jar *Jar) { jar.Label = "poison" })

	for crash := 1; crash <= 10; crash++ {
		require.Equal(t, "poison", p.change(earn).Label)
		p.kill()
		p.open(p.data)
	}
	p.says("keeps crashing")
	require.Equal(t, Jar{Gold: 10}, p.jar())
	require.NoFileExists(t, filepath.Join(p.data, "crashes"))

	p.signal(syscall.SIGTERM).succeeds()
	require.NoFileExists(t, filepath.Join(p.data, "world.spare"))
}
