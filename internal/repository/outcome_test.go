package repository

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// The caller of a handler learns that the handler does not know what became of its changes.
func TestHandlerPassesAnUnknownOutcomeOn(t *testing.T) {
	code, _ := Failure(loop.OutcomeUnknown(context.Canceled))
	require.Equal(t, wire.CodeUnknown, code)
}
