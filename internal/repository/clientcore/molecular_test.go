package clientcore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// rule 60: a molecular update leaves under its own number, once: its parts count as saved, and follow in no other set.
func TestRule60MolecularIsSentOnce(t *testing.T) {
	x := newPetTest(t, nil)
	p := x.enterPet(1, "Name", "Rex", "X", 1, "Y", 2)
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1},
		Fields: coretest.Values(t, x.class, "Name", "Rex", "X", 1, "Y", 2),
	})
	result := x.do(func(context.Context) error {
		p.X, p.Y = 7, 8
		return errors.Join(p.XY.Send(), p.Save())
	})
	require.NoError(t, *result)
	sent := x.sent()
	require.Len(t, sent, 1)
	set := sent[0].(*wire.ClientSet)
	_, ok := set.Fields.Get(x.number("XY"))
	require.True(t, ok)
	x.feed(&wire.ClientRefused{Context: set.Context, Alias: 1, Code: wire.CodeRate})
	require.Equal(t, []int16{1, 2}, []int16{p.X, p.Y}, "refused, it is as before")

	// Of a handler that fails nothing is sent, and nothing stays.
	result = x.do(func(context.Context) error {
		p.X, p.Y = 7, 8
		return errors.Join(p.XY.Send(), errors.New("no"))
	})
	require.Error(t, *result)
	require.Empty(t, x.sent())
	require.Equal(t, []int16{1, 2}, []int16{p.X, p.Y})
	require.NoError(t, p.Save())
	require.Empty(t, x.sent())
}

// rules 60, 168: a molecular of latest fields comes with a set, and once more with its serial. It is heard once, and a part of
// which a datagram brought a newer value before keeps that.
func TestRule60LatestMolecular(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, false, "Name", "Flippy", "Pos", coretest.Vec3{}, "Look", 0)
	x.Heard()
	number := func(name string) fields.Number { return x.class.FieldByName(name).Number }
	turn := func(pos coretest.Vec3, look int) []byte {
		return append(append(fields.AppendArrayHeader(nil, 2), coretest.Encode(t, pos)...), coretest.Encode(t, look)...)
	}
	x.feed(
		&wire.ClientUpdate{Alias: 1, Field: number("Turn"), Value: turn(coretest.Vec3{X: 1}, 10)},
		&wire.ClientLatest{Alias: 1, Serial: 5, Field: number("Turn"), Value: turn(coretest.Vec3{X: 1}, 10)},
	)
	require.Equal(t, []string{"turn 1 10"}, x.Heard())

	x.feed(
		&wire.ClientLatest{Alias: 1, Serial: 7, Field: number("Pos"), Value: coretest.Encode(t, coretest.Vec3{X: 3})},
		&wire.ClientUpdate{Alias: 1, Field: number("Turn"), Value: turn(coretest.Vec3{X: 2}, 20)},
		&wire.ClientLatest{Alias: 1, Serial: 6, Field: number("Turn"), Value: turn(coretest.Vec3{X: 2}, 20)},
	)
	require.Equal(t, []string{"turn 3 20"}, x.Heard())
	require.Equal(t, coretest.Vec3{X: 3}, a.Pos)
	x.feed(&wire.ClientLatest{Alias: 1, Serial: 6, Field: number("Look"), Value: coretest.Encode(t, 9)})
	require.EqualValues(t, 20, a.Look, "the molecular was as new")
	x.feed(&wire.ClientLatest{Alias: 1, Serial: 4, Field: number("Turn"), Value: turn(coretest.Vec3{X: 0}, 0)})
	require.Empty(t, x.Heard())
}
