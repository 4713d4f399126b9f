package main

import "github.com/otpd/otpd/do"

// Golem is a monster to practice on. It stands where arrows have knocked it.
type Golem struct {
	do.Object
	Pos    Pos   `do:"required,broadcast,latest,position,timed"`
	Wounds int32 `do:"required,broadcast"`
}

var (
	golemID    = do.WellKnown(1002)
	golemStart = Pos{X: -9, Y: -6}
)

func (g *Golem) wound(push Spot) {
	g.Wounds++
	g.Pos.X = max(-wall, min(g.Pos.X+push.X, wall))
	g.Pos.Y = max(-wall, min(g.Pos.Y+push.Y, wall))
}
