package admin

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

func TestReadingObjects(t *testing.T)          { play(t, "objects") }
func TestSettingFields(t *testing.T)           { play(t, "set") }
func TestCallsAndEvents(t *testing.T)          { play(t, "calls") }
func TestSearching(t *testing.T)               { play(t, "search") }
func TestAccounts(t *testing.T)                { play(t, "accounts") }
func TestBelongings(t *testing.T)              { play(t, "belongings") }
func TestRestoringAnAccount(t *testing.T)      { play(t, "restore") }
func TestAccountsOfOtherReleases(t *testing.T) { play(t, "accounts_older") }
func TestAGameWithoutAccounts(t *testing.T)    { play(t, "bare") }
func TestAWorldWithoutClasses(t *testing.T)    { play(t, "empty") }
func TestSessions(t *testing.T)                { play(t, "sessions") }
func TestWhoSeesWhat(t *testing.T)             { play(t, "why") }
func TestWhyARowIsNotLoaded(t *testing.T)      { play(t, "why_stored") }
func TestStoredChangesAreOnDisk(t *testing.T)  { play(t, "durable") }
func TestAnUpdateOfTheGame(t *testing.T)       { play(t, "update") }
func TestTheMap(t *testing.T)                  { play(t, "map") }
func TestTraces(t *testing.T)                  { play(t, "trace") }
func TestTheHistory(t *testing.T)              { play(t, "history") }
func TestThePastOfObjects(t *testing.T)        { play(t, "past") }
func TestUndo(t *testing.T)                    { play(t, "undo") }
func TestMutes(t *testing.T)                   { play(t, "mutes") }
func TestBans(t *testing.T)                    { play(t, "bans") }
func TestSums(t *testing.T)                    { play(t, "sums") }
func TestOperators(t *testing.T)               { play(t, "operators") }
func TestAnOutageOfTheDatabase(t *testing.T)   { play(t, "outage") }
func TestDaemonsInTrouble(t *testing.T)        { play(t, "trouble") }

// play runs a scenario of testdata, whose output -update rewrites. A request is
//
//	WHO METHOD PATH [BODY] [via=DAEMON] [only=KEY,...] [without=KEY,...] [as=NAME] [times=N]
//
// WHO is viewer, moderator, developer, key, anybody, or newcomer, who has the token of the last login. The request goes to the daemon "first"
// by default. only and without choose what is printed of the answer. as names the first change in it, whose cause is then @NAME.cause.
// @NAME stands for an id or a moment, and @next, @cursor, @seen and @id for what the last answers had.
//
// Besides the requests to a state server of package scenario, which ai2 sends, these commands prepare the world:
//
//	start [GAME] [history=DAEMON,...] [sums=SETTING]   see games; without one there is only a database
//	populate                                           runs testdata/town.setup
//	store NAME Class [at=PLACE] [Field=VALUE...]       writes a row. Here and elsewhere, on=first puts a new object on that daemon
//	update                                             offers the schema of registerUpdate
//	race OBJECT BODY                                   the moderator makes a call at two daemons at once
//	deploy GAME                                        starts another of games, after stop game
//	connect CLIENT [account=NAME] [on=DAEMON] [old] [new]
//	CLIENT watches PARENT ZONES, is-shown PARENT ZONES, follows OBJECT, owns OBJECT, sends OBJECT Field=VALUE, leaves, vanishes
//	mark NAME, wait DURATION, sql STATEMENT, counter DAEMON
//	stop game, stop agent DAEMON, stop shard DAEMON, stall DAEMON, disconnect (the admin API from the database)
//	impatient                                          the first daemon waits for nothing that it can do without
//	unhost DAEMON [after=N]                            its shard has moved away, once it has looked for it N more times
//	intercept TYPE [times=N] [drop | fail=CODE [text=TEXT] | answer=NAME | show]
//	intercept QUESTION [times=N] [drop | fail | answer=JSON]
//
// An interception holds for the next request. Commands that are indented below it run while the message is under way.
func play(t *testing.T, name string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, began: time.Now(), values: map[string]string{}, daemons: map[string]*daemon{}, clients: map[string]*gameClient{}, stops: map[string]func(){}}
		scenario.Walk(t, "testdata/"+name+".txt", *update, w.step)
	})
}

func (w *world) step(c scenario.Command) (text string, err error) {
	if slices.Contains([]string{"viewer", "moderator", "developer", "key", "anybody", "newcomer"}, c.Name) {
		w.request(&c)
	} else {
		err = w.change(c)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, line := range w.lines {
		text += w.readable(line) + "\n"
	}
	w.lines = nil
	return text, err
}

func unquote(text string) string {
	if plain, err := strconv.Unquote(text); err == nil {
		return plain
	}
	return text
}

func arg(c *scenario.Command, key, usual string) string {
	if text, ok := c.Get(key); ok {
		return unquote(text)
	}
	return usual
}

var reference = regexp.MustCompile(`@\w+(\.cause)?`)

func (w *world) expand(text string) string {
	return reference.ReplaceAllStringFunc(text, func(name string) string {
		if value, ok := w.values[name[1:]]; ok {
			return url.QueryEscape(value)
		}
		return w.names.ID(name[1:]).String()
	})
}

func (w *world) request(c *scenario.Command) {
	method, path, body := c.Word(0), strings.TrimPrefix(c.Args[1].Key+"="+c.Args[1].Value, "="), ""
	if len(c.Args) > 2 && c.Args[2].Key == "" {
		body = c.Args[2].Value
	}
	token := cmp.Or(map[string]string{"key": testKey, "newcomer": w.values["token"]}[c.Name], loginPrefix+c.Name)
	times, err := strconv.Atoi(arg(c, "times", "1"))
	require.NoError(w.t, err)
	var answer *httptest.ResponseRecorder
	began := time.Now()
	for range times {
		r := httptest.NewRequest(method, "http://127.0.0.1:7180"+api.Prefix+w.expand(path), strings.NewReader(w.expand(body)))
		r.RemoteAddr, answer = "127.0.0.1:4000", httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		w.relay.during(func() { w.daemons[arg(c, "via", "first")].ServeHTTP(answer, r) })
	}
	status, took := strconv.Itoa(answer.Code), time.Since(began)
	if took >= time.Second {
		status += fmt.Sprintf(" after %v", took.Round(time.Second))
	}
	w.say("%s", strings.TrimSpace(status+" "+w.outline(answer.Body.Bytes(), c)))
	w.endFaults()
	if method != "GET" || took > 0 {
		w.settle()
	}
	for _, heard := range w.hear() {
		w.say("%s", heard)
	}
}

// change runs a command that is no request of an operator, and waits for its effects.
func (w *world) change(c scenario.Command) (err error) {
	c.Args = slices.Clone(c.Args)
	for i := range c.Args {
		c.Args[i].Value = w.expand(c.Args[i].Value)
	}
	if c.Name == "intercept" {
		return w.intercept(&c)
	}
	if c.Name != "connect" && arg(&c, "on", "") == "first" {
		w.names.Place(c.Word(0), 2)
		c.Args = slices.DeleteFunc(c.Args, func(a scenario.Arg) bool { return a.Key == "on" })
	}
	err = w.execute(&c)
	w.settle()
	w.hear()
	return cmp.Or(err, w.refusals())
}

func (w *world) execute(c *scenario.Command) error {
	switch c.Name {
	case "start":
		return w.start(c)
	case "populate":
		return w.populate()
	case "store":
		return w.store(c)
	case "update":
		return w.update(c)
	case "race":
		w.race(c)
	case "deploy":
		return w.deploy(c)
	case "connect":
		return w.connect(c)
	case "sql":
		return w.sql(c)
	case "impatient":
		w.daemons["first"].Patience = -1
		return nil
	case "stall":
		return w.stall(c)
	case "disconnect":
		return w.admins.Close()
	case "mark":
		w.values[c.Word(0)] = time.Now().Format(time.RFC3339Nano)
	case "counter":
		w.counter.Store(c.Word(0))
	case "stop":
		w.stops[strings.Join(c.Words(), " ")]()
	case "unhost":
		n, err := strconv.ParseInt(arg(c, "after", "0"), 10, 64)
		d := w.daemons[c.Word(0)]
		time.AfterFunc(beat-time.Millisecond, func() { d.looks.Store(n) }) // so that the next request has all these looks
		return err
	case "wait":
		d, err := time.ParseDuration(c.Word(0))
		time.Sleep(d - beat)
		return err
	default:
		if x := w.clients[c.Name]; x != nil {
			return w.act(x, c)
		}
		m, ok, err := w.names.Request(c)
		require.True(w.t, ok, "there is no command %s", c.Name)
		require.NoError(w.t, err, "line %d", c.Line)
		if b, ok := m.Body.(*wire.Create); ok {
			b.Fields = withDefaults(w.names.Schema.ByNumber(b.Class), b.Fields)
		}
		if m.From.IsZero() {
			w.send(m.To[0], m.Body)
		} else {
			w.tool.Route([]wire.Message{m})
		}
	}
	return nil
}

// withDefaults adds the required fields that a command has left out, as an AI does.
func withDefaults(class *do.Class, values fields.Map) fields.Map {
	var pairs []fields.Pair
	for _, f := range class.Stored() {
		if f.Keywords.Has(fields.Required) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: f.Initial()})
		}
	}
	return fields.Merge(fields.MapOf(pairs...), values)
}

func (w *world) populate() error {
	text, err := os.ReadFile("testdata/town.setup")
	require.NoError(w.t, err)
	lines := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	commands, err := scenario.ParseCommands(lines, 1)
	for _, c := range commands {
		require.NoError(w.t, w.change(c), "%v", c)
	}
	return err
}

func (w *world) store(c *scenario.Command) error {
	class, err := w.names.Class(c.Word(1))
	require.NoError(w.t, err)
	op := database.Op{Kind: database.OpCreate, ID: w.names.ID(c.Word(0)), Class: class}
	op.Fields, err = w.names.Fields(class, c, "at")
	require.NoError(w.t, err, "line %d", c.Line)
	if text, ok := c.Get("at"); ok {
		at, err := w.names.Location(text)
		require.NoError(w.t, err)
		op.Fields = fields.Merge(op.Fields,
			fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, at.String())}))
	}
	w.names.Is(op.ID, class)
	results, err := w.rows.Do(w.t.Context(), w.names.Schema, []database.Op{op})
	require.NoError(w.t, err)
	return results[0].Err
}
