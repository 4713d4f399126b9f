package clientcore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// buyer is a client with an avatar, whose call to Buy can be cancelled.
type buyer struct {
	*clientTest
	avatar *coretest.AvatarCL
	cancel context.CancelFunc
	result error
}

func newBuyer(t *testing.T) *buyer {
	b := &buyer{clientTest: newClientTest(t)}
	b.avatar = b.enter(1, 1, true, "Name", "Flippy")
	b.c.link.token, b.c.link.linger = []byte("token"), 2*coretest.Second
	return b
}

func (b *buyer) buy() {
	ctx, cancel := context.WithCancel(b.t.Context())
	b.cancel, b.result = cancel, coretest.ErrPending
	b.c.Do(ctx, func(ctx context.Context) error {
		_, b.result = b.avatar.Buy.Call(ctx, coretest.Order{Item: "tea"})
		return nil
	}, nil)
	require.ErrorIs(b.t, b.result, coretest.ErrPending)
}

func (b *buyer) reply(code wire.Code, text string) {
	b.feed(&wire.ClientReply{Call: b.sent()[0].(*wire.ClientCall).Call, Code: code, Text: text})
}

func (b *buyer) loseConnection() { b.c.Lost(errors.New("the network is down"), b.now) }

func TestCallThatMayHaveBeenDoneIsUnknown(t *testing.T) {
	eject := &EjectError{Reason: 153}
	for name, c := range map[string]struct {
		end   func(b *buyer)
		cause error
	}{
		"ejected":             {func(b *buyer) { b.c.Lost(eject, b.now) }, eject},
		"session expires":     {func(b *buyer) { b.loseConnection(); b.tick(8 * coretest.Second) }, wire.CodeLinkLost},
		"goodbye":             {func(b *buyer) { b.c.Goodbye() }, loop.ErrClosed},
		"closed":              {func(b *buyer) { b.c.Close() }, loop.ErrClosed},
		"cancelled":           {func(b *buyer) { b.cancel(); b.tick(1) }, context.Canceled},
		"object is gone":      {func(b *buyer) { b.reply(wire.CodeGone, "") }, wire.CodeGone},
		"AI has closed":       {func(b *buyer) { b.reply(wire.CodeClosed, "") }, wire.CodeClosed},
		"AI has lost a link":  {func(b *buyer) { b.reply(wire.CodeLinkLost, "") }, wire.CodeLinkLost},
		"database lost a row": {func(b *buyer) { b.reply(wire.CodeAway, "EOF; "+wire.MaybeStored) }, wire.CodeAway},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBuyer(t)
			b.buy()
			c.end(b)
			require.ErrorIs(t, b.result, wire.CodeUnknown)
			require.ErrorIs(t, b.result, c.cause)
			require.NotErrorIs(t, b.c.Err(), wire.CodeUnknown, "the end of the session is no outcome")
		})
	}
}

func TestRefusedCallIsNotUnknown(t *testing.T) {
	for _, code := range []wire.Code{wire.CodeHandler, wire.CodeNoAI, wire.CodeTimeout, wire.CodeAway} {
		b := newBuyer(t)
		b.buy()
		b.reply(code, "")
		require.ErrorIs(t, b.result, code)
		require.NotErrorIs(t, b.result, wire.CodeUnknown)
	}
}

// What a client calls or sets without a connection is sent only if it returns to its session.
func TestRequestWithoutAConnectionIsUnknownOnlyAfterAReturn(t *testing.T) {
	for _, returns := range []bool{false, true} {
		b := newBuyer(t)
		b.loseConnection()
		b.buy()
		b.avatar.HP = 3
		require.NoError(t, b.avatar.Save())
		if returns {
			b.c.TakeOutput()
			b.c.Connected(false, b.now)
			b.feed(&wire.ClientReturned{Token: []byte("token"), Frames: b.c.link.sent - 2})
			b.loseConnection()
		}
		b.tick(8 * coretest.Second)
		require.Len(t, b.Errs, 1)
		for _, err := range []error{b.result, b.Errs[0]} {
			require.ErrorIs(t, err, wire.CodeLinkLost)
			require.Equal(t, returns, errors.Is(err, wire.CodeUnknown), "%v", err)
		}
	}
}
