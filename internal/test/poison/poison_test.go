package poison

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// site has daemons that are restarted whenever they exit. They share a log.
type site struct {
	t     *testing.T
	dir   string
	env   []string
	exits atomic.Int32
}

func newSite(t *testing.T, kind, fault string) *site {
	s := &site{t: t, dir: t.TempDir()}
	s.env = append(os.Environ(), carrier+"="+kind, faultFile+"="+s.path("fault"))
	require.NoError(t, os.WriteFile(s.path("fault"), []byte(fault), 0o600))
	require.NoError(t, os.WriteFile(s.path("log"), nil, 0o600))

	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.logged())
		}
	})
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) logged() string {
	text, _ := os.ReadFile(s.path("log")) // it was created
	return string(text)
}

func (s *site) await(text string) {
	s.t.Helper()
	logged := func() bool { return strings.Contains(s.logged(), text) }
	require.Eventually(s.t, logged, 2*time.Minute, time.Second/20, text)
}

func (s *site) program(ctx context.Context, daemon string, args ...string) *exec.Cmd {
	self, err := os.Executable()
	require.NoError(s.t, err)
	cmd := exec.CommandContext(ctx, self, append(args, "--data", s.path(daemon))...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// supervise runs a daemon until the test ends.
func (s *site) supervise(daemon string, flags ...string) {
	log, err := os.OpenFile(s.path("log"), os.O_WRONLY|os.O_APPEND, 0)
	require.NoError(s.t, err)
	flags = append([]string{
		"--proxies", "127.0.0.9", "--migrate", "auto", "--node-name", daemon,
		"--listen", "127.0.0.1:0", "--bus", "127.0.0.1:0", "--admin", "127.0.0.1:0",
	}, flags...)

	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	running.Go(func() {
		defer log.Close()
		for ctx := s.t.Context(); ctx.Err() == nil; s.exits.Add(1) {
			cmd := s.program(ctx, daemon, flags...)
			cmd.Stdout, cmd.Stderr = log, log
			fmt.Fprintln(log, daemon, "has exited:", cmd.Run())
		}
	})
}

// command runs a command of the operator, as soon as the daemon answers.
func (s *site) command(args ...string) (output string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		text, err := s.program(s.t.Context(), "a", args...).CombinedOutput()
		output = string(text)
		return err == nil
	}, time.Minute, time.Second/4)
	return output
}

func TestPoisonIsParked(t *testing.T) {
	tier.Integration(t)
	for _, c := range []struct{ kind, fault, setup string }{
		{"message", "hang", "sqlite"},
		{"message", "overflow", "sqlite"},
		{"message", "exit", "postgres"},
		{"message", "hang", "cluster"},
		{"message", "exit", "cluster"},
		{"job", "exit", "sqlite"},
		{"job", "overflow", "postgres"},
		{"job", "hang", "cluster"},
	} {
		t.Run(c.kind+" "+c.fault+" "+c.setup, func(t *testing.T) {
			t.Parallel()
			var flags []string
			if c.setup != "sqlite" {
				flags = []string{"--db", testpg.URL(t)}
			}

			s := newSite(t, c.kind, c.fault)
			if c.setup == "cluster" {
				flags = append(flags, "--cluster", "--bus-token", "token")
				s.supervise("b", flags...)
				s.await(`"msg":"ready"`)
			}
			s.supervise("a", flags...)

			s.await("twice hung or crashed its process")
			for number := range parcels {
				if number != poison {
					s.await(fmt.Sprintln("unpacked", number))
				}
			}
			require.Equal(t, 3, strings.Count(s.logged(), "the poison acts"), "once among the others, and twice alone")
			require.Equal(t, 1, strings.Count(s.logged(), "twice hung or crashed its process"))
			if c.fault == "hang" && c.setup == "cluster" {
				require.EqualValues(t, 1, s.exits.Load(), "the role has ended only its first daemon")
			}

			if c.kind == "message" {
				require.Regexp(t, `Locker.Parcel .* failed +1 +parked +parked: `, s.command("messages", "list"))
				require.NoError(t, os.Remove(s.path("fault")))
				s.command("messages", "retry")
				s.await(fmt.Sprintln("unpacked", poison))
			}
		})
	}
}
