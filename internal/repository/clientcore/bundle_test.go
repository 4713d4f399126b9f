package clientcore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// rule 169: whatever else a handler saves and sends, the position that belongs to a move goes with it: agents judge one by the
// other.
func TestRule169PositionStaysWithItsMove(t *testing.T) {
	x := newPetTest(t, nil)
	other := x.enterPet(2, "Name", "Max")
	p := x.enterPet(1, "Name", "Rex")
	x.feed(&wire.ClientEnterOwner{Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1}})
	at := func(zone do.Zone) do.Location { return do.Location{Parent: coretest.Street, Zone: zone} }
	moves := func() (zones []do.Zone, with []int) {
		for _, f := range x.sent() {
			if m, ok := f.(*wire.ClientMove); ok {
				zones, with = append(zones, m.Location.Zone), append(with, m.Fields.Len())
			}
		}
		return zones, with
	}

	result := x.do(func(context.Context) error {
		p.Name = "Rexy"
		err := errors.Join(p.Save(), other.Bark.Send("wuff"))
		p.Pos = coretest.Ground{X: 11}
		return errors.Join(err, p.Move(at(21)))
	})
	require.NoError(t, *result)
	zones, with := moves()
	require.Equal(t, []do.Zone{21}, zones)
	require.Equal(t, []int{2}, with, "and what was saved before comes along")

	result = x.do(func(context.Context) error {
		err := p.Move(at(22))
		p.Pos = coretest.Ground{X: 31}
		return errors.Join(err, p.Move(at(23)))
	})
	require.NoError(t, *result)
	zones, with = moves()
	require.Equal(t, []do.Zone{22, 23}, zones)
	require.Equal(t, []int{1, 1}, with, "a move is judged by it")
}
