package main

import (
	"context"
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
	whole "github.com/otpd/otpd/server"
)

// What games get on top for the tests of leaderboards. Scripts ask for it with RACES=1.

// Racetrack is #6, in zone 1 of #1.
type Racetrack struct {
	do.Object
	Finish  do.Call[Lap, bool]           `do:"clsend"`
	Results do.Call[string, boards.Page] `do:"clsend"`
}

// Lap is a result of the caller's account.
type Lap struct {
	Board   string
	Name    string
	Seconds int64
	Horse   bool // it counts for a new horse of the account instead
	Last    bool // it closes the board
}

// Racehorse is never in memory.
type Racehorse struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

type racetrackAI struct {
	Racetrack
	repo **ai.Repository
}

func (r *racetrackAI) OnFinish(ctx context.Context, lap Lap) (_ bool, err error) {
	id, board := ai.CallerOf(ctx).Account, boards.Named(*r.repo, lap.Board, boards.LowPointsWin)
	if lap.Horse {
		id, err = ai.Insert(*r.repo, &Racehorse{Account: id})
	}

	err = errors.Join(err, board.Best(id, boards.Score{Points: lap.Seconds, Name: lap.Name}))
	if lap.Last {
		err = errors.Join(err, board.Close())
	}
	return true, err
}

func (r *racetrackAI) OnResults(ctx context.Context, board string) (boards.Page, error) {
	return boards.Named(*r.repo, board).Top(ctx, "", 1000)
}

func withRaces(game whole.Game) whole.Game {
	var repo *ai.Repository
	track := func() *racetrackAI { return &racetrackAI{repo: &repo} }

	with := game
	with.Classes = func(r *do.Registry) error {
		return errors.Join(game.Classes(r), boards.Register(r), r.Class(Racehorse{}), r.Behave(track))
	}
	with.Start = func(r *ai.Repository) error {
		repo = r
		return game.Start(r)
	}
	with.Restore = func(ctx context.Context, r *ai.Repository) error {
		place := ai.Place{ID: do.WellKnown(6), At: do.Location{Parent: do.WellKnown(1), Zone: 1}, AI: r.Channel()}
		if err := game.Restore(ctx, r); err != nil || ai.Find[Racetrack](r, place.ID) != nil {
			return err
		}
		return r.CreateWait(ctx, track(), place)
	}
	return with
}
