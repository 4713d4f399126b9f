package admin

import (
	"errors"
	"testing"

	"github.com/otpd/otpd/do"
)

func TestAdditions(t *testing.T)       { play(t, "additions") }
func TestDeletingObjects(t *testing.T) { play(t, "deletion") }

// Pouch has a field of each sort that an addition may meet.
type Pouch struct {
	do.Object
	Name   string           `do:"required,db,broadcast"`
	Gold   int64            `do:"required,db,ownrecv,min=0,max=1000,default=5,ledger"`
	Rank   uint8            `do:"required,db,index,broadcast,latest,save=1m"`
	Keys   uint8            `do:"ram,db"`
	Huge   uint64           `do:"ram,db"`
	Weight float32          `do:"ram,db"`
	Bag    map[string]int16 `do:"ram,db,maxlen=2"`
	Spots  map[string]Spot  `do:"ram,db"`
	Titles []string         `do:"ram,db,maxlen=2"`
	Debt   int32            `do:"db"`
	Floor  int32            `do:"ram,db,min=1,default=1"`
	Code   int32            `do:"db,secret"`
	Speed  int32            `do:"ram"`
}

// Sack inherits from Pouch.
type Sack struct{ Pouch }

func registerMint(r *do.Registry) error {
	return errors.Join(r.Class(Land{}), r.Class(Pouch{}), r.Class(Sack{}))
}
