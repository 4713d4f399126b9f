package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/wire"
)

// guest is a client that can come back to its session.
type guest struct {
	plain
	session do.ID
	token   []byte
	said    uint64 // frames of its session
}

// guestChunk is how much a guest reads at once. It is told little, and there are thousands.
const guestChunk = 1 << 10

// enter connects a guest and logs it in.
func (g *guest) enter(ctx context.Context, l *load, server Info, i int) error {
	g.dialer, g.tickets, g.chunk = &l.dialer, link.NewTickets(), guestChunk
	sum := l.schema.Fingerprint()
	hello := &wire.ClientHello{Schema: sum[:], Meta: "otpd bench", Enters: true, Reads: wire.ReadsToken}
	err := patiently(ctx, func() error {
		g.frames = 0
		return g.dial(ctx, server, i, hello, func(f wire.Frame) bool {
			switch f := f.(type) {
			case *wire.ClientWelcome:
				g.session = f.Session
			case *wire.ClientToken:
				g.token = slices.Clone(f.Token)
			}
			return g.token != nil
		})
	})
	if err == nil {
		g.said = 2
		_, err = g.call(l.enterCall(do.Zone(i + 2)))
	}
	return err
}

// comeBack returns to the session on a new connection.
func (g *guest) comeBack(ctx context.Context, server Info, i int) error {
	has := uint64(0)
	err := patiently(ctx, func() error {
		return g.dial(ctx, server, i, &wire.ClientReturn{Session: g.session, Token: g.token, Frames: g.frames}, func(f wire.Frame) bool {
			x, ok := f.(*wire.ClientReturned)
			if ok {
				g.token, has = slices.Clone(x.Token), x.Frames
				g.frames-- // it is no part of the session's stream
			}
			return ok
		})
	})
	if err == nil && has != g.said {
		err = fmt.Errorf("bench: a client that sent %d frames came back, and the server has %d", g.said, has)
	}
	return err
}

// patiently connects. Of thousands that come at once some have to try again.
func patiently(ctx context.Context, connect func() error) error {
	for {
		err := connect()
		var late net.Error
		var closed *link.ClosedError            // the server waited in vain for the first frame
		var forgotten *quic.StatelessResetError // or for the end of the handshake
		again := errors.Is(err, link.ErrRefused) || errors.As(err, &late) && late.Timeout() ||
			errors.As(err, &closed) && closed.Reason == wire.ReasonNoHello || errors.As(err, &forgotten)
		if !again || ctx.Err() != nil {
			return err
		}
	}
}

// leave ends the session.
func (g *guest) leave() error { return g.conn.Close(0, link.Goodbye) }
