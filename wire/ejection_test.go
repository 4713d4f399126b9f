package wire

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestAnEjectionStandsForItsOrder(t *testing.T) {
	account := do.Account(do.WellKnown(7))
	for _, order := range []Body{&Eject{Reason: ReasonKicked, Text: "enough"}, &Drop{}} {
		step := Ejection(account, order)
		require.True(t, step.IsEjection())
		require.Equal(t, order, step.EjectionOrder())
	}

	require.Nil(t, Ejection(account, &Eject{Reason: ReasonLoggedInElsewhere}), "it could hit the new session")
}
