package main

import (
	"context"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
)

const (
	podium       = 3                // the places that get a trophy
	closingDelay = 10 * time.Second // lets the ratings of a season's last moment reach its board
)

var seasonLength = 7 * 24 * time.Hour // a variable, so that tests can shorten it

// seasonAt returns the start of a season, which also names it. A week starts on Monday at 0:00 UTC.
func seasonAt(t time.Time) time.Time { return t.UTC().Truncate(seasonLength) }

// board returns a season's leaderboard. A new season has another name, so nothing needs to be reset.
func (g *game) board(season time.Time) boards.Board {
	return boards.Named(g.repo, "season/"+season.UTC().Format(time.RFC3339))
}

// Season is only a row. Each one opens the next, so after a downtime they all end in turn.
type Season struct {
	do.Object
	Start   time.Time `do:"required,db,unique"`
	Winners []do.ID   `do:"required,db"` // once it has ended, the best player first

	Close do.Alarm
	Pay   do.Alarm
}

// SeasonAI has the server's handlers for a Season.
type SeasonAI struct {
	Season
	game *game
}

// Trophy is the reward for a place on a season's podium.
type Trophy struct {
	Season time.Time
	Rank   int32
}

// Standings is what the page shows of the present season.
type Standings struct {
	Top, Around []boards.Entry
	Total       int32
	Ends        time.Time
}

// openFirstSeason runs at each start of the lobby.
func (g *game) openFirstSeason(ctx context.Context, repo *ai.Repository) error {
	seasons, err := ai.Select[Season](ctx, repo, ai.Order{}, nil, 1)
	if err != nil || len(seasons) > 0 {
		return err
	}
	return g.openSeason(seasonAt(repo.Now()))
}

func (g *game) openSeason(start time.Time) error {
	id, err := ai.Insert(g.repo, &Season{Start: start})
	if err != nil {
		return err
	}
	return ai.To[Season](g.repo, id).Close.Set(start.Add(seasonLength + closingDelay))
}

// OnClose freezes the board. Paying is a second step, which reads the board when no score can change it any more.
func (s *SeasonAI) OnClose() error {
	if err := s.game.board(s.Start).Close(); err != nil {
		return err
	}
	if err := s.Pay.Set(s.game.repo.Now()); err != nil {
		return err
	}
	return s.game.openSeason(seasonAt(s.Start.Add(seasonLength)))
}

// OnPay sends the trophies, all in one transaction.
func (s *SeasonAI) OnPay(ctx context.Context) error {
	top, err := s.game.board(s.Start).Top(ctx, "", podium)
	if err != nil {
		return err
	}

	for _, entry := range top.Entries {
		s.Winners = append(s.Winners, entry.ID)
		if err := ai.To[Player](s.game.repo, entry.ID).Reward.Send(Trophy{s.Start, entry.Rank}); err != nil {
			return err
		}
	}
	return nil
}

// OnReward puts a trophy on the player's shelf.
func (p *PlayerAI) OnReward(t Trophy) { p.Trophies = append(p.Trophies, t) }

// OnRewardGone runs instead if the account has been deleted.
func (p *PlayerAI) OnRewardGone(Trophy, do.ID) {}

// OnLeaderboard returns the best players, and the caller with a neighbor on each side.
func (p *PlayerAI) OnLeaderboard(ctx context.Context, _ none) (Standings, error) {
	season := seasonAt(p.game.repo.Now())
	board := p.game.board(season)

	top, err := board.Top(ctx, "", 5)
	if err != nil {
		return Standings{}, err
	}
	around, err := board.Around(ctx, p.ID(), 1)
	if err != nil {
		return Standings{}, err
	}

	return Standings{Top: top.Entries, Around: around.Entries, Total: top.Total, Ends: season.Add(seasonLength)}, nil
}
