package daemon

import (
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func loggedACME(data string) (*acmeManager, *strings.Builder) {
	var log strings.Builder
	return newACME(Config{Domain: "play.example.test", ACMEURL: "https://127.0.0.1:1", Data: data}, slog.New(slog.NewTextHandler(&log, nil))), &log
}

func TestAnOverdueRenewalIsLoggedDaily(t *testing.T) {
	const day = 24 * time.Hour
	for lifetime, left := range map[time.Duration]time.Duration{8 * day: 2 * day, 88 * day: 22 * day, 365 * day: 22*day + day/2} {
		m, log := loggedACME(t.TempDir())
		begin := time.Now()
		leaf := &x509.Certificate{NotBefore: begin, NotAfter: begin.Add(lifetime)}
		now := leaf.NotAfter.Add(-left)
		m.trouble.check(now, leaf)
		require.Empty(t, m.trouble.overdue())
		m.trouble.check(now.Add(time.Minute), leaf)
		require.Contains(t, m.trouble.overdue(), leaf.NotAfter.UTC().Format(time.DateTime))
		require.Empty(t, log.String(), "the first attempt may be under way")
		for hours := range 47 {
			m.trouble.check(now.Add(time.Duration(hours+1)*time.Hour), leaf)
		}
		require.Equal(t, 2, strings.Count(log.String(), `ERROR msg="the certificate is not being renewed`))
		m.trouble.check(leaf.NotAfter, &x509.Certificate{NotBefore: leaf.NotAfter, NotAfter: leaf.NotAfter.Add(lifetime)})
		require.Empty(t, m.trouble.overdue())
	}
}

func TestACertificateThatCannotBeSavedIsLogged(t *testing.T) {
	data := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(data, acmeFolder), nil, 0o600))
	m, log := loggedACME(data)
	require.Error(t, m.Cache.Put(t.Context(), "play.example.test", nil))
	require.Regexp(t, `ERROR msg="could not save the certificate.*not a directory`, log.String())
}

func TestProblemsOfTheCAAreLoggedOnce(t *testing.T) {
	const urn = `"type": "urn:ietf:params:acme:error:`
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{400, `{` + urn + `malformed", "detail": "no", "status": 400, "subproblems": [{` + urn + `caa", "detail": "forbidden"}]}`, "malformed: no; caa: forbidden"},
		{200, `{"status": "invalid", "challenges": [{"type": "dns-01"}, {"error": {` + urn + `dns", "detail": "no AAAA"}}]}`, "dns: no AAAA"},
		{502, "<html>" + strings.Repeat(" ", acmeAnswerMost), "502 Bad Gateway"},
		{400, `{` + urn + `badNonce", "detail": "stale"}`, ""},
		{200, "-----BEGIN CERTIFICATE-----", ""},
	} {
		ca := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		m, log := loggedACME(t.TempDir())
		for range 2 {
			answer, err := m.Client.HTTPClient.Get(ca.URL)
			require.NoError(t, err)
			body, err := io.ReadAll(answer.Body)
			require.NoError(t, err)
			require.NoError(t, answer.Body.Close())
			require.True(t, string(body) == c.body, "the client gets the whole answer")
		}
		ca.Close()
		require.Contains(t, log.String(), c.want)
		require.Equal(t, min(len(c.want), 1), strings.Count(log.String(), "WARN"), log)
	}
}
