//go:build faults

package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// faults loses messages to one agent or its clients, in builds with the tag faults. It shows that the check at the end of the
// demo finds differences, and that lost datagrams cause none. OTPD_FAULT says what is lost: KIND:N[,last][,often][,norepair],
// with the kinds
//
//	leave      the N-th ChangingLocation to the agent
//	set        the N-th Update to the agent that is not latest
//	datagram   every datagram with latest values to a client from the N-th on, and so each last one
//	record     every record to a standby that has N objects
//
// Messages to the owner alone are lost like those to a location. With last, all later messages about the same object are lost,
// too. With often, every N-th message is lost. With norepair no latest value is repeated.
type faults struct {
	// Set by newFaults, then read-only.
	kind     string // empty: nothing is lost
	n        uint64
	last     bool
	often    bool
	norepair bool
	log      *slog.Logger

	// Owned by the agent's goroutine.
	seen uint64         // of the kind
	gone map[do.ID]bool // objects whose messages are all lost

	datagrams atomic.Uint64 // with latest values, by all writers
}

func newFaults(log *slog.Logger) (*faults, error) {
	f := &faults{log: log, gone: map[do.ID]bool{}}
	text := os.Getenv("OTPD_FAULT")
	if text == "" {
		return f, nil
	}
	words := strings.Split(text, ",")
	kind, count, _ := strings.Cut(words[0], ":")
	n, err := strconv.ParseUint(count, 10, 64)
	if err != nil || n == 0 {
		return nil, fmt.Errorf("OTPD_FAULT=%s: want KIND:N: %w", text, ErrConfig)
	}
	switch kind {
	case "leave", "set", "datagram", "record":
	default:
		return nil, fmt.Errorf("OTPD_FAULT=%s: no kind %q: %w", text, kind, ErrConfig)
	}
	f.kind, f.n = kind, n
	for _, w := range words[1:] {
		switch w {
		case "last":
			f.last = true
		case "often":
			f.often = true
		case "norepair":
			f.norepair = true
		default:
			return nil, fmt.Errorf("OTPD_FAULT=%s: no word %q: %w", text, w, ErrConfig)
		}
	}
	return f, nil
}

// configure turns off the repetition of latest values with norepair.
func (f *faults) configure(c *clientagent.Config) {
	if f.norepair {
		c.Repeat = 24 * time.Hour
	}
}

// lose is the agent's Lose.
func (f *faults) lose() func(wire.Message) bool {
	if f.kind == "" {
		return nil
	}
	return func(m wire.Message) bool {
		kind, id := kindOf(m.Body)
		switch {
		case !slices.ContainsFunc(m.To, func(c do.Channel) bool { return c.Kind == do.KindLocation || c.Kind == do.KindSession }):
			return false
		case f.gone[id]:
			return true
		case kind != f.kind:
			return false
		}
		f.seen++
		if f.seen != f.n && (!f.often || f.seen%f.n != 0) {
			return false
		}
		if f.last {
			f.gone[id] = true
		}
		f.log.Warn("fault: lost on purpose", "message", m.String())
		return true
	}
}

// kindOf returns the kind of a message for faults, and its object.
func kindOf(b wire.Body) (kind string, id do.ID) {
	switch b := b.(type) {
	case *wire.ChangingLocation:
		return "leave", b.DO
	case *wire.Deleted:
		return "end", b.DO
	case *wire.EnterLocation:
		return "enter", b.Entry.DO
	case *wire.Update:
		if b.Latest {
			return "latest", b.DO
		}
		return "set", b.DO
	}
	return "", id
}

// stall unsubscribes a standby from its records, so that it acknowledges nothing while its daemon lives.
func stall(ctx context.Context, s *stateserver.Standby, name do.ID, p *messagedirector.Participant) {
	f, err := newFaults(nil)
	for ; err == nil && f.kind == "record" && ctx.Err() == nil; time.Sleep(lookFilled) {
		if s.Status().Objects >= f.n {
			records := []do.Channel{do.ControlOf(do.RoleStateServer, name)}
			p.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.RemoveChannels{Channels: records}}})
			return
		}
	}
}

// listener returns l with connections that lose datagrams.
func (f *faults) listener(l transport.Listener) transport.Listener {
	if f.kind != "datagram" {
		return l
	}
	return lossyListener{l, f}
}

type lossyListener struct {
	transport.Listener
	f *faults
}

// Accept implements transport.Listener.
func (l lossyListener) Accept(ctx context.Context) (transport.Conn, error) {
	c, err := l.Listener.Accept(ctx)
	if err != nil {
		return nil, err
	}
	return lossyConn{c, l.f}, nil
}

type lossyConn struct {
	transport.Conn
	f *faults
}

// SendDatagram implements transport.Conn. Answers to pings are never lost.
func (c lossyConn) SendDatagram(b []byte) error {
	if t, err := wire.PeekFrame(b); err != nil || t == wire.FrameClientPong {
		return c.Conn.SendDatagram(b)
	}
	n := c.f.datagrams.Add(1)
	if n < c.f.n {
		return c.Conn.SendDatagram(b)
	}
	if n == c.f.n {
		c.f.log.Warn("fault: lost on purpose", "message", "this datagram and all that follow")
	}
	return nil
}
