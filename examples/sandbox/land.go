package main

import (
	"errors"
	"math"
	"math/rand/v2"

	"github.com/otpd/otpd/do"
)

// Land is a map. Only the cells near players are in memory.
type Land struct {
	do.Object `do:"private,paged=10s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

type LandAI struct {
	Land
	*game
}

var (
	surface, cave = do.WellKnown(1), do.WellKnown(2)
	// The edge is 600 km away: more than a day's walk.
	cells = do.Grid{Cols: 60_001, Rows: 60_001, Cell: 20, Radius: 1, Hysteresis: 1}
	// What a cell is generated with. Repetition makes a kind more likely.
	wild = map[do.ID][]string{surface: {"tree", "tree", "tree", "tree", "tree", "rock", "crop"}, cave: {"rock", "rock", "rock", "rock", "crystal"}}
)

// Spot is a place on a map, in metres. Things stand at whole numbers.
type Spot struct {
	X, Y float64 `do:"as=int32,scale=100"`
}

func (s Spot) tile() Spot { return Spot{math.Floor(s.X + 0.5), math.Floor(s.Y + 0.5)} }

func (s Spot) to(o Spot) float64 { return math.Hypot(s.X-o.X, s.Y-o.Y) }

// wet says where the lakes are. page/rules.js has the same function, so they are neither stored nor sent.
func (s Spot) wet() bool {
	s = s.tile()
	return math.Sin(s.X/11-0.8+2*math.Sin(s.Y/17))+math.Sin(s.Y/13+2*math.Sin(s.X/29)) > 0.7
}

func cellAt(land do.ID, s Spot) do.Location {
	zone, _ := cells.ZoneAt(s.X, s.Y)
	return do.Location{Parent: land, Zone: zone}
}

// OnZoneGenerate runs once in the life of a cell.
func (l *LandAI) OnZoneGenerate(zone do.Zone) (err error) {
	x, y := cells.Centre(zone)
	ladder, random := Spot{x - 4, y - 3}, rand.New(rand.NewPCG(uint64(zone), l.land.Number()))
	if int(x+y)%60 == 0 && !ladder.wet() { // at the same spots of both maps
		err = l.create("ladder", ladder)
	}
	for _, n := range random.Perm(20 * 20)[:15+15*l.land.Number()] {
		if s := (Spot{x + float64(n%20-10), y + float64(n/20-10)}); !s.wet() && s.to(ladder) > 2 && s.to(Spot{}) > 2 {
			err = errors.Join(err, l.create(wild[l.land][random.IntN(len(wild[l.land]))], s))
		}
	}
	return err
}

// OnZoneWake runs each time that somebody comes near. The wolf has no row, so it goes when its cell sleeps.
func (l *LandAI) OnZoneWake(zone do.Zone) error {
	x, y := cells.Centre(zone)
	if den := (Spot{x, y}); !den.wet() && den.to(Spot{}) > 25 {
		return l.repo.Create(&Wolf{Pos: den}, cellAt(l.land, den))
	}
	return nil
}
