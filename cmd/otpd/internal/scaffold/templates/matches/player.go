package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Player is somebody who is logged in. It is always inside a Party, and stays there during a match.
// Fields with db are stored, and those with broadcast are sent to the party.
type Player struct {
	do.Object `do:"aimove"`
	Account   do.ID    `do:"required,db,unique"`
	Name      string   `do:"required,db,broadcast,max=100"`
	Rating    int32    `do:"required,db,broadcast,default=1000"`
	Trophies  []Trophy `do:"required,db,ownrecv"`

	// The client sees the objects that these two name. Match is stored, so a new login returns to it.
	Party do.ID `do:"required,ownrecv,watch"`
	Match do.ID `do:"required,db,ownrecv,watch"`

	Ready      bool      `do:"required,broadcast"` // a party is in the queue while all of its members are ready
	ReadySince time.Time `do:"required,broadcast"`
	PlaysUntil time.Time `do:"required,db,broadcast"` // a time and not a flag, so it ends even if the match is lost

	Rename      do.Call[none, string]    `do:"ownsend,rate=1"`
	Join        do.Call[string, none]    `do:"ownsend,rate=1,max=20"`
	Leave       do.Call[none, none]      `do:"ownsend,rate=1"`
	Queue       do.Call[bool, none]      `do:"ownsend,rate=5"`
	Spectate    do.Call[none, none]      `do:"ownsend,rate=1"`
	Dismiss     do.Call[none, none]      `do:"ownsend,rate=5"`
	Leaderboard do.Call[none, Standings] `do:"ownsend,rate=2"`

	// A message takes effect exactly once, also if the player is offline.
	Rate   do.Message[int32]
	Reward do.Message[Trophy]
}

// PlayerAI has the server's handlers for a Player. What a handler changes is sent when it returns, all or nothing.
type PlayerAI struct {
	Player
	game *game
}

var errPlaying = errors.New("your match is not over yet")

func (p *Player) isPlaying(now time.Time) bool { return now.Before(p.PlaysUntil) }

// login says what a player has in the world: a Player, which is stored at the first login, in a new party.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Player](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}

	party := newParty()
	if err := g.repo.CreateWait(ctx, party, ai.Place{}); err != nil {
		return nil, err
	}

	place := ai.Place{At: party.inside()}
	if len(rows) > 0 {
		place.ID = rows[0].ID
		return []ai.Place{place}, nil
	}

	player := do.New[Player]() // unlike &Player{}, it applies the default= of tags
	player.Account, player.Name = who.Account, who.Name
	place.ID, err = g.repo.CreateStored(ctx, player, place)
	return []ai.Place{place}, err
}

// OnGenerate shows the player the party that the login has made.
func (p *PlayerAI) OnGenerate() { p.Party = p.Location().Parent }

// OnRename takes the name of the account, after a guest has signed up.
func (p *PlayerAI) OnRename(ctx context.Context, _ none) (string, error) {
	who, err := accounts.Of(ctx, p.game.repo, p.Account)
	p.Name = who.Name
	return p.Name, err
}

// OnSpectate shows the match of the best player who is in one. Only those with a seat can steer there.
func (p *PlayerAI) OnSpectate(none) (none, error) {
	now := p.game.repo.Now()
	if p.isPlaying(now) {
		return none{}, errPlaying
	}

	var best *Player
	for _, other := range ai.FindAll[Player](p.game.repo) {
		if other.isPlaying(now) && (best == nil || other.Rating > best.Rating) {
			best = other
		}
	}
	if best == nil {
		return none{}, errors.New("nobody is playing right now")
	}

	p.Match = best.Match
	return none{}, nil
}

// OnDismiss stops showing a match that is over, or that the player only watches.
func (p *PlayerAI) OnDismiss(none) (none, error) {
	if p.isPlaying(p.game.repo.Now()) {
		return none{}, errPlaying
	}

	p.Match = do.ID{}
	return none{}, nil
}
