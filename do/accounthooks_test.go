package do_test

import (
	"context"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"
)

type (
	Tenant struct {
		Object
		Account ID `do:"required,db,index"`
	}
	Squatter struct {
		Object
		Account ID `do:"required,db"`
	}
	Passerby struct {
		Object
		Account ID `do:"required"`
	}
	TenantWithANameThatLeavesNoRoomForTheMarkOfItsHook struct {
		Object
		Account ID `do:"required,db,index"`
	}

	tenantAI     struct{ Tenant }
	misspeltAI   struct{ Tenant }
	namelessAI   struct{ Tenant }
	curiousAI    struct{ Tenant }
	tenantClient struct{ Tenant }
	squatterAI   struct{ Squatter }
	passerbyAI   struct{ Passerby }
	longAI       struct {
		TenantWithANameThatLeavesNoRoomForTheMarkOfItsHook
	}
)

func (*tenantAI) OnBeforeErase(context.Context) error { return nil }
func (*tenantAI) OnAccountRenamed(string)             {}
func (*misspeltAI) OnBeforeErased()                   {}
func (*namelessAI) OnAccountRenamed()                 {}
func (*curiousAI) OnBeforeErase(ID)                   {}
func (*tenantClient) OnBeforeErase()                  {}
func (*squatterAI) OnAccountRenamed(string)           {}
func (*passerbyAI) OnBeforeErase()                    {}
func (*longAI) OnAccountRenamed(string)               {}

func TestAHookOfAccountsThatWouldNeverRunIsRefused(t *testing.T) {
	for want, behaviour := range map[string]any{
		"has no field BeforeErased":                    func() *misspeltAI { return nil },
		"want func([context.Context,] string) [error]": func() *namelessAI { return nil },
		"want func([context.Context]) [error]":         func() *curiousAI { return nil },
		"only AIs get":                                 func() *tenantClient { return nil },
		"give Squatter the field Account":              func() *squatterAI { return nil },
		"Passerby has no db field":                     func() *passerbyAI { return nil },
		"has at most 46 bytes":                         func() *longAI { return nil },
	} {
		r := NewRegistry()
		require.ErrorContains(t, r.Behave(behaviour), want, want)
		require.Empty(t, r.Schema().Classes())
	}
}

func TestHooksOfAccountsAreMarkedInTheSchema(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(Tenant{}))
	plain := r.Schema()
	require.NoError(t, r.Behave(func() *tenantAI { return new(tenantAI) }))

	var names []string
	for _, class := range r.Schema().Classes() {
		names = append(names, class.Name())
	}
	require.Equal(t, []string{"Tenant", "DurableMessage", "Tenant_OnAccountRenamed", "Tenant_OnBeforeErase"}, names)
	require.Equal(t, plain.Class("Tenant").Fingerprint(), r.Schema().Class("Tenant").Fingerprint())
}

type Lodger struct {
	Object
	Account        ID `do:"required,db,index"`
	AccountRenamed Message[struct{}]
}

func (*Lodger) OnAccountRenamed(struct{}) {}

func TestAMemberWithTheNameOfAHookKeepsItsMethod(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(Lodger{}))
	require.Nil(t, r.Schema().Class("Lodger_OnAccountRenamed"))
}
