package admin

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// Land has zones that are always awake.
type Land struct {
	do.Object
	Name   string    `do:"required,broadcast"`
	Ground do.Grid   `do:"required,broadcast,grid"`
	Doors  []do.Edge `do:"required,broadcast,edges"`
	Inside []do.Zone `do:"required,broadcast,auto"`
}

// Forest has zones that sleep.
type Forest struct {
	do.Object `do:"paged=1s"`
	Name      string `do:"required,broadcast"`
}

// Tree is loaded with its zone. Its name has no index.
type Tree struct {
	do.Object `do:"persistent"`
	Name      string `do:"required,db,broadcast"`
	Height    int32  `do:"required,db,broadcast,default=1"`
}

// Spot is a position.
type Spot struct{ X, Y float32 }

// Pebble is only in memory.
type Pebble struct {
	do.Object
	Name string `do:"required,broadcast"`
	At   Spot   `do:"required,broadcast,position"`
	Hint string `do:"ram,clrecv"`
}

// Gift is the argument of Hero.Give.
type Gift struct {
	To   do.ID
	Gold int64
}

// Hero has a field of each sort.
type Hero struct {
	do.Object
	Name    string                `do:"required,db,broadcast,index,max=12"`
	Level   int32                 `do:"required,db,broadcast,index"`
	Gold    int64                 `do:"required,db,ownrecv,min=0,default=5"`
	Title   string                `do:"ram,db,broadcast"`
	Mood    string                `do:"ram,broadcast,ownsend"`
	Pos     Spot                  `do:"ram,broadcast,latest,position"`
	Diary   string                `do:"db,rowonly"`
	Pin     string                `do:"required,db,secret,max=4"`
	Account do.ID                 `do:"db,rowonly,index"`
	Card    do.Molecular          `do:"of=Name|Level"`
	Wave    do.Event[string]      `do:"broadcast"`
	Give    do.Call[Gift, int64]  `do:"ownsend,timeout=2s"`
	Unlock  do.Call[string, bool] `do:"secret,timeout=1m"`
}

// Knight inherits from Hero.
type Knight struct{ Hero }

type heroAI struct {
	Hero
	repo **ai.Repository
}

// OnGive returns the gold that is left.
func (h *heroAI) OnGive(_ context.Context, g Gift) (int64, error) {
	other := ai.Find[Knight](*h.repo, g.To)
	if other == nil {
		return 0, errors.New("only knights take gifts")
	}
	h.Gold, other.Gold = h.Gold-g.Gold, other.Gold+g.Gold
	return h.Gold, nil
}

// OnUnlock quotes secrets in its error, as a careless game might.
func (h *heroAI) OnUnlock(_ context.Context, pin string) (bool, error) {
	if pin != h.Pin {
		return false, errors.New(pin + " is not " + h.Pin)
	}
	return true, nil
}

// games register the classes with which a scenario can start.
var games = map[string]func(r *do.Registry) error{
	"town": func(r *do.Registry) error {
		return errors.Join(r.Class(Land{}), r.Class(Forest{}), r.Class(Tree{}), r.Class(Pebble{}), r.Class(Hero{}), r.Class(Knight{}), auth.Register(r))
	},
	"mint":   registerMint,
	"market": registerMarket,
	"closed": registerClosedMarket,
	"chat": func(r *do.Registry) error {
		type Room struct {
			do.Object
			Say do.Event[string] `do:"clsend,broadcast,chat"`
		}
		return errors.Join(r.Class(Room{}), auth.Register(r))
	},
	// It has no accounts, and no UberDOG.
	"bare": func(r *do.Registry) error {
		type Oak struct {
			Tree
			Acorns uint8 `do:"ram,ownrecv,oneof=1|2"`
		}
		type Sign struct {
			do.Object
			Text string `do:"required,db,broadcast"`
		}
		return errors.Join(r.Class(Tree{}), r.Class(Oak{}), r.Class(Sign{}))
	},
	// Its accounts are those of another release of otpd.
	"older": func(r *do.Registry) error {
		type Account struct {
			do.Object
			Name    string    `do:"required,db,unique"`
			Created time.Time `do:"required,db"`
			Roles   []string  `do:"db"`
		}
		type Auth struct {
			do.Object
			SetPassword do.Call[string, bool] `do:"ai"`
		}
		return errors.Join(r.Class(Account{}), r.UberDOG(auth.ID(), Auth{}, true))
	},
}

// registerUpdate registers the next release of the town. It has a new class, an event for notices, and keeps the names of pebbles secret.
func registerUpdate(r *do.Registry) error {
	type Lantern struct{ do.Object }
	type Pebble struct {
		do.Object
		Name string `do:"required,broadcast,secret"`
		At   Spot   `do:"required,broadcast,position"`
		Hint string `do:"ram,clrecv"`
	}
	type Crier struct {
		do.Object
		Notice do.Event[string] `do:"broadcast,max=8"`
	}
	return errors.Join(r.Class(Lantern{}), r.Class(Pebble{}), r.UberDOG(do.WellKnown(4700), Crier{}, true))
}
