package main

import (
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const stride = 0.125 // tiles for each input, as in page/rules.js

// Stick is what the player presses. Clients send inputs, never positions, so they cannot teleport or speed.
type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

// Body is what inputs change. X and Y count tiles from the fountain, or from the top left corner of a room.
type Body struct {
	X, Y      float32 `do:"as=int16,scale=8"`
	Indoors   bool
	At        time.Time // this member and the next two are set by otpd
	Teleports uint8
	Input     uint32
}

func canStand(x, y float32, indoors bool) bool {
	if indoors {
		return x >= 0.5 && x <= 9.5 && y >= 0.5 && y <= 5.75
	}

	x = max(x, -x) // the square is symmetric
	inFountain := x < 2 && y > -1.25 && y < 1.25
	inGarden := x > 5 && x < 9.5 && y > -0.5 && y < 2
	return x <= 11 && y >= -3 && y <= 4.5 && !inFountain && !inGarden
}

// step applies one input. The page predicts the same step, and a test compares the two.
func step(b Body, in Stick) Body {
	if x := b.X + float32(in.X)*stride; canStand(x, b.Y, b.Indoors) {
		b.X = x
	}
	if y := b.Y + float32(in.Y)*stride; canStand(b.X, y, b.Indoors) {
		b.Y = y
	}
	return b
}

// OnStick runs for each input, 30 times a second.
func (a *AvatarAI) OnStick(in Stick) { a.Body = step(a.Body, in) }

// arrive prepares the avatar for the house of a host, or for a district if host is zero.
func (a *AvatarAI) arrive(at do.Location, host Person) {
	a.Host = host
	a.Body.Indoors = !host.ID.IsZero()
	a.Body.X, a.Body.Y = a.freeSpot(at)

	if a.Body.Indoors {
		a.setStatus("indoors")
	} else {
		a.setStatus("in town")
	}
}

// freeSpot searches a spiral around the entrance for a spot at which nobody stands.
func (a *AvatarAI) freeSpot(at do.Location) (x, y float32) {
	doorX, doorY := 0.0, 2.5
	if a.Body.Indoors {
		doorX, doorY = 5, 5
	}

	others := ai.In[Avatar](a.game.repo, at.Parent)
	for _, gap := range []float64{2.5, 1} { // a crowd stands closer together
		isThere := func(o *Avatar) bool {
			return o.ID() != a.ID() && math.Hypot(float64(o.Body.X-x), float64(o.Body.Y-y)) < gap
		}
		for n := 0.0; n < 600; n++ {
			x = float32(math.Round(2*doorX+math.Sqrt(n)*math.Cos(2.4*n))) / 2
			y = float32(math.Round(2*doorY+math.Sqrt(n)*math.Sin(2.4*n))) / 2
			if canStand(x, y, a.Body.Indoors) && !slices.ContainsFunc(others, isThere) {
				return x, y
			}
		}
	}
	return float32(doorX), float32(doorY)
}
