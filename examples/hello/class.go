// Command hello is the smallest game: a bell on a square that every player may ring.
//
//	go run ./cmd/otpd run --dev                                 # the server
//	go run ./examples/hello ai file:otpd-data/join.url          # the game
//	go run ./examples/hello ring "$(cat otpd-data/client.pin)"  # a player
package main

import (
	"errors"

	"github.com/otpd/otpd/do"
)

// Bell hangs on the square. Everybody who sees it may ring it and hears it ring.
type Bell struct {
	do.Object
	Rings int64            `do:"required,broadcast"`
	Ring  do.Event[string] `do:"broadcast,clsend,airecv,max=24"`
}

// Square is the root of this world.
type Square struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"` // clients may look into zone 1
}

// Gate lets players in. It is an UberDOG, so clients can call it before they are logged in.
type Gate struct {
	do.Object
	Enter do.Call[string, bool] `do:"clsend,max=24"`
}

// gateID is the ID of the Gate, and square is the location of the bell. Client and AI both use these well-known IDs.
func gateID() do.ID       { return do.WellKnown(1) }
func square() do.Location { return do.Location{Parent: do.WellKnown(2), Zone: 1} }

func classes() (*do.Registry, error) {
	r := do.NewRegistry()
	return r, errors.Join(r.Class(Square{}), r.Class(Bell{}), r.UberDOG(gateID(), Gate{}, true))
}
