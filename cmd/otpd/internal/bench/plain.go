package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/wire"
)

// plain is a client that sends requests one at a time and waits for each answer, on one goroutine.
type plain struct {
	conn   link.Conn
	buf    []byte
	frames uint64 // that were read

	chunk   int           // how much it reads at once; 0: readBuffer
	web     bool          // by WebSocket
	dialer  *link.Dialer  // shared by all
	tickets *link.Tickets // nil: each handshake is a whole one
}

// dialPlain connects to one of the agents, and returns when the client is welcome.
func dialPlain(ctx context.Context, l *load, server Info, i int) (*plain, error) {
	p := &plain{dialer: &l.dialer}
	if err := p.greet(ctx, l, server, i); err != nil {
		return nil, err
	}
	return p, nil
}

// greet connects, and returns when the server has answered.
func (p *plain) greet(ctx context.Context, l *load, server Info, i int) error {
	sum := l.schema.Fingerprint()
	return p.dial(ctx, server, i, &wire.ClientHello{Schema: sum[:], Meta: "otpd bench", Enters: true}, func(wire.Frame) bool { return true })
}

// dial connects to one of the agents, and reads until answered is true for a frame.
func (p *plain) dial(ctx context.Context, server Info, i int, first wire.Frame, answered func(wire.Frame) bool) error {
	pin, err := server.pin()
	if err != nil {
		return err
	}
	dial := p.dialer.Dial
	if p.web {
		dial = link.DialTLS
	}
	conn, err := dial(ctx, server.Addrs[i%len(server.Addrs)], link.DialConfig{TLS: link.Pinned(pin), NoDatagrams: true, Tickets: p.tickets})
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	p.conn, p.buf = conn, p.buf[:0]
	err = p.say(first)
	for done := false; err == nil && !done; {
		err = p.read(func(f wire.Frame) error {
			done = answered(f) || done
			return nil
		})
	}
	if err != nil {
		return errors.Join(err, conn.Close(0, ""))
	}
	return nil
}

func (p *plain) say(f wire.Frame) error {
	if _, err := p.conn.Write(wire.AppendFrame(nil, f)); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return nil
}

// read hands over the whole frames of one read. An eject and a refusal are errors.
func (p *plain) read(handle func(wire.Frame) error) error {
	p.buf = slices.Grow(p.buf, cmp.Or(p.chunk, readBuffer))
	n, err := p.conn.Read(p.buf[len(p.buf):cap(p.buf)])
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	p.buf = p.buf[:len(p.buf)+n]
	used := 0
	for used < len(p.buf) {
		n, err := entering(p.buf[used:], handle)
		if n > 0 && err == nil {
			used += n
			p.frames++
			continue
		}
		var f wire.Frame
		if err == nil {
			f, n, err = wire.NextFrame(p.buf[used:])
		}
		if isShort(err) {
			break
		}
		if err != nil {
			return err
		}
		used += n
		p.frames++
		if err := errors.Join(endError(f), handle(f)); err != nil {
			return err
		}
	}
	p.buf = p.buf[:copy(p.buf, p.buf[used:])]
	return nil
}

// entering hands over the objects of a ClientEnters at the front of b, one by one; length 0: it is another frame.
func entering(b []byte, handle func(wire.Frame) error) (n int, err error) {
	if t, err := wire.PeekFrame(b); err != nil || t != wire.FrameClientEnters {
		return 0, err
	}
	f, n, err := wire.ParseClientEnters(b)
	if err != nil {
		return 0, err
	}
	for f.Next() {
		if err := handle(&f.Enter); err != nil {
			return 0, err
		}
	}
	return n, f.Err()
}

// call makes a call and returns its result. An error that the server answers with is a wire.Error.
func (p *plain) call(c *wire.ClientCall) (result []byte, err error) {
	if err := p.say(c); err != nil {
		return nil, err
	}
	var reply *wire.ClientReply
	for reply == nil {
		err := p.read(func(f wire.Frame) error {
			if r, ok := f.(*wire.ClientReply); ok && r.Call == c.Call {
				reply = r
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if reply.Code != 0 {
		return nil, fmt.Errorf("bench: %w", &wire.Error{Code: reply.Code, Text: reply.Text})
	}
	return slices.Clone(reply.Result), nil
}

// codeError is nil for the code of success.
func codeError(what string, code wire.Code, text string) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("bench: %s: %w: %s", what, code, text)
}

// endError is the error that an eject or a refusal means; nil for other frames.
func endError(f wire.Frame) error {
	switch f := f.(type) {
	case *wire.ClientEject:
		return fmt.Errorf("bench: ejected: %d %s", f.Reason, f.Text)
	case *wire.ClientRefused:
		return fmt.Errorf("bench: refused: %w: %s", f.Code, f.Text)
	}
	return nil
}
