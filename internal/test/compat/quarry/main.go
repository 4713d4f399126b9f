// Command quarry is a game in its daemon's process, on which package compat upgrades otpd itself. Miners travel between
// a town and the pits of a pool, and dig gold. The game repairs nothing, so each loss shows.
package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/compat/quarry/rules"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

const pits, rocksInAPit = 6, 20

func townID() do.ID { return do.WellKnown(5000) }

func main() {
	town, pool := &game{}, &game{}
	server.Main(server.Game{
		Name: "town", Classes: town.classes, Start: town.serveLogins, Restore: town.build, Restartable: true,
		OtherRoles: []server.Game{{Name: "pits", Classes: pool.classes, Start: pool.start, AI: ai.Config{Pool: true}}},
	})
}

type game struct{ repo *ai.Repository }

func (g *game) classes(r *do.Registry) error {
	return errors.Join(rules.Register(r), accounts.Register(r),
		r.Behave(func() *SiteAI { return &SiteAI{} }), r.Behave(func() *MinerAI { return &MinerAI{game: g} }))
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	return nil
}

func (g *game) serveLogins(repo *ai.Repository) error {
	g.repo = repo
	_, err := accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), AddressBurst: -1, Objects: g.login})
	return err
}

func (g *game) login(ctx context.Context, _ auth.Identity) ([]ai.Place, error) {
	id, err := g.repo.CreateStored(ctx, &rules.Miner{}, ai.Place{})
	return []ai.Place{{ID: id, At: do.Location{Parent: townID(), Zone: 1}, NoAI: true}}, err
}

// build makes a ring of sites. Each pit leads to a site in the town's process, so that no pit is tied to another.
func (g *game) build(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[rules.Site](repo, townID()) != nil {
		return nil
	}

	next := townID()
	for range pits {
		pit, err := g.buildPit(ctx, next)
		if err != nil {
			return err
		}

		camp := &SiteAI{Site: rules.Site{Next: pit}}
		if err := repo.CreateWait(ctx, camp, ai.Place{}); err != nil {
			return err
		}
		next = camp.ID()
	}

	err := repo.CreateWait(ctx, &SiteAI{Site: rules.Site{Next: next}}, ai.Place{ID: townID()})
	fmt.Println("the quarry stands")
	return err
}

func (g *game) buildPit(ctx context.Context, next do.ID) (do.ID, error) {
	place, err := g.repo.PlaceIn(ctx, "pits")
	if err != nil {
		return do.ID{}, err
	}

	pit := &SiteAI{Site: rules.Site{Next: next}}
	if err := g.repo.CreateWait(ctx, pit, place); err != nil {
		return do.ID{}, err
	}

	for range rocksInAPit {
		in := ai.Place{At: do.Location{Parent: pit.ID(), Zone: 1}, NoAI: true}
		if err := g.repo.CreateWait(ctx, &rules.Rock{}, in); err != nil {
			return do.ID{}, err
		}
	}
	return pit.ID(), nil
}

// SiteAI runs a site.
type SiteAI struct{ rules.Site }

// OnRunHere lets a pit move between running processes.
func (*SiteAI) OnRunHere() error { return nil }

// MinerAI plays turns.
type MinerAI struct {
	rules.Miner
	game *game
}

// OnPlay returns which of the last turns were played, which settles those whose outcome the player does not know. It
// does not guard against a turn that comes twice: the player is to notice that.
func (m *MinerAI) OnPlay(turn rules.Turn) (uint64, error) {
	site := ai.Find[SiteAI](m.game.repo, m.Location().Parent)
	switch {
	case turn.Number < m.Last:
		return 0, errors.New("a later turn has overtaken it")
	case site == nil:
		return 0, errors.New("the site is not in the miner's process")
	}

	m.Played = m.Played<<(turn.Number-m.Last) | 1
	m.Last = turn.Number
	if turn.Travel {
		return m.Played, m.Move(do.Location{Parent: site.Next, Zone: 1})
	}

	site.Dug++
	m.Gold++
	return m.Played, nil
}
