// Package rules has the classes of command quarry, which its players share.
package rules

import (
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// Site is the town, or a pit. Sites are only in memory.
type Site struct {
	do.Object
	Dug  int64 `do:"required,broadcast"` // how much gold has come from here
	Next do.ID `do:"required"`           // where miners go from here
}

// Rock lies in a site.
type Rock struct{ do.Object }

// Miner is a player's avatar.
type Miner struct {
	do.Object
	Gold   int64                 `do:"required,db,ledger,broadcast"`
	Last   int64                 `do:"required"` // the newest turn that was played
	Played uint64                `do:"required"` // bit n: turn Last-n was played
	Play   do.Call[Turn, uint64] `do:"ownsend,rate=1000"`
}

// Turn is one request of a miner, who either travels or digs one gold. Turns are numbered from 1.
type Turn struct {
	Number int64
	Travel bool
}

// Register registers the classes.
func Register(r *do.Registry) error {
	return errors.Join(auth.Register(r), r.Class(Site{}), r.Class(Rock{}), r.Class(Miner{}))
}
