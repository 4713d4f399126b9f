package do

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type payee struct {
	Object
	Gold int64 `do:"required,db"`
	Pay  Message[int64]
	Name string `do:"required"`
}

type (
	payeeView struct{ payee }
	payeeAI   struct{ payee }
)

func (*payeeView) OnPay(int64) {}
func (*payeeAI) OnPay(string)  {}

func TestMessageIsNoField(t *testing.T) {
	with, without := NewRegistry(), NewRegistry()
	require.NoError(t, with.Class(payee{}))
	{
		type payee struct {
			Object
			Gold int64  `do:"required,db"`
			Name string `do:"required"`
		}
		require.NoError(t, without.Class(payee{}))
	}

	require.Len(t, without.Schema().Classes(), 1)
	require.Len(t, with.Schema().Classes(), 2)
	for _, f := range without.Schema().Class("payee").Fields() {
		require.Equal(t, f.Number, with.Schema().Class("payee").FieldByName(f.Name).Number)
	}
}

func TestWrongMessagesAreRefused(t *testing.T) {
	type keyword struct {
		Object
		Pay Message[int64] `do:"clsend"`
	}
	type argument struct {
		Object
		Pay Message[func()]
	}
	type hidesMessage struct {
		payee
		Pay int64 `do:"required"`
	}
	type reusesName struct {
		payee
		Credit Message[int64] `do:"was=Pay"`
	}
	type DurableMessage struct{ payee }

	for want, class := range map[string]any{
		"only limits for its argument":             keyword{},
		"message Pay":                              argument{},
		"a field has that name":                    hidesMessage{},
		"Pay is, or was, the name of another":      reusesName{},
		"otpd needs that name for messages: renam": DurableMessage{},
	} {
		err := NewRegistry().Class(class)
		require.ErrorIs(t, err, ErrSchema)
		require.ErrorContains(t, err, want)
	}

	err := NewRegistry().Behave(func() *payeeView { return nil })
	require.ErrorContains(t, err, "only AIs get the message payee.Pay")
	err = NewRegistry().Behave(func() *payeeAI { return nil })
	require.ErrorContains(t, err, "want func([context.Context,] int64)")
}
