package main

import (
	"cmp"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
)

const (
	botRating = 1000
	maxGain   = 32 // for beating a far better team
)

// Record is the row that a finished match leaves behind. It explains how a player came by a rating.
type Record struct {
	do.Object
	Match do.ID     `do:"required,db,index"`
	Ended time.Time `do:"required,db,index"`
	Gains []Gain    `do:"required,db"`
}

// Gain is the change of one player's rating.
type Gain struct {
	Player do.ID
	Points int32
}

// rate sends each player the outcome. It is one transaction with setting Over, so it takes effect once.
func (m *MatchAI) rate() error {
	record := &Record{Match: m.ID(), Ended: m.Ends}
	gains := m.elo()

	for i, seat := range m.Seats {
		if seat.isBot() {
			continue
		}

		points := gains[seat.Team]
		m.Seats[i].Gain = points
		record.Gains = append(record.Gains, Gain{seat.Player, points})
		if err := ai.To[Player](m.game.repo, seat.Player).Rate.Send(points); err != nil {
			return err
		}
	}

	_, err := ai.Insert(m.game.repo, record)
	return err
}

// elo returns what the players of each team gain. The less likely a win was, the more it is worth.
func (m *Match) elo() [2]int32 {
	var ratings [2]float64
	for _, seat := range m.Seats {
		ratings[seat.Team] += float64(seat.Rating) / teamSize
	}

	expected := 1 / (1 + math.Pow(10, (ratings[1]-ratings[0])/400))
	outcome := float64(1+cmp.Compare(m.score(0), m.score(1))) / 2 // 1 if team 0 has won, and 0.5 for a draw
	gain := int32(math.Round(maxGain * (outcome - expected)))
	return [2]int32{gain, -gain}
}

// OnRate changes the rating, and enters it on the board of the present season.
func (p *PlayerAI) OnRate(points int32) error {
	p.Rating += points

	board := p.game.board(seasonAt(p.game.repo.Now()))
	return board.Set(p.ID(), boards.Score{Points: int64(p.Rating), Name: p.Name})
}

// OnRateGone runs instead if the account has been deleted.
func (p *PlayerAI) OnRateGone(int32, do.ID) {}
