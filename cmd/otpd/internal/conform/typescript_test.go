package conform

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// dist has the TypeScript client and its driver, compiled.
const dist = "../../../../clients/typescript/dist"

const driverPage = `<!doctype html>
<link rel="icon" href="data:,">
<script type="importmap">{"imports": {"@otpd/client": "/otpd.js", "@otpd/client/predict": "/otpd-predict.js"}}</script>
<script type="module" src="/conform.js"></script>`

// tabs is how many scenarios a browser plays at once.
const tabs = 4

func testBrowser(t *testing.T, carrier string) {
	tier.Integration(t)
	t.Parallel()
	s := listen(t)
	startBrowser(t, s, carrier, tabs)
	playAll(t, s, carrier == "webtransport")
}

func startBrowser(t *testing.T, s *Suite, carrier string, tabs int) {
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir(dist)))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, driverPage) })
	pages := httptest.NewServer(mux)
	t.Cleanup(pages.Close)
	b := browser.Start(t)
	for range tabs {
		b.Open(pages.URL + "?" + url.Values{"suite": {s.URL()}, "carrier": {carrier}}.Encode())
	}
}

func TestBrowserByWebTransport(t *testing.T) { testBrowser(t, "webtransport") }
func TestBrowserByWebSocket(t *testing.T)    { testBrowser(t, "websocket") }

// startNode starts the driver in Node.js. wait checks that it exits by itself: a closed client leaves nothing that keeps it running.
func startNode(t *testing.T, args ...string) (s *Suite, wait func()) {
	tier.Integration(t)
	t.Parallel()
	require.FileExists(t, dist+"/conform.js") // also tells the cache of go test about the file
	s = listen(t)
	var log logBuffer
	cmd := exec.CommandContext(t.Context(), "node", append([]string{dist + "/conform.js"}, args...)...)
	cmd.Env = append(os.Environ(), "OTPD_CONFORM="+s.URL())
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, cmd.Start())
	return s, func() {
		s.Finish()
		require.NoError(t, cmd.Wait(), log.String())
	}
}

func TestNode(t *testing.T) {
	s, wait := startNode(t)
	playAll(t, s, false)
	wait()
}

// Only the TypeScript client can follow an incompatible change, so this scenario is not part of the suite.
func TestNodeFollowsTheSchema(t *testing.T) {
	s, wait := startNode(t, "--ask-schema")
	sc, err := parseScenario("follows", `# A client that follows an incompatible change drops the requests that it has held since before (rule 154).
client connect
settle
game hold
game eject 348 "try again"
game expect gate Login="ann"
link cut
daemon restart shifted
start client call board Echo "of the old schema" -> error code=20
link mend
finish
expect session login
expect me leave enter
client call board Echo "of the new one" -> "of the new one"
game expect board Echo="of the new one"
`)
	require.NoError(t, err)
	d, err := s.Next(t.Context())
	require.NoError(t, err)
	require.NoError(t, d.Play(t.Context(), sc))
	wait()
}
