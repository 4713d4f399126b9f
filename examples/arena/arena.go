package main

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
)

// Arena is a square of one cell, so everybody sees all of it.
type Arena struct {
	do.Object
	Cells do.Grid `do:"required,broadcast,grid"`
}

// wall is how far the arena reaches from its middle, in metres.
const wall = 15

var (
	cells  = do.Grid{Start: 1, Cols: 1, Rows: 1, Cell: 4 * wall}
	ground = do.Location{Parent: do.WellKnown(1000), Zone: cells.Start}
	deck   = do.Location{Parent: do.WellKnown(1001), Zone: 1}
)

// Pos is the position of something that a tick moves.
type Pos struct {
	X, Y float64   `do:"as=int32,scale=1000"`
	At   time.Time // set by otpd
}

// Spot is a point in the arena.
type Spot struct {
	X, Y float64 `do:"as=int16,scale=100"`
}

// toward returns the point that is some way off in a direction.
func (s Spot) toward(angle, distance float64) Spot {
	return Spot{s.X + math.Cos(angle)*distance, s.Y + math.Sin(angle)*distance}
}
