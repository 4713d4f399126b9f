// Package rush has the classes of bench/lobby, and players who all log in to it at once. Unlike those of bench/load
// they use the Go client, because how it repeats a login, and what it sends while idle, are part of what is measured.
package rush

import (
	"errors"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// Visitor is the stored avatar of a guest.
type Visitor struct {
	do.Object
	Account do.ID                  `do:"required,db,unique"`
	Name    string                 `do:"required,db,broadcast,max=100"`
	Pos     struct{ X, Y float32 } `do:"required,db,broadcast,position"`
	Echo    do.Call[int64, int64]  `do:"ownsend"`
}

// Classes registers what the game and its players share.
func Classes(r *do.Registry) error {
	return errors.Join(auth.Register(r), r.Class(world.Land{}), r.Class(Visitor{}))
}
