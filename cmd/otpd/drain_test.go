package main

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// notice is the announcement that a server will end, as the game gets it.
type notice struct {
	until time.Time
	to    string
}

// warned returns how a player connects whose game makes use of the announcements.
func (n *inn) warned(told chan notice) client.Config {
	cfg := n.player()
	cfg.Draining = func(_ context.Context, until time.Time, to string) error {
		told <- notice{until, to}
		return nil
	}
	return cfg
}

// leave says goodbye.
func (g *guest) leave() {
	g.n.t.Helper()
	require.NoError(g.n.t, g.r.Do(func(context.Context) error { g.r.Goodbye(); return nil }))
}

// refused tries to log in there and nowhere else, and returns the reason why the server refuses it.
func (n *inn) refused() string {
	cfg := n.player()
	conn, err := new(client.Dialer).Dial(n.t.Context(), n.addr, transport.DialConfig{TLS: cfg.TLS})
	require.NoError(n.t, err)
	_, err = client.Open(n.t.Context(), conn, cfg)
	return shutDown(n.t, err)
}

// shutDown returns the text of an error that says that the server ends.
func shutDown(t *testing.T, err error) string {
	t.Helper()
	var eject *client.EjectError
	require.ErrorAs(t, err, &eject)
	require.Equal(t, wire.ReasonShutdown, eject.Reason)
	return eject.Text
}

// These are what readiness returns, the second one with the reason behind it.
const (
	ready    = "200 OK: ready"
	notReady = "503 Service Unavailable: "
)

// readiness returns the answer of /readyz, or why there is none.
func (s *server) readiness() string {
	status, text := page("http://" + s.admin + "/readyz")
	return strings.TrimSpace(status + ": " + text)
}

// A daemon gets SIGTERM while people play. The players who are told of it finish and leave, and then the daemon ends, long
// before its deadline. Their changes are stored, and so are those that their heroes made when they left.
func TestTerminatedDaemonWaitsForPlayers(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	n := &inn{t: t, server: serve(t, data, "--drain=1h", "--drain-to=two.example.com:7198")}
	_, end := n.host()
	told := make(chan notice, 1)
	one, two := n.visit(n.addr, "remy", n.warned(told)), n.visit(n.addr, "colette", n.warned(told))
	deaf := n.visit(n.addr, "linguini", n.player())

	n.signal(syscall.SIGTERM)
	for range 2 {
		heard := <-told
		require.Equal(t, "two.example.com:7198", heard.to)
		require.WithinDuration(t, time.Now().Add(time.Hour), heard.until, patience)
	}
	require.Equal(t, "shutting down: go to two.example.com:7198", n.refused())
	require.Equal(t, notReady+"draining: not accepting new players; players left: 2", n.readiness())
	require.EqualValues(t, 1, n.metric("otpd_draining"))
	two.leave()
	one.earn(10, 1)
	one.leave()
	n.succeeds()
	shutDown(t, <-deaf.ended) // nobody waits for a game that does not know
	require.Empty(t, leftBehind(t, data))
	end()

	n.server = serve(t, data)
	n.host()
	back := n.visit(n.addr, "remy", n.player()).values()
	require.EqualValues(t, 10, back.Gold)
	require.EqualValues(t, 1, back.Visits)
}

// SIGINT ends the waiting for players.
func TestTerminatedAndInterrupted(t *testing.T) {
	t.Parallel()
	n := &inn{t: t, server: serve(t, t.TempDir(), "--drain=1h")}
	n.host()
	told := make(chan notice, 1)
	player := n.visit(n.addr, "remy", n.warned(told))
	n.signal(syscall.SIGTERM)
	<-told
	n.signal(syscall.SIGINT)
	shutDown(t, <-player.ended)
	n.succeeds()
	require.Empty(t, leftBehind(t, n.data))
}

// `otpd drain` waits for all players, prints who is left, and can be cancelled.
func TestDrainCommand(t *testing.T) {
	t.Parallel()
	n := &inn{t: t, server: serve(t, t.TempDir())}
	n.host()
	told := make(chan notice, 1)
	one, deaf := n.visit(n.addr, "remy", n.warned(told)), n.visit(n.addr, "linguini", n.player())

	drain := start(t, nil, otpd(t), "drain", "--data="+n.data, "--for=1h", "--to=two.example.com:7198")
	drain.says("players left: 2")
	require.Equal(t, "two.example.com:7198", (<-told).to)
	require.Equal(t, "shutting down: go to two.example.com:7198", n.refused())
	one.leave()
	drain.says("players left: 1")
	start(t, nil, otpd(t), "drain", "--data="+n.data, "--cancel").succeeds()
	require.Equal(t, 1, drain.wait())
	require.Contains(t, drain.errs.String(), "was cancelled")
	require.Equal(t, ready, n.readiness())
	one = n.visit(n.addr, "remy", n.warned(told))

	drain = start(t, nil, otpd(t), "drain", "--data="+n.data, "--for=1h")
	require.Empty(t, (<-told).to)
	one.leave()
	drain.says("players left: 1")
	deaf.earn(1, 1) // who does not know plays on
	hurry := start(t, nil, otpd(t), "drain", "--data="+n.data, "--for=0s")
	shutDown(t, <-deaf.ended)
	n.succeeds()
	hurry.succeeds()
	drain.succeeds()
	require.Contains(t, drain.out.String(), "the daemon has ended")
}

// Knowing the admin port is not enough to drain the daemon.
func TestDrainNeedsTheKey(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		req, err := http.NewRequest(method, "http://"+s.admin+"/drain", nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	}
	s.signal(syscall.SIGTERM).succeeds()
}
