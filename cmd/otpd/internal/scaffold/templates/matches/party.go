package main

import (
	"crypto/rand"
	"errors"
	"strings"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Party is the parent of players who queue together, or of a lone one. It needs no list of members: a logout removes
// the Player, and otpd deletes a party that stays empty.
type Party struct {
	do.Object `do:"private,autodelete=1m"`
	Code      string `do:"required,broadcast"` // whoever knows it can join
}

// newParty draws one of a trillion codes, which are too many to guess.
func newParty() *Party { return &Party{Code: rand.Text()[:8]} }

func (party *Party) inside() do.Location { return do.Location{Parent: party.ID(), Zone: 1} }

// OnJoin moves the player to the party with an invite code.
func (p *PlayerAI) OnJoin(code string) (none, error) {
	code = strings.ToUpper(strings.TrimSpace(code))

	for _, party := range ai.FindAll[Party](p.game.repo) {
		if party.Code == code {
			return none{}, p.enter(party)
		}
	}
	return none{}, errors.New("no party has that code")
}

// OnLeave moves the player to a new party, with a new code.
func (p *PlayerAI) OnLeave(none) (none, error) {
	party := newParty()
	if err := p.game.repo.Create(party, do.Location{}); err != nil {
		return none{}, err
	}
	return none{}, p.enter(party)
}

func (p *PlayerAI) enter(party *Party) error {
	if party.ID() == p.Party {
		return nil
	}
	if len(ai.In[Player](p.game.repo, party.ID())) >= teamSize {
		return errors.New("that party is full")
	}

	p.restartWait()
	p.Party = party.ID()
	p.Ready = false
	return p.Move(party.inside())
}
