package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Thing is whatever stands on a map.
type Thing struct {
	do.Object `do:"persistent,subclasses"`
	Kind      string    `do:"required,db,ledger,broadcast"`
	Pos       Spot      `do:"required,db,latest,save=10s,broadcast,position"`
	Since     time.Time `do:"required,db,broadcast"`      // a crop needs nothing else to grow while its cell sleeps
	Stock     Goods     `do:"required,db,ledger,watched"` // in a chest: only those who stand at it see that
	Hits      int32     `do:"required,broadcast"`
}

// Boat carries chests, which are its children. They are loaded and deleted with it.
type Boat struct {
	Thing
	Deck []do.Zone `do:"required,db,broadcast,auto"` // whoever sees the boat sees this zone
}

type Goods = map[string]int32 // wood, stone, seeds and gems

// madeOf is what a thing costs, and what it yields.
var madeOf = map[string]Goods{
	"tree":    {"wood": 4},
	"rock":    {"stone": 2},
	"crystal": {"gems": 1},
	"wall":    {"wood": 1},
	"chest":   {"wood": 4},
	"crop":    {"seeds": 1},
	"boat":    {"wood": 10},
	"lamp":    {"stone": 2, "gems": 1},
}

const (
	reach     = 3.5 // of a player's arm, in metres
	ripeAfter = time.Minute
	deck      = 1 // the zone of a boat that holds its cargo
)

var errFar = errors.New("that is out of reach")

// create puts a new thing on the map. Its class is persistent, so this also stores it.
func (g *game) create(kind string, at Spot) error {
	if kind == "boat" {
		boat := &Boat{Thing: Thing{Kind: kind, Pos: at}, Deck: []do.Zone{deck}}
		return g.repo.Create(boat, cellAt(g.land, at))
	}
	return g.repo.Create(&Thing{Kind: kind, Pos: at, Since: g.repo.Now()}, cellAt(g.land, at))
}

// add puts goods into a bag, or takes them out if times is -1. It fails if the bag has too little, and the handler
// that returns this error is undone as a whole.
func add(to, goods Goods, times int32) error {
	for item, n := range goods {
		to[item] += n * times
		if to[item] < 0 {
			return errors.New("you need more " + item)
		}
	}
	return nil
}

// nearest returns the nearest thing within reach that fits, or nil.
func (p *PlayerAI) nearest(fits func(*Thing) bool) *Thing {
	near := ai.Near[Thing](p.repo, &p.Object, reach)
	if i := slices.IndexFunc(near, fits); i >= 0 {
		return near[i]
	}
	return nil
}

// room checks that a tile is free, and is water for a boat or land for anything else.
func (p *PlayerAI) room(kind string, at Spot) error {
	if at.to(p.spot()) > reach-1 {
		return errFar
	}

	floats := kind == "boat"
	taken := p.nearest(func(t *Thing) bool { return t.Pos.tile() == at }) != nil
	if taken || at.wet() != floats {
		return errors.New("there is no room for a " + kind)
	}
	return nil
}

// OnBuild pays for a thing from the bag, and creates it.
func (p *PlayerAI) OnBuild(plan Plan) (none, error) {
	at := plan.At.tile()
	if err := p.room(plan.Kind, at); err != nil {
		return none{}, err
	}
	if err := add(p.Bag, madeOf[plan.Kind], -1); err != nil {
		return none{}, err
	}
	return none{}, p.create(plan.Kind, at)
}

// OnHit strikes a thing or a wolf. A crop is harvested at once, and any other thing falls apart at the third blow.
func (p *PlayerAI) OnHit(id do.ID) (none, error) {
	thing := p.nearest(func(t *Thing) bool { return t.ID() == id && t.Kind != "ladder" })
	if thing == nil {
		return none{}, p.strike(id)
	}

	thing.Hits++
	if thing.Hits < 3 && thing.Kind != "crop" {
		return none{}, nil
	}
	if thing.Kind == "crop" && p.repo.Now().Sub(thing.Since) >= ripeAfter {
		p.Bag["seeds"] += 2
		p.HP = maxHP
	}

	// The player gets what the thing and its cargo are made of, and what they contain.
	for _, part := range append(ai.In[Thing](p.repo, id), thing) {
		if err := add(p.Bag, madeOf[part.Kind], 1); err != nil {
			return none{}, err
		}
		if err := add(p.Bag, part.Stock, 1); err != nil {
			return none{}, err
		}
	}
	return none{}, thing.Delete()
}

// OnUse climbs a ladder, loads or unloads a boat, or fills or empties a chest.
func (p *PlayerAI) OnUse(id do.ID) (none, error) {
	thing := p.nearest(func(t *Thing) bool { return t.ID() == id })
	if thing == nil {
		return none{}, errFar
	}

	switch thing.Kind {
	case "ladder":
		return none{}, p.climb()
	case "boat":
		return none{}, p.load(thing)
	case "chest":
		return none{}, p.open(thing)
	}
	return none{}, nil
}

// climb moves the player to the same spot of the other map, whose role then runs it.
func (p *PlayerAI) climb() error {
	other := cave
	if p.land == cave {
		other = surface
	}
	return p.Move(cellAt(other, p.spot()))
}

// peek shows a player what is in the chests within reach. All others look empty to its client.
func peek(_ context.Context, p *PlayerAI, _ time.Duration) error {
	p.Chests = p.Chests[:0]
	for _, thing := range ai.Near[Thing](p.repo, &p.Object, reach) {
		if thing.Kind == "chest" {
			p.Chests = append(p.Chests, thing.ID())
		}
	}
	return nil
}

// open puts the player's goods into an empty chest, or takes all that a chest holds.
func (p *PlayerAI) open(chest *Thing) error {
	if len(chest.Stock) == 0 {
		chest.Stock = p.Bag
		p.Bag = Goods{}
		return nil
	}

	if err := add(p.Bag, chest.Stock, 1); err != nil {
		return err
	}
	chest.Stock = Goods{}
	return nil
}

// load puts the cargo of a boat ashore, where the player stands. An empty boat takes the nearest chest.
func (p *PlayerAI) load(boat *Thing) error {
	if cargo := ai.In[Thing](p.repo, boat.ID()); len(cargo) > 0 {
		return p.putAshore(cargo[0])
	}

	chest := p.nearest(func(t *Thing) bool { return t.Kind == "chest" })
	if chest == nil {
		return errors.New("there is no chest nearby")
	}
	return chest.Move(do.Location{Parent: boat.ID(), Zone: deck})
}

func (p *PlayerAI) putAshore(chest *Thing) error {
	at := p.spot().tile()
	if err := p.room("chest", at); err != nil {
		return err
	}
	chest.Pos = at
	return chest.Move(cellAt(p.land, at))
}
