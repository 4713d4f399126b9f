package server_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

const tokenLine = "The console is at"

func (s *site) startHall(flags ...string) *program {
	return runGame(s.t, nil, freePorts(s.data, flags...)...).says(`"ready"`)
}

// dial connects a player, who stays until the server ends.
func (s *site) dial() (*client.Repository, error) {
	r := do.NewRegistry()
	require.NoError(s.t, classes(r))
	addr, trust := where(s.t, s.data)
	c, err := client.Dial(s.t.Context(), addr, client.Config{Registry: r, TLS: trust, Timeout: patience})
	if err == nil {
		go func() { _ = c.Run(s.t.Context()) }() // some players are ejected
	}
	return c, err
}

// opensZone reports whether a player can look into a zone that nobody has permitted.
func (s *site) opensZone() bool {
	c, err := s.dial()
	require.NoError(s.t, err)

	entered := false
	err = c.DoWait(s.t.Context(), func(ctx context.Context) error {
		door, err := client.UberDOG[Door](c, do.WellKnown(1))
		if err != nil {
			return err
		}
		if _, err := door.Enter.Call(ctx, struct{}{}); err != nil {
			return err
		}

		entered = true
		interest, err := c.AddInterest(do.WellKnown(2), 5)
		if err != nil {
			return err
		}
		return interest.Wait(ctx)
	})
	require.True(s.t, entered, err)
	return err == nil
}

func TestBareStartKeepsZonesClosed(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s := newSite(t)
	serve := func(open bool, flags ...string) string {
		t.Helper()
		p := s.startHall(flags...)
		require.Equal(t, open, s.opensZone())
		p.ends()
		return p.output()
	}

	require.Contains(t, serve(false), tokenLine)
	serve(true, append(inProduction, "--interests=any")...)
	require.NotContains(t, serve(true, "--interests=any"), tokenLine)
	require.Contains(t, serve(false, "--dev"), tokenLine)

	output := serve(false)
	require.Contains(t, output, `"inherited":"proxies=127.0.0.1"`, "it inherits nothing that allows more")
	require.Contains(t, output, "keyword open")
	require.NotContains(t, output, tokenLine)

	require.NotContains(t, serve(false, append(inProduction, "--interests=disabled")...), "keyword open")
	require.Contains(t, serve(false), `"inherited":"interests=disabled proxies=127.0.0.1"`)

	s.execSQL("DELETE FROM otpd_object WHERE class LIKE 'settings of production%'") // as release 0.6.0 leaves it
	output = serve(false)
	require.Contains(t, output, "has not recorded them, so players may now be allowed more")
	require.NotContains(t, output, tokenLine)
}

func TestBareStartFollowsReloads(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	s, file := newSite(t), filepath.Join(t.TempDir(), "otpd.yaml")
	admitsTwoAfter := func(reloaded string, flags ...string) bool {
		require.NoError(t, os.WriteFile(file, []byte("log_level: info"), 0o600))
		p := s.startHall(append(flags, "--config", file)...)
		defer p.ends()
		require.NoError(t, os.WriteFile(file, []byte(reloaded), 0o600))
		require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
		p.says("configuration reloaded")
		require.NotContains(t, p.output(), `"key":"interests"`, "it has not changed")

		_, err := s.dial()
		require.NoError(t, err)
		_, err = s.dial()
		return err == nil
	}

	// The version would need a restart, so it is not recorded.
	require.False(t, admitsTwoAfter("per_address: 1\nversion: next", append(inProduction, "--interests=disabled")...))
	require.True(t, admitsTwoAfter("per_address: 0\nproxies: 127.0.0.1"))
	require.False(t, admitsTwoAfter("log_level: info"))
}

func TestBareStartShowsTheGameWhatProductionDid(t *testing.T) {
	t.Parallel()
	data, game := t.TempDir(), webGame("GET /who")
	var dev bool
	game.Restore = func(ctx context.Context, repo *ai.Repository) error {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		dev = errors.Is(repo.DoWait(ended, func(context.Context) error { return nil }), ai.ErrOnLoop)
		return nil
	}

	for i, flags := range [][]string{nil, inProduction} {
		s, err := server.Start(t.Context(), game, freePorts(data, append(flags, "--log-level=error")...)...)
		require.NoError(t, err)
		require.NoError(t, s.Stop())
		require.Equal(t, i == 0, dev)
	}

	s := startSite(t, game, "--data", data)
	require.False(t, dev)
	s.comesTo("GET /who", "200")
	s.answers(map[string]string{"GET /who": "200 route GET /who for 192.0.2.7"})
	require.Contains(t, get(t, http.DefaultClient, "http://"+s.Addr()+"/who"), "for 127.0.0.1", "a developer's browser")
}
