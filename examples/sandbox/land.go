package main

import (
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

const cellSize = 20 // metres, and tiles

var (
	surface = do.WellKnown(1)
	cave    = do.WellKnown(2)

	// The edge is 600 km away: more than a day's walk.
	cells = do.Grid{Cols: 60_001, Rows: 60_001, Cell: cellSize, Radius: 1, Hysteresis: 1}

	// What a cell is generated with. Repetition makes a kind more likely.
	wild = map[do.ID][]string{
		surface: {"tree", "tree", "tree", "tree", "tree", "rock", "crop"},
		cave:    {"rock", "rock", "rock", "rock", "crystal"},
	}
)

// Spot is a place on a map, in metres. Things stand at whole numbers.
type Spot struct {
	X, Y float64 `do:"as=int32,scale=100"`
}

// tile returns the nearest spot at which a thing can stand.
func (s Spot) tile() Spot { return Spot{math.Floor(s.X + 0.5), math.Floor(s.Y + 0.5)} }

// to returns the distance to another spot.
func (s Spot) to(o Spot) float64 { return math.Hypot(s.X-o.X, s.Y-o.Y) }

// wet says where the lakes are. page/rules.js has the same function, so they are neither stored nor sent.
func (s Spot) wet() bool {
	s = s.tile()
	return math.Sin(s.X/11-0.8+2*math.Sin(s.Y/17))+math.Sin(s.Y/13+2*math.Sin(s.X/29)) > 0.7
}

// cellAt returns the cell of a spot. An arm reaches over the edge of the map, where the nearest cell counts.
func cellAt(land do.ID, s Spot) do.Location {
	zone, ok := cells.ZoneAt(s.X, s.Y)
	if !ok {
		x, y := cells.Centre(cells.Start) // the corner where both are smallest
		zone, _ = cells.ZoneAt(min(max(s.X, x), -x), min(max(s.Y, y), -y))
	}
	return do.Location{Parent: land, Zone: zone}
}

// OnZoneGenerate runs once in the life of a cell, and fills it with trees, rocks and crops.
func (l *LandAI) OnZoneGenerate(zone do.Zone) error {
	x, y := cells.Centre(zone)

	// Every third cell has a ladder, at the same spot of both maps.
	ladder := Spot{x - 4, y - 3}
	if int(x+y)%(3*cellSize) == 0 && !ladder.wet() {
		if err := l.create("ladder", ladder); err != nil {
			return err
		}
	}

	count := 30
	if l.land == cave {
		count = 45
	}
	kinds := wild[l.land]
	random := rand.New(rand.NewPCG(uint64(zone), l.land.Number()))
	for _, tile := range random.Perm(cellSize * cellSize)[:count] {
		spot := Spot{x + float64(tile%cellSize-cellSize/2), y + float64(tile/cellSize-cellSize/2)}
		if spot.wet() || spot.to(ladder) <= 2 || spot.to(Spot{}) <= 2 { // players arrive at ladders, and at 0, 0
			continue
		}
		if err := l.create(kinds[random.IntN(len(kinds))], spot); err != nil {
			return err
		}
	}
	return nil
}

// OnZoneWake runs each time that somebody comes near. The wolf has no row, so it goes when its cell sleeps.
func (l *LandAI) OnZoneWake(zone do.Zone) error {
	x, y := cells.Centre(zone)
	if den := (Spot{x, y}); !den.wet() && den.to(Spot{}) > 25 {
		return l.repo.Create(&Wolf{Pos: den}, cellAt(l.land, den))
	}
	return nil
}
