package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/repl"
	"github.com/otpd/otpd/do"
	whole "github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of the scripts. The test binary runs it when it is called by the name game:
//
//	exec game --data=d &
//	await d/client.addr
//	player Flippy             signs up at the daemon of d, or of a second argument; sets $Flippy to the id of the Knight
//	as Flippy send me.Say "hi"    a command of otpd repl
//	as Flippy sleep 2m        the repl prints the end of its session only during a command
//	heard Flippy 'Gold'       until the repl of the player has printed a match
//
// Knights are in zone 1 of the Keep #1, and players look at that zone. The Portal #2 is in zone 2. With TOWN=1 it has places: see town_test.go.

// Keep is the root.
type Keep struct {
	do.Object
	Name string `do:"required,broadcast"`
}

// Portal is only in memory.
type Portal struct {
	do.Object
	Open bool   `do:"required,broadcast"`
	Sign string `do:"ram,broadcast"`
}

// Knight is a player's stored avatar.
type Knight struct {
	do.Object
	Account do.ID                  `do:"required,db,unique"`
	Name    string                 `do:"required,db,index,broadcast,max=24"`
	HP      int16                  `do:"required,db,broadcast,min=0,max=100,default=100"`
	Gold    int64                  `do:"required,db,ownrecv,min=0,default=10"`
	Bag     []string               `do:"required,db,ownrecv,maxlen=4"`
	Motto   string                 `do:"ram,broadcast,ownsend,max=100"`
	Notes   string                 `do:"db,rowonly"`
	Pin     string                 `do:"required,db,index,secret,pattern='[0-9]*'"`
	Say     do.Event[string]       `do:"broadcast,ownsend,chat"`
	Buy     do.Call[string, int64] `do:"ownsend"`
	Unlock  do.Call[string, bool]  `do:"ownsend,secret"`
}

// KnightAI has the handlers of a Knight.
type KnightAI struct{ Knight }

// OnBuy sells any item for 3 gold, and returns what is left. The atlas needs a file that is missing.
func (k *KnightAI) OnBuy(_ context.Context, item string) (int64, error) {
	if item == "atlas" {
		_, err := os.Open("/srv/missing/atlas.json")
		return 0, fmt.Errorf("out of stock: %w", err)
	}
	if k.Gold < 3 {
		return 0, errors.New("too poor")
	}
	k.Gold, k.Bag = k.Gold-3, append(k.Bag, item)
	return k.Gold, nil
}

// OnUnlock is careless with what it is given.
func (k *KnightAI) OnUnlock(_ context.Context, pin string) (bool, error) {
	if pin != k.Pin {
		return false, fmt.Errorf("%s is not %s", pin, k.Pin)
	}
	return true, nil
}

func scriptGame() whole.Game {
	keep, portal := do.WellKnown(1), do.WellKnown(2)
	return whole.Game{
		Name: "keep",
		Classes: func(r *do.Registry) error {
			return errors.Join(auth.Register(r), accounts.Register(r), r.Class(Keep{}), r.Class(Portal{}), r.Behave(func() *KnightAI { return new(KnightAI) }))
		},
		Start: func(repo *ai.Repository) error {
			objects := func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
				place := ai.Place{At: do.Location{Parent: keep, Zone: 1}}
				rows, err := ai.Query[Knight](ctx, repo, "Account", who.Account, 1)
				if len(rows) > 0 {
					place.ID = rows[0].ID
				} else if err == nil {
					k := do.New[Knight]()
					k.Account, k.Name = who.Account, who.Name
					place.ID, err = repo.CreateStored(ctx, k, place)
				}
				return []ai.Place{place}, err
			}
			_, err := accounts.Serve(repo, scriptLogins(accounts.Config{Objects: objects, Params: accounts.Cheap()}))
			return err
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if ai.Find[Keep](repo, keep) != nil {
				return nil
			}
			if err := repo.CreateWait(ctx, &Keep{Name: "Camelot"}, ai.Place{ID: keep}); err != nil {
				return err
			}
			return repo.CreateWait(ctx, new(Portal), ai.Place{ID: portal, At: do.Location{Parent: keep, Zone: 2}})
		},
	}
}

// runScriptGame does not return if the test binary was called as the game.
func runScriptGame() {
	switch filepath.Base(os.Args[0]) {
	case "game":
		_ = os.Setenv("OTPD_INTERESTS", "any") // the players open their zones themselves
		game := scriptGame()
		if os.Getenv("TOWN") != "" {
			game = withTown(game)
		}
		if os.Getenv("ESTATE") != "" {
			game = withEstates(game)
		}
		if os.Getenv("SOUK") != "" {
			game = withSouk(game)
		}
		if os.Getenv("RACES") != "" {
			game = withRaces(game)
		}
		if os.Getenv("POST") != "" {
			game = withPost(game)
		}
		if os.Getenv("HOOKS") != "" {
			game = withClub(game)
		}
		if os.Getenv("WARES") != "" {
			game = withWares(game)
		}
		whole.Main(withLoginClasses(game))
	case economyProgram:
		whole.Main(economyGame())
	case forestProgram:
		whole.Main(new(forest).game())
	}
}

// gameProgram returns a path in dir by which the test binary is the game.
func gameProgram(dir string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "game")
	return path, os.Symlink(self, path)
}

// scriptPlayers are the players of one script, by name.
type scriptPlayers map[string]*scriptPlayer

// scriptPlayer is a repl.
type scriptPlayer struct {
	in *os.File

	mu  sync.Mutex
	out strings.Builder // Guarded by mu.
}

func (p *scriptPlayer) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.out.Write(b)
}

// await returns the first match in what the player has printed.
func (p *scriptPlayer) await(ts *testscript.TestScript, pattern string) []string {
	re, err := regexp.Compile("(?m)" + pattern)
	ts.Check(err)
	for end := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) { // polls
		p.mu.Lock()
		text := p.out.String()
		p.mu.Unlock()
		if match := re.FindStringSubmatch(text); match != nil {
			return match
		}
		if time.Now().After(end) {
			ts.Fatalf("no match for %s in:\n%s", pattern, text)
		}
	}
}

func playerOf(ts *testscript.TestScript, name string) *scriptPlayer {
	p := ts.Value("players").(scriptPlayers)[name]
	if p == nil {
		ts.Fatalf("there is no player %s", name)
	}
	return p
}

func joinPlayer(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: player NAME [DATA]")
	}
	name, data := args[0], append(args, "d")[1]
	at, err := (&whichServer{Data: ts.MkAbs(data)}).find()
	ts.Check(err)
	read, write, err := os.Pipe()
	ts.Check(err)
	p, all := &scriptPlayer{in: write}, ts.Value("players").(scriptPlayers)
	call := "SignUp"
	if all[name] != nil {
		call = "SignIn"
	}
	all[name] = p
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { fmt.Fprintln(p, "ended:", repl.Run(ctx, repl.Config{Server: at, In: read, Out: p})) })
	ts.Defer(func() {
		cancel()
		running.Wait()
		ts.Check(errors.Join(write.Close(), read.Close()))
	})
	fmt.Fprintf(write, "timeout %v\ncall Auth.%s {\"Name\": %q, \"Password\": \"correct horse\"}\nown Knight as me\nopen #1 1\nwatch\nget me\n", patience, call, name)
	ts.Setenv(name, p.await(ts, `Knight ([0-9a-f-]{36})`)[1])
}

func asPlayer(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: as NAME COMMAND...")
	}
	_, err := io.WriteString(playerOf(ts, args[0]).in, strings.Join(args[1:], " ")+"\n")
	ts.Check(err)
}

func playerHeard(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: heard NAME PATTERN")
	}
	playerOf(ts, args[0]).await(ts, args[1])
}
