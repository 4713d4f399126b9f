package main

import (
	"cmp"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const maxListings = 5

// Listing is a match that can be watched.
type Listing struct {
	Match  do.ID
	Names  []string // of the players who are logged in, the best first
	Rating int32    // of the best one
}

// listings returns the matches that are being played, those with the best players first.
func (g *game) listings() []Listing {
	players := ai.FindAll[Player](g.repo)
	slices.SortFunc(players, func(a, b *Player) int {
		return cmp.Or(cmp.Compare(b.Rating, a.Rating), cmp.Compare(a.Name, b.Name))
	})

	var all []Listing
	index := map[do.ID]int{}
	for _, p := range players {
		if !p.isPlaying(g.repo.Now()) {
			continue
		}

		i, isListed := index[p.Match]
		if !isListed {
			i = len(all)
			index[p.Match] = i
			all = append(all, Listing{Match: p.Match, Rating: p.Rating})
		}
		all[i].Names = append(all[i].Names, p.Name)
	}
	return all
}

// OnMatches returns the best matches to watch.
func (p *PlayerAI) OnMatches(none) ([]Listing, error) {
	all := p.game.listings()
	return all[:min(len(all), maxListings)], nil
}

// OnSpectate shows a match. Only those with a seat can steer there.
func (p *PlayerAI) OnSpectate(match do.ID) (none, error) {
	now := p.game.repo.Now()
	if p.isPlaying(now) {
		return none{}, errPlaying
	}

	// The client gets to see whichever object the field Match names, so the id has to be checked.
	isInIt := func(other *Player) bool { return other.Match == match && other.isPlaying(now) }
	if !slices.ContainsFunc(ai.FindAll[Player](p.game.repo), isInIt) {
		return none{}, errors.New("that match is over")
	}

	p.Match = match
	return none{}, nil
}
