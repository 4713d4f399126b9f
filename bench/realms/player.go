package realms

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

const frameTime = time.Second / InputRate

// Habits say what each player does. A duration is the mean time between two such actions, and 0 means never.
type Habits struct {
	Walk                bool
	Trade, Post, Travel time.Duration
}

// Players are all players of a world. They stand still until SetHabits is called.
type Players struct {
	World World
	TLS   *tls.Config
	Books Books

	// These count what the server has confirmed.
	Logins, Inputs, CellChanges, Trades, Parcels, Travels atomic.Int64
	// Busy is the number of players who are waiting for an answer.
	Busy atomic.Int64
	// Ended is the number of clients that have given up.
	Ended atomic.Int64

	habits  atomic.Pointer[Habits]
	dialer  client.Dialer
	running sync.WaitGroup
}

// SetHabits changes what the players do.
func (all *Players) SetHabits(h Habits) { all.habits.Store(&h) }

// Wait waits until all clients have ended.
func (all *Players) Wait() { all.running.Wait() }

// Add starts a player who is born on another map and travels to the map home. It plays until ctx ends.
func (all *Players) Add(ctx context.Context, address string, home int) error {
	registry := do.NewRegistry()
	if err := register(registry); err != nil {
		return err
	}

	p := &player{all: all, home: int32(home)}
	c, err := client.Dial(ctx, address, client.Config{
		Registry: registry, TLS: all.TLS, Carrier: "websocket", Dialer: &all.dialer,
		Log: slog.New(slog.DiscardHandler), Login: p.login,
	})
	if err != nil {
		return fmt.Errorf("add a player at %s: %w", address, err)
	}

	all.running.Go(func() {
		if err := c.Run(ctx); ctx.Err() == nil {
			slog.Warn("a player has given up", "err", err)
			all.Ended.Add(1)
		}
	})
	return c.Do(func(context.Context) error {
		c.Every(frameTime, p.frame)
		return nil
	})
}

// player belongs to the loop of its client.
type player struct {
	all  *Players
	home int32

	c         *client.Repository
	token     string
	me        *Hero
	predictor *client.Predictor[Body, Stick] // nil during a login
	stick     Stick
	input     uint32  // the last one that was counted
	zone      do.Zone // the last one that was counted
	busy      bool
}

func (p *player) login(ctx context.Context, c *client.Repository) error {
	p.c = c
	p.predictor = nil
	if err := p.enter(ctx); err != nil {
		return err
	}
	if _, err := p.me.Travel.Call(ctx, p.home); err != nil {
		return err
	}

	view, err := c.Follow(&p.me.Object, 0)
	if err != nil {
		return err
	}
	if err := view.Wait(ctx); err != nil {
		return err
	}

	p.input = p.me.Body.Input
	p.zone = p.me.Location().Zone
	p.predictor, err = client.Predict(c, &p.me.Stick, p.all.World.step)
	p.all.Books.open(p.me.ID())
	p.all.Logins.Add(1)
	return err
}

// enter logs in as a guest, and waits for the hero.
func (p *player) enter(ctx context.Context) error {
	accounts, err := client.UberDOG[auth.Auth](p.c, auth.ID())
	if err != nil {
		return err
	}
	guest, err := accounts.Guest.Call(ctx, auth.Resumption{Secret: p.token})
	if err != nil {
		return err
	}
	p.token = guest.Token.Secret

	gate, err := client.UberDOG[Gate](p.c, gateID)
	if err != nil {
		return err
	}
	if _, err := gate.Enter.Call(ctx, p.otherMap()); err != nil {
		return err
	}

	p.me, err = client.AwaitOwn[Hero](ctx, p.c)
	return err
}

func (p *player) otherMap() int32 {
	maps := int32(p.all.World.Maps)
	return (p.home + 1 + rand.N(maps-1)) % maps
}

func (p *player) frame(context.Context) error {
	habits := p.all.habits.Load()
	if p.predictor == nil || habits == nil {
		return nil
	}
	if habits.Walk {
		p.walk()
	}

	due := func(every time.Duration) bool { return !p.busy && every > 0 && rand.N(every) < frameTime }
	switch {
	case due(habits.Trade):
		return p.start(p.trade)
	case due(habits.Post):
		return p.start(p.post)
	case due(habits.Travel):
		return p.start(p.travel)
	}
	return nil
}

func (p *player) walk() {
	p.all.Inputs.Add(int64(int32(p.me.Body.Input - p.input)))
	p.input = p.me.Body.Input
	if zone := p.me.Location().Zone; zone != p.zone {
		p.zone = zone
		p.all.CellChanges.Add(1)
	}

	if at := p.predictor.Value(); rand.IntN(50) == 0 || p.all.World.step(at, p.stick) == at {
		p.stick = []Stick{{1, 0}, {-1, 0}, {0, 1}, {0, -1}}[rand.IntN(4)]
	}
	for range p.predictor.Due() {
		_ = p.predictor.Input(p.stick) // an input that fails is missing from Inputs
	}
}

// start runs an action beside the frames, so that the player walks on.
func (p *player) start(action func(context.Context)) error {
	p.busy = true
	p.all.Busy.Add(1)
	return p.c.Do(func(ctx context.Context) error {
		action(ctx)
		p.busy = false
		p.all.Busy.Add(-1)
		return nil
	})
}

func (p *player) trade(ctx context.Context) {
	others := slices.DeleteFunc(client.FindAll[Hero](p.c), func(h *Hero) bool { return h.ID() == p.me.ID() })
	if len(others) > 0 {
		p.spend(ctx, &p.me.Give, others[rand.IntN(len(others))].ID(), &p.all.Trades)
	}
}

func (p *player) post(ctx context.Context) {
	p.spend(ctx, &p.me.Post, p.all.Books.AnyHero(), &p.all.Parcels)
}

func (p *player) spend(ctx context.Context, call *do.Call[do.ID, int64], to do.ID, count *atomic.Int64) {
	from := p.me.ID()
	spent, err := call.Call(ctx, to)
	p.all.Books.record(from, to, spent, err)
	if err == nil {
		count.Add(1)
	}
}

func (p *player) travel(ctx context.Context) {
	p.home = p.otherMap()
	if _, err := p.me.Travel.Call(ctx, p.home); err == nil {
		p.all.Travels.Add(1)
	}
}
