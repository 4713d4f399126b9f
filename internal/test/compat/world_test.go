package compat

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// A world that a released daemon ran goes on with today's: its rows are there, whole; its AI, built anew, runs it; and its
// players come back with the program that they have.
func TestWorldGoesOn(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r *release) {
		t.Parallel()
		onEachDatabase(t, func(t *testing.T, args ...string) {
			old, now := must(t, r.built), must(t, checkout)
			data := t.TempDir()
			before := open(t, old, data, args)
			first := before.play(old, "flippy")
			require.Contains(t, first, "paid 3 has 17\n")
			rows := before.rows(old)
			require.Contains(t, rows, `Secret="under the lid"`)
			require.Contains(t, rows, `Avatar`)
			measured := before.get("/metrics")
			wasMeasured := before.close()

			after := open(t, now, data, args)
			require.Equal(t, rows, after.rows(now), "what the database has")
			require.Contains(t, after.play(old, "flippy"), "paid 3 has 13\n", "the account, and what it had")
			require.Equal(t, first, after.play(old, "duke"), "a new player sees and hears the same")
			require.Equal(t, first, after.play(now, "pete"), "and one whose program was built today")
			require.Empty(t, missing(metrics(measured), metrics(after.get("/metrics"))), "metrics of the daemon, and their labels")
			if r.commit == firstRelease {
				_, err := run(".", old.program("game"), "rows", after.join)
				require.ErrorContains(t, err, "this process is older than the otpd of its cluster", "the CHANGELOG asks for a new build")
			}
			require.Empty(t, missing(metrics(wasMeasured), metrics(after.close())), "metrics of AI processes, and their labels")
		})
	})
}

// onEachDatabase runs a subtest with the daemon's arguments for each kind of database.
func onEachDatabase(t *testing.T, test func(t *testing.T, args ...string)) {
	t.Run("SQLite", func(t *testing.T) { t.Parallel(); test(t) })
	t.Run("PostgreSQL", func(t *testing.T) { t.Parallel(); test(t, "--db="+testpg.URL(t)) })
}

// allObjects are the street, its two chests and the lanes.
const allObjects = 3 + 16

// The world file of a release opens whole, and so does each file with any other number of shards.
func TestWorldFileOpensWithAnyNumberOfShards(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, opensWithAnyNumberOfShards)
}

func opensWithAnyNumberOfShards(t *testing.T, r *release) {
	old, now, data := must(t, r.built), must(t, checkout), t.TempDir()
	w := open(t, old, data, nil)
	want := w.objects()
	require.Len(t, want, allObjects)
	for _, shards := range []string{"1", "3", "17", "2"} {
		w.daemon.end()
		w.serve(now, data, []string{"--shards=" + shards})
		w.daemon.until("all objects", func() bool { return len(w.objects()) >= allObjects })
		require.ElementsMatch(t, want, w.objects(), "%s shards", shards)
	}
	require.Equal(t, 1, strings.Count(w.game.said(), "a new street\n"))
	w.close()
}

// An operator replaces the daemon alone. The AI binary of a release keeps running, joins today's daemon, and gets its objects
// back from the world file that the released daemon wrote.
func TestReleasedAIOutlivesItsDaemon(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, outlivesItsDaemon)
}

func outlivesItsDaemon(t *testing.T, r *release) {
	upgrade := func(t *testing.T, stop syscall.Signal, args ...string) {
		old, now := must(t, r.built), must(t, checkout)
		data := t.TempDir()
		w := open(t, old, data, args)
		first := w.play(old, "flippy")
		require.Contains(t, w.rows(now), `Secret="under the lid"`, "an AI process may be updated first, too")

		require.NoError(t, w.daemon.Process.Signal(stop))
		require.Equal(t, stop == syscall.SIGKILL, w.daemon.Wait() != nil)
		w.serve(now, data, args)
		w.daemon.until("the street and its chests", func() bool { return len(w.objects()) >= allObjects })
		require.Contains(t, w.play(old, "flippy"), "paid 3 has 13\n")
		require.Equal(t, first, w.play(now, "pete"))
		require.Equal(t, 1, strings.Count(w.game.said(), "a new street\n"), "the street is in no database, so it came from the file")
		require.Equal(t, w.rows(now), w.rows(old), "a released AI binary that starts now joins as well")
		w.close()
	}
	onEachDatabase(t, func(t *testing.T, args ...string) { upgrade(t, syscall.SIGTERM, args...) })
	t.Run("killed", func(t *testing.T) { t.Parallel(); upgrade(t, syscall.SIGKILL, "--world=always") })
}

// Each page of a released daemon is still there, and answers with the same status.
func TestRoutesAreStillThere(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r *release) {
		t.Parallel()
		old := must(t, r.built)
		all := paths(t, old.src)
		was, is := open(t, old, t.TempDir(), nil).routes(r, all), open(t, must(t, checkout), t.TempDir(), nil).routes(r, all)
		if r.commit != firstRelease {
			require.Subset(t, was, []string{"admin: PUT /drain: 401", "listen: GET /otpd.js: 200"})
		}
		require.Empty(t, missing(was, is))
	})
}

// A recording of a released daemon prints to its end, with a warning for each core. After a release this fails until
// recordingFormat (wire/record.go) is raised.
func TestReleasedRecordingsPrint(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r *release) {
		t.Parallel()
		old, record := must(t, r.built), t.TempDir()
		w := open(t, old, t.TempDir(), []string{"--record=" + record})
		w.play(old, "flippy")
		w.close()
		out, err := run(".", must(t, checkout).program("otpd"), "replay", record)
		require.NoError(t, err)
		files, err := filepath.Glob(filepath.Join(record, "*.otprec"))
		require.NoError(t, err)
		text := string(out)
		require.Equal(t, len(files), strings.Count(text, "cannot be replayed exactly"))
		require.Equal(t, len(files), strings.Count(text, " frames out, hash "))
		for _, line := range []string{`(?m)^< .*SessionOpened`, `(?m)^< .*SessionClosed`, `(?m)^< .*under the lid`} {
			require.True(t, regexp.MustCompile(line).MatchString(text), line)
		}
		if r.commit != firstRelease {
			for _, skipped := range regexp.MustCompile(`(?m)^! skipped: .*`).FindAllString(text, -1) {
				// Freeze, Thaw and their answers only ever passed between the roles of daemons.
				require.Regexp(t, `release: \[504[0-3] `, skipped, "today's daemon has to understand all that AIs and clients say")
			}
		}
	})
}

// Released clients and AI binaries skip the words of a schema that they do not know, and play beside classes that have them.
func TestReleasedProgramsSkipNewerWords(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, func(t *testing.T, r *release) {
		old, w := must(t, r.built), &world{t: t}
		w.serve(must(t, checkout), t.TempDir(), []string{"--schema=testdata/newer.dc"})
		w.game = start(t, old.program("game"), "ai", w.join)
		w.game.says("the world stands\n")
		require.Contains(t, w.play(old, "flippy"), "paid 3 has 17\n")
		w.close()
	})
}

// process is a program that a test started. It does not outlive the test.
type process struct {
	*exec.Cmd
	t   *testing.T
	log string // file of its standard output
}

func start(t *testing.T, program string, args ...string) *process {
	t.Helper()
	p := &process{t: t, Cmd: exec.Command(program, args...), log: filepath.Join(t.TempDir(), "out")}
	out, err := os.Create(p.log)
	require.NoError(t, err)
	p.Stdout, p.Stderr = out, t.Output()
	require.NoError(t, p.Start())
	t.Cleanup(func() {
		_ = p.Process.Kill() // it has ended, if all is well
		_ = p.Wait()
		_ = out.Close()
	})
	return p
}

// startTalking is start for a program whose standard error counts as what it has said.
func startTalking(t *testing.T, program string, args ...string) *process {
	t.Helper()
	return start(t, "sh", append([]string{"-c", `exec "$@" 2>&1`, "sh", program}, args...)...)
}

// end lets the process end in order, and gives its standard output.
func (p *process) end() string {
	p.t.Helper()
	require.NoError(p.t, p.Process.Signal(syscall.SIGTERM))
	require.NoError(p.t, p.Wait())
	return p.said()
}

func (p *process) said() string {
	text, err := os.ReadFile(p.log)
	require.NoError(p.t, err)
	return string(text)
}

// until waits for something that the process does.
func (p *process) until(what string, done func() bool) {
	p.t.Helper()
	const patience = 2 * time.Minute // others share the processors
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(patience); !done(); <-look.C {
		require.True(p.t, time.Now().Before(end), "waited %v for %s", patience, what)
	}
}

// says waits until the process has printed a text.
func (p *process) says(text string) {
	p.t.Helper()
	p.until(text, func() bool { return strings.Contains(p.said(), text) })
}

// world is a daemon with the game's AI.
type world struct {
	t                      *testing.T
	daemon, game           *process
	addr, pin, join, admin string
}

// open starts the daemon of a side, and the AI that was built there.
func open(t *testing.T, s side, data string, args []string) *world {
	t.Helper()
	w := &world{t: t}
	w.serve(s, data, args)
	w.game = start(t, s.program("game"), "ai", w.join)
	w.game.says("the world stands\n")
	return w
}

// serve starts the daemon of a side.
func (w *world) serve(s side, data string, args []string) {
	w.t.Helper()
	w.serveBy(data, s.program("otpd"), append([]string{"run"}, args...)...)
}

// onLoopback returns the flags of a daemon in dev mode whose ports the system chooses.
func onLoopback(data string) []string {
	return []string{"--dev", "--data=" + data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0"}
}

// serveBy starts a program that contains a daemon.
func (w *world) serveBy(data, program string, args ...string) {
	w.t.Helper()
	ready := filepath.Join(data, "client.addr") // written last
	require.NoError(w.t, os.RemoveAll(ready))   // a daemon that was killed leaves it behind
	w.daemon = start(w.t, program, slices.Concat(args, onLoopback(data))...)
	w.daemon.until("the daemon to be ready", func() bool {
		_, err := os.Stat(ready)
		return err == nil
	})
	file := func(name string) string {
		text, err := os.ReadFile(filepath.Join(data, name))
		require.NoError(w.t, err)
		first, _, _ := strings.Cut(string(text), "\n")
		return first
	}
	w.addr, w.pin, w.admin, w.join = file("client.addr"), file("client.pin"), file("admin.addr"), "file:"+filepath.Join(data, "join.url")
}

// objects returns what the daemon has in memory.
func (w *world) objects() (all []map[string]any) {
	w.t.Helper()
	require.NoError(w.t, json.Unmarshal([]byte(w.get("/truth")), &all))
	return all
}

// refusal runs a program that has to fail, and returns what it has said.
func refusal(t *testing.T, program string, args ...[]string) string {
	t.Helper()
	p := startTalking(t, program, slices.Concat(args...)...)
	served := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Kill() })
	err := p.Wait()
	require.True(t, served.Stop(), "it was not refused: %s", p.said())
	require.Error(t, err, p.said())
	return p.said()
}

// tells is what a program of a side prints until it ends.
func (w *world) tells(s side, args ...string) string {
	w.t.Helper()
	out, err := run(".", s.program("game"), args...)
	require.NoError(w.t, err)
	return string(out)
}

// play is what a player tells, without what depends on how often the chest was rung.
func (w *world) play(s side, name string) string { return w.tells(s, "player", w.addr, w.pin, name) }

// rows is all that the database has.
func (w *world) rows(s side) string { return w.tells(s, "rows", w.join) }

// get is a page of the admin port.
func (w *world) get(path string) string {
	w.t.Helper()
	resp, err := http.Get("http://" + w.admin + path)
	require.NoError(w.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(w.t, err)
	require.Equal(w.t, http.StatusOK, resp.StatusCode, "%s", text)
	return string(text)
}

// close ends both in order, and gives the metrics of the AI.
func (w *world) close() string {
	w.t.Helper()
	text := w.game.end()
	w.daemon.end()
	return text
}
