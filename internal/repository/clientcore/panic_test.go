package clientcore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
)

// Where a panic ends the process, as in a client, one sees which line of the game it was.
func TestPanicTellsWhereItWas(t *testing.T) {
	x := newClientTest(t)
	defer func() {
		err, _ := recover().(error)
		require.ErrorIs(t, err, repository.ErrPanic)
		require.ErrorContains(t, err, "oops")
		require.ErrorContains(t, err, "panic_test.go")
	}()
	x.do(func(context.Context) error { panic("oops") })
}
