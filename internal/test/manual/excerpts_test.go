package manual

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/link"
	"github.com/otpd/otpd/otpdtest/chaos"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/tracing"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/sessions"
)

// The compiler checks neither tags nor the names of handlers, but a registry does.
func TestClassesOfPagesAreValid(t *testing.T) {
	for _, class := range []any{Avatar{}, Member{}, Dungeon{}, Trader{}, Machine{}, Cottage{}} {
		require.NoError(t, do.NewRegistry().Class(class))
	}
	for _, behaviour := range []any{
		func() *HeroAI { return nil }, func() *ChestAI { return nil }, func() *ChestView { return nil },
		func() *DuelistAI { return nil }, func() *DoorUD { return nil }, func() *HouseAI { return nil },
	} {
		require.NoError(t, do.NewRegistry().Behave(behaviour))
	}
}

// keywords.md

type Avatar struct {
	do.Object `do:"aimove"`
	Name      string           `do:"required,db,broadcast,unique,max=24"`
	Gold      int64            `do:"required,db,ownrecv,min=0"`
	Say       do.Event[string] `do:"ownsend,broadcast,rate=2,max=200"`
}

type Member struct {
	do.Object
	Party  uint32 `do:"required,broadcast,partyid"`
	Health int16  `do:"ram,party"`
}

// chaos.md

var _ = func(s *chaos.Snapshot) (gold int64) {
	for _, m := range chaos.Waiting[int64](s, "Hero.Pay") {
		gold += m.Arg
	}
	return gold
}

// access.md

type Dungeon struct {
	do.Object `do:"private,autodelete=5s"`
}

var _ = func(repo *ai.Repository, friend *Avatar) error {
	type Hero struct {
		do.Object `do:"aimove"`
		Name      string  `do:"required,broadcast"`
		Party     []do.ID `do:"required,ownrecv,watch"`
	}
	hero := do.New[Hero]()
	hero.Party = append(hero.Party, friend.ID())
	d := do.New[Dungeon]()
	if err := repo.Create(d, do.Location{}); err != nil {
		return err
	}
	return hero.Move(do.Location{Parent: d.ID(), Zone: 1})
}

type House struct {
	do.Object
	Public []do.Zone             `do:"required,broadcast,open,default=[1]"`
	Knock  do.Call[string, bool] `do:"clsend,max=20"`
}

type HouseAI struct {
	House
	repo *ai.Repository
}

func (h *HouseAI) OnKnock(ctx context.Context, word string) (bool, error) {
	if word != "sesame" {
		return false, &ai.Error{Code: ai.CodeDenied, Text: "wrong word"}
	}
	return true, h.repo.Session(ai.CallerOf(ctx).Channel).PermitInterest(ctx, h.ID(), 2)
}

// accounts.md

var _ = server.Game{
	Classes: func(r *do.Registry) error { return errors.Join(auth.Register(r), accounts.Register(r)) },
	Start: func(repo *ai.Repository) error {
		_, err := accounts.Serve(repo, accounts.Config{Guests: true})
		return err
	},
}

var _ = func(ctx context.Context, c *client.Repository, name, password string) error {
	a, err := client.UberDOG[auth.Auth](c, auth.ID())
	if err != nil {
		return err
	}
	_, err = a.SignIn.Call(ctx, auth.Login{Name: name, Password: password})
	return err
}

var _ = func(cfg *accounts.Config, repo *ai.Repository, home do.Location, avatarOf func(context.Context, *ai.Repository, do.ID) (do.ID, error)) {
	cfg.Objects = func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
		id, err := avatarOf(ctx, repo, who.Account) // creates it at the first login
		return []ai.Place{{ID: id, At: home}}, err
	}
}

// handlers.md: large maps

type Hoarder struct {
	do.Object
	Items do.Map[int32] `do:"required,db,ownrecv"`
}

type Item struct{ Icon string }

type Chest struct {
	do.Object
	Items map[string]Item       `do:"required,broadcast"`
	Take  do.Call[string, bool] `do:"clsend"`
}

type ChestAI struct{ Chest }

func (c *ChestAI) OnTake(name string) (bool, error) {
	delete(c.Items, name) // viewers get one entry, however many the chest has
	return true, nil
}

type ChestView struct {
	Chest
	slots map[string]string
}

func (c *ChestView) OnItemsEntry(e do.EntryChange[string, Item]) {
	if e.Removed {
		delete(c.slots, e.Key)
	} else {
		c.slots[e.Key] = e.New.Icon
	}
}

// handlers.md and handlers-in-depth.md: middleware and routes

var _ = func(repo *ai.Repository, admins map[do.ID]bool) {
	repo.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
		if in.Class == "Admin" && !admins[ai.CallerOf(ctx).Account] {
			return nil, errors.New("for admins only") // the method does not run
		}
		reply, err := next(ctx, in.Arg)
		slog.Info("handled", "class", in.Class, "field", in.Field, "do", in.Object, "err", err)
		return reply, err
	})
}

var _ = func(repo *ai.Repository, game struct{ Matchmaker do.ID }, matchmaker *DoorUD, region string) {
	uberdog.Serve(repo, game.Matchmaker, matchmaker)
	repo.Route(game.Matchmaker, region, func(ctx context.Context, call ai.Invocation) (string, error) {
		data, err := repo.Session(ai.CallerOf(ctx).Channel).Data(ctx)
		return data["region"], err
	})
}

// jobs.md

type Email struct{ To string }

var _ = func(ctx context.Context, repo *ai.Repository, account do.ID, address string) error {
	_, err := jobs.Add(ctx, repo, "welcome", account.String(), Email{To: address})
	return err
}

var _ = func(repo *ai.Repository, hero *Hero, price int64, address string) error {
	hero.Gold -= price
	_, err := jobs.Insert(repo, "postcard", "", Email{To: address}, time.Time{})
	return err
}

var _ = func(repo *ai.Repository, mailer interface {
	Send(key string, e Email) error
},
) error {
	w, err := jobs.NewWorker(repo, jobs.Config{})
	if err != nil {
		return err
	}
	err = jobs.Handle(w, "welcome", jobs.Policy{Attempts: 5}, func(ctx context.Context, t jobs.Task, e Email) error {
		return repo.Offload(ctx, "send email", func() error { return mailer.Send(t.Key, e) })
	})
	w.Start()
	return err
}

// link.md

var _ = func(ctx context.Context) error {
	l, err := link.Listen(link.Config{Addrs: []string{"tcp://127.0.0.1:7000"}})
	if err != nil {
		log.Fatal(err)
	}
	err = l.Serve(ctx, func(ctx context.Context, c *link.Conn) { io.Copy(c, c) })
	return err
}

// schema.md

var _ = func() any {
	type AvatarSetXY struct {
		X float64 `do:"as=int16,scale=10"`
		Y float64 `do:"as=int16,scale=10"`
	}
	type Avatar struct {
		do.Object
		SetName string           `do:"required,db,broadcast,max=24"`
		SetXY   AvatarSetXY      `do:"ram,broadcast"`
		Say     do.Event[string] `do:"broadcast,clsend"`
	}
	type Clothes struct {
		Gender uint8 `do:"oneof=1|0"`
		Shirt  uint8 `do:"max=35"`
		Skirt  uint8 `do:"max=25"`
		Shorts uint8 `do:"max=15"`
	}
	return []any{&Avatar{}, Clothes{}}
}

// sessions.md

var _ = func(ctx context.Context, addr string, registry *do.Registry, showReconnecting func(bool), enter func(context.Context, *client.Repository) error) (any, error) {
	c, err := client.Dial(ctx, addr, client.Config{
		Registry: registry,
		Connected: func(ctx context.Context, connected bool) error {
			showReconnecting(!connected)
			return nil
		},
		Login: func(ctx context.Context, c *client.Repository) error {
			return enter(ctx, c) // logs in, opens the first interests, and waits for the avatar
		},
	})
	return c, err
}

var _ = func(ctx context.Context, hero *Hero, checkInventory func(context.Context) error) error {
	_, err := hero.Buy.Call(ctx, 3)
	if errors.Is(err, client.CodeUnknown) {
		return checkInventory(ctx) // the purchase may have gone through, so do not just repeat it
	}
	return err
}

type Duelist struct {
	do.Object
	Paused bool `do:"required,broadcast"`
}

type DuelistAI struct{ Duelist }

func (d *DuelistAI) OnOwnerAway() { d.Paused = true }
func (d *DuelistAI) OnOwnerBack() { d.Paused = false }

type DoorUD struct{ sessions.Sessions }

func (d *DoorUD) OnConnect(_ context.Context, c sessions.Client) (map[string]string, error) {
	if build, _ := strconv.Atoi(c.Version); build < 140 {
		return nil, sessions.Refuse(501, "please update to build 140")
	}
	return map[string]string{"platform": c.Meta}, nil
}

func (d *DoorUD) OnEnd(e sessions.Ended) { log.Println(e.Account, "played on", e.Data["platform"]) }

// storage.md

type Trader struct {
	do.Object
	Gold int64 `do:"required,db,index"`
}

var _ = func(ctx context.Context, repo *ai.Repository, me *Trader, show func(any, error)) {
	richest := ai.Order{By: "Gold", Desc: true}
	top, err := ai.Select[Trader](ctx, repo, richest, nil, 10)
	show(top, err)
	next, err := ai.Select[Trader](ctx, repo, richest, &top[9], 10)
	show(next, err)
	previous, err := ai.SelectBefore[Trader](ctx, repo, richest, &next[0], 10)
	show(previous, err)

	poor := ai.Where("Gold", "<", 50)
	page, err := ai.Select[Trader](ctx, repo, richest, nil, 10, poor)
	show(page, err)
	count, err := ai.Count[Trader](ctx, repo, ai.Where("Gold", ">=", 10), poor)
	show(count, err)
	place, err := ai.Rank[Trader](ctx, repo, richest, me.ID(), poor)
	show(place, err)

	ids := []do.ID{me.ID()}
	friends, err := ai.LoadAll[Trader](ctx, repo, ids...)
	show(friends, err)
}

// docs/operations

var _ = server.Game{
	Start: func(repo *ai.Repository) error { return tracing.Start(repo) },
}

var _ = func(registry *do.Registry) error {
	err := os.WriteFile("game.dc", registry.Schema().Text(), 0o644) // registry is the game's *do.Registry
	return err
}

// Safe has the secret fields of docs/operations/admin-api.md.
type Safe struct {
	do.Object
	Pin    string                `do:"required,db,secret"`
	Unlock do.Call[string, bool] `do:"ownsend,secret"`
}

// storage.md: inserting and removing rows

// Letter is only a row. It is never in the world.
type Letter struct {
	do.Object
	To   do.ID `do:"required,db,index"`
	Gold int64 `do:"required,db"`
}

// keywords.md: subclasses

type Placed struct {
	do.Object `do:"subclasses"`
	Chunk     int32 `do:"required,db,index"`
}

type Wall struct{ Placed }
