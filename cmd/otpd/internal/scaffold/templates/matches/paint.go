package main

import (
	"bytes"
	"math/rand/v2"
	"time"
)

// This file is the game that is played in a match: each team paints as many tiles as it can.
// To make your own, replace it, and with it the fields Rollers, Floor and Steer of Match.

const side = 15 // tiles along each edge of the floor

// Heading is one of the four directions.
type Heading uint8

const (
	right Heading = iota
	down
	left
	up
)

// Tile is a position on the floor.
type Tile struct{ X, Y int8 }

// Roller keeps going until it meets a wall, and paints the tile that it is on.
type Roller struct {
	At      Tile
	Heading Heading
}

func (t Tile) next(h Heading) Tile {
	return [...]Tile{right: {t.X + 1, t.Y}, down: {t.X, t.Y + 1}, left: {t.X - 1, t.Y}, up: {t.X, t.Y - 1}}[h]
}

func (t Tile) onFloor() bool { return t.X >= 0 && t.X < side && t.Y >= 0 && t.Y < side }

func (t Tile) index() int { return int(t.Y)*side + int(t.X) }

func colorOf(team uint8) byte { return team + 1 }

// setUpFloor puts the teams at opposite walls.
func (m *Match) setUpFloor() {
	m.Floor = make([]byte, side*side)

	for i, seat := range m.Seats {
		row := int8(1 + (i%teamSize)*side/teamSize)
		roller := Roller{Tile{0, row}, right}
		if seat.Team == 1 {
			roller = Roller{Tile{side - 1, side - 1 - row}, left}
		}

		m.Rollers = append(m.Rollers, roller)
		m.Floor[roller.At.index()] = colorOf(seat.Team)
	}
}

// roll moves each roller by one tile, in a random order so that no team always has the last word.
func (m *Match) roll(now time.Time) {
	dice := rand.New(rand.NewPCG(uint64(now.UnixNano()), 0)) // by the game's clock, so a test can be replayed

	for _, i := range dice.Perm(len(m.Rollers)) {
		roller, color := &m.Rollers[i], colorOf(m.Seats[i].Team)
		if m.Seats[i].isBot() && dice.IntN(3) == 0 { // a bot is slow to react, so that people can win
			roller.Heading = m.botHeading(*roller, color, dice)
		}

		if next := roller.At.next(roller.Heading); next.onFloor() {
			roller.At = next
			m.Floor[next.index()] = color
			m.fillEnclosed(color)
		}
	}
}

// fillEnclosed paints the tiles from which no way leads to a wall without crossing the color.
func (m *Match) fillEnclosed(color byte) {
	var open [side * side]bool
	var flood func(t Tile)
	flood = func(t Tile) {
		if !t.onFloor() || open[t.index()] || m.Floor[t.index()] == color {
			return
		}
		open[t.index()] = true
		for h := range up + 1 {
			flood(t.next(h))
		}
	}

	for i := range int8(side) {
		for _, atWall := range []Tile{{i, 0}, {i, side - 1}, {0, i}, {side - 1, i}} {
			flood(atWall)
		}
	}

	for i := range m.Floor {
		if !open[i] {
			m.Floor[i] = color
		}
	}
}

// botHeading looks a few tiles ahead for something to paint. It likes to go straight, and is a little careless.
func (m *Match) botHeading(r Roller, color byte, dice *rand.Rand) Heading {
	best, bestWorth := r.Heading, 0.0

	for h := range up + 1 {
		if !r.At.next(h).onFloor() {
			continue
		}

		worth := 1.5 * dice.Float64()
		if h == r.Heading {
			worth++
		}
		for t, n := r.At.next(h), 1.0; t.onFloor() && n <= 4; t, n = t.next(h), n+1 {
			if m.Floor[t.index()] != color {
				worth += 1 / n
			}
		}

		if worth > bestWorth {
			best, bestWorth = h, worth
		}
	}
	return best
}

// score returns the number of tiles in a team's color.
func (m *Match) score(team uint8) int { return bytes.Count(m.Floor, []byte{colorOf(team)}) }
