package daemon

import (
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/messagedirector"
)

// answering listens as a daemon does for the others.
func answering(t *testing.T, own *tls.Certificate) (addr string) {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", authority.Mutual(*own))
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, c) // the handshake, and then the end
			_ = c.Close()
		}
	}()
	return l.Addr().String()
}

func TestDaemonsSayWithWhomTheyCanLive(t *testing.T) {
	a, err := authority.New(time.Now())
	require.NoError(t, err)
	var certs [3]*tls.Certificate
	for i := range certs {
		c, err := a.Issue(time.Now(), 0)
		require.NoError(t, err)
		certs[i] = &c
	}
	mine, theirs := answering(t, certs[0]), answering(t, certs[1])
	nobody := linktest.FreeAddr(t)

	director, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	c := &cluster{cert: certs[0], d: &Daemon{director: director}}
	n := newcomer{Route: theirs, Pin: pinOf(certs[1]), Clock: time.Now()}
	require.NoError(t, c.reaches(t.Context(), &n))
	n.Pin = pinOf(certs[2])
	require.ErrorContains(t, c.reaches(t.Context(), &n), "it cannot reach this one at "+theirs+": another daemon answers there")
	n.Route = nobody
	require.ErrorContains(t, c.reaches(t.Context(), &n), "connection refused")
	n.Clock = n.Clock.Add(-time.Hour)
	require.Regexp(t, `their clocks are 1h0m\d+s apart`, c.reaches(t.Context(), &n))

	require.NoError(t, c.unreached(t.Context(), []sqldb.Daemon{{Name: "alpha", Route: theirs}}))
	err = c.unreached(t.Context(), []sqldb.Daemon{{Name: "alpha", Route: theirs}, {Name: "beta", Route: nobody}, {Name: "gamma", Route: mine}})
	require.ErrorContains(t, err, "this daemon cannot reach beta at "+nobody)
	require.ErrorContains(t, err, "this daemon cannot reach gamma at "+mine+": this daemon answers there itself")
	require.NotContains(t, err.Error(), "alpha")
}
