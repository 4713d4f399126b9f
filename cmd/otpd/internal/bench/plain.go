package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/leanlink"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// plain is a client that sends requests one at a time and waits for each answer, on one goroutine.
type plain struct {
	chunk   int                // how much it reads at once; 0: readBuffer
	web     bool               // by WebSocket
	dialer  *transport.Dialer  // shared by all
	tickets *transport.Tickets // nil: each handshake is a whole one

	conn transport.Conn // nil: it did not get in
	in   leanlink.Stream
	buf  []byte
}

func hello(reads wire.Reads) *wire.ClientHello {
	sum := schema().Fingerprint()
	return &wire.ClientHello{Schema: sum[:], Meta: "otpd bench", Enters: true, Reads: reads}
}

// greet connects, and returns when the server has answered.
func (p *plain) greet(ctx context.Context, server Info, i int) error {
	return p.dial(ctx, server, i, hello(0), func(wire.Frame) bool { return true })
}

// dial connects to one of the agents, and asks the first thing.
func (p *plain) dial(ctx context.Context, server Info, i int, first wire.Frame, answered func(wire.Frame) bool) error {
	dial := p.dialer.Dial
	if p.web {
		dial = transport.DialTLS
	}
	conn, err := dial(ctx, server.Addrs[i%len(server.Addrs)], transport.DialConfig{TLS: server.tls(), NoDatagrams: true, Tickets: p.tickets})
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	if p.buf == nil {
		p.buf = make([]byte, cmp.Or(p.chunk, readBuffer))
	}
	p.conn, p.in = conn, leanlink.Stream{Frames: p.in.Frames}
	if err = p.ask(first, answered); err != nil {
		p.close("")
		p.conn = nil
	}
	return err
}

// close ends the connection, if there is one. The text transport.Goodbye ends the session, too.
func (p *plain) close(text string) {
	if p.conn != nil {
		_ = p.conn.Close(0, text) // it may have ended
	}
}

// ask sends a frame, and reads until answered is true for one; nil: there is no answer. The objects of a ClientEnters are handed over one
// by one. An eject and a refusal are errors.
func (p *plain) ask(request wire.Frame, answered func(wire.Frame) bool) error {
	done := answered == nil
	take := func(b []byte) (int, error) {
		if kind, _ := wire.PeekFrame(b); kind == wire.FrameClientEnters {
			f, n, err := wire.ParseClientEnters(b)
			if err != nil {
				return 0, err
			}
			for f.Next() {
				done = answered(&f.Enter) || done
			}
			return n, f.Err()
		}
		f, n, err := wire.NextFrame(b)
		if err != nil {
			return 0, err
		}
		done = answered(f) || done
		return n, leanlink.Refusal(f)
	}
	_, err := p.conn.Write(wire.AppendFrame(nil, request))
	for err == nil && !done {
		var n int
		if n, err = p.conn.Read(p.buf); err == nil {
			err = p.in.Take(p.buf[:n], false, take)
		}
	}
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return nil
}

// call makes a call and returns its result. An error that the server answers with is a wire.Error.
func (p *plain) call(c *wire.ClientCall) (result []byte, refused error) {
	err := p.ask(c, func(f wire.Frame) bool {
		r, ok := f.(*wire.ClientReply)
		if !ok || r.Call != c.Call {
			return false
		}
		if result = slices.Clone(r.Result); r.Code != 0 {
			refused = fmt.Errorf("bench: %w", &wire.Error{Code: r.Code, Text: r.Text})
		}
		return true
	})
	return result, cmp.Or(err, refused)
}

// codeError is nil for the code of success.
func codeError(what string, code wire.Code, text string) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("bench: %s: %w: %s", what, code, text)
}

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
func (g *guest) enter(ctx context.Context, dialer *transport.Dialer, server Info, i int) error {
	g.dialer, g.tickets, g.chunk = dialer, transport.NewTickets(), guestChunk
	err := patiently(ctx, func() error {
		g.in.Frames = 0
		return g.dial(ctx, server, i, hello(wire.ReadsToken), func(f wire.Frame) bool {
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
		_, err = g.call(enterCall(do.Zone(i + 2)))
	}
	return err
}

// comeBack returns to the session on a new connection.
func (g *guest) comeBack(ctx context.Context, server Info, i int) error {
	has := uint64(0)
	err := patiently(ctx, func() error {
		return g.dial(ctx, server, i, &wire.ClientReturn{Session: g.session, Token: g.token, Frames: g.in.Frames}, func(f wire.Frame) bool {
			x, ok := f.(*wire.ClientReturned)
			if ok {
				g.token, has = slices.Clone(x.Token), x.Frames
				g.in.Frames-- // it is no part of the session's stream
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
		var closed *transport.ClosedError       // the server waited in vain for the first frame
		var forgotten *quic.StatelessResetError // or for the end of the handshake
		again := errors.Is(err, transport.ErrRefused) || errors.As(err, &late) && late.Timeout() ||
			errors.As(err, &closed) && closed.Reason == wire.ReasonNoHello || errors.As(err, &forgotten)
		if !again || ctx.Err() != nil {
			return err
		}
	}
}
