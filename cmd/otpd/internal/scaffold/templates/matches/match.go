package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const (
	countdown = 3 * time.Second
	stepTime  = 180 * time.Millisecond // as in the page
	afterglow = 30 * time.Second       // for which the result is shown
)

var playTime = 45 * time.Second // a variable, so that tests can shorten it

// Match has all of its state in fields, so it goes on in another process after an update or a crash.
type Match struct {
	do.Object
	Seats   []Seat    `do:"required,broadcast"`
	Rollers []Roller  `do:"required,broadcast"` // one for each seat
	Floor   []byte    `do:"required,broadcast"` // row after row: 0 is bare, and 1 and 2 are the teams' colors
	Starts  time.Time `do:"required,broadcast"`
	Ends    time.Time `do:"required,broadcast"`
	Over    bool      `do:"required,broadcast"`

	Steer do.Call[Heading, none] `do:"clsend,rate=20,max=3"`
}

// Seat is a player of a match, or a bot.
type Seat struct {
	Player  do.ID // zero for a bot
	Account do.ID
	Name    string
	Team    uint8 // 0 or 1
	Rating  int32 // before the match
	Gain    int32 // once it is over
}

func (s Seat) isBot() bool { return s.Player.IsZero() }

// MatchAI has the server's handlers for a Match. They run in a process of the pool, where ai.Find finds no Player.
type MatchAI struct {
	Match
	game *game
}

// newMatch seats the players, and gives the empty seats to bots.
func (g *game) newMatch(teams [2][]*Player) *MatchAI {
	m := &MatchAI{game: g}
	m.Starts = g.repo.Now().Add(countdown)
	m.Ends = m.Starts.Add(playTime)

	for team, players := range teams {
		for i := range teamSize {
			seat := Seat{Name: "Bot", Team: uint8(team), Rating: botRating}
			if i < len(players) {
				p := players[i]
				seat = Seat{Player: p.ID(), Account: p.Account, Name: p.Name, Team: uint8(team), Rating: p.Rating}
			}
			m.Seats = append(m.Seats, seat)
		}
	}

	m.setUpFloor()
	return m
}

// OnRunHere runs in each process that gets the match. Its timer ends when the match leaves.
func (m *MatchAI) OnRunHere() { m.game.repo.Every(stepTime, m.step) }

// step is one transaction. If it fails, as while the database is down, the next one tries again.
func (m *MatchAI) step(context.Context) error {
	switch now := m.game.repo.Now(); {
	case now.Before(m.Starts):
	case now.Before(m.Ends):
		m.roll(now)
	case !m.Over:
		m.Over = true
		return m.rate()
	case now.After(m.Ends.Add(afterglow)):
		return m.Delete()
	}
	return nil
}

// OnSteer turns the caller's roller. Everybody who sees the match can call it, so it checks who that is.
func (m *MatchAI) OnSteer(ctx context.Context, to Heading) (none, error) {
	account := ai.CallerOf(ctx).Account
	seat := slices.IndexFunc(m.Seats, func(s Seat) bool { return !s.isBot() && s.Account == account })
	if seat < 0 {
		return none{}, errors.New("you are only watching")
	}

	m.Rollers[seat].Heading = to
	return none{}, nil
}
