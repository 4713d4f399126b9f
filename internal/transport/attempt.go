package transport

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// probeTime ends a probe before TCP would repeat its first packet. A later success would not show that the first
// packets of QUIC have arrived.
const probeTime = 900 * time.Millisecond

// Attempt follows a dial, so that its caller can tell a busy server from a dead path: the machine of a busy server
// still accepts TCP connections.
type Attempt struct {
	// Probe makes DialAny open an empty TCP connection beside QUIC, since only the server's process can answer QUIC.
	Probe bool

	accepted atomic.Int32 // TCP connections
}

type attemptKey struct{}

// Context returns the context to dial with.
func (a *Attempt) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, attemptKey{}, a)
}

// Accepted reports whether the address has accepted a TCP connection. Any goroutine may call it during the dial.
func (a *Attempt) Accepted() bool { return a.accepted.Load() > 0 }

// NoteAccepted tells the Attempt of a context, if it has one, that its address has accepted a TCP connection.
func NoteAccepted(ctx context.Context) {
	if a, ok := ctx.Value(attemptKey{}).(*Attempt); ok {
		a.accepted.Add(1)
	}
}

// RunProbe keeps an empty TCP connection open until ctx ends. It counts only while it is open, because the server may
// die, and a proxy without a server accepts connections and closes them.
func (a *Attempt) RunProbe(ctx context.Context, addr string) {
	dialer := net.Dialer{Timeout: probeTime}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return
	}
	defer conn.Close()

	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()

	a.accepted.Add(1)
	defer a.accepted.Add(-1)
	_, _ = conn.Read(make([]byte, 1)) // the server never speaks first
}
