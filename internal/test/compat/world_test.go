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
	"github.com/otpd/otpd/internal/rig/tier"
)

// Players of the last release come back to today's daemon with the program that they have. The daemon and the game
// have the metrics that they had.
func TestWorldGoesOn(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, now := must(t, released), must(t, checkout)

	var was, is []string
	for _, one := range []setup{onSQLite, onPostgres} {
		data, args := t.TempDir(), one.args(t)
		before := open(t, old, data, args)
		first := before.play(old, "flippy")
		require.Contains(t, first, "paid 3 has 17\n")
		rows := before.rows(old)
		was = slices.Concat(was, metrics(before.get("/metrics")), metrics(before.close()))

		after := open(t, now, data, args)
		require.Equal(t, rows, after.rows(now), "what the database has")
		require.Contains(t, after.play(old, "flippy"), "paid 3 has 13\n", "the account, and what it had")
		require.Equal(t, first, after.play(old, "duke"), "a new player sees and hears the same")
		require.Equal(t, first, after.play(now, "pete"), "and one whose program was built today")
		is = slices.Concat(is, metrics(after.get("/metrics")), metrics(after.close()))
	}
	requireListedBreaks(t, "metric", missing(was, is))
}

// After a rollback of the daemon alone, a game that was built today goes on.
func TestNewGameRunsOnTheReleasedDaemon(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, args ...string) {
		u := newUpgrade(t, args)
		u.start(u.now)
		u.game = start(t, u.now.program("game"), "ai", u.join)
		u.game.says("the world stands\n")
		first := u.play(u.now, "flippy")

		u.settled(allObjects)
		u.restart(u.old)
		require.Contains(t, u.play(u.now, "flippy"), "paid 3 has 13\n")
		require.Equal(t, first, u.play(u.old, "pete"))
		require.Equal(t, 1, strings.Count(u.close(), "a new street\n"), "the street is in no database")
	})
}

// onEachDatabase runs a subtest with the daemon's arguments for each kind of database.
func onEachDatabase(t *testing.T, test func(t *testing.T, args ...string)) {
	t.Run("SQLite", func(t *testing.T) { t.Parallel(); test(t) })
	t.Run("PostgreSQL", func(t *testing.T) { t.Parallel(); test(t, "--db="+testpg.URL(t)) })
}

// allObjects are the street, its two chests and the lanes.
const allObjects = 3 + 16

// An operator replaces the daemon alone. The AI binary of a release keeps running, joins today's daemon, and gets its objects
// back from the world file that the released daemon wrote.
func TestReleasedAIOutlivesItsDaemon(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	upgrade := func(t *testing.T, stop syscall.Signal, args ...string) {
		old, now := must(t, released), must(t, checkout)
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
	tier.Integration(t)
	t.Parallel()
	old := must(t, released)
	all := paths(t, old.src)

	was := open(t, old, t.TempDir(), nil).routes(all)
	require.Subset(t, was, []string{"admin PUT /drain 401", "listen GET /otpd.js 200"})

	is := open(t, must(t, checkout), t.TempDir(), nil).routes(all)
	requireListedBreaks(t, "page", missing(was, is))
}

// A recording of a released daemon prints to its end, with a warning for each core. After a release this fails until
// recordingFormat (wire/record.go) is raised.
func TestReleasedRecordingsPrint(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, record := must(t, released), t.TempDir()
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
	require.Empty(t, linesWith("! skipped: ", text), "today's daemon has to understand all that the release says")
}

// Released clients and AI binaries skip the words of a schema that they do not know, and play beside classes that have them.
func TestReleasedProgramsSkipNewerWords(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, w := must(t, released), &world{t: t}
	w.serve(must(t, checkout), t.TempDir(), []string{"--schema=testdata/newer.dc"})
	w.game = start(t, old.program("game"), "ai", w.join)
	w.game.says("the world stands\n")
	require.Contains(t, w.play(old, "flippy"), "paid 3 has 17\n")
	w.close()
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

func (p *process) kill() {
	p.t.Helper()
	require.NoError(p.t, p.Process.Kill())
	require.Error(p.t, p.Wait())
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
	key                    string // of the admin port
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
	place := onLoopback(data)
	if slices.Contains(args, "--dev=false") {
		place = place[1:]
	}
	w.daemon = start(w.t, program, slices.Concat(args, place)...)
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
	w.key = file("admin.key")
}

// objects returns what the daemon has in memory.
func (w *world) objects() (all []map[string]any) {
	w.t.Helper()
	require.NoError(w.t, json.Unmarshal([]byte(w.get("/truth")), &all))
	return all
}

// objectsIn returns the objects of the page /truth by their ids.
func objectsIn(t *testing.T, page string) map[string]map[string]any {
	t.Helper()
	all := map[string]map[string]any{}
	for _, o := range parseJSON(t, page)[0].([]any) {
		object := o.(map[string]any)
		require.NotContains(t, all, object["id"])
		all[object["id"].(string)] = object
	}
	return all
}

// requireSameObjects allows today's daemon to say more about an object than a release did.
func requireSameObjects(t *testing.T, want, got map[string]map[string]any) {
	t.Helper()
	require.Len(t, got, len(want))
	for id, object := range want {
		require.Empty(t, lacking(id, object, got[id]))
		require.Equal(t, object["fields"], got[id]["fields"], id)
	}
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
	req, err := http.NewRequest(http.MethodGet, "http://"+w.admin+path, nil)
	require.NoError(w.t, err)
	req.Header.Set("Authorization", "Bearer "+w.key)

	resp, err := http.DefaultClient.Do(req)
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
