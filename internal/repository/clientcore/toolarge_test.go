package clientcore

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// rule 98: what is more than an agent takes at once ends the session; so a client does not send it, and says what it was.
func TestRule98TooLargeIsNotSent(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, true, "Name", "Flippy", "Mood", "glad")
	long := strings.Repeat("x", wire.MaxClientFrame)
	largest := strings.Repeat("x", maxContent-10)

	a.Mood = largest
	require.NoError(t, a.Save())
	set := x.c.link.out.Stream
	require.Less(t, len(set), wire.MaxClientFrame)
	x.feed(&wire.ClientDone{Context: x.sent()[0].(*wire.ClientSet).Context, Version: do.Version{Inc: 1, N: 2}})

	a.Mood = long
	require.NoError(t, a.Save())
	require.Zero(t, len(x.sent()))
	require.Equal(t, largest, a.Mood, "as it was before")
	require.ErrorIs(t, x.Errs[0], repository.ErrTooLarge)
	a.Mood = long
	require.NoError(t, a.Move(do.Location{Parent: coretest.Street, Zone: 99}))
	require.Zero(t, len(x.sent()))
	require.Equal(t, coretest.StreetAt, a.Location())

	err := x.do(func(ctx context.Context) error { _, err := a.Buy.Call(ctx, coretest.Order{Item: long}); return err })
	require.ErrorIs(t, *err, repository.ErrTooLarge)
	require.Zero(t, len(x.sent()))

	zones := make([]do.Zone, wire.MaxClientFrame)
	for i := range zones {
		zones[i] = do.Zone(i)
	}
	h, late := x.c.AddInterest(coretest.Street, zones...)
	require.NoError(t, late)
	done, late := h.Done()
	require.True(t, done)
	require.ErrorIs(t, late, wire.CodeOverload)
	require.Zero(t, len(x.sent()))

	x.c.AnswerCall(&Incoming{context: 7}, wire.CallReply{Result: []byte(long)})
	answer := x.sent()[0].(*wire.ClientAnswer)
	require.Equal(t, wire.CodeHandler, answer.Code)
	require.Empty(t, answer.Result)
	require.True(t, x.c.Quiet())
}
