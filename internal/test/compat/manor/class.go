package main

import (
	"errors"

	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

func estateID() do.ID { return do.WellKnown(3000) }
func marketID() do.ID { return do.WellKnown(3001) }

// Estate is the map.
type Estate struct {
	do.Object `do:"paged=1s"`
}

// Tree is generated with each zone.
type Tree struct {
	do.Object `do:"persistent"`
	Wood      int32 `do:"required,db,ledger,broadcast"`
}

// House belongs to a player, and stays on the map.
type House struct {
	do.Object `do:"persistent,onmap"`
	Account   do.ID `do:"required,db,index"`
}

// Purse is a row that is never activated.
type Purse struct {
	do.Object
	Account do.ID            `do:"required,db,index"`
	Gold    int32            `do:"required,db,ledger"`
	Bag     map[string]int32 `do:"required,db,ledger"`
}

// Market has all that players can do.
type Market struct {
	do.Object
	Walk   do.Call[uint32, int32]      `do:"clsend"`
	Settle do.Call[uint32, struct{}]   `do:"clsend"`
	Order  do.Call[string, int32]      `do:"clsend,max=20"`
	Shout  do.Call[string, struct{}]   `do:"clsend,chat,max=20"`
	Open   do.Call[struct{}, struct{}] `do:"clsend"`
}

// register registers the classes that the game and its players share.
func register(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), auth.RegisterLogins(r), jobs.Register(r),
		r.Class(Estate{}), r.Class(Tree{}), r.Class(House{}), r.Class(Purse{}),
		r.UberDOG(marketID(), Market{}, false),
	)
}
