package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/otpd/internal/demo"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// summaryOf parses the JSON object in the last line of a demo's standard output.
func summaryOf(t *testing.T, p *process) (s demo.Summary) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(p.out.String()), "\n")
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &s), "%s\n%s", p.out.String(), p.errs.String())
	return s
}

// worldUp matches the line that the demo prints when its world is ready.
var worldUp = regexp.MustCompile(`world up in ([0-9.a-zµ]+)`)

// consoleLink matches the link that the demo and otpd dev print.
var consoleLink = regexp.MustCompile(`(http://127\.0\.0\.1:[0-9]+)/console/#token=([0-9a-f]{32})`)

// opensConsole checks that the link in an output leads to the console, and that its token is accepted.
func opensConsole(t testing.TB, output string) {
	t.Helper()
	link := consoleLink.FindStringSubmatch(output)
	require.NotNil(t, link, output)
	for _, url := range []string{link[0], link[1] + "/api/v1/me"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		r.Header.Set("Authorization", "Bearer "+link[2])
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, http.StatusOK, answer.StatusCode, url)
	}
}

// The three variants run in parallel, because they mostly wait.
func TestDemoKeepsItsAccounts(t *testing.T) {
	kinds := []string{"sqlite", "postgres", "split"}
	extra := map[string][]string{"postgres": {"--db=" + testpg.URL(t)}, "split": {"--split"}}
	args := map[string][]string{}
	data := map[string]string{}
	for _, kind := range kinds {
		data[kind] = t.TempDir()
		args[kind] = append([]string{"demo", "--bots=20", "--for=5s", "--json", "--data=" + data[kind]}, extra[kind]...)
	}
	for run, found := range []int{0, 20} {
		runs := map[string]*process{}
		for _, kind := range kinds {
			runs[kind] = start(t, nil, otpd(t), args[kind]...)
		}
		for _, kind := range kinds {
			t.Run(fmt.Sprint(kind, " ", run+1), func(t *testing.T) {
				p := runs[kind]
				require.Zero(t, p.wait(), p.errs.String())
				s := summaryOf(t, p)
				require.Regexp(t, consoleLink, p.errs.String())
				require.Zero(t, s.Diverged)
				require.Equal(t, found, s.PersistedAccounts, "accounts of the run before, with their gold")
				require.Equal(t, 20, s.Sessions)
				require.Equal(t, s.InterestsOpened, s.InterestsDone)
				require.Zero(t, s.CallsFailed)
				require.Zero(t, s.GoldLost)
				require.Zero(t, s.MugsLost)
				require.NotZero(t, s.Datagrams)
				require.GreaterOrEqual(t, s.Partitions, 4)
				require.Empty(t, p.family(), "processes are left")
				require.Empty(t, leftBehind(t, data[kind]))
				t.Logf("%s; p99 %.1f ms", worldUp.FindString(p.errs.String()), s.P99)
			})
		}
	}
}

func TestDemoJSONHasItsKeys(t *testing.T) {
	t.Parallel()
	p := start(t, nil, otpd(t), "demo", "--bots=2", "--for=1s", "--json", "--seed=4711", "--data="+t.TempDir()).succeeds()
	require.EqualValues(t, 4711, summaryOf(t, p).Seed)
	require.Contains(t, p.errs.String(), "seed 4711")
	require.Equal(t, 1, strings.Count(p.out.String(), "\n"), "nothing else on standard output")
	var keys map[string]any
	require.NoError(t, json.Unmarshal([]byte(p.out.String()), &keys))
	for _, k := range []string{
		"bots", "sessions", "objects", "updates", "deliveries", "p50_ms", "p99_ms", "zone_changes", "interests_opened",
		"interests_done", "calls_ok", "calls_failed", "diverged", "persisted_accounts", "clock_error_ms_p99",
		"mean_in_view", "relogins", "datagrams", "partitions", "trades", "gold_lost", "mugs_lost",
	} {
		require.Contains(t, keys, k)
	}
}

// resident returns the resident memory of a process in bytes.
func resident(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	found := regexp.MustCompile(`VmRSS:\s+([0-9]+) kB`).FindSubmatch(status)
	require.NotNil(t, found)
	kB, err := strconv.Atoi(string(found[1]))
	require.NoError(t, err)
	return kB << 10
}

func TestDemoIdles(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	p := start(t, nil, otpd(t), "demo", "--bots=0", "--data="+data)
	p.says("world up in ")
	p.until(func() bool { return strings.Count(p.out.String(), " sessions ") >= 2 }, "2 s") // a busy machine may skip the line of a second
	opensConsole(t, p.out.String())
	bytes := resident(t, p.cmd.Process.Pid)
	t.Logf("%s; %d MB resident after 2 s", worldUp.FindString(p.out.String()), bytes>>20)
	require.Less(t, bytes, 100_000_000)
	p.signal(syscall.SIGINT).succeeds()
	require.Empty(t, leftBehind(t, data))

	p = start(t, nil, otpd(t), "demo", "--bots=0", "--for=2s", "--data="+data, "--json").succeeds()
	require.Zero(t, summaryOf(t, p).Sessions)
}

func TestDemoEndsBySignals(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name string
		sig  syscall.Signal
		args []string
		data string
		p    *process
	}{
		{name: "interrupt", sig: syscall.SIGINT},
		{name: "terminate", sig: syscall.SIGTERM},
		{name: "interrupt split", sig: syscall.SIGINT, args: []string{"--split"}},
		{name: "terminate split", sig: syscall.SIGTERM, args: []string{"--split"}},
	}
	for i := range cases {
		c := &cases[i]
		c.data = t.TempDir()
		c.p = start(t, nil, otpd(t), append([]string{"demo", "--bots=5", "--data=" + c.data}, c.args...)...)
	}
	for i := range cases {
		cases[i].p.says("   1s ")
		cases[i].p.signal(cases[i].sig)
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			require.Zero(t, c.p.wait(), "%s%s", c.p.out.String(), c.p.errs.String())
			require.Contains(t, c.p.out.String(), "5 bots, 5 sessions")
			require.Contains(t, c.p.out.String(), "diverged: 0")
			require.Empty(t, c.p.family(), "processes are left")
			require.Empty(t, leftBehind(t, c.data))
		})
	}
}

// A demo that is killed cannot clean up. Its child processes end with it, and its leftovers do not disturb the next demo.
func TestDemoAfterAKill(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	p := start(t, nil, otpd(t), "demo", "--bots=5", "--split", "--data="+data)
	p.says("   1s ")
	require.Len(t, p.family(), 3)
	p.signal(syscall.SIGKILL)
	require.Equal(t, -1, p.wait())
	require.Eventually(t, func() bool { return len(p.family()) == 0 }, patience, 10*time.Millisecond, "processes are left")
	p = start(t, nil, otpd(t), "demo", "--bots=5", "--split", "--for=2s", "--json", "--data="+data).succeeds()
	require.Zero(t, summaryOf(t, p).Diverged)
	require.Empty(t, leftBehind(t, data))
}

// end sends a signal to a daemon of the demo's cluster.
func (p *process) end(daemon string, how syscall.Signal) {
	p.t.Helper()
	at := regexp.MustCompile(`daemon ` + daemon + `: process (\d+),`).FindStringSubmatch(p.out.String() + p.errs.String())
	require.NotEmpty(p.t, at)
	pid, err := strconv.Atoi(at[1])
	require.NoError(p.t, err)
	require.NoError(p.t, syscall.Kill(pid, how))
}

// What stands on the street is built again after the daemon that had some of it was killed.
func TestStreetIsWholeAgain(t *testing.T) {
	t.Parallel()
	p := start(t, nil, otpd(t), "demo", "--cluster=2", "--bots=0", "--db="+testpg.URL(t), "--data="+t.TempDir())
	p.says(" 117 objects")
	p.end("b", syscall.SIGKILL)
	before := len(p.out.String())
	again := regexp.MustCompile(`(?s) objects .* 117 objects`)
	p.until(func() bool { return again.MatchString(p.out.String()[before:]) }, "it is whole again")
	p.signal(syscall.SIGINT).succeeds()
	require.Contains(t, p.out.String(), "1 daemons killed")
}

// Three daemons share the street, and are replaced by another release one after the other, while the bots play and trade. No player loses
// the session, and everything is there afterwards.
func TestDemoWithSeveralDaemons(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data := t.TempDir()
	p := start(t, []string{"OTPD_DB="}, otpd(t), "demo", "--cluster=3", "--bots=12", "--replace=3s", "--from="+before(t), "--json", "--data="+data)
	for _, name := range []string{"a", "b", "c"} {
		p.says("daemon " + name + " was replaced")
	}
	s := summaryOf(t, p.signal(syscall.SIGINT).succeeds())
	require.Equal(t, 12, s.Sessions)
	require.Zero(t, s.SessionsFailed)
	require.Zero(t, s.CallsFailed)
	require.Zero(t, s.Diverged)
	require.Zero(t, s.GoldLost)
	require.NotZero(t, s.Trades)
	require.Empty(t, p.family(), "processes are left")
	for _, name := range []string{"a", "b", "c"} {
		require.Equal(t, []string{filepath.Join(data, name, "join.url")}, leftBehind(t, filepath.Join(data, name)))
	}
}

func TestDemoKeepsTheRecordingThatIsAskedFor(t *testing.T) {
	t.Parallel()
	data, record := t.TempDir(), filepath.Join(t.TempDir(), "rec")
	start(t, nil, otpd(t), "demo", "--bots=20", "--for=3s", "--json", "--record="+record, "--data="+data).succeeds()
	require.Empty(t, leftBehind(t, data))
	var hashes [2]string
	for i := range hashes {
		r := start(t, nil, otpd(t), "replay", "--quiet", record).succeeds()
		hashes[i] = r.out.String()
	}
	require.Equal(t, hashes[0], hashes[1], "the same inputs, the same outputs")
	require.Equal(t, 3, strings.Count(hashes[0], ", hash "), "database, a State, an agent")

	// The clients of the replayed agent get the same bytes as the bots did, and nothing is refused.
	r := start(t, nil, otpd(t), "replay", "--core=clientagent-1", record).succeeds()
	require.Empty(t, regexp.MustCompile(`.*\n! .*`).FindAllString(r.out.String(), -1), "refused")
	require.Contains(t, r.out.String(), ">> stream ")
	require.Contains(t, r.out.String(), ">> datagram ")
}

// Each daemon is killed once. A page keeps its session and its avatar, and at the end all views are the truth.
func TestDemoInChaos(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := start(t, []string{"OTPD_DB="}, otpd(t), "demo", "--cluster=3", "--chaos", "--bots=12", "--json", "--data="+t.TempDir())
	p.says("walk there yourself")
	page := browser.Start(t).Open(pageAt.FindStringSubmatch(p.errs.String())[1])
	page.Until("window.me")
	page.Eval("mine = me, void 0", nil)
	kills := strings.Count(p.errs.String(), "is killed") + 3
	p.until(func() bool { return strings.Count(p.errs.String(), "is back") >= kills }, "three more kills")
	page.Eval("done = false, world.set(mine, { Asks: 7 }).then(() => { done = true }), void 0", nil)
	page.Until("done && mine.here")
	page.Eval("world.close(), void 0", nil)

	s := summaryOf(t, p.signal(syscall.SIGINT).succeeds())
	require.GreaterOrEqual(t, s.Killed, 3)
	require.Zero(t, s.Diverged)
	require.Zero(t, s.GoldLost)
	require.Equal(t, 12, s.Sessions)
	require.Empty(t, p.family(), "processes are left")
}
