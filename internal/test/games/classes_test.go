package games

import (
	"context"
	"errors"

	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// All games have the same classes and the same small world: two maps of two cells, each run by a role of its own.
const (
	realms       = 2
	cellsOfRealm = 2
	cells        = realms * cellsOfRealm
	players      = 3
)

// Realm is a map.
type Realm struct {
	do.Object `do:"paged=1s"`
	Ground    do.Grid `do:"required,broadcast,grid"` // it has no size unless chests stroll
}

// Stone is in each cell, and never moves. Code that finds none has been shown an empty cell that is not empty.
type Stone struct {
	do.Object `do:"persistent"`
}

// Hero is a player's avatar. The game of its map runs it.
type Hero struct {
	do.Object `do:"persistent"`
	Account   do.ID                    `do:"required,db"`
	Stock     []string                 `do:"required,db,ledger,ownrecv"`
	Tank      []string                 `do:"required,db,latest,save=10s,broadcast"`
	Silo      []string                 `do:"required,db,save=10s,ledger"`
	Blind     string                   `do:"required,db"` // the stamp of a Look that found no stone
	Act       do.Call[int32, []string] `do:"ownsend"`     // runs the order with this number, and returns its stamps
	Gain      do.Message[Parcel]
	Visit     do.Message[Parcel] // its method takes a context, and runs a script
	Ring      do.Alarm
	Dial      string `do:"required,db"` // what Ring should be

	Badge string `do:"required,db,unique,max=4000"` // always one token
	Name  string `do:"required,db,unique,max=20"`

	Stick  do.Input[Stick] `do:"rate=100"`
	Body   Body            `do:"required,broadcast,predicted"`
	Facing uint32          `do:"required,ownrecv"`
	Paces  uint32          `do:"required,broadcast,latest"` // counts visits
}

// Chest lies in a cell, in another chest, or on a hero's back. It has the first fields of a Hero, and some more.
type Chest struct {
	do.Object `do:"persistent"`
	Stock     []string                 `do:"required,db,ledger,broadcast"`
	Tank      []string                 `do:"required,db,latest,save=10s,broadcast"`
	Silo      []string                 `do:"required,db,save=10s,ledger,broadcast"`
	Blind     string                   `do:"required,db"`
	Act       do.Call[int32, []string] `do:"ai"`
	Gain      do.Message[Parcel]
	Visit     do.Message[Parcel]
	Ring      do.Alarm
	Dial      string `do:"required,db"`
	Holds     bool   `do:"required,db,awake"`
	Pos       Spot   `do:"required,db,broadcast,position"`
	Paces     uint32 `do:"required,broadcast,latest"`
}

// Treasury has no place. It is in either process, or only a row. Since it has no latest field, otpdtest can deliver
// messages to its row while it is in memory.
type Treasury struct {
	do.Object
	Stock []string                 `do:"required,db,ledger"`
	Silo  []string                 `do:"required,db,save=10s,ledger"`
	Blind string                   `do:"required,db"`
	Act   do.Call[int32, []string] `do:"ai"`
	Gain  do.Message[Parcel]
	Visit do.Message[Parcel]
	Ring  do.Alarm
	Dial  string `do:"required,db"`
}

// Letter is a row without a place.
type Letter struct {
	do.Object
	Stock []string `do:"required,db,ledger"`
}

func realmID(realm int) do.ID { return do.WellKnown(uint64(70 + realm)) }

// cellAt numbers the cells of all maps.
func cellAt(n int) do.Location {
	return do.Location{Parent: realmID(n % cells / cellsOfRealm), Zone: do.Zone(n % cellsOfRealm)}
}

// holder is a Hero, a Chest or the Treasury.
type holder struct {
	*do.Object
	stock, tank, silo *[]string
	blind             *string
	act               *do.Call[int32, []string]
	gain, visit       *do.Message[Parcel]
	ring              *do.Alarm
	dial              *string
}

func (h *holder) is(class string) bool { return h.Class().Name() == class }

func (h *Hero) holder() *holder {
	if h == nil {
		return nil
	}

	return &holder{&h.Object, &h.Stock, &h.Tank, &h.Silo, &h.Blind, &h.Act, &h.Gain, &h.Visit, &h.Ring, &h.Dial}
}

func (c *Chest) holder() *holder {
	if c == nil {
		return nil
	}

	return &holder{&c.Object, &c.Stock, &c.Tank, &c.Silo, &c.Blind, &c.Act, &c.Gain, &c.Visit, &c.Ring, &c.Dial}
}

// holder gives the silo in place of the tank, too.
func (t *Treasury) holder() *holder {
	if t == nil {
		return nil
	}

	return &holder{&t.Object, &t.Stock, &t.Silo, &t.Silo, &t.Blind, &t.Act, &t.Gain, &t.Visit, &t.Ring, &t.Dial}
}

// behaviour is what holders do in an AI: they run the scripts of the game.
type behaviour struct {
	p     *process
	hooks map[Event]*order // of this stay in the process

	logout *order // of the OnBeforeLeave that ends this stay
}

// hook runs the script for an event. A repeated run is one of the same order, so it must not take effect twice.
func (b *behaviour) hook(ctx context.Context, event Event, s scope) error {
	if b.hooks == nil {
		b.hooks = map[Event]*order{}
	}

	if b.hooks[event] == nil || !aicore.Again(ctx) {
		b.hooks[event] = b.p.t.hookOrder(event)
	}

	s.keepsTimers = event != HeroDisable
	_, err := b.p.perform(ctx, b.hooks[event], s)

	return err
}

type heroAI struct {
	Hero
	b behaviour
}

func (h *heroAI) OnGenerate(ctx context.Context) error {
	return h.b.hook(ctx, HeroGenerate, scope{me: h.holder()})
}

func (h *heroAI) OnDisable(ctx context.Context) error {
	return h.b.hook(ctx, HeroDisable, scope{me: h.holder(), last: true})
}

func (h *heroAI) OnAct(ctx context.Context, n int32) ([]string, error) {
	return h.b.p.perform(ctx, h.b.p.t.orders[n], scope{me: h.holder()})
}

type chestAI struct {
	Chest
	b behaviour
}

func (c *chestAI) OnGenerate(ctx context.Context) error {
	if c.b.p.t.prying {
		c.pry()
	}

	return c.b.hook(ctx, ChestGenerate, scope{me: c.holder()})
}

func (c *chestAI) OnAct(ctx context.Context, n int32) ([]string, error) {
	return c.b.p.perform(ctx, c.b.p.t.orders[n], scope{me: c.holder()})
}

type realmAI struct {
	Realm
	p *process
}

// OnZoneGenerate fills a cell with its stone and some chests, every other of which contains one more. Most happens in
// the first cell, so that has enough to outlast the verbs that destroy them.
func (r *realmAI) OnZoneGenerate(zone do.Zone) error {
	at := do.Location{Parent: r.ID(), Zone: zone}
	if zone == quarry || zone == heap {
		return r.generateWorks(at)
	}

	if err := r.p.create(new(Stone), at); err != nil {
		return err
	}

	chests := 2
	if at == cellAt(0) {
		chests = 6
	}

	made := 0
	filledChest := func() (any, *Chest) {
		obj, c := r.p.newChest()
		c.Stock, c.Tank = r.p.t.ledger.vein(at, made)
		made++

		return obj, c
	}

	for i := range chests {
		obj, outer := filledChest()
		if err := r.p.create(obj, at); err != nil {
			return err
		}

		if i%2 == 1 {
			continue
		}

		inner, _ := filledChest()
		if err := r.p.create(inner, do.Location{Parent: outer.ID()}); err != nil {
			return err
		}
	}

	return nil
}

func (r *realmAI) OnZoneWake(ctx context.Context, zone do.Zone) error {
	return r.hook(ctx, ZoneWake, zone)
}

func (r *realmAI) OnZoneSleep(ctx context.Context, zone do.Zone) error {
	return r.hook(ctx, ZoneSleep, zone)
}

func (r *realmAI) hook(ctx context.Context, event Event, zone do.Zone) error {
	if zone == quarry || zone == heap { // no token gets there
		return nil
	}

	s := scope{cell: do.Location{Parent: r.ID(), Zone: zone}}
	_, err := r.p.perform(ctx, r.p.t.hookOrder(event), s)

	return err
}

// classes returns the registry of a process. With nil it is one without behaviours.
func classes(p *process) (*do.Registry, error) {
	r := do.NewRegistry()
	err := errors.Join(
		r.Class(Realm{}), r.Class(Stone{}), r.Class(Hero{}), r.Class(Chest{}), r.Class(Letter{}),
		r.Class(Treasury{}), jobs.Register(r),
	)

	if err != nil || p == nil {
		return r, err
	}

	b := behaviour{p: p}
	hero, chest := any(func() *heroAI { return &heroAI{b: b} }), any(func() *chestAI { return &chestAI{b: b} })

	if p.t.hasLeaveHooks {
		hero = func() *leavingHeroAI { return &leavingHeroAI{heroAI{b: b}} }
		chest = func() *leavingChestAI { return &leavingChestAI{chestAI{b: b}} }
	}

	return r, errors.Join(
		r.Behave(func() *realmAI { return &realmAI{p: p} }),
		r.Behave(p.treasuryBehaviour()),
		r.Behave(hero),
		r.Behave(chest),
	)
}
