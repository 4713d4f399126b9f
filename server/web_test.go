package server_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

// webGame has a page with folders, a route that echoes, and more routes that answer with their pattern.
func webGame(patterns ...string) server.Game {
	page := fstest.MapFS{}
	for _, name := range []string{"index.html", "main.js", "editor/main.js", "editor/index.html", "data/schema.json"} {
		page[name] = &fstest.MapFile{Data: []byte("file " + name)}
	}

	return server.Game{Name: "web", Page: page, Classes: classes, Start: func(repo *ai.Repository) error {
		err := repo.HandleHTTP("POST /echo/{word}", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := repo.DoCommit(r.Context(), func(context.Context) error { return nil }); err != nil {
				return
			}
			w.Header()["Set-Cookie"] = []string{r.PathValue("word"), r.URL.RawQuery, r.Header.Get("X-Signature")}
			w.WriteHeader(http.StatusCreated)
			_, _ = io.Copy(w, r.Body)
		}))

		named := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprint(w, "route ", r.Pattern, " for ", r.RemoteAddr)
		})
		for _, pattern := range patterns {
			err = errors.Join(err, repo.HandleHTTP(pattern, named))
		}
		return err
	}}
}

type webSite struct {
	*server.Server
	t     *testing.T
	trust *tls.Config

	prefix string // that its proxy names
}

func startSite(t *testing.T, game server.Game, flags ...string) webSite {
	t.Helper()
	flags = append([]string{"--log-level=error", "--migrate=auto"}, flags...)
	s, err := server.Start(t.Context(), game, freePorts(t.TempDir(), flags...)...)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Stop()) })
	return webSite{Server: s, t: t, trust: client.Pinned(s.Pin())}
}

// ask makes a request such as "GET /" with TLS. It returns the status and the body, and the header.
func (s webSite) ask(line, body string) (string, http.Header) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequest(method, "https://"+s.Addr()+path, io.MultiReader(strings.NewReader(body)))
	require.NoError(s.t, err)
	r.Header.Set("X-Forwarded-For", "192.0.2.7")
	r.Header.Set("X-Forwarded-Prefix", s.prefix)
	r.Header.Set("X-Signature", "caf\xe9")
	r.Header.Set("Upgrade", "h2c")

	answer, err := (&http.Transport{TLSClientConfig: s.trust, DisableKeepAlives: true}).RoundTrip(r)
	require.NoError(s.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(s.t, err)
	return fmt.Sprint(answer.StatusCode, " ", string(text)), answer.Header
}

// answers checks how the answer to each request begins.
func (s webSite) answers(wanted map[string]string) {
	s.t.Helper()
	for line, want := range wanted {
		got, _ := s.ask(line, "")
		assert.Equal(s.t, want, got[:min(len(got), len(want))], line)
	}
}

// comesTo waits for a status.
func (s webSite) comesTo(line, status string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		got, _ := s.ask(line, "")
		return strings.HasPrefix(got, status)
	}, patience, 5*time.Millisecond, line)
}

// echoes checks that the largest body arrives byte for byte.
func (s webSite) echoes() {
	s.t.Helper()
	body := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)

	got, header := s.ask("POST /echo/a%2Fb?x=%20+y", string(body))
	require.Zero(s.t, strings.Compare("201 "+string(body), got), "%.80q", got)
	require.Equal(s.t, []string{"a/b", "x=%20+y", "caf\xe9"}, header["Set-Cookie"])
}

// join runs a game beside a daemon.
func join(t *testing.T, game server.Game, url string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, game.Run(ctx, ai.Config{URL: url})) })

	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func TestRoutesAndPageInOneProgram(t *testing.T) {
	game, cave := webGame("POST /hook"), webGame("/cave/")
	cave.Name, cave.Page = "cave", nil
	game.OtherRoles = []server.Game{cave}

	s := startSite(t, game)
	s.echoes()
	s.answers(map[string]string{
		"POST /hook": "200 route POST /hook for 127.0.0.1:", "GET /cave/bats": "200 route /cave/",
		"GET /hook": "405", "POST /hook/more": "404", "POST /": "404",
		"GET /": "200 file index.html", "GET /game/main.js": "404", "GET /data/": "404",
	})
}

func TestRoutesAndPageBehindAProxy(t *testing.T) {
	s := startSite(t, webGame("POST /hook", "/api/"), "--proxies=127.0.0.1")
	for _, prefix := range []string{"", "/", "/games/one"} {
		s.answers(map[string]string{
			"GET " + prefix + "/":                 "200 file index.html",
			"GET " + prefix + "/main.js":          "200 file main.js",
			"GET " + prefix + "/editor/main.js":   "200 file editor/main.js",
			"GET " + prefix + "/editor/":          "200 file editor/index.html",
			"GET " + prefix + "/data/schema.json": "200 file data/schema.json",
			"GET " + prefix + "/client.json":      `200 {"addr"`,
		})
	}

	s.answers(map[string]string{
		"POST /hook": "200 route POST /hook for 192.0.2.7:", "POST /game/hook": "404", "POST /hook/": "404",
		"GET /api/agents": "200 route", "GET /api/main.js": "200 route", "GET /api/client.json": `200 {"addr"`,
	})
}

func TestProxyThatNamesItsPrefix(t *testing.T) {
	s := startSite(t, webGame("/editor/{file...}"), "--proxies=127.0.0.1")
	s.answers(map[string]string{
		"GET /editor/main.js": "200 route", "GET /x/editor/main.js": "404", "GET /editor%2Fmain.js": "404",
		"GET /x/%2e%2e/editor/main.js": "404",
	})
	_, header := s.ask("GET /editor?map=1", "")
	require.Equal(t, "./editor/?map=1", header.Get("Location"))

	s.prefix = "/game"
	s.answers(map[string]string{
		"GET /main.js": "200 file main.js", "GET /game/main.js": "200 file main.js", "GET /game/otpd.js": "200",
		"GET /fr/main.js": "404", "GET /fr/": "404",
	})
}

func TestNoRouteHidesTheDaemon(t *testing.T) {
	s := startSite(t, webGame("/"), "--proxies=127.0.0.1")
	s.answers(map[string]string{
		"GET /anything": "200 route", "GET /client.json": `200 {"addr"`, "POST /otpd.js": "405",
		"GET /game/client.json": `200 {"addr"`, "GET /game/agent": "307",
	})
}

func TestRoutesOfAGameThatJoins(t *testing.T) {
	flags := []string{"--dev", "--data", t.TempDir(), "--bus-token=a-token-of-this-test", "--bus", linktest.FreeAddr(t)}
	s := startSite(t, server.Game{}, flags...)
	got, header := s.ask("POST /hook", "")
	require.Equal(t, "503 the game is not running\n", got)
	require.NotEmpty(t, header.Get("Retry-After"))

	game := webGame("/hook")
	start := game.Start
	game.Start = func(repo *ai.Repository) error {
		s.answers(map[string]string{"POST /hook": "503"})
		return start(repo)
	}
	stop := join(t, game, s.JoinURL())
	s.comesTo("POST /hook", "200")
	s.echoes()

	require.NoError(t, s.Stop())
	next := startSite(t, server.Game{}, flags...)
	next.comesTo("POST /hook", "200")

	stop()
	next.answers(map[string]string{"POST /hook": "503"})
	join(t, server.Game{Name: "web", Classes: classes}, next.JoinURL())
	next.comesTo("POST /hook", "404")
}

func TestRequestsFinishWhenTheGameStops(t *testing.T) {
	for _, joined := range []bool{false, true} {
		began, stopping := make(chan struct{}), make(chan struct{})
		game := webGame("/ping")
		start := game.Start
		game.Start = func(repo *ai.Repository) error {
			slow := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				close(began)
				<-stopping
				_, _ = fmt.Fprint(w, repo.DoCommit(r.Context(), func(context.Context) error { return nil }))
			})
			return errors.Join(start(repo), repo.HandleHTTP("/slow", slow))
		}

		var s webSite
		stop := func() { assert.NoError(t, s.Stop()) }
		if joined {
			s = startSite(t, server.Game{}, "--dev")
			stop = join(t, game, s.JoinURL())
		} else {
			s = startSite(t, game)
		}
		s.comesTo("GET /ping", "200")

		var all sync.WaitGroup
		all.Go(func() { s.answers(map[string]string{"GET /slow": "200 <nil>"}) })
		<-began
		all.Go(stop)
		s.comesTo("GET /ping", "503")
		close(stopping)
		all.Wait()
	}
}

func TestRoutesAtEveryDaemonOfACluster(t *testing.T) {
	tier.Integration(t)
	db := testpg.URL(t)
	var sites []webSite
	for range 3 {
		s := startSite(t, webGame("/hook"),
			"--cluster", "--db", db, "--bus-token=a-token-of-this-test", "--bus", linktest.FreeAddr(t))
		s.comesTo("POST /hook", "200")
		s.echoes()
		sites = append(sites, s)
	}

	require.NoError(t, sites[0].Stop())
	for _, s := range sites[1:] {
		s.comesTo("POST /hook", "200")
		s.echoes()
	}
}
