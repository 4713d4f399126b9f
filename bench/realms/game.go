package realms

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// realm is what the handlers of one role share. That of map 0 also serves logins and payments.
type realm struct {
	World
	number   int
	repo     *ai.Repository
	accounts *accounts.AuthUD
}

// Game returns the roles of all maps.
func (w World) Game() server.Game {
	games := make([]server.Game, w.Maps)
	for i := range games {
		m := &realm{World: w, number: i}
		games[i] = server.Game{Name: Role(i), Classes: m.classes, Start: m.start, Restore: m.restore, Restartable: true}
	}

	games[0].OtherRoles = games[1:]
	return games[0]
}

func (m *realm) classes(r *do.Registry) error {
	return errors.Join(register(r), accounts.Register(r), r.Class(Receipt{}),
		r.Behave(func() *GateUD { return &GateUD{realm: m} }), r.Behave(func() *HeroAI { return &HeroAI{realm: m} }))
}

func (m *realm) start(repo *ai.Repository) (err error) {
	m.repo = repo
	fmt.Print(Started.Line(m.number))
	repo.OnStop(func(context.Context) error {
		fmt.Print(Stopped.Line(m.number))
		return nil
	})
	if m.number != 0 {
		return nil
	}

	m.accounts, err = accounts.Serve(repo, accounts.Config{Guests: true, AddressBurst: -1})
	if err != nil {
		return err
	}
	if err := uberdog.Serve(repo, gateID, &GateUD{realm: m}); err != nil {
		return err
	}
	return repo.HandleHTTP("POST /pay/{hero}/{payment}", webhook{repo})
}

func (m *realm) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Land](repo, mapID(m.number)) != nil {
		return nil
	}

	err := repo.CreateWait(ctx, &Land{Ground: m.ground()}, ai.Place{ID: mapID(m.number)})
	if err == nil {
		fmt.Print(Created.Line(m.number))
	}
	return err
}

// webhook is that of docs/games/outside.md, without its signature. Each payment is one gem.
type webhook struct{ repo *ai.Repository }

func (h webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, err := do.ParseID(r.PathValue("hero"))
	if err == nil {
		err = h.repo.DoWait(r.Context(), func(ctx context.Context) error {
			return h.credit(ctx, id, r.PathValue("payment"))
		})
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (h webhook) credit(ctx context.Context, id do.ID, payment string) error {
	hero, err := ai.Load[Hero](ctx, h.repo, id)
	if err != nil {
		return err
	}

	err = h.repo.Transact(ctx, func() error {
		hero.Object.Gems++
		_, err := ai.Insert(h.repo, &Receipt{Payment: payment})
		return err
	}, &hero.Object.Object)
	if errors.Is(err, ai.CodeUnique) {
		return nil // a repeat
	}
	return err
}

// GateUD serves the Gate.
type GateUD struct {
	Gate
	realm *realm
}

// OnEnter finds or creates the caller's hero, and brings it into the world.
func (g *GateUD) OnEnter(ctx context.Context, born int32) (do.ID, error) {
	repo, account := g.realm.repo, ai.CallerOf(ctx).Account
	rows, err := ai.Query[Hero](ctx, repo, "Account", account, 1)
	if err != nil {
		return do.ID{}, err
	}

	var id do.ID
	hero := &Hero{Account: account, Gold: startGold}
	edge := g.realm.edge()
	hero.Body = Body{X: edge * (2*rand.Float32() - 1), Y: edge * (2*rand.Float32() - 1)}
	if len(rows) > 0 {
		id, hero = rows[0].ID, rows[0].Object
	} else if id, err = repo.CreateStored(ctx, hero, ai.Place{}); err != nil {
		return id, err
	}
	return id, g.realm.accounts.Play(ctx, ai.Place{ID: id, At: g.realm.locate(born, hero.Body), NoAI: true})
}

// HeroAI is a Hero in the game of its map.
type HeroAI struct {
	Hero
	realm *realm
}

// OnStick takes a step.
func (h *HeroAI) OnStick(in Stick) { h.Body = h.realm.step(h.Body, in) }

// OnGive is a trade: it changes two heroes at once.
func (h *HeroAI) OnGive(to do.ID) (int64, error) {
	other := ai.Find[HeroAI](h.realm.repo, to)
	if other == nil || other == h {
		return 0, errors.New("that hero is not here")
	}

	h.Gold--
	other.Gold++
	h.Spent++
	return h.Spent, nil
}

// OnPost sends a coin by a durable message.
func (h *HeroAI) OnPost(to do.ID) (int64, error) {
	h.Gold--
	h.Spent++
	return h.Spent, ai.To[Hero](h.realm.repo, to).Parcel.Send(1)
}

// OnParcel receives what OnPost has sent.
func (h *HeroAI) OnParcel(coins int64) { h.Gold += coins }

// OnParcelGone has nothing to do, since no hero is deleted.
func (h *HeroAI) OnParcelGone(int64, do.ID) {}

// OnTravel moves the hero to the same spot on another map.
func (h *HeroAI) OnTravel(to int32) (bool, error) { return true, h.Move(h.realm.locate(to, h.Body)) }
