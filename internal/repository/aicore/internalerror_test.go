package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// A value that breaks its constraint fails the call after the handler has returned. The report has the details, the reply does not.
func TestAFailedSaveIsReportedAndConcealed(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	x.Buy = func(_ context.Context, a *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
		a.HP = 101
		return coretest.Receipt{}, nil
	}
	x.step(x.call(a, 77, "tea"))
	reply := x.one().(*wire.Bundle).Ops[0].Reply
	require.Equal(t, wire.CodeHandler, reply.Code)
	require.Equal(t, "internal error", reply.Text)
	require.ErrorIs(t, x.Errs[0], repository.ErrConcealed)
	require.ErrorContains(t, x.Errs[0], "Avatar.HP")
}
