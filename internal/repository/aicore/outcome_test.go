package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestRequestsOfAnAIAreUnknownOnlyIfSent(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	unload := func(ctx context.Context) error { return x.a.Unload(ctx, do.NewID(1, 1, 99)) }
	request := x.do(unload)
	a.HP = 4
	require.NoError(t, a.Save())
	x.sent()
	x.a.Away(x.now)
	for _, err := range []error{*request, x.Errs[0]} {
		require.ErrorIs(t, err, wire.CodeLinkLost)
		require.ErrorIs(t, err, wire.CodeUnknown)
	}

	late := x.do(unload)
	x.tick(11 * coretest.Second)
	require.ErrorIs(t, *late, loop.ErrUnanswered)
	dropped := x.do(unload)
	x.a.Rejoin(x.now)
	require.ErrorIs(t, *dropped, wire.CodeLinkLost)
	for _, err := range []error{*late, *dropped} {
		require.NotErrorIs(t, err, wire.CodeUnknown)
	}
}

// A player is not told the database's error, but still that the write may have been stored.
func TestConcealedErrorStaysUnknown(t *testing.T) {
	x := newAITest(t)
	err := x.do(func(ctx context.Context) error { return x.a.Unload(ctx, do.NewID(1, 1, 99)) })
	x.step(&wire.Failed{Context: x.one().(*wire.Unload).Context, Code: wire.CodeAway, Text: "db.internal:5432: EOF; " + wire.MaybeStored})
	reply, _ := PublicReply(&Incoming{}, *err)
	require.NotContains(t, reply.Text, "db.internal")
	told := repository.CallError(reply.Code, reply.Text)
	require.ErrorIs(t, told, wire.CodeAway)
	require.ErrorIs(t, told, wire.CodeUnknown)
}
