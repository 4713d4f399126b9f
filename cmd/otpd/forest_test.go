package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/uberdog/auth"
)

var (
	forestKills = flag.Int("forest.kills", 20, "how often each long case of TestWoodSurvivesKills kills something")
	forestSeed  = flag.Uint64("forest.seed", 1, "of its moments and of what its players do")
)

// Players fell, build, fill chests, push loaded carts and walk until cells sleep, while the daemon and the game are killed. Whenever the test
// looks, the rows have each log of each generated cell once, and no other. At the end, memory has what the rows have.
func TestWoodSurvivesKills(t *testing.T) {
	for _, c := range []struct {
		name           string
		long, postgres bool
		shards         int
	}{{"quick", false, false, 1}, {"SQLite", true, false, 1}, {"PostgreSQL", true, true, 1}, {"three shards", true, true, 3}} {
		t.Run(c.name, func(t *testing.T) {
			kills := 2
			if c.long {
				tier.Long(t)
				kills = *forestKills
			}
			t.Parallel()
			w, random := newWoods(t, c.postgres, c.shards), rand.New(rand.NewPCG(*forestSeed, 0))
			var stop []func()
			for n := range uint64(5) {
				end, _ := drive(t, (&cutter{woods: w, random: rand.New(rand.NewPCG(*forestSeed, 1+n))}).run)
				stop = append(stop, end)
			}
			for kill := range kills {
				if slept := w.game.out.String(); kill%4 == 0 {
					w.watch("a cell sleeps", func() bool { return w.game.out.String() != slept })
				}
				w.work(20 + random.Int64N(150))
				switch victim := (kill + kill/3*random.IntN(3)) % 3; victim {
				case 0:
					w.s.kill()
					w.startDaemon()
				case 1:
					w.game.kill()
					w.startGame()
				default:
					w.game.kill()
					w.s.kill()
					w.startDaemon()
					w.startGame()
				}
			}
			w.work(50)
			w.resting.Store(true)
			w.compare()
			for _, end := range stop {
				end()
			}
			t.Logf("%d kills, %d deeds, %d audits of the rows, %d cells", kills, w.deeds.Load(), w.audits, w.generated)
			require.Subset(t, w.kinds, []string{"tree", "wall", "chest", "cart", "cargo", "bag"})
		})
	}
}

// woods is the daemon, the game and the database of the forest.
type woods struct {
	t       *testing.T
	data    string
	args    []string
	program string
	db      *sql.DB
	s       *server
	game    *process

	audits, generated int
	kinds             []string // of what has had logs in the rows

	// Shared with the cutters.
	door    atomic.Pointer[forestDoor]
	deeds   atomic.Int64
	resting atomic.Bool
}

// forestDoor is how to reach one life of the daemon.
type forestDoor struct {
	addr string
	cfg  client.Config
	dead <-chan struct{}
}

func newWoods(t *testing.T, postgres bool, shards int) *woods {
	w := &woods{t: t, data: t.TempDir(), program: filepath.Join(t.TempDir(), forestProgram), args: []string{fmt.Sprint("--shards=", shards)}}
	driver, source := "sqlite", filepath.Join(w.data, daemon.DatabaseFile)+"?_pragma=busy_timeout(60000)"
	if postgres {
		driver, source = "pgx", testpg.URL(t)
		w.args = append(w.args, "--db="+source)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(self, w.program))
	w.startDaemon()
	w.startGame()
	w.game.says("ready")
	w.db, err = sql.Open(driver, source)
	require.NoError(t, err)
	w.db.SetMaxIdleConns(0) // so that the daemon has to recover SQLite's log itself
	t.Cleanup(func() { require.NoError(t, w.db.Close()) })
	return w
}

func (w *woods) startDaemon() {
	w.s = serve(w.t, w.data, w.args...)
	classes := do.NewRegistry()
	require.NoError(w.t, errors.Join(auth.Register(classes), classes.Class(Forest{}), classes.Class(Timber{}), classes.Class(Woodcutter{})))
	w.door.Store(&forestDoor{w.s.addr, client.Config{Registry: classes, TLS: w.s.tls().TLS, Log: slog.New(slog.DiscardHandler)}, w.s.done})
}

func (w *woods) startGame() {
	w.game = start(w.t, nil, w.program, "--join=file:"+filepath.Join(w.data, daemon.JoinFile))
}

// watch audits the rows until a condition holds. Each state that the database commits could be the one that a crash leaves.
func (w *woods) watch(what string, done func() bool) {
	w.t.Helper()
	var last time.Time
	w.game.until(func() bool {
		if time.Since(last) > 30*time.Millisecond {
			w.rows()
			last = time.Now()
		}
		return done()
	}, what)
}

// work waits until the cutters have done some more deeds.
func (w *woods) work(deeds int64) {
	w.t.Helper()
	deeds += w.deeds.Load()
	w.watch("the players work", func() bool { return w.deeds.Load() >= deeds })
}

// woodpile is a row or an object.
type woodpile struct{ Kind, Place, Logs string }

// rows checks the logs in one snapshot of the database, and returns things and bags by their ids.
func (w *woods) rows() map[string]woodpile {
	w.t.Helper()
	rows, err := w.db.QueryContext(w.t.Context(), `SELECT otpd_id, "Kind", otpd_place, "Logs" FROM "Timber"
		UNION ALL SELECT otpd_id, 'bag', coalesce(otpd_place, ''), coalesce("Logs", '') FROM "Woodcutter"
		UNION ALL SELECT otpd_id, 'mark', otpd_place, '' FROM "PlaceMark"`)
	require.NoError(w.t, err)
	defer rows.Close()
	piles, sunk := map[string]woodpile{}, map[string]bool{}
	var want, got []string
	for rows.Next() {
		var id string
		var p woodpile
		require.NoError(w.t, rows.Scan(&id, &p.Kind, &p.Place, &p.Logs))
		if len(id) == len(do.ID{}) {
			id = do.ID([]byte(id)).String()
		}
		if cart, ok := strings.CutPrefix(p.Place, "deleted/"); ok {
			sunk[cart] = true
		} else if p.Kind == "mark" {
			want = append(want, logsOfCell(w.location(p).Zone)...)
		} else {
			piles[id] = p
		}
	}
	require.NoError(w.t, rows.Err())
	for id, p := range piles {
		if parent, _, _ := strings.Cut(p.Place, "/"); sunk[parent] { // it never loads, and is about to be swept
			delete(piles, id)
			continue
		} else if p.Kind != "bag" && parent != forestID.String() {
			require.Equal(w.t, "cart", piles[parent].Kind, "the parent of %s %v", id, p)
			p.Kind = "cargo"
		}
		if got = append(got, strings.Fields(p.Logs)...); p.Logs != "" && !slices.Contains(w.kinds, p.Kind) {
			w.kinds = append(w.kinds, p.Kind)
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	require.Equal(w.t, strings.Join(want, "\n"), strings.Join(got, "\n"), "the logs in the rows: %v", piles)
	require.Len(w.t, slices.Compact(want), len(got), "a cell has two marks")
	cells := len(got) / (treesOfCell * logsOfTree)
	require.GreaterOrEqual(w.t, cells, w.generated, "a generated cell was forgotten")
	w.audits, w.generated = w.audits+1, cells
	return piles
}

func (w *woods) location(p woodpile) do.Location {
	at, err := do.ParseLocation(p.Place)
	require.NoError(w.t, err)
	return at
}

// compare wakes the whole forest, and waits until memory and rows agree. The cell of what walks may be written later.
func (w *woods) compare() {
	w.t.Helper()
	visitor := &cutter{woods: w, sees: true}
	drive(w.t, visitor.run)
	schema, difference := w.door.Load().cfg.Registry.Schema(), ""
	defer func() {
		if w.t.Failed() {
			w.t.Log(difference)
		}
	}()
	w.watch("memory has what the rows have", func() bool {
		rows, bags := w.rows(), 0
		difference = fmt.Sprint(w.generated, " cells are generated")
		for _, o := range w.s.truth() {
			if o.Class != "Timber" && o.Class != "Woodcutter" {
				continue
			}
			value, _ := fields.Map(o.Fields).Get(schema.Class(o.Class).FieldByName("Logs").Number)
			logs, _, _ := fields.ReadString(value)
			row, stored := rows[o.ID]
			parent, _, _ := strings.Cut(o.Location, "/")
			walks := row.Kind == "cart" || row.Kind == "bag"
			if !stored || row.Logs != string(logs) || row.Place != o.Location && !(walks && parent == forestID.String()) {
				difference = fmt.Sprintf("%s %s at %s has %q, and its row is %v", o.Class, o.ID, o.Location, logs, row)
				return false
			}
			if delete(rows, o.ID); row.Kind == "bag" {
				bags++
			}
		}
		for id, row := range rows {
			if row.Kind != "bag" || row.Logs != "" { // a login that a crash has interrupted leaves an empty one
				difference = fmt.Sprintf("%s %v is not in memory", id, row)
				return false
			}
		}
		return bags == 6 && w.generated == int(forestCells.Cols)
	})
}

// cutter is a player, who logs in again after whatever has happened.
type cutter struct {
	*woods
	random *rand.Rand
	sees   bool // it only looks at all cells
	token  string
}

func (c *cutter) run(ctx context.Context) error {
	for sleep.For(ctx, 20*time.Millisecond) { // the daemon or the game is starting
		c.session(ctx, c.door.Load())
	}
	return nil
}

func (c *cutter) session(ctx context.Context, door *forestDoor) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-door.dead: // a real player would wait for a timeout
			cancel()
		case <-ctx.Done():
		}
	}()
	r, err := client.Dial(ctx, door.addr, door.cfg)
	if err != nil {
		return
	}
	_ = r.Do(func(ctx context.Context) error { // if that fails, so does Run
		defer r.Goodbye()
		return c.play(ctx, r)
	})
	_ = r.Run(ctx)
}

func (c *cutter) play(ctx context.Context, r *client.Repository) error {
	door, err := client.UberDOG[auth.Auth](r, auth.ID())
	if err != nil {
		return err
	}
	guest, err := door.Guest.Call(ctx, auth.Resumption{Secret: c.token})
	if err != nil {
		return err
	}
	c.token = guest.Token.Secret
	me, err := client.AwaitOwn[Woodcutter](ctx, r)
	if err != nil {
		return err
	}
	if c.sees {
		all := forestCells
		all.Radius = do.MaxRadius
		_, err = r.AddInterest(forestID, all.Around(nil, do.Zone(all.Cols/2))...)
	} else {
		_, err = r.Follow(&me.Object, 0)
	}
	legs, failed := client.Predict(r, &me.Stride, func(b WoodcutterBody, _ Stride) WoodcutterBody { return b })
	err = errors.Join(err, failed)
	for goal := me.Body.X; err == nil && client.Find[Woodcutter](r, me.ID()) != nil; err = r.Sleep(ctx, 10*time.Millisecond) {
		switch way := goal - me.Body.X; {
		case c.resting.Load():
		case (way < -5 || way > 5) && legs.Due() > 0:
			_ = legs.Input(Stride{int8(max(-2, min(way, 2)))}) // the loop notices why it may fail
		case way < -5 || way > 5:
		case c.random.IntN(25) == 0:
			goal = float64(c.random.IntN(2*forestEdge) - forestEdge)
		default:
			if _, err := me.Work.Call(ctx, c.random.Uint32()); err == nil {
				c.deeds.Add(1)
			}
		}
	}
	return err
}
