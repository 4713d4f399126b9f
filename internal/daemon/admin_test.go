package daemon

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrivateRoutesNeedTheKey(t *testing.T) {
	d := &Daemon{adminKey: "the-key"}
	a, err := startAdmin(d, "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { require.NoError(t, a.stop()) }()
	status := func(path, peer, host string, header ...string) int {
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.RemoteAddr, r.Host = peer, host
		if len(header) > 0 {
			r.Header.Set(header[0], header[1])
		}
		a.server.Handler.ServeHTTP(w, r)
		return w.Code
	}
	const here, there = "127.0.0.1:4000", "192.0.2.1:4000"
	for _, path := range []string{"/truth", "/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/symbol", "/debug/pprof/profile", "/debug/pprof/trace"} {
		for _, c := range [][2]string{{there, "127.0.0.1:7180"}, {there, "localhost"}, {here, "otpd.example:7180"}, {here, "127.0.0.1.example"}, {here, ""}} {
			require.Equal(t, http.StatusUnauthorized, status(path, c[0], c[1]), "%s %v", path, c)
		}
		require.Equal(t, http.StatusUnauthorized, status(path, here, "localhost", "X-Forwarded-For", "192.0.2.1"), path)
		require.Equal(t, http.StatusUnauthorized, status(path, there, "otpd.example", "Authorization", "Bearer another"), path)
	}
	for _, path := range []string{"/truth", "/debug/pprof/"} {
		require.Equal(t, http.StatusOK, status(path, there, "otpd.example", "Authorization", "Bearer the-key"), path)
	}
	for path, want := range map[string]int{"/truth": http.StatusUnauthorized, "/debug/pprof/": http.StatusOK} {
		require.Equal(t, want, status(path, here, "localhost:7180"), path)
		require.Equal(t, want, status(path, "[::1]:4000", "[::1]:7180"), path)
	}
	require.Equal(t, http.StatusOK, status("/healthz", there, "otpd.example"))

	// What nginx sends by default.
	for path, want := range map[string]int{"/truth": http.StatusUnauthorized, "/debug/pprof/": http.StatusUnauthorized, "/healthz": http.StatusOK} {
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.RemoteAddr, r.Host, r.Proto, r.ProtoMinor = here, "127.0.0.1:7180", "HTTP/1.0", 0
		a.server.Handler.ServeHTTP(w, r)
		require.Equal(t, want, w.Code, path)
	}
}
