package main

import (
	"context"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

// almanacGame sets an alarm for two days after its first start, and prints its time at each start.
const almanacGame = `package main

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

type Almanac struct {
	do.Object
	Page int32 ` + "`do:\"required,db\"`" + `
	Ring do.Alarm
}

type AlmanacAI struct{ Almanac }

func (a *AlmanacAI) OnRing() { fmt.Println("the alarm rings") }

func restore(ctx context.Context, repo *ai.Repository) error {
	count, err := ai.Count[Almanac](ctx, repo)
	fmt.Println("build 1 has", count, "rows at", repo.Now().Unix())
	if err != nil || count > 0 {
		return err
	}

	id, err := ai.Insert(repo, &Almanac{})
	if err != nil {
		return err
	}
	return ai.To[Almanac](repo, id).Ring.SetIfUnset(repo.Now().Add(48 * time.Hour))
}

func main() {
	server.Main(server.Game{
		Name:    "almanac",
		Classes: func(r *do.Registry) error { return r.Behave(func() *AlmanacAI { return &AlmanacAI{} }) },
		Restore: restore,
	})
}
`

var almanacStart = regexp.MustCompile(`rows at (\d+)`)

// gameTime returns the time that the game has printed at its last start.
func (p *project) gameTime() time.Time {
	starts := almanacStart.FindAllStringSubmatch(p.dev.out.String(), -1)
	seconds, err := strconv.ParseInt(starts[len(starts)-1][1], 10, 64)
	require.NoError(p.t, err)
	return time.Unix(seconds, 0)
}

// serverTime returns the time that a client of the copy is told.
func (p *project) serverTime() (now time.Time) {
	pin, err := hex.DecodeString(strings.TrimSpace(p.read("otpd-data/dev/copy/client.pin")))
	require.NoError(p.t, err)
	cfg := client.Config{Registry: do.NewRegistry(), TLS: client.Pinned([32]byte(pin))}
	c, err := client.Dial(p.t.Context(), strings.TrimPrefix(p.url, "http://"), cfg)
	require.NoError(p.t, err)

	ctx, cancel := context.WithCancel(p.t.Context())
	ended := make(chan error)
	go func() { ended <- c.Run(ctx) }()
	defer func() {
		cancel()
		require.NoError(p.t, <-ended)
	}()

	require.Eventually(p.t, func() (known bool) {
		now, _, known = c.Now()
		return known
	}, patience, 10*time.Millisecond)
	return now
}

func TestDevPlaysAtAnotherDate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "world")
	sources, err := filepath.Glob(filepath.Join(p.dir, "*.go"))
	require.NoError(t, err)
	for _, file := range sources {
		require.NoError(t, os.Remove(file))
	}
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "main.go"), []byte(almanacGame), 0o666))

	p.develop("otpd dev")
	p.interrupt()
	require.NoError(t, os.Remove(filepath.Join(p.dir, "otpd-data/dev.pem")))
	database, throwaway := p.read("otpd-data/otpd.db"), filepath.Join(p.dir, "otpd-data/dev/copy")

	began, future := time.Now(), time.Date(2100, 6, 5, 18, 0, 0, 0, time.UTC)
	isAfter := func(start, now time.Time) {
		t.Helper()
		require.WithinRange(t, now, start, start.Add(time.Since(began)))
	}

	p.develop("TZ=UTC otpd dev --now '2100-06-05 18:00'")
	p.dev.says("build 1 has 1 rows")
	p.dev.says("the alarm rings")
	isAfter(future, p.gameTime())
	told := p.serverTime()
	isAfter(future, told)

	block, _ := pem.Decode([]byte(p.read("otpd-data/dev/copy/dev.pem")))
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	require.WithinRange(t, time.Now(), cert.NotBefore, cert.NotAfter, "browsers check it by the real date")

	// A change of a field's type restarts the daemon, too.
	p.editUntil("Play at", "main.go", "build 1", "build 2", "Page int32", "Page string")
	p.dev.says("build 2 has 1 rows")
	isAfter(told.Truncate(time.Second), p.gameTime())
	require.NotContains(t, p.dev.out.String()+p.dev.errs.String(), "clock differs")
	p.interrupt()
	require.NoDirExists(t, throwaway)

	p.develop("TZ=UTC otpd dev --now 2001-02-03")
	isAfter(time.Date(2001, 2, 3, 0, 0, 0, 0, time.UTC), p.gameTime())
	isAfter(p.gameTime(), p.serverTime())
	p.dev.signal(syscall.SIGKILL).wait()
	p.leavesNoProcess()
	require.True(t, database == p.read("otpd-data/otpd.db"), "the real database has changed")

	p.develop("otpd dev")
	require.NoDirExists(t, throwaway)
	require.WithinRange(t, p.gameTime(), began.Truncate(time.Second), time.Now())
	p.interrupt()
}

func TestDevRefusesAnotherDate(t *testing.T) {
	t.Parallel()
	p := emptyProject(t)
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "go.mod"), []byte("module empty\n"), 0o666))
	refuses := func(command, why string) {
		t.Helper()
		run := p.sh(command + " --port 0")
		require.NotZero(t, run.wait(), command)
		require.Contains(t, run.errs.String(), why)
		require.NoDirExists(t, filepath.Join(p.dir, "otpd-data/dev/copy"))
	}
	refuses("otpd dev --now someday", `"someday" is no time from 1970 to 2200`)
	refuses("otpd dev --now Sat 18:00", "into one pair of quotes")
	refuses("OTPD_DB=postgres:///game?host="+t.TempDir()+" otpd dev --now Sat", "never runs on PostgreSQL")

	production := p.sh("otpd run --listen 127.0.0.1:0 --bus 127.0.0.1:0 --admin 127.0.0.1:0 --proxies 127.0.0.1")
	production.until(func() bool {
		_, err := os.Stat(filepath.Join(p.dir, "otpd-data/client.addr"))
		return err == nil
	}, "its start")
	production.signal(syscall.SIGTERM).succeeds()
	refuses("otpd dev --now Sat", "has run in production")

	require.NoError(t, os.Remove(filepath.Join(p.dir, "otpd-data/production")))
	refuses("otpd dev --now Sat", "has run in production")
}
