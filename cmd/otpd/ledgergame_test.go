package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of TestLedger and TestFaults. It restores nothing, so each loss shows.

// deed is what a gladiator does in a turn.
type deed uint8

const (
	deedPay    deed = iota + 1 // Other gets one gold
	deedCommit                 // the same, and the handler waits for the database
	deedStrike                 // Other gets a wound, and its player an event
	deedDrop                   // loot appears
	deedTake                   // the loot that was dropped in turn Other goes
)

// Turn is one request. A gladiator's turns are numbered from 1.
type Turn struct {
	Number int64
	Deed   uint8
	Other  int64
}

// Blow names a turn in which a gladiator has struck.
type Blow struct{ By, Turn int64 }

// Gladiator is the object of a player's account. Only payments are stored.
type Gladiator struct {
	do.Object
	Player int64                 `do:"required,db,broadcast"`
	Gold   int64                 `do:"required,db,broadcast"`
	Paid   int64                 `do:"required,db"` // the newest turn in which it has paid
	Wounds int64                 `do:"required,broadcast"`
	Last   int64                 `do:"required"` // the newest turn that was played
	Played uint64                `do:"required"` // bit n: turn Last-n was played
	Struck do.Event[Blow]        `do:"ownrecv"`
	Play   do.Call[Turn, uint64] `do:"ownsend,rate=10000"`
}

// Loot lies on the ground.
type Loot struct {
	do.Object
	By   int64 `do:"required,broadcast"`
	Turn int64 `do:"required,broadcast"`
}

var pitID = do.WellKnown(82)

// zoneOf is where a player stands and looks, with nine others.
func zoneOf(player int64) do.Zone { return do.Zone(1 + player/10) }

// pit is one process of the game. Its loop owns it.
type pit struct {
	r          *ai.Repository
	gladiators map[int64]do.ID
	loot       map[Blow]do.ID
}

func pitClasses(t *testing.T) *do.Registry {
	registry := registered(t, Gladiator{}, Loot{}, Clock{}, Hero{})
	require.NoError(t, auth.Register(registry))
	return registry
}

// joinPit returns the function that starts a process of the game. That waits while another process has the role.
func joinPit(t *testing.T, cfg ai.Config) func(context.Context) (*pit, error) {
	p := &pit{gladiators: map[int64]do.ID{}, loot: map[Blow]do.ID{}}
	cfg.Registry, cfg.Timeout = pitClasses(t), patience
	require.NoError(t, errors.Join(accounts.Register(cfg.Registry),
		cfg.Registry.Behave(func() *GladiatorAI { return &GladiatorAI{pit: p} }), cfg.Registry.Behave(func() *HeroAI { return &HeroAI{r: p.r} })))
	return func(ctx context.Context) (_ *pit, err error) {
		if p.r, err = ai.Connect(ctx, cfg); err != nil {
			return nil, err
		}
		_, err = accounts.Serve(p.r, accounts.Config{
			Params: accounts.Cheap(), AddressBurst: -1, Burst: 1000, Log: cfg.Log, ObjectsTime: patience, Objects: p.objects,
		})
		return p, err
	}
}

// newPit starts the game, with a crowd of objects that nobody sees.
func newPit(t *testing.T, cfg ai.Config, crowd int) *pit {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	p, err := joinPit(t, cfg)(t.Context())
	require.NoError(t, err)
	drive(t, p.r.Run)
	require.NoError(t, p.r.DoWait(t.Context(), func(ctx context.Context) error { return p.r.CreateWait(ctx, do.New[Clock](), ai.Place{ID: pitID}) }))
	for made := 0; made < crowd; made += 1000 {
		require.NoError(t, p.r.DoWait(t.Context(), func(context.Context) (err error) {
			for i := 0; i < min(1000, crowd-made) && err == nil; i++ {
				err = p.r.CreateAs(do.New[Clock](), ai.Place{At: do.Location{Parent: pitID, Zone: do.Zone(1<<16 + made/1000)}})
			}
			return err
		}))
	}
	return p
}

// objects gives a player, who logs in once, a gladiator. All other accounts have a hero.
func (p *pit) objects(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	g := do.New[Gladiator]()
	if _, err := fmt.Sscanf(who.Name, "player-%d", &g.Player); err != nil {
		return heroOf(ctx, p.r, who)
	}
	id, err := p.r.CreateStored(ctx, g, ai.Place{})
	p.gladiators[g.Player] = id
	return []ai.Place{{ID: id, At: do.Location{Parent: pitID, Zone: zoneOf(g.Player)}}}, err
}

// index finds the objects that this process has got with its role.
func (p *pit) index() {
	if len(p.gladiators) > 0 {
		return
	}
	for _, g := range ai.FindAll[GladiatorAI](p.r) {
		p.gladiators[g.Player] = g.ID()
	}
	for _, loot := range ai.FindAll[Loot](p.r) {
		p.loot[Blow{loot.By, loot.Turn}] = loot.ID()
	}
}

// GladiatorAI plays turns.
type GladiatorAI struct {
	Gladiator
	pit *pit
}

// OnPlay returns which of the last turns were played, which settles those whose outcome the player does not know. It does not guard against
// a turn that comes twice: the ledger is to notice that.
func (g *GladiatorAI) OnPlay(ctx context.Context, turn Turn) (uint64, error) {
	if turn.Number < g.Last {
		return 0, errors.New("a later turn has overtaken it")
	}
	g.Played, g.Last = g.Played<<(turn.Number-g.Last)|1, turn.Number
	played, r := g.Played, g.pit.r
	g.pit.index()
	switch what := deed(turn.Deed); what {
	case deedPay, deedCommit, deedStrike:
		other := ai.Find[GladiatorAI](r, g.pit.gladiators[turn.Other])
		if other == nil {
			return 0, fmt.Errorf("the gladiator of player %d is gone", turn.Other)
		}
		if what == deedStrike {
			other.Wounds++
			return played, other.Struck.Send(Blow{g.Player, turn.Number})
		}
		g.Paid = turn.Number
		if g.Gold, other.Gold = g.Gold-1, other.Gold+1; what == deedCommit {
			return played, g.Commit(ctx)
		}
	case deedDrop:
		loot := &Loot{By: g.Player, Turn: turn.Number}
		err := r.CreateAs(loot, ai.Place{At: g.Location()})
		g.pit.loot[Blow{g.Player, turn.Number}] = loot.ID()
		return played, err
	case deedTake:
		id := g.pit.loot[Blow{g.Player, turn.Other}]
		loot := ai.Find[Loot](r, id)
		if loot == nil {
			return 0, fmt.Errorf("the loot of turn %d is gone", turn.Other)
		}
		return played, loot.Delete()
	}
	return played, nil
}
