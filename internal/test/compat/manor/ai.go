package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// century is how long this game keeps what would expire: the tests open its stored worlds for years to come.
const century = 100 * 365 * 24 * time.Hour

type game struct{ repo *ai.Repository }

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		register(r), accounts.Register(r), accounts.RegisterLogins(r),
		r.Behave(func() *EstateAI { return &EstateAI{game: g} }),
		r.Behave(func() *MarketUD { return &MarketUD{game: g} }),
	)
}

// trustTicket takes the text of a ticket for its subject.
func trustTicket(_ context.Context, t auth.Ticket) (accounts.Subject, error) {
	return accounts.Subject{Issuer: t.Issuer, Name: t.Text}, nil
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo

	_, err := accounts.Serve(repo, accounts.Config{
		Params:        accounts.Cheap(),
		AddressBurst:  -1,
		TokenLife:     century,
		Authenticator: accounts.AuthenticatorFunc(trustTicket),
		Logins:        &accounts.LoginsConfig{Linking: true, ResetCodes: true},
	})
	if err != nil {
		return err
	}

	if err := g.work("welcome", "curse"); err != nil {
		return err
	}
	return uberdog.Serve(repo, marketID(), &MarketUD{game: g})
}

func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Estate](repo, estateID()) == nil {
		if err := repo.CreateWait(ctx, &EstateAI{game: g}, ai.Place{ID: estateID()}); err != nil {
			return err
		}
	}

	if err := g.addJobs(ctx); err != nil {
		return err
	}

	fmt.Println("the manor stands")
	return nil
}

// addJobs adds the same jobs at each start, which changes nothing after the first.
func (g *game) addJobs(ctx context.Context) error {
	past := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

	for name, due := range map[string]time.Time{"welcome": past, "curse": past, "auction": past.Add(century)} {
		if _, err := jobs.AddAt(ctx, g.repo, name, "manor", Parcel{}, due); err != nil {
			return err
		}
	}

	_, err := jobs.Repeat(ctx, g.repo, "rent", "manor", Parcel{}, past, century)
	return err
}

// Parcel is the argument of all jobs. Its was= is stored with each.
type Parcel struct {
	Purse do.ID
	Count int32 `do:"was=Amount"`
}

// work starts a worker for the jobs of some names. It runs one at a time, since two deliveries to one purse would
// conflict, and one would be repeated.
func (g *game) work(names ...string) error {
	worker, err := jobs.NewWorker(g.repo, jobs.Config{Concurrency: 1, Poll: 100 * time.Millisecond, Keep: century})
	if err != nil {
		return err
	}

	for _, name := range names {
		if err := jobs.Handle(worker, name, jobs.Policy{}, g.run); err != nil {
			return err
		}
	}

	worker.Start()
	return nil
}

func (g *game) run(ctx context.Context, t jobs.Task, p Parcel) error {
	defer fmt.Printf("ran %s/%s\n", t.Name, t.Key)

	switch t.Name {
	case "curse":
		return jobs.ErrPermanent
	case "deliver":
		return g.deliver(ctx, t.Key, p)
	}
	return nil
}

func (g *game) deliver(ctx context.Context, item string, p Parcel) error {
	row, err := ai.Load[Purse](ctx, g.repo, p.Purse)
	if err != nil {
		return err
	}

	return g.repo.Transact(ctx, func() error {
		row.Object.Bag[item] = p.Count
		return nil
	}, &row.Object.Object)
}

// EstateAI is the map as the game sees it.
type EstateAI struct {
	Estate
	game *game
}

// OnZoneGenerate plants a tree.
func (e *EstateAI) OnZoneGenerate(zone do.Zone) error {
	fmt.Println("generated zone", zone)
	return e.game.repo.Create(&Tree{Wood: 5}, do.Location{Parent: estateID(), Zone: zone})
}

// MarketUD serves the market.
type MarketUD struct {
	Market
	game *game
}

// OnWalk wakes a zone, and counts its trees and houses.
func (m *MarketUD) OnWalk(ctx context.Context, number uint32) (int32, error) {
	repo, zone := m.game.repo, do.Zone(number)
	if err := repo.WakeZones(ctx, estateID(), zone); err != nil {
		return 0, err
	}

	return int32(len(ai.In[Tree](repo, estateID(), zone)) + len(ai.In[House](repo, estateID(), zone))), nil
}

// OnSettle gives the player a purse, and a house in a zone.
func (m *MarketUD) OnSettle(ctx context.Context, number uint32) (struct{}, error) {
	repo, at := m.game.repo, do.Location{Parent: estateID(), Zone: do.Zone(number)}
	if err := repo.WakeZones(ctx, at.Parent, at.Zone); err != nil {
		return struct{}{}, err
	}

	account := uberdog.CallerOf(ctx).Account
	if _, err := ai.Insert(repo, &Purse{Account: account, Gold: 100, Bag: map[string]int32{"bread": 1}}); err != nil {
		return struct{}{}, err
	}
	return struct{}{}, repo.Create(&House{Account: account}, at)
}

// OnOrder takes the price of an item, and returns the gold that is left. A job delivers the item.
func (m *MarketUD) OnOrder(ctx context.Context, item string) (int32, error) {
	repo := m.game.repo
	rows, err := ai.Query[Purse](ctx, repo, "Account", uberdog.CallerOf(ctx).Account, 1)
	if err != nil {
		return 0, err
	}
	if len(rows) == 0 {
		return 0, errors.New("you have no purse")
	}

	purse := rows[0].Object
	err = repo.Transact(ctx, func() error {
		purse.Gold -= 10
		_, err := jobs.Insert(repo, "deliver", item, Parcel{Purse: rows[0].ID, Count: 3}, time.Time{})
		return err
	}, &purse.Object)
	return purse.Gold, err
}

// OnShout is only reached by a player who is not muted.
func (m *MarketUD) OnShout(context.Context, string) (struct{}, error) { return struct{}{}, nil }

// OnOpen starts the jobs that wait until then, in each run of the game.
func (m *MarketUD) OnOpen(context.Context, struct{}) (struct{}, error) {
	return struct{}{}, m.game.work("deliver", "rent", "auction")
}
