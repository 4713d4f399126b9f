package main

import (
	"context"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Ferry is the parent of its passengers, whose positions count from its middle.
type Ferry struct {
	do.Object
	Pos   Pos       `do:"required,broadcast,latest,position,timed"`
	Decks []do.Zone `do:"required,broadcast,auto"`
	Speed float64   `do:"required"` // along X
}

const (
	ferrySpeed = 3
	ferryLane  = 8  // its Y
	ferryTurn  = 10 // the X at which it turns
	railing    = 2  // how far the deck reaches from its middle
	gangway    = 4  // from how far a fighter can board
)

func sail(_ context.Context, f *Ferry, dt time.Duration) error {
	f.Pos.X += f.Speed * dt.Seconds()
	if math.Abs(f.Pos.X) >= ferryTurn {
		f.Pos.X = math.Copysign(ferryTurn, f.Pos.X)
		f.Speed = math.Copysign(ferrySpeed, -f.Pos.X)
	}
	return nil
}

// ferryAt returns where the ferry was drawn at a time.
func (g *game) ferryAt(seen time.Time) Spot {
	ferries := ai.NearAt[Ferry](g.repo, ground, 0, 0, 2*wall, seen)
	if len(ferries) == 0 {
		return Spot{}
	}
	return Spot{ferries[0].X, ferries[0].Y}
}

// spot returns where a player saw their own fighter in the arena.
func (f *FighterAI) spot(seen time.Time) Spot {
	if !f.Body.Aboard {
		return Spot{f.Body.X, f.Body.Y}
	}

	ferry := f.ferryAt(seen)
	return Spot{ferry.X + f.Body.X, ferry.Y + f.Body.Y}
}

// board steps onto the ferry if that is near, or off it. A move to another parent counts as a teleport.
func (f *FighterAI) board(seen time.Time) error {
	ferry := f.ferryAt(seen)
	if f.Body.Aboard {
		f.Body.Aboard = false
		f.Body = f.Body.moved(ferry)
		return f.Move(ground)
	}

	if math.Hypot(ferry.X-f.Body.X, ferry.Y-f.Body.Y) > gangway {
		return nil
	}
	f.Body.Aboard = true
	f.Body = f.Body.moved(Spot{-ferry.X, -ferry.Y})
	return f.Move(deck)
}
