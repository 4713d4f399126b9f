package main

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Thing is whatever stands on a map.
type Thing struct {
	do.Object `do:"persistent,subclasses"`
	Kind      string    `do:"required,db,broadcast"`
	Pos       Spot      `do:"required,db,latest,save=10s,broadcast,position"`
	Since     time.Time `do:"required,db,broadcast"` // a crop needs nothing else to grow while its cell sleeps
	Stock     Goods     `do:"required,db,broadcast"` // in a chest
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
	"tree": {"wood": 4}, "rock": {"stone": 2}, "crystal": {"gems": 1},
	"wall": {"wood": 1}, "chest": {"wood": 4}, "crop": {"seeds": 1}, "boat": {"wood": 10}, "lamp": {"stone": 2, "gems": 1},
}

const reach, ripeAfter, deck = 3.5, time.Minute, 1

var errFar = errors.New("that is out of reach")

func (g *game) create(kind string, at Spot) error {
	if kind == "boat" {
		return g.repo.Create(&Boat{Thing{Kind: kind, Pos: at}, []do.Zone{deck}}, cellAt(g.land, at))
	}
	return g.repo.Create(&Thing{Kind: kind, Pos: at, Since: g.repo.Now()}, cellAt(g.land, at))
}

// add fails if too little is left. The handler that returns the error is undone as a whole.
func add(to, goods Goods, times int32) error {
	for item, n := range goods {
		if to[item] += n * times; to[item] < 0 {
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
	if at.wet() != (kind == "boat") || p.nearest(func(t *Thing) bool { return t.Pos.tile() == at }) != nil {
		return errors.New("there is no room for a " + kind)
	}
	return nil
}

func (p *PlayerAI) OnBuild(plan Plan) (none, error) {
	if err := cmp.Or(p.room(plan.Kind, plan.At.tile()), add(p.Bag, madeOf[plan.Kind], -1)); err != nil {
		return none{}, err
	}
	return none{}, p.create(plan.Kind, plan.At.tile())
}

// OnHit takes a thing apart at the third blow.
func (p *PlayerAI) OnHit(id do.ID) (_ none, err error) {
	thing := p.nearest(func(t *Thing) bool { return t.ID() == id && t.Kind != "ladder" })
	if thing == nil {
		return none{}, p.strike(id)
	}
	if thing.Hits++; thing.Hits < 3 && thing.Kind != "crop" {
		return none{}, nil
	}
	if thing.Kind == "crop" && p.repo.Now().Sub(thing.Since) >= ripeAfter {
		p.Bag["seeds"], p.HP = p.Bag["seeds"]+2, maxHP
	}
	for _, part := range append(ai.In[Thing](p.repo, id), thing) {
		err = errors.Join(err, add(p.Bag, madeOf[part.Kind], 1), add(p.Bag, part.Stock, 1))
	}
	return none{}, errors.Join(err, thing.Delete())
}

// OnUse climbs a ladder, loads or unloads a boat, or fills or empties a chest.
func (p *PlayerAI) OnUse(id do.ID) (_ none, err error) {
	switch thing := p.nearest(func(t *Thing) bool { return t.ID() == id }); {
	case thing == nil:
		err = errFar
	case thing.Kind == "ladder":
		err = p.Move(cellAt(map[do.ID]do.ID{surface: cave, cave: surface}[p.land], p.spot()))
	case thing.Kind == "boat":
		err = p.load(thing)
	case thing.Kind == "chest" && len(thing.Stock) == 0:
		thing.Stock, p.Bag = p.Bag, Goods{}
	case thing.Kind == "chest":
		err, thing.Stock = add(p.Bag, thing.Stock, 1), Goods{}
	}
	return none{}, err
}

// load puts the cargo of a boat ashore, where the player stands. An empty boat takes the nearest chest.
func (p *PlayerAI) load(boat *Thing) error {
	if cargo := ai.In[Thing](p.repo, boat.ID()); len(cargo) > 0 {
		cargo[0].Pos = p.spot().tile()
		return cmp.Or(p.room("chest", cargo[0].Pos), cargo[0].Move(cellAt(p.land, cargo[0].Pos)))
	}
	if chest := p.nearest(func(t *Thing) bool { return t.Kind == "chest" }); chest != nil {
		return chest.Move(do.Location{Parent: boat.ID(), Zone: deck})
	}
	return errors.New("there is no chest nearby")
}
