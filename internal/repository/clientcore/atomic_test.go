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

// What a client's task changes of what it owns is sent when it returns nil, and put back when it fails or is refused.
func TestClientsChangesAreSentWithoutSave(t *testing.T) {
	x := newPetTest(t, nil)
	p := x.enterPet(1, "Name", "Rex")
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1}, Fields: coretest.Values(t, x.class, "Name", "Rex"),
	})
	x.sent()
	require.NoError(t, *x.do(func(context.Context) error { p.Name = "Max"; return nil }))
	set := x.sent()[0].(*wire.ClientSet)
	require.Equal(t, coretest.Values(t, x.class, "Name", "Max"), set.Fields)
	x.feed(&wire.ClientRefused{Context: set.Context, Code: wire.CodeConstraint, Fields: coretest.Values(t, x.class, "Name", "Rex")})
	require.Equal(t, "Rex", p.Name)
	require.EqualError(t, *x.do(func(context.Context) error { p.Name = "Max"; return errors.New("no") }), "no")
	require.Equal(t, "Rex", p.Name)
	require.Empty(t, x.sent())
}
