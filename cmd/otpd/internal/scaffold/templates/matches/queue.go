package main

import (
	"context"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/matchmaking"
	"github.com/otpd/otpd/do"
)

const teamSize = 2

// A party first accepts a difference of 100 in rating, and 50 more with each second. Bots come after 8 s.
var rules = matchmaking.Rules{Teams: 2, Size: teamSize, Window: 100, Widen: 50, FillAfter: 8 * time.Second}

// OnQueue says whether the player is ready for a match.
func (p *PlayerAI) OnQueue(ready bool) (none, error) {
	now := p.game.repo.Now()
	if p.isPlaying(now) {
		return none{}, errPlaying
	}

	if ready && !p.Ready {
		p.ReadySince = now
	}
	p.Ready = ready
	p.Cancelled = false
	return none{}, nil
}

// OnOwnerAway keeps a player who has lost the connection out of the next match.
func (p *PlayerAI) OnOwnerAway() { p.Ready = false }

// OnDelete runs after a logout.
func (p *PlayerAI) OnDelete() { p.restartWait() }

// restartWait is called when a player leaves a party. The time that the others have waited for that player was no time
// in the queue.
func (p *PlayerAI) restartWait() {
	for _, other := range ai.In[Player](p.game.repo, p.Party) {
		if other.Ready {
			other.ReadySince = p.game.repo.Now()
		}
	}
}

// ticketOf describes a party, and reports whether it is in the queue.
func (g *game) ticketOf(party do.ID) (matchmaking.Ticket[do.ID], bool) {
	members := ai.In[Player](g.repo, party)
	ticket := matchmaking.Ticket[do.ID]{Party: party, Size: len(members)}

	for _, p := range members {
		if !p.Ready {
			return ticket, false
		}
		ticket.Skill += float64(p.Rating) / float64(len(members))
		if p.ReadySince.After(ticket.Since) {
			ticket.Since = p.ReadySince
		}
	}
	return ticket, len(members) > 0
}

// matchmake runs once a second.
func (g *game) matchmake(context.Context) error {
	var queue []matchmaking.Ticket[do.ID]
	for _, party := range ai.FindAll[Party](g.repo) {
		if ticket, ok := g.ticketOf(party.ID()); ok {
			queue = append(queue, ticket)
		}
	}

	result, err := matchmaking.Fill(queue, rules, g.repo.Now())
	if err != nil {
		return err
	}

	for _, found := range result.Matches {
		// Each match begins in a handler of its own, so that a failure leaves the others alone.
		if err := g.repo.Do(func(ctx context.Context) error { return g.begin(ctx, found) }); err != nil {
			return err
		}
	}
	return nil
}

// begin creates a match in the pool and takes its players out of the queue, in one transaction.
func (g *game) begin(ctx context.Context, found matchmaking.Match[do.ID]) error {
	place, err := g.repo.PlaceIn(ctx, poolName)
	if err != nil {
		return err
	}

	// Other handlers have run during that wait. If a party has changed, the next round tries again.
	var teams [2][]*Player
	for team, tickets := range found.Teams {
		for _, ticket := range tickets {
			if current, ok := g.ticketOf(ticket.Party); !ok || current.Size != ticket.Size {
				return nil
			}
			teams[team] = append(teams[team], ai.In[Player](g.repo, ticket.Party)...)
		}
	}

	match := g.newMatch(teams)
	if err := g.repo.CreateAs(match, place); err != nil {
		return err
	}

	for _, team := range teams {
		for _, p := range team {
			p.Ready = false
			p.Match = match.ID()
			p.LastPlayed = match.ID()
			p.PlaysUntil = match.Ends
		}
	}
	return nil
}
