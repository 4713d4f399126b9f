package clientcore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// DutyOV is a pet whose owner view answers, and no other type of the game does.
type DutyOV struct {
	Pet
	fetched []string
}

func (p *DutyOV) OnFetch(what string) (coretest.Answer, error) {
	p.fetched = append(p.fetched, what)
	return coretest.Answer{Text: "here"}, nil
}

// OnFood does what an owner view cannot.
func (p *DutyOV) OnFood(int16) { p.Name = "Fatty" }

// owning gives a client a pet with a DutyOV.
func owning(t *testing.T) (*petTest, *DutyOV) {
	x := newPetTest(t, func(c *Config) {
		c.Registry = do.NewRegistry()
		require.NoError(t, c.Registry.Class(Pet{}))
		require.NoError(t, c.Registry.Behave(func() *DutyOV { return &DutyOV{} }))
	})
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1},
		Fields: coretest.Values(t, x.class, "Name", "Rex", "Food", 3),
	})
	v, ok := x.c.FindOwner(coretest.PetID(1)).(*DutyOV)
	require.True(t, ok)
	return x, v
}

// rule 158: what is for the owner alone its view hears, calls too.
func TestRule158OwnerViewAnswers(t *testing.T) {
	x, v := owning(t)
	x.feed(&wire.ClientCalled{Call: 1, Alias: 1, Field: x.number("Fetch"), Timeout: 3000, Args: coretest.Encode(t, "stick")})
	require.Equal(t, []string{"stick"}, v.fetched)
	out := x.sent()
	require.Len(t, out, 1)
	require.Equal(t, wire.CodeOK, out[0].(*wire.ClientAnswer).Code)
}

// rule 158: an owner view is only read. A handler that sets a field of it is told, and the view shows again what there is.
func TestRule158OwnerViewIsNotSet(t *testing.T) {
	x, v := owning(t)
	x.feed(&wire.ClientUpdate{Alias: 1, Field: x.number("Food"), Value: coretest.Encode(t, 9)})
	require.Equal(t, "Rex", v.Name)
	require.EqualValues(t, 9, v.Food)
	require.Empty(t, x.sent())
	require.Len(t, x.Errs, 1)
	require.ErrorIs(t, x.Errs[0], ErrOwnerView)
}

// rule 53: what only an owner sees is not known any more when the object is not owned, though a write of it was in flight.
func TestRule53LostWithAWriteInFlight(t *testing.T) {
	x := newPetTest(t, nil)
	p := x.enterPet(1, "Name", "Rex")
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1},
		Fields: coretest.Values(t, x.class, "Name", "Rex", "Food", 3),
	})
	require.NoError(t, x.c.Allow(&p.Object, "Food"))
	p.Food = 5
	require.NoError(t, p.Save())
	set := x.sent()[0].(*wire.ClientSet)
	x.feed(&wire.ClientLeaveOwner{Alias: 1, Reason: wire.LeaveMoved})
	require.Zero(t, p.Food)
	x.feed(&wire.ClientDone{Context: set.Context, Version: do.Version{Inc: 1, N: 1, M: 1}})
	require.Zero(t, p.Food)
	require.True(t, x.c.Quiet())
}
