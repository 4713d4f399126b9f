package aicore

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

func TestUnknownOutcomeIsSaidOnce(t *testing.T) {
	require.EqualError(t, loop.OutcomeUnknown(loop.OutcomeUnknown(errors.New("lost"))), "lost (outcome unknown)")
}

// causeless is a game's error whose cause is optional.
type causeless struct{}

func (causeless) Error() string { return "sold out" }
func (causeless) Unwrap() error { return nil }

func TestCallerIsToldAnErrorThatWrapsNothing(t *testing.T) {
	r, concealed := PublicReply(&Incoming{}, causeless{})
	require.Equal(t, wire.CallReply{Code: wire.CodeHandler, Text: "sold out"}, r)
	require.False(t, concealed)
}
