package chaos

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The realm is the game of these tests. It has a map and a pool of dungeons. Its guilds, loot rolls and lottery each
// come in a correct version, and in one where a message outlives its target.

type none = struct{}

const startGold = 1000

var (
	town      = do.Location{Parent: do.WellKnown(10), Zone: 1}
	lotteryID = do.WellKnown(11)
	silent    = slog.New(slog.DiscardHandler)
)

type Land struct {
	do.Object `do:"paged=1s"`
}

type Dungeon struct {
	do.Object `do:"private,autodelete=2s"`
}

type Chest struct {
	do.Object `do:"persistent"`
	Gold      int64 `do:"required,db"`
	Open      bool  `do:"required"`
}

type IronChest struct {
	Chest
	Locks int32 `do:"required,db"`
}

type Hero struct {
	do.Object `do:"aimove"`
	Account   do.ID `do:"required,db,unique"`
	Gold      int64 `do:"required,db"`
	Kills     int64 `do:"required,db"` // each is worth one gold

	Found   do.Call[none, none]  `do:"ownsend"`
	Donate  do.Call[do.ID, none] `do:"ownsend"`
	Disband do.Call[do.ID, none] `do:"ownsend"`
	Descend do.Call[none, none]  `do:"ownsend"`
	Slay    do.Call[none, none]  `do:"ownsend"`
	Act     do.Call[int64, none] `do:"ownsend"`
	Nap     do.Call[none, none]  `do:"ownsend"`
	Wave    do.Event[none]       `do:"ownsend,broadcast,rate=1"`

	Gain  do.Message[int64]
	Relay do.Message[Baton]
	Wake  do.Alarm
}

// Baton is the argument of a chain of messages, which takes a coin from the hero and returns it in turns.
type Baton struct {
	Gold   int64
	Due    time.Time
	Period int64 // nanoseconds; 0: at once
}

type Guild struct {
	do.Object
	Name    string `do:"required,db,unique,max=8"`
	Gold    int64  `do:"required,db"`
	Deposit do.Message[int64]
	Pledge  do.Message[int64] // is refunded if the guild is gone
}

type Roll struct {
	do.Object
	End do.Message[do.ID] // the winner
}

type Lottery struct {
	do.Object
	Draw do.Message[none]
}

// Opened records that the lottery's first draw was sent.
type Opened struct {
	do.Object
	Yes bool `do:"required,db"`
}

// realm has the variables of one process.
type realm struct {
	faulty    string                         // the feature that is wrong, if any
	act       func(h *HeroAI, n int64) error // handles Hero.Act
	bequest   int64                          // of a deleted hero
	onRestore func(r *realm) error           // of the map; may be nil

	repo *ai.Repository
}

type (
	HeroAI struct {
		Hero
		*realm
	}
	RollAI struct {
		Roll
		*realm
	}
	LotteryAI struct {
		Lottery
		*realm
	}
	GuildAI struct {
		Guild
		*realm
	}
)

func (r realm) game() server.Game {
	land, pool := r, r
	dungeons := server.Game{Name: "dungeons", Classes: pool.classes, AI: ai.Config{Pool: true}}
	dungeons.Start = func(repo *ai.Repository) error {
		pool.repo = repo
		return nil
	}

	return server.Game{
		Name: "land", Classes: land.classes, Start: land.start, Restore: land.restore,
		OtherRoles: []server.Game{dungeons},
	}
}

func (r *realm) classes(c *do.Registry) error {
	return errors.Join(
		auth.Register(c), accounts.Register(c), jobs.Register(c),
		c.Class(Land{}), c.Class(Dungeon{}), c.Class(Chest{}), c.Class(IronChest{}), c.Class(Opened{}),
		c.Class(Locker{}),
		c.Behave(func() *HeroAI { return &HeroAI{realm: r} }),
		c.Behave(func() *RollAI { return &RollAI{realm: r} }),
		c.Behave(func() *LotteryAI { return &LotteryAI{realm: r} }),
		c.Behave(func() *GuildAI { return &GuildAI{realm: r} }),
	)
}

func (r *realm) start(repo *ai.Repository) error {
	if r.repo != nil {
		return errors.New("this process has the variables of an earlier one")
	}

	r.repo = repo
	_, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: r.login, Log: silent})
	return err
}

func (r *realm) restore(ctx context.Context, repo *ai.Repository) error {
	if r.onRestore != nil {
		if err := r.onRestore(r); err != nil {
			return err
		}
	}

	if !repo.Runs(town.Parent) {
		if err := repo.CreateWait(ctx, &Land{}, ai.Place{ID: town.Parent}); err != nil {
			return err
		}
	}
	return r.openLottery(ctx)
}

func (r *realm) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	place := ai.Place{At: town, NoAI: true}
	rows, err := ai.Query[Hero](ctx, r.repo, "Account", who.Account, 1)
	if len(rows) > 0 {
		place.ID = rows[0].ID
	} else if err == nil {
		place.ID, err = r.repo.CreateStored(ctx, &Hero{Account: who.Account, Gold: startGold}, place)
	}
	return []ai.Place{place}, err
}

// sendIn sends a message for later.
func sendIn[T any](r *realm, delay time.Duration, m *do.Message[T], arg T) error {
	_, err := m.SendAt(r.repo.Now().Add(delay), arg)
	return err
}

func (h *HeroAI) OnAct(n int64) (none, error) {
	if h.act == nil {
		return none{}, nil
	}
	return none{}, h.act(h, n)
}

func (h *HeroAI) OnNap(ctx context.Context, _ none) (none, error) {
	return none{}, h.repo.Sleep(ctx, time.Second)
}

func (h *HeroAI) OnGain(gold int64)       { h.Gold += gold }
func (h *HeroAI) OnGainGone(int64, do.ID) {}

func (h *HeroAI) OnWake() {}

func (h *HeroAI) OnRelay(b Baton) error {
	h.Gold += b.Gold
	b.Gold = 1 - b.Gold
	h.Gold -= b.Gold
	if b.Period == 0 {
		return h.Relay.Send(b)
	}

	b.Due = b.Due.Add(time.Duration(b.Period))
	_, err := h.Relay.SendAt(b.Due, b)
	return err
}

func (h *HeroAI) OnRelayGone(Baton, do.ID) {}

func (h *HeroAI) OnFound(none) (none, error) {
	_, err := ai.Insert(h.repo, &Guild{Name: "guild"})
	return none{}, err
}

func (h *HeroAI) OnDonate(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Guild](ctx, h.repo, id)
	if err != nil {
		return none{}, err
	}

	if h.faulty == "guild" { // it may be disbanded before the deposit arrives
		h.Gold--
		return none{}, row.Object.Deposit.Send(1)
	}
	return none{}, h.repo.Transact(ctx, func() error {
		h.Gold--
		row.Object.Gold++
		return nil
	}, &h.Object, &row.Object.Object)
}

func (g *GuildAI) OnDeposit(gold int64) { g.Gold += gold }

// OnDepositGone forgets to send the gold back.
func (g *GuildAI) OnDepositGone(int64, do.ID) error {
	if g.faulty == "deposit" {
		return errors.New("nobody takes the deposit")
	}
	return nil
}

func (g *GuildAI) OnPledge(gold int64) { g.Gold += gold }

func (g *GuildAI) OnPledgeGone(gold int64, sender do.ID) error {
	if g.faulty == "refund" {
		return nil
	}
	return ai.To[Hero](g.repo, sender).Gain.Send(gold)
}

func (h *HeroAI) OnDisband(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Guild](ctx, h.repo, id)
	if err != nil {
		return none{}, err
	}

	h.Gold += row.Object.Gold
	return none{}, ai.Remove(h.repo, row)
}

func (h *HeroAI) OnDescend(ctx context.Context, _ none) (none, error) {
	place, err := h.repo.PlaceIn(ctx, "dungeons")
	if err != nil {
		return none{}, err
	}

	dungeon := &Dungeon{}
	if err := h.repo.CreateWait(ctx, dungeon, place); err != nil {
		return none{}, err
	}
	return none{}, h.Move(do.Location{Parent: dungeon.ID(), Zone: 1})
}

func (h *HeroAI) OnSlay(none) (none, error) {
	if h.Location() == town {
		return none{}, errors.New("there is no boss in town")
	}

	h.Kills++
	if h.faulty != "roll" {
		return none{}, sendIn(h.realm, 5*time.Minute, &h.Gain, 1)
	}

	roll := &RollAI{realm: h.realm} // it is deleted with its dungeon
	if err := h.repo.Create(roll, h.Location()); err != nil {
		return none{}, err
	}
	return none{}, sendIn(h.realm, 4*time.Second, &roll.End, h.ID())
}

func (r *RollAI) OnEnd(winner do.ID) error {
	if err := ai.To[Hero](r.repo, winner).Gain.Send(1); err != nil {
		return err
	}
	return r.Delete()
}

// OnEndGone forgets to pay the winner.
func (r *RollAI) OnEndGone(do.ID, do.ID) {}

func (r *realm) openLottery(ctx context.Context) error {
	if !r.repo.Runs(lotteryID) {
		if err := r.repo.CreateWait(ctx, &LotteryAI{realm: r}, ai.Place{ID: lotteryID}); err != nil {
			return err
		}
		if r.faulty == "lottery" { // a crash loses the object, and keeps its draw
			_, err := ai.Insert(r.repo, &Opened{})
			return errors.Join(err, r.scheduleDraw())
		}
	}

	opened, err := ai.Count[Opened](ctx, r.repo)
	if err != nil || opened > 0 || r.faulty == "lottery" {
		return err
	}
	if _, err := ai.Insert(r.repo, &Opened{}); err != nil {
		return err
	}
	return r.scheduleDraw()
}

func (r *realm) scheduleDraw() error {
	return sendIn(r, time.Hour, &ai.To[Lottery](r.repo, lotteryID).Draw, none{})
}

func (l *LotteryAI) OnDraw(none) error { return l.scheduleDraw() }
