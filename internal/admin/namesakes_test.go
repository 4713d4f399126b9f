package admin

import (
	"errors"
	"testing"

	"github.com/otpd/otpd/do"
)

func TestANameOfTwoPlayers(t *testing.T) { play(t, "namesakes") }
func TestRenamingAnAccount(t *testing.T) { play(t, "rename") }
func TestSettingAPosition(t *testing.T)  { play(t, "positions") }

// registerMeadow has classes whose rows keep a position and a location.
func registerMeadow(r *do.Registry) error {
	type Rover struct {
		do.Object `do:"persistent"`
		Account   do.ID `do:"required,db,index"`
		At        Spot  `do:"required,db,broadcast,position"`
	}
	type Cart struct {
		do.Object `do:"persistent"`
		At        Spot `do:"required,db,broadcast,position"`
	}
	return errors.Join(r.Class(Land{}), r.Class(Rover{}), r.Class(Cart{}))
}

func init() { games["meadow"] = registerMeadow }
