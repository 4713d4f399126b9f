package devlink

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRequestOutlivesTheGameThatHadIt(t *testing.T) {
	host, err := Listen(t.TempDir(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Host+r.URL.String())
	}))
	require.NoError(t, err)
	defer host.Close()

	startGame := func(first http.HandlerFunc) io.Closer {
		t.Setenv(variable, strings.TrimPrefix(host.Prepare(), variable+"="))
		game, err := ServePage(func(files http.Handler) (http.Handler, error) {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				first(w, r)
				http.StripPrefix("/v1/", files).ServeHTTP(w, r)
			}), nil
		})
		require.NoError(t, err)
		host.Resume()
		return game
	}

	steps := make(chan string, 2)
	old := startGame(func(_ http.ResponseWriter, r *http.Request) {
		steps <- "asked"
		<-r.Context().Done()
	})

	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/a%20b?c", nil)
	go func() {
		host.ServeHTTP(w, r)
		steps <- "answered"
	}()
	require.Equal(t, "asked", <-steps)

	host.Suspend()
	require.NoError(t, old.Close())
	next := startGame(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Client", r.RemoteAddr) })
	defer next.Close()

	require.Equal(t, "answered", <-steps)
	require.Equal(t, "example.com/a%20b?c", w.Body.String())
	require.Equal(t, r.RemoteAddr, w.Header().Get("Client"))

	host.Prepare()
	host.Resume()
	require.False(t, host.Wraps(), "the third game has no WrapPage")
}
