package growth

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

var onDaemon = flag.Bool("daemon", false,
	"use a daemon with SQLite, which the games join by its bus, instead of four States and a database in memory")

const patience = 5 * time.Minute

type Land struct{ do.Object }

type Plain struct {
	do.Object
	Cells do.Grid `do:"required,broadcast,grid"`
}

type Hall struct {
	do.Object
	Seats map[string]uint32 `do:"required,limit"`
}

type Point struct{ X, Y float64 }

// Monster is an object that is not stored.
type Monster struct {
	do.Object
	Health  int64                 `do:"required,broadcast,airecv"`
	Mood    int64                 `do:"ram,broadcast"`
	Pos     Point                 `do:"required,broadcast,latest,position"`
	Hidden  bool                  `do:"required,hidden"`
	Party   uint32                `do:"required,broadcast,partyid"`
	Reveals do.ID                 `do:"required,ownrecv,watch,seehidden"`
	Roar    do.Event[int64]       `do:"broadcast"`
	Whisper do.Event[int64]       `do:"watched"`
	Poke    do.Event[int64]       `do:"clsend,airecv"`
	Hit     do.Call[int64, int64] `do:"clsend"`
}

type MonsterAI struct {
	Monster
	w     *world
	timer *ai.Timer
}

func (m *MonsterAI) OnHit(damage int64) (int64, error) {
	m.Health -= damage
	return m.Health, nil
}

func (m *MonsterAI) OnPoke(int64) {
	m.Health--
	m.w.finish()
}

// Purse is a stored object with a place.
type Purse struct {
	do.Object `do:"persistent"`
	Gold      int64                 `do:"required,db,broadcast"`
	Gems      int64                 `do:"required,db"`
	Spend     do.Call[int64, int64] `do:"ai"`
	Pay       do.Message[int64]
}

type PurseAI struct {
	Purse
	w *world
}

func (p *PurseAI) OnSpend(gold int64) (int64, error) {
	p.Gold -= gold
	return p.Gold, nil
}

func (p *PurseAI) OnPay(gold int64) {
	p.Gold += gold
	p.w.finish()
}

func (p *PurseAI) OnPayGone(int64, do.ID) {}

// Deed is a row.
type Deed struct {
	do.Object
	Number int64  `do:"required,db,index"`
	Name   string `do:"required,db,unique,max=40"`
	Worth  int64  `do:"required,db"`
	Raise  do.Message[int64]
}

type DeedAI struct {
	Deed
	w *world
}

func (d *DeedAI) OnRaise(by int64) {
	d.Worth += by
	d.w.finish()
}

func (d *DeedAI) OnRaiseGone(int64, do.ID) {}

type Gate struct {
	do.Object
	Enter do.Call[int64, int64] `do:"clsend"`
}

type GateUD struct {
	Gate
	w *world
}

func (g *GateUD) OnEnter(ctx context.Context, _ int64) (int64, error) {
	g.w.session = g.w.game.Session(ai.CallerOf(ctx).Channel)
	return 0, g.w.session.Establish(ctx)
}

var (
	gateID  = do.WellKnown(1)
	field   = do.Location{Parent: do.WellKnown(2), Zone: 1}
	cave    = do.Location{Parent: do.WellKnown(3), Zone: 1}
	plainID = do.WellKnown(4)

	hallID    = do.WellKnown(6)
	foreignID = do.WellKnown(5) // an object of the second AI
)

// world is a cluster with a game, a second AI and a player.
type world struct {
	tb          testing.TB
	game, other *ai.Repository
	player      *client.Repository
	session     ai.Session // of the player

	hasHall bool    // a limit in any class makes all moves between shards slower
	ids     []do.ID // the objects or rows of the operation, one for each item

	unfinished atomic.Int64 // the items that go on after their handler
	finished   chan struct{}
}

func newWorld(tb testing.TB, is traits) *world {
	w := &world{tb: tb, hasHall: is&limited != 0, finished: make(chan struct{})}
	cfg := ai.Config{Timeout: patience}
	var addr string
	var pin [32]byte
	if *onDaemon || is&queries != 0 {
		s, err := server.Start(tb.Context(), server.Game{}, "--data", tb.TempDir(), "--dev", "--interests=any",
			"--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--log-level=error")
		require.NoError(tb, err)
		tb.Cleanup(func() { assert.NoError(tb, s.Stop()) })
		cfg.URL, addr, pin = s.JoinURL(), s.Addr(), s.Pin()
	} else {
		c := testcluster.New(tb)
		cfg.Director, addr, pin = c.Director, c.Addr, c.Pin
	}

	w.game = w.connect("game", cfg)
	require.NoError(tb, uberdog.Serve(w.game, gateID, &GateUD{w: w}))
	w.run(w.game.Run)
	w.other = w.connect("other", cfg)
	w.run(w.other.Run)

	w.do(w.game, func(ctx context.Context) error {
		plain := &Plain{Cells: do.Grid{Start: 1, Cols: 1000, Rows: 1000, Cell: 10, Radius: 1}}
		return errors.Join(
			w.game.CreateWait(ctx, new(Land), ai.Place{ID: field.Parent}),
			w.game.CreateWait(ctx, new(Land), ai.Place{ID: cave.Parent}),
			w.game.CreateWait(ctx, plain, ai.Place{ID: plainID}),
		)
	})
	w.do(w.other, func(ctx context.Context) error {
		return w.other.CreateWait(ctx, new(Land), ai.Place{ID: foreignID})
	})
	w.login(addr, pin)
	return w
}

func (w *world) classes() *do.Registry {
	r := do.NewRegistry()
	require.NoError(w.tb, errors.Join(
		r.Class(Land{}), r.Class(Plain{}), r.UberDOG(gateID, Gate{}, true),
		r.Behave(func() *GateUD { return &GateUD{w: w} }),
		r.Behave(func() *MonsterAI { return &MonsterAI{w: w} }),
		r.Behave(func() *PurseAI { return &PurseAI{w: w} }),
		r.Behave(func() *DeedAI { return &DeedAI{w: w} }),
		boards.Register(r), groups.Register(r), jobs.Register(r),
	))
	if w.hasHall {
		require.NoError(w.tb, r.Class(Hall{}))
	}
	return r
}

func (w *world) log() *slog.Logger {
	return slog.New(slog.NewTextHandler(w.tb.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
}

func (w *world) connect(name string, cfg ai.Config) *ai.Repository {
	cfg.Name, cfg.Registry, cfg.Log = name, w.classes(), w.log()
	r, err := ai.Connect(w.tb.Context(), cfg)
	require.NoError(w.tb, err)
	return r
}

func (w *world) login(addr string, pin [32]byte) {
	cfg := client.Config{Registry: w.classes(), TLS: client.Pinned(pin), Log: w.log(), Timeout: patience}
	require.Eventually(w.tb, func() bool { // the agent may get the schema later than the game
		var err error
		w.player, err = client.Dial(w.tb.Context(), addr, cfg)
		return err == nil
	}, patience, time.Millisecond)
	w.run(w.player.Run)

	w.do(w.player, func(ctx context.Context) error {
		gate, err := client.UberDOG[Gate](w.player, gateID)
		if err != nil {
			return err
		}
		_, err = gate.Enter.Call(ctx, 0)
		return err
	})
}

// run runs a loop until the test ends.
func (w *world) run(loop func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- loop(ctx) }()
	w.tb.Cleanup(func() {
		cancel()
		assert.NoError(w.tb, <-ended)
	})
}

// repository is that of an AI or of a player.
type repository interface {
	DoWait(ctx context.Context, fn func(context.Context) error) error
}

// do runs a handler, and waits until its changes are applied.
func (w *world) do(r repository, fn func(context.Context) error) {
	ctx, cancel := context.WithTimeout(w.tb.Context(), patience)
	defer cancel()
	require.NoError(w.tb, r.DoWait(ctx, fn))
}

// inPages calls fn for each item, with a handler for every 200.
func (w *world) inPages(r *ai.Repository, fn func(ctx context.Context, i int) error) {
	from := 0
	for page := range slices.Chunk(w.ids, 200) {
		w.do(r, func(ctx context.Context) error {
			for i := range page {
				if err := fn(ctx, from+i); err != nil {
					return err
				}
			}
			return nil
		})
		from += len(page)
	}
}

// finish counts an item that has gone on after its handler.
func (w *world) finish() {
	if w.unfinished.Add(-1) == 0 {
		close(w.finished)
	}
}

func (w *world) finishing(context.Context) error {
	w.finish()
	return nil
}

func (w *world) monster(i int) *MonsterAI { return ai.Find[MonsterAI](w.game, w.ids[i]) }
func (w *world) purse(i int) *PurseAI     { return ai.Find[PurseAI](w.game, w.ids[i]) }
