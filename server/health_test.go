package server_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// probe asks as a host's health check does: without TLS, and without naming a player.
func (s webSite) probe(path string) string {
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.Addr()+path, nil)
	require.NoError(s.t, err)
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	require.NoError(s.t, err)
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	require.NoError(s.t, err)
	return fmt.Sprint(answer.StatusCode, " ", string(text))
}

func TestHealthCheckOnThePlayersPort(t *testing.T) {
	withFile := webGame()
	withFile.Page = fstest.MapFS{"index.html": {}, "readyz": {Data: []byte("file")}}
	const proxies = "--proxies=127.0.0.1"

	plain := startSite(t, webGame(), proxies)
	plain.comesTo("GET /readyz", "200")
	require.Equal(t, "200 ", plain.probe("/readyz"))
	require.Contains(t, plain.probe("/main.js"), "400 ")

	wildcard := startSite(t, webGame("/"), proxies)
	wildcard.answers(map[string]string{"GET /readyz": "200 route /"})
	require.Contains(t, []string{"200 ", "503 "}, wildcard.probe("/readyz"))

	route := startSite(t, webGame("GET /readyz"), proxies)
	route.answers(map[string]string{"GET /readyz": "200 route GET /readyz"})
	require.Contains(t, route.probe("/readyz"), "400 ")

	startSite(t, withFile, proxies).answers(map[string]string{"GET /readyz": "200 file"})
}
