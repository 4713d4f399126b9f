package link

import (
	"fmt"
	"slices"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/wire"
)

// arrival is a connection that has shaken hands.
type arrival struct {
	conn   *quic.Conn                // nil: it came over TCP
	drop   func(wire.Reason, string) // closes it
	opened bool                      // its stream. Guarded by the listener's mu
}

// newArrival is one over QUIC.
func newArrival(conn *quic.Conn) *arrival {
	return &arrival{conn: conn, drop: func(reason wire.Reason, text string) {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(reason), text)
	}}
}

// arrive books a new connection. Without room another one has to go for it; false: there is none, it went itself.
func (l *listener) arrive(a *arrival) bool {
	late := l.book(a)
	if late != nil {
		late.drop(wire.ReasonFull, fmt.Sprintf("too many connections at once: the limit is %d", l.cfg.MaxPending))
	}
	return late != a
}

// book gives the connection that has to go for a new one, which may be itself: nil if there is room.
func (l *listener) book(a *arrival) (late *arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) >= l.cfg.MaxPending {
		i := slices.IndexFunc(l.pending, func(a *arrival) bool { return !a.opened })
		if i < 0 {
			return a
		}
		late = l.pending[i]
		l.pending = slices.Delete(l.pending, i, i+1)
	}
	l.pending = append(l.pending, a)
	return late
}

// accepted takes a connection out of those that nobody has accepted.
func (l *listener) accepted(a *arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = slices.DeleteFunc(l.pending, func(o *arrival) bool { return o == a })
}

// dropTCP closes all over TCP that nobody has accepted.
func (l *listener) dropTCP() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.pending {
		if a.conn == nil {
			a.drop(wire.ReasonShutdown, "shutting down")
		}
	}
}

// hasOpened notes that a connection's stream is open; false: it had one.
func (l *listener) hasOpened(a *arrival) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := !a.opened
	a.opened = true
	return first
}

// noStream is why a connection ends that only keeps a place.
const noStream = "no stream was opened"

// give passes a connection to Accept.
func (l *listener) give(a *arrival, c Conn) {
	defer l.accepted(a)
	select {
	case l.ready <- c:
	case <-l.ctx.Done():
		a.drop(wire.ReasonShutdown, "shutting down")
	}
}
