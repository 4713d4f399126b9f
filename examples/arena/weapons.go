package main

import (
	"context"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Shot is the way of a rifle's bullet.
type Shot struct {
	From, To Spot
	Hit      bool
}

// Arrow takes its time, so it can be dodged.
type Arrow struct {
	do.Object
	Pos    Pos       `do:"required,broadcast,latest,position,timed"`
	Aim    float64   `do:"required,broadcast"`
	Origin do.Origin `do:"required,broadcast"`
}

const (
	bodyRadius = 0.4
	rifleRange = 30
	arrowSpeed = 20
	knockback  = 2
)

// fire hits the first fighter who was in the line of fire on the player's screen.
func (f *FighterAI) fire(in Stick) error {
	from := f.spot(in.Seen)
	victim, to := f.trace(f.ID(), from, in.Aim, rifleRange, in.Seen)
	if victim != nil {
		victim.Wounds++
	}
	return f.Shot.Send(Shot{From: from, To: to, Hit: victim != nil})
}

// loose makes an arrow. By its Origin, the player's client knows it for the one that it draws already.
func (f *FighterAI) loose(in Stick) error {
	from := f.spot(in.Seen)
	return f.repo.Create(&Arrow{Pos: Pos{X: from.X, Y: from.Y}, Aim: in.Aim, Origin: f.Stick.Origin()}, ground)
}

// fly moves an arrow until it meets a fighter or the wall.
func (g *game) fly(_ context.Context, a *Arrow, dt time.Duration) error {
	now := g.repo.Now()
	dt = min(dt, now.Sub(a.Pos.At)) // it was made between two ticks

	victim, to := g.trace(a.Origin.By, Spot{a.Pos.X, a.Pos.Y}, a.Aim, arrowSpeed*dt.Seconds(), now)
	a.Pos = Pos{X: to.X, Y: to.Y}
	if victim != nil {
		victim.Wounds++
		victim.Body = victim.Body.moved(Spot{}.toward(a.Aim, knockback))
	}

	if victim != nil || max(math.Abs(to.X), math.Abs(to.Y)) > wall {
		return a.Delete()
	}
	return nil
}

// trace follows a line through the arena as it was at a time. It returns the first fighter on it other than the
// shooter, or nil, and where the line ends.
func (g *game) trace(shooter do.ID, from Spot, aim, length float64, seen time.Time) (first *Fighter, end Spot) {
	sin, cos := math.Sincos(aim)
	search := func(at do.Location, x, y float64) {
		for _, other := range ai.NearAt[Fighter](g.repo, at, x, y, length+bodyRadius, seen) {
			ahead := (other.X-x)*cos + (other.Y-y)*sin
			aside := (other.Y-y)*cos - (other.X-x)*sin
			inLine := ahead >= 0 && ahead <= length+bodyRadius && math.Abs(aside) <= bodyRadius
			if inLine && other.Object.ID() != shooter {
				first = other.Object
				length = ahead - bodyRadius
			}
		}
	}

	ferry := g.ferryAt(seen)
	search(ground, from.X, from.Y)
	search(deck, from.X-ferry.X, from.Y-ferry.Y)
	return first, from.toward(aim, max(0, length))
}
