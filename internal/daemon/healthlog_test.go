package daemon

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport"
)

func TestChangesOfReadinessAreLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	h := healthLog{log: slog.New(slog.NewTextHandler(&log, nil))}

	for _, c := range []struct {
		why  error
		want string
	}{
		{nil, "^$"},
		{errLoading, "INFO.*not ready"},
		{errors.New("stuck for 59s"), "WARN.*not ready.*stuck for 59s"},
		{errors.New("stuck for 1m0s"), "^$"},
		{errOverloaded, "WARN.*overloaded"},
		{nil, "INFO.*has become ready"},
		{nil, "^$"},
	} {
		log.Reset()
		h.readiness(c.why)
		require.Regexp(t, c.want, log.String())
	}
}

func TestEndOfACertificateIsLogged(t *testing.T) {
	const day = 24 * time.Hour
	var log bytes.Buffer
	h, end := healthLog{log: slog.New(slog.NewTextHandler(&log, nil))}, time.Now()

	for _, c := range []struct {
		life, left time.Duration
		want       string
	}{
		{6 * day, 2 * day, "^$"},
		{365 * day, 15 * day, "^$"},
		{90 * day, 13 * day, "WARN.*about to expire"},
		{90 * day, 13*day - time.Hour, "^$"},
		{90 * day, time.Second, "WARN.*about to expire"},
		{90 * day, -time.Second, "ERROR.*expired on"},
		{90 * day, -time.Minute, "^$"},
		{90 * day, -2 * time.Hour, "ERROR.*expired on"},
	} {
		log.Reset()
		h.certificate(&certified{from: end.Add(-c.life), until: end}, end.Add(-c.left))
		require.Regexp(t, c.want, log.String(), "%v of %v", c.left, c.life)
	}
}

func TestHealthIsLoggedAlthoughNobodyAsks(t *testing.T) {
	dir, before := t.TempDir(), time.Now().Add(time.Hour-transport.DevLifetime)
	cert, err := certificate(Config{}, before)
	require.NoError(t, err)
	_, err = sameAsBefore(dir, cert, before)
	require.NoError(t, err)

	log, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	defer log.Close()
	says := func(text string) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, _ := os.ReadFile(log.Name())
			return strings.Contains(string(all), text)
		}, time.Minute, 10*time.Millisecond, text)
	}

	pair := filepath.Join(dir, devCertFile)
	cfg := Config{
		Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Partitions: 16, Shards: 1, Agents: 1,
		Heartbeat: time.Minute, Cert: pair, Key: pair,
	}
	d, err := Start(t.Context(), cfg, slog.New(slog.NewTextHandler(log, nil)))
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop()) }()
	says("the certificate is about to expire")

	d.cert.Store(&certified{cert.Certificate, cert.from, before})
	says(certificateExpired)
	says(`not ready" reason="the certificate expired`)

	require.NoError(t, os.Remove(filepath.Join(cfg.Data, DatabaseFile)))
	says(`level=ERROR msg="the daemon is not ready" reason="otpd.db or its -wal was deleted`)
	require.ErrorIs(t, d.Ready(), errFileGone)
}
