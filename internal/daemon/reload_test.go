package daemon

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport"
)

// A certificate that was renewed is seen without a word to the daemon.
func TestRenewedCertificateIsNoticed(t *testing.T) {
	dir := t.TempDir()
	cfg := Config{Data: dir, Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
	renew := func() {
		t.Helper()
		cert, err := transport.DevCertificate(time.Now(), "localhost")
		require.NoError(t, err)
		key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(cfg.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), 0o600))
		require.NoError(t, os.WriteFile(cfg.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	}
	renew()
	first, err := certificate(cfg, time.Now())
	require.NoError(t, err)
	var log bytes.Buffer
	d := &Daemon{given: cfg, cfg: cfg, log: slog.New(slog.NewTextHandler(&log, nil)), changes: make(chan change), ended: make(chan struct{})}
	d.cert.Store(first)
	ctx, stop := context.WithCancel(t.Context())
	look, done := make(chan time.Time), make(chan error)
	go func() { done <- d.keep(ctx, look) }()
	looks := func(n int) { // the last one only shows that those before it are over
		for range n + 1 {
			look <- time.Time{}
		}
	}

	pin := d.Pin()
	looks(1)
	require.Equal(t, pin, d.Pin())
	renew()
	looks(1)
	require.NotEqual(t, pin, d.Pin())
	text, err := os.ReadFile(filepath.Join(dir, PinFile))
	require.NoError(t, err)
	require.Equal(t, d.pinText()+"\n", string(text))

	pin = d.Pin()
	require.NoError(t, os.WriteFile(cfg.Cert, []byte("half of it"), 0o600))
	looks(4)
	require.Equal(t, pin, d.Pin())
	require.NoError(t, os.Remove(cfg.Cert))
	looks(4)
	stop()
	require.NoError(t, <-done)
	require.Equal(t, 2, strings.Count(log.String(), "level=ERROR"), "each cause is said once: %s", &log)
}

// The self-signed certificate is renewed before it expires, and the next start has the renewed one.
func TestSelfSignedCertificateIsRenewedInTimeAndSaved(t *testing.T) {
	d := &Daemon{cfg: Config{Data: t.TempDir(), Dev: true}}
	old, err := certificate(d.cfg, time.Now())
	require.NoError(t, err)
	d.cert.Store(&certified{old.Certificate, old.from, time.Now().Add(time.Hour)})
	fresh, err := d.renewed(d.cfg)
	require.NoError(t, err)
	require.Nil(t, fresh)

	d.cert.Store(&certified{old.Certificate, old.from, time.Now().Add(lookEvery)})
	fresh, err = d.renewed(d.cfg)
	require.NoError(t, err)
	require.NotNil(t, fresh)
	next, err := sameAsBefore(d.cfg.Data, old, time.Now())
	require.NoError(t, err)
	require.True(t, next.same(fresh))
	require.False(t, next.same(old))
}
