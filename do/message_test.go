package do_test

import (
	"context"
	"testing"
	"time"

	. "github.com/otpd/otpd/do"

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

type sleeper struct {
	Object
	Wake    Alarm
	Pay     Message[int64]
	PayGone Message[bool]
	Owe     Message[int64]
}

type (
	sleeperAI    struct{ sleeper }
	argumentAI   struct{ sleeper }
	senderlessAI struct{ sleeper }
)

func (*sleeperAI) OnWake() error             { return nil }
func (*sleeperAI) OnWakeGone(ID)             {}
func (*sleeperAI) OnPayGone(bool)            {} // a member with that name comes first
func (*sleeperAI) OnOweGone(int64, ID) error { return nil }
func (*sleeperAI) OnPayGoneGone(bool, ID)    {}
func (*argumentAI) OnWake(struct{})          {}
func (*senderlessAI) OnOweGone(int64)        {}

type debtorAI struct{ sleeper }

func (*debtorAI) OnWake()     {}
func (*debtorAI) OnOwe(int64) {}

func TestMessageWithAnArgumentNeedsItsGoneMethod(t *testing.T) {
	r := NewRegistry()
	err := r.Behave(func() *debtorAI { return nil })
	require.ErrorIs(t, err, ErrSchema)
	require.ErrorContains(t, err, "add OnOweGone(_ int64, sender do.ID). It may be empty")

	require.NoError(t, r.Class(sleeper{}), "a program that only sends needs no method")
}

type (
	punctualAI struct{ sleeper }
	queryingAI struct{ sleeper }
	swappedAI  struct{ sleeper }
	lateGoneAI struct{ sleeper }
)

func (*punctualAI) OnWake(time.Time)                        {}
func (*queryingAI) OnWake(context.Context, time.Time) error { return nil }
func (*swappedAI) OnWake(time.Time, context.Context)        {}
func (*lateGoneAI) OnWakeGone(ID, time.Time)                {}

func TestMethodOfAnAlarmMayTakeItsTime(t *testing.T) {
	require.NoError(t, NewRegistry().Behave(func() *punctualAI { return new(punctualAI) }))
	require.NoError(t, NewRegistry().Behave(func() *queryingAI { return new(queryingAI) }))
	require.ErrorContains(t, NewRegistry().Behave(func() *swappedAI { return nil }), "[due time.Time]")
	require.ErrorContains(t, NewRegistry().Behave(func() *lateGoneAI { return nil }), "[context.Context,] do.ID)")
}

func TestMethodsOfAlarmsAndOfMissingTargets(t *testing.T) {
	require.NoError(t, NewRegistry().Behave(func() *sleeperAI { return new(sleeperAI) }))

	err := NewRegistry().Behave(func() *argumentAI { return nil })
	require.ErrorContains(t, err, "want func([context.Context,] [due time.Time]) [error]")
	err = NewRegistry().Behave(func() *senderlessAI { return nil })
	require.ErrorContains(t, err, "want func([context.Context,] int64, do.ID) [error]")

	require.ErrorIs(t, new(sleeper).Wake.Clear(), ErrDetached)
	require.ErrorIs(t, New[sleeper]().Wake.Clear(), ErrDetached)
}
