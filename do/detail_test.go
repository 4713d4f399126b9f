package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
)

func TestDetailCanBeAddedToARunningGame(t *testing.T) {
	before, after := NewRegistry(), NewRegistry()
	{
		type Land struct {
			Object
			Ground Grid `do:"required,broadcast,grid"`
		}
		require.NoError(t, before.Class(Land{}))
	}
	type Land struct {
		Object
		Ground Grid   `do:"required,broadcast,grid"`
		Detail Detail `do:"required,broadcast,detail"`
	}
	require.NoError(t, after.Class(Land{}))

	fit, why := evolve.Compare(before.Schema(), after.Schema())
	require.NotEqual(t, evolve.Incompatible, fit, why)

	parsed, err := ParseSchema(after.Schema().Text())
	require.NoError(t, err)
	f := parsed.Class("Land").FieldByName("Detail")
	require.NoError(t, f.Check(f.Initial()))
	require.NoError(t, f.Check([]byte{0x93, 20, 2, 0}))
	require.ErrorContains(t, f.Check([]byte{0x93, 0, 2, 3}), "set it to the game's ticks per second")
	require.ErrorIs(t, f.Check([]byte{0x93, 20, 3, 2}), fields.ErrRange)
}

func TestWrongDetailFields(t *testing.T) {
	type Number struct {
		Object
		Detail int32 `do:"required,broadcast,detail"`
	}
	type Unseen struct {
		Object
		Detail Detail `do:"required,detail"`
	}
	type Alone struct {
		Object
		Detail Detail `do:"required,broadcast,detail"`
	}
	type Twice struct {
		Object
		Ground Grid   `do:"required,broadcast,grid"`
		A, B   Detail `do:"required,broadcast,detail"`
	}

	for want, class := range map[string]any{
		"the type do.Detail": Number{}, "required and broadcast": Unseen{},
		"with grid": Alone{}, "one is allowed": Twice{},
	} {
		require.ErrorContains(t, NewRegistry().Class(class), want)
	}
}
