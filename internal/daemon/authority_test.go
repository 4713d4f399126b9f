package daemon

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/sys/authority"
)

// Who runs for longer than browsers accept a certificate shows another one in time. The pin stays.
func TestIssuedCertificateIsRenewed(t *testing.T) {
	a, err := authority.New(time.Now())
	require.NoError(t, err)
	cfg := Config{Cluster: true, Listen: "127.0.0.1:7198", Data: t.TempDir()}
	d := &Daemon{cfg: cfg, authority: a, log: slog.New(slog.DiscardHandler)}
	first, err := d.issue(cfg)
	require.NoError(t, err)
	require.Less(t, time.Until(first.Leaf.NotAfter)+time.Since(first.Leaf.NotBefore), 14*24*time.Hour)
	d.cert.Store(first)
	pin := d.Pin()
	fresh, err := d.renewed(cfg)
	require.NoError(t, err)
	require.Nil(t, fresh)

	first.until = time.Now().Add(lastDay - time.Minute)
	fresh, err = d.renewed(cfg)
	require.NoError(t, err)
	require.NoError(t, d.show(fresh))
	require.Equal(t, pin, d.Pin())
	require.Equal(t, a.Pin(), pin)
}

func TestLocalBusNeedsNoEncryption(t *testing.T) {
	for _, host := range []string{"", "localhost", "127.0.0.1", "127.1.2.3", "::1"} {
		require.True(t, local(host), host)
	}
	for _, host := range []string{"0.0.0.0", "::", "10.0.0.1", "bus.example.com"} {
		require.False(t, local(host), host)
	}
}
