package repl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/wire"
)

type (
	Stick struct {
		X int8 `do:"min=-1,max=1"`
	}
	Body struct {
		X     int32
		Input uint32
	}
	Yard struct {
		do.Object
		Sign   string `do:"ram,broadcast"`
		Secret int64  `do:"ram"`
	}
	Meadow struct {
		do.Object
		Ground do.Grid `do:"required,broadcast,grid"`
	}
	Spot   struct{ X, Y float32 }
	Runner struct {
		do.Object
		Name  string                `do:"required,broadcast"`
		Mood  string                `do:"ram,broadcast,ownsend,max=8"`
		Gold  int64                 `do:"required,ownrecv,default=10,min=0"`
		Say   do.Event[string]      `do:"broadcast,ownsend"`
		Pay   do.Call[int64, int64] `do:"ownsend"`
		Stick do.Input[Stick]       `do:"rate=50"`
		Body  Body                  `do:"required,broadcast,predicted"`

		Height float32                   `do:"ram,as=int16,scale=100"`
		Bag    map[string]int32          `do:"required,ownrecv"`
		Take   do.Call[string, bool]     `do:"ownsend"`
		Ask    do.Call[string, bool]     `do:"ownrecv"`
		Quiz   do.Call[struct{}, string] `do:"ownsend"`
		Spot   Spot                      `do:"ram,broadcast,ownsend,position"`
		Jump   do.Call[int32, bool]      `do:"ownsend"`
		Look   int32                     `do:"ram,broadcast,ownsend,latest"`
	}
	Entered struct {
		ID    do.ID
		Names []string
	}
	Gate struct {
		do.Object
		Enter do.Call[string, Entered] `do:"clsend"`
	}
	RunnerAI struct{ Runner }
	GateUD   struct {
		Gate
		repo    *ai.Repository
		entered atomic.Int32
		last    atomic.Pointer[do.ID] // the runner of the newest login
		limited bool
	}
)

func (r *RunnerAI) OnStick(in Stick) { r.Body.X += int32(in.X) }

func (r *RunnerAI) OnJump(_ context.Context, n int32) (bool, error) {
	r.Body.X += n
	return true, nil
}

func (r *RunnerAI) OnPay(_ context.Context, n int64) (int64, error) {
	if n == 404 {
		_, err := os.Open("/srv/missing/prices.json")
		return 0, fmt.Errorf("no prices: %w", err)
	}
	if n > r.Gold {
		return 0, wire.CodeDenied.Err("too poor")
	}
	r.Gold -= n
	return r.Gold, nil
}

func (r *RunnerAI) OnTake(_ context.Context, item string) (bool, error) {
	if r.Bag == nil {
		r.Bag = map[string]int32{}
	}
	r.Bag[item]++
	return true, nil
}

func (r *RunnerAI) OnQuiz(ctx context.Context, _ struct{}) (string, error) {
	_, err := r.Ask.Call(ctx, "ready?")
	return fmt.Sprint(err), nil
}

func (g *GateUD) OnEnter(ctx context.Context, name string) (Entered, error) {
	if name == "bot3" && !g.limited {
		g.limited = true
		return Entered{}, wire.CodeRate.Err("too many logins")
	}
	who, r := ai.CallerOf(ctx).Channel, do.New[RunnerAI]()
	r.Name = name
	if err := g.repo.Session(who).Establish(ctx); err != nil {
		return Entered{}, err
	}
	at := do.Location{Parent: do.WellKnown(2), Zone: 1}
	if name == "walker" {
		meadow := do.New[Meadow]()
		meadow.Ground = do.Grid{Start: 1, Cols: 2, Rows: 1, Cell: 10, Radius: 1}
		if err := g.repo.CreateWait(ctx, meadow, ai.Place{}); err != nil {
			return Entered{}, err
		}
		at.Parent, r.Spot.X = meadow.ID(), -5
	}
	if err := g.repo.CreateWait(ctx, r, ai.Place{At: at, Owner: who}); err != nil {
		return Entered{}, err
	}
	g.entered.Add(1)
	g.last.Store(new(r.ID()))
	return Entered{r.ID(), []string{name}}, g.repo.Session(who).AddObject(ctx, r.ID())
}

type world struct {
	*server.Server
	t    *testing.T
	gate *GateUD
	data string
}

func newWorld(t *testing.T, flags ...string) *world {
	t.Parallel()
	w, built := &world{t: t, gate: &GateUD{}, data: t.TempDir()}, make(chan struct{})
	var err error
	w.Server, err = server.Start(t.Context(), server.Game{
		Name: "yard",
		Classes: func(r *do.Registry) error {
			return errors.Join(r.Class(Yard{}), r.Class(Meadow{}), r.Class(Runner{}), r.UberDOG(do.WellKnown(1), Gate{}, true),
				r.Behave(func() *RunnerAI { return &RunnerAI{} }), r.Behave(func() *GateUD { return w.gate }))
		},
		Start: func(repo *ai.Repository) error {
			w.gate.repo = repo
			return uberdog.Serve(repo, do.WellKnown(1), w.gate)
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			defer close(built)
			yard, statue := do.New[Yard](), do.New[RunnerAI]()
			yard.Secret, statue.Name = 42, "statue \x1b[2J\u202e$result"
			if err := repo.CreateWait(ctx, yard, ai.Place{ID: do.WellKnown(2)}); err != nil {
				return err
			}
			return repo.CreateWait(ctx, statue, ai.Place{ID: do.WellKnown(3), At: do.Location{Parent: yard.ID(), Zone: 1}})
		},
	}, append([]string{
		"--data", w.data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--log-level=error",
		"--interests=any",
	}, flags...)...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.Stop()) })
	<-built
	return w
}

func (w *world) server() Server { return Server{Addr: w.Addr(), TLS: client.Pinned(w.Pin())} }

func (w *world) file(text string) string {
	path := filepath.Join(w.t.TempDir(), "s.otpd")
	require.NoError(w.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (w *world) run(cfg Config, text string) (string, error) {
	var out strings.Builder
	cfg.Addr, cfg.TLS, cfg.Script, cfg.Out = w.Addr(), w.server().TLS, w.file(text), &out
	err := Run(w.t.Context(), cfg)
	return out.String(), err
}

// dial returns a player's session, which ends with the test.
func dial(t *testing.T, at Server, print func(line string)) *session {
	_, s, err := (&dialer{Server: at}).dial(t.Context(), print)
	require.NoError(t, err)
	t.Cleanup(s.close)
	return s
}

const login = "call Gate.Enter \"ann\"\nown Runner as me\n"

func TestPlayer(t *testing.T) {
	for _, carrier := range []string{"quic", "websocket"} {
		t.Run(carrier, func(t *testing.T) { testPlayer(t, carrier) })
	}
}

func testPlayer(t *testing.T, carrier string) {
	w := newWorld(t)
	out, err := w.run(Config{Server: Server{Carrier: carrier}}, "\ufeff# as Notepad saves it\r\ntimeout 1m\r\nlist\n"+login+`
		expect me.Name $result.Names.0
		open #2 1
		find Runner as other
		get other.Name
		send me.Say $other.Name
		set me.Mood "calm$n"
		expect me.Mood "calm1"
		repeat 3
			call me.Pay $int(2,2)
		end
		expect me.Gold 4.0
		try call me.Pay 5
		watch me
		input me.Stick {"X": 1} 100ms
		input me.Stick {"X": -1} 40ms
		expect me.Body {"X": 3, "Input": 7}
		watch off
		repeat 20
			call me.Take "a thing with the number $int(1000,9999)"
		end
		call me.Take "rope"
		call me.Take "rope"
		expect me.Bag.rope 2
		call me.Quiz
		move me #2 5
		list Runner
		close
		classes Runner
		quit
		get nothing`)
	require.NoError(t, err, out)
	for _, want := range []string{
		`"statue \u001b[2J\u202e$result"`, "8\n6\n4\nerror: too poor (code 11)\n", `me.Body {"X":3,"Input":7}`,
		"Runner #3 at #2/1 as other\n", "at #2/5 as me (yours)\n", "call  Pay int -> int", `set   Body {"X":int,"Input":int}`,
		`input Stick {"X":int} `, `set   Height float`, "no interest is open", "a script answers no calls",
		"set   Bag {string:int}\n", "send  Say string (clients: owner)\n", "call  Ask string -> bool\n",
	} {
		require.Contains(t, strings.ReplaceAll(out, "bigint", "int"), want)
	}
}

func TestAScriptReadsTheLatestValueThatACallHasChanged(t *testing.T) {
	script := "timeout 1m\n" + login + "follow me\nrepeat 4\ncall me.Jump 2\nget me.Body.X\nend"
	out, err := newWorld(t).run(Config{}, script)
	require.NoError(t, err, out)
	require.Contains(t, out, "true\n2\ntrue\n4\ntrue\n6\ntrue\n8\n")
}

func TestWatchShowsWhatEntersAndLeaves(t *testing.T) {
	script := "timeout 1m\n" + login + "watch\nopen #2 1\nset me.Look 3\nget me.Look\nclose\nlist Runner"
	out, err := newWorld(t).run(Config{}, script)
	require.NoError(t, err, out)

	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.Equal(t, []string{"enter Runner #3 #2/1", "3", "leave Runner #3"}, lines[1:len(lines)-1])
	require.Regexp(t, `^Runner \S+ at #2/1 as me \(yours\)$`, lines[len(lines)-1])
}

func TestEachInterestIsClosedOnce(t *testing.T) {
	_, err := newWorld(t).run(Config{}, login+"open #2 1\nopen #2 2\nclose\nget #3\nclose\nclose")
	require.ErrorContains(t, err, "s.otpd:8: close: no interest is open")
}

func TestAnAIReadsWhatItHasSet(t *testing.T) {
	w := newWorld(t)
	script := "open #2\nfind Runner as statue\nset statue.Gold 4\ncall statue.Pay $statue.Gold"
	out, err := w.run(Config{Join: "file:" + w.file(w.JoinURL())}, script)
	require.NoError(t, err)
	require.Equal(t, "0\n", out)
}

func TestWatchShowsOnlyChanges(t *testing.T) {
	out, err := newWorld(t).run(Config{}, "timeout 1m\n"+login+"follow me\nwatch me\nmove me #2 5\ncall me.Pay 1\nmove me #2 1\ncall me.Pay 1\nfind Runner as statue")
	require.NoError(t, err, out)
	require.Contains(t, out, "me.Gold 9\n")
	require.NotContains(t, out, "me.Name")
}

func TestAI(t *testing.T) {
	for _, shards := range []string{"1", "3"} {
		t.Run(shards, func(t *testing.T) {
			w := newWorld(t, "--shards", shards)
			out, err := w.run(Config{Join: "file:" + w.file(w.JoinURL())}, `timeout 1m
				get #2.Secret
				set #2.Secret 43
				expect #2.Secret 43
				open #2
				find Runner as statue
				watch
				call statue.Pay 3
				expect statue.Gold 7
				try set statue.Gold -1
				try get #77
				try follow statue
				move statue #2 9
				get statue`)
			require.NoError(t, err, out)
			for _, want := range []string{"42\n", "7\n", "error: Gold: ", "only a player", "Runner #3 at #2/9 as statue\n", "  Gold 7\n"} {
				require.Contains(t, strings.ReplaceAll(out, "Runner.Gold", "Gold"), want)
			}
			require.Equal(t, 3, strings.Count(out, "error: "), out)
		})
	}
}

func TestOnlyAnOperatorReadsTheWholeError(t *testing.T) {
	w := newWorld(t)
	_, err := w.run(Config{}, login+"call me.Pay 404")
	require.ErrorContains(t, err, "no prices: internal error")
	require.NotContains(t, err.Error(), "missing")

	_, err = w.run(Config{Join: "file:" + w.file(w.JoinURL())}, "open #2\nfind Runner as statue\ncall statue.Pay 404")
	require.ErrorContains(t, err, "no prices: open /srv/missing/prices.json: ")
}

func TestMistakesNameTheirLine(t *testing.T) {
	w := newWorld(t)
	for text, want := range map[string]string{
		"sleep 1h\njump":                       `s.otpd:2: unknown command "jump"`,
		"repeat\nsleep 1s":                     "s.otpd:1: repeat without end",
		"repeat 0":                             "want a count",
		"repeat\nend":                          "nothing to repeat",
		"end":                                  "end without repeat",
		"set":                                  "usage: set OBJECT.FIELD VALUE",
		"sleep 5":                              `"5" is not a duration`,
		"call Gate.Entr":                       `Gate has no field "Entr": it has Enter`,
		"call Gate.Enter “ann”":                "straight double quotes",
		"own Runer as me":                      "the game has Yard, Meadow, Runner, Gate",
		"timeout 10ms\nown Runner as me":       "s.otpd:2: own: after 10ms: you own no Runner",
		"call Gate.Enter $int(3,1)":            "the lower one first",
		"open #2 1":                            "the session has ended",
		login + "set me.Pay 1":                 "use call for Runner.Pay",
		login + `set me.Mood "far too long"`:   "s.otpd:3: set: ",
		login + `input me.Stick {"X":5} 1s`:    "s.otpd:3: input: ",
		login + "try set me.Gold 1\nsleep 1m":  "the session has ended",
		login + "timeout 0s\nexpect me.Gold 3": "me.Gold is 10, not 3",
	} {
		_, err := w.run(Config{}, text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestASetInAnotherCell(t *testing.T) {
	for flag, want := range map[string]string{"--no-relocate=false": "/2 as me", "--no-relocate": "(code 32)"} {
		t.Run(flag, func(t *testing.T) {
			out, err := newWorld(t, flag).run(Config{}, "timeout 1m\ncall Gate.Enter \"walker\"\nown Runner as me\nfollow me\ntry set me.Spot {\"X\":5}\ncall me.Pay 1\nlist")
			require.NoError(t, err)
			require.Contains(t, out, want)
		})
	}
}

// An object that no command has named moves and leaves like one that was.
func TestOthersMoveAndLeave(t *testing.T) {
	w := newWorld(t)
	sessions := map[string]*session{}
	do := func(who, text string) { require.NoError(t, sessions[who].lines(t.Context(), strings.NewReader(text))) }
	printed := map[string]chan string{}
	for _, who := range []string{"mover", "names", "looks"} {
		at := w.server()
		at.Carrier = "websocket"
		lines := make(chan string, 100)
		printed[who], sessions[who] = lines, dial(t, at, func(line string) { lines <- line })
	}
	do("mover", "timeout 1m\n"+login+"move me #2 7")
	do("names", "timeout 1m\n"+login+"open #2 7 8\nfind Runner as other\nget other.Name\nwatch")
	do("looks", "timeout 1m\n"+login+"open #2 7 8\nfind Runner as other\nwatch")
	do("mover", "move me #2 8\nmove me #2 9")
	for _, who := range []string{"names", "looks"} {
		for <-printed[who] != "location Runner other #2/8" {
		}
		require.Regexp(t, `^leave Runner other$`, <-printed[who], who)
	}
}

func TestCommandsFromAPipe(t *testing.T) {
	w := newWorld(t)
	var out strings.Builder
	err := Run(t.Context(), Config{Server: w.server(), In: strings.NewReader(login + "get me.Gold\ncall me.Pay 11"), Out: &out})
	require.EqualError(t, err, "line 4: too poor (code 11)")
	require.Contains(t, out.String(), "\n10\n")
}

func TestCompletion(t *testing.T) {
	s := dial(t, newWorld(t).server(), func(string) {})
	require.NoError(t, s.lines(t.Context(), strings.NewReader(login)))
	for line, want := range map[string]string{
		"ca": "call ", "cl": "cl", "call G": "call Gate.", "call Gate.": "call Gate.Enter ", "try call m": "try call me.",
		"send me.": "send me.Say ", "input me.": "input me.Stick ", "set me.M": "set me.Mood ", "find Y": "find Yard ", "sleep m": "sleep m",
	} {
		got, _ := s.complete(line)
		require.Equal(t, want, got)
	}
}

func TestCtrlCKeepsTheSession(t *testing.T) {
	w := newWorld(t)
	in, typed := io.Pipe()
	defer typed.Close()
	screen, err := os.Create(w.file(""))
	require.NoError(t, err)
	defer screen.Close()
	out := &output{w: screen}
	s := dial(t, w.server(), out.print)
	done := make(chan error, 1)
	go func() { done <- s.prompt(t.Context(), in, out, func() (int, int, error) { return 80, 24, nil }) }()
	press := func(keys string) { _, _ = io.WriteString(typed, keys) }
	until := func(shown, repeatedKeys string) {
		t.Helper()
		require.Eventually(t, func() bool {
			press(repeatedKeys)
			text, _ := os.ReadFile(screen.Name())
			return strings.Contains(string(text), shown)
		}, time.Minute, 10*time.Millisecond, shown)
	}

	press("half a line\x1b[D\x03timeout 1m\r" + strings.ReplaceAll(login, "\n", "\r") + "sleep 1h\r")
	until("> sleep 1h", "")
	until("interrupted", "\x03")
	press("call me.P\t3\r")
	until("\n7\r", "")
	press("\x1b[A\r")
	until("\n4\r", "")
	press("\x04")
	require.NoError(t, <-done)
	text, err := os.ReadFile(screen.Name())
	require.NoError(t, err)
	require.NotContains(t, string(text), "error")
}

func TestBots(t *testing.T) {
	w := newWorld(t)
	var out strings.Builder
	cfg := BotsConfig{Server: w.server(), Count: 12, Rate: 1000, Out: &out}
	cfg.Script = w.file("timeout 1m\ncall Gate.Enter \"bot$n\"\nown Runner as me\nexpect me.Name \"bot$n\"\ncall me.Pay $n\ntry call me.Pay 99\n")
	require.EqualError(t, Bots(t.Context(), cfg), "2 of 12 bots failed")
	require.Contains(t, out.String(), "with 12 bots")
	require.ErrorContains(t, Bots(t.Context(), BotsConfig{Script: "50", Count: 10}), "use -n 50")
	require.EqualValues(t, 12, w.gate.entered.Load(), "the one that was limited has tried again")
	require.Equal(t, 1, strings.Count(out.String(), "s.otpd:5: call: too poor"), out.String())
	require.Regexp(t, `\n5 +12 +2 +[\d.]+ +[\d.]+ +call me.Pay\n`, out.String())
	require.Regexp(t, `\n6 +10 +10 +[\d.]+ +[\d.]+ +call me.Pay\n`, out.String())

	ctx, cancel := context.WithCancel(t.Context())
	cfg.Count, cfg.Again, cfg.Script = 1, true, w.file(login+"call me.Pay 11")
	done := make(chan error)
	go func() { done <- Bots(ctx, cfg) }()
	require.Eventually(t, func() bool { return w.gate.entered.Load() >= 14 }, time.Minute, 10*time.Millisecond)
	cancel()
	require.NoError(t, <-done)
}

func FuzzScript(f *testing.F) {
	classes := schemaOf(f)
	f.Add("repeat 2\n try set me.X $rand(1,2) $int(-1,1) $result.0 $me.X $$\nend\n# c")
	f.Fuzz(func(t *testing.T, text string) {
		s := &session{schema: classes, result: []byte(`[{"A":1}]`), view: newView(nil), peer: &process{}}
		s.names["me"] = do.WellKnown(5)
		_, _ = s.expand(text)
		_, _ = s.complete(text)
		if _, err := parseScript("f", text); err != nil {
			require.Regexp(t, `^f:\d+: `, err.Error())
		}
	})
}
