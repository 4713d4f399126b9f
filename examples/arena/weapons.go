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
	Pos    Pos           `do:"required,broadcast,latest,position,timed"`
	Aim    float64       `do:"required,broadcast"`
	Origin do.Origin     `do:"required,broadcast"`
	Rewind time.Duration `do:"required,broadcast"` // how far behind the archer's picture is
}

// target is a fighter or the golem.
type target interface {
	ID() do.ID
	wound(push Spot)
}

const (
	bodyRadius = 0.4
	rifleRange = 30
	arrowSpeed = 20
	knockback  = 2
)

// fire hits the first target that was in the line of fire on the player's screen.
func (f *FighterAI) fire(in Stick) error {
	from := f.spot(in.Seen)
	victim, to := f.trace(f.ID(), from, in.Aim, rifleRange, in.Seen)
	if victim != nil {
		victim.wound(Spot{})
	}
	return f.Shot.Send(Shot{From: from, To: to, Hit: victim != nil})
}

// loose makes an arrow. By its Origin, the player's client knows it for the one that it draws already.
func (f *FighterAI) loose(in Stick) error {
	from := f.spot(in.Seen)
	arrow := &Arrow{Pos: Pos{X: from.X, Y: from.Y}, Aim: in.Aim}
	arrow.Origin = f.Stick.Origin()
	arrow.Rewind = f.repo.Now().Sub(in.Seen)
	return f.repo.Create(arrow, ground)
}

// fly moves an arrow until it meets the wall, or a target as the archer sees it.
func (g *game) fly(_ context.Context, a *Arrow, dt time.Duration) error {
	now := g.repo.Now()
	dt = min(dt, now.Sub(a.Pos.At)) // it was made between two ticks

	seen := now.Add(-a.Rewind)
	victim, to := g.trace(a.Origin.By, Spot{a.Pos.X, a.Pos.Y}, a.Aim, arrowSpeed*dt.Seconds(), seen)
	a.Pos = Pos{X: to.X, Y: to.Y}
	if victim != nil {
		victim.wound(Spot{}.toward(a.Aim, knockback))
	}

	if victim != nil || max(math.Abs(to.X), math.Abs(to.Y)) > wall {
		return a.Delete()
	}
	return nil
}

// trace follows a line through the arena as it was at a time. It returns the first target on it other than the
// shooter, or nil, and where the line ends.
func (g *game) trace(shooter do.ID, from Spot, aim, length float64, seen time.Time) (first target, end Spot) {
	sin, cos := math.Sincos(aim)
	meet := func(other target, dx, dy float64) {
		ahead, aside := dx*cos+dy*sin, dy*cos-dx*sin
		inLine := ahead >= 0 && ahead <= length+bodyRadius && math.Abs(aside) <= bodyRadius
		if inLine && other.ID() != shooter {
			first = other
			length = ahead - bodyRadius
		}
	}
	search := func(at do.Location, x, y float64) {
		for _, then := range ai.NearAt[Fighter](g.repo, at, x, y, length+bodyRadius, seen) {
			meet(then.Object, then.X-x, then.Y-y)
		}
		for _, then := range ai.NearAt[Golem](g.repo, at, x, y, length+bodyRadius, seen) {
			meet(then.Object, then.X-x, then.Y-y)
		}
	}

	ferry := g.ferryAt(seen)
	search(ground, from.X, from.Y)
	search(deck, from.X-ferry.X, from.Y-ferry.Y)
	return first, from.toward(aim, max(0, length))
}
