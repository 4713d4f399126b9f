package main

import (
	"context"
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	whole "github.com/otpd/otpd/server"
)

// What games get on top for the tests of the hooks of accounts. Scripts ask for it with HOOKS=1.

// Club is #6, in zone 1 of #1.
type Club struct {
	do.Object
	Join  do.Call[string, bool] `do:"clsend"` // gives the caller a card with this name
	Left  string                `do:"required"`
	Leave do.Message[string]
}

// ClubCard is never in memory.
type ClubCard struct {
	do.Object
	Account do.ID  `do:"required,db,index"`
	Name    string `do:"required,db,index"`
	Jammed  bool   `do:"required,db"`
}

type clubAI struct {
	Club
	repo **ai.Repository
}

func (c *clubAI) OnJoin(ctx context.Context, name string) (bool, error) {
	_, err := ai.Insert(*c.repo, &ClubCard{Account: ai.CallerOf(ctx).Account, Name: name})
	return true, err
}

func (c *clubAI) OnLeave(name string)     { c.Left += name + ";" }
func (*clubAI) OnLeaveGone(string, do.ID) {}

type clubCardAI struct {
	ClubCard
	repo **ai.Repository
}

func (c *clubCardAI) OnBeforeErase() error {
	if c.Jammed {
		return errors.New("the card is jammed")
	}
	return ai.To[Club](*c.repo, do.WellKnown(6)).Leave.Send(c.Name)
}

func (c *clubCardAI) OnAccountRenamed(name string) { c.Name = name }

func withClub(game whole.Game) whole.Game {
	var repo *ai.Repository
	with := game
	with.Classes = func(r *do.Registry) error {
		return errors.Join(
			game.Classes(r),
			r.Behave(func() *clubAI { return &clubAI{repo: &repo} }),
			r.Behave(func() *clubCardAI { return &clubCardAI{repo: &repo} }),
		)
	}
	with.Start = func(r *ai.Repository) error {
		repo = r
		return game.Start(r)
	}
	with.Restore = func(ctx context.Context, r *ai.Repository) error {
		club := ai.Place{ID: do.WellKnown(6), At: do.Location{Parent: do.WellKnown(1), Zone: 1}, AI: r.Channel()}
		if err := game.Restore(ctx, r); err != nil || ai.Find[Club](r, club.ID) != nil {
			return err
		}
		return r.CreateWait(ctx, &clubAI{repo: &repo}, club)
	}
	return with
}
