package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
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

	LastPlayed do.ID `do:"required,db,ownrecv"` // the last match in which the player had a seat
	Cancelled  bool  `do:"required,ownrecv"`    // that match was lost before its end

	Join        do.Call[string, none]    `do:"ownsend,rate=3,max=20"`
	Leave       do.Call[none, none]      `do:"ownsend,rate=3"`
	Queue       do.Call[bool, none]      `do:"ownsend,rate=5"`
	Matches     do.Call[none, []Listing] `do:"ownsend,rate=3"`
	Spectate    do.Call[do.ID, none]     `do:"ownsend,rate=3"`
	CheckMatch  do.Call[none, none]      `do:"ownsend,rate=2"`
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

// OnAccountRenamed runs when a guest has signed up, or an operator has renamed the account.
func (p *PlayerAI) OnAccountRenamed(name string) error {
	p.Name = name
	return p.game.board(seasonAt(p.game.repo.Now())).Rename(p.ID(), name)
}

// OnCheckMatch frees the player from a match that no longer exists. The page calls it when it does not see the match.
// Matches are only in memory, so a restart of the server cancels them. One that has ended has left a Record.
func (p *PlayerAI) OnCheckMatch(ctx context.Context, _ none) (none, error) {
	match := p.Match
	if match.IsZero() {
		return none{}, nil
	}

	if _, err := p.game.repo.LocationOf(ctx, match); !errors.Is(err, wire.CodeNoObject) {
		return none{}, err
	}
	records, err := ai.Query[Record](ctx, p.game.repo, "Match", match, 1)
	if err != nil || p.Match != match { // other handlers have run during these waits
		return none{}, err
	}

	p.Cancelled = match == p.LastPlayed && len(records) == 0
	p.Match = do.ID{}
	p.PlaysUntil = time.Time{}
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
