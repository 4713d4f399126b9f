package transport

import (
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// maxBacklog is how many connections a backlog holds. Further ones wait in that of the system.
	maxBacklog = 4096
	// inOrderFor is how long the oldest connection may have waited before the newest goes first.
	inOrderFor = time.Second
	// pruneEvery is the least time between two searches for abandoned connections.
	pruneEvery = 500 * time.Millisecond
)

// backlog has the TCP connections whose handshake has not begun. Under overload it serves the newest first. In their
// order of arrival, each would get its turn just when its client gives up, and no handshake would be of use.
// It is safe for concurrent use.
type backlog struct {
	abandoned func(*net.TCPConn) bool // does not block

	mu      sync.Mutex
	changed sync.Cond
	// Guarded by mu.
	waiting []waitingConn // oldest first
	pruned  time.Time
	closed  bool
}

type waitingConn struct {
	conn  *net.TCPConn
	since time.Time
}

func newBacklog(abandoned func(*net.TCPConn) bool) *backlog {
	b := &backlog{abandoned: abandoned}
	b.changed.L = &b.mu
	return b
}

// full reports whether there is no room for another connection. From time to time it drops the abandoned ones.
func (b *backlog) full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if time.Since(b.pruned) >= pruneEvery {
		b.waiting = slices.DeleteFunc(b.waiting, b.closeAbandoned)
		b.pruned = time.Now()
	}
	return len(b.waiting) >= maxBacklog
}

func (b *backlog) closeAbandoned(w waitingConn) (closed bool) {
	if !b.abandoned(w.conn) {
		return false
	}

	_ = w.conn.Close()
	return true
}

func (b *backlog) add(c *net.TCPConn) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.waiting = append(b.waiting, waitingConn{c, time.Now()})
	b.changed.Signal()
}

// next waits for a connection whose client is still there. It returns nil after close.
func (b *backlog) next() *net.TCPConn {
	b.mu.Lock()
	defer b.mu.Unlock()

	for !b.closed {
		if len(b.waiting) == 0 {
			b.changed.Wait()
			continue
		}

		i := 0
		if time.Since(b.waiting[0].since) > inOrderFor {
			i = len(b.waiting) - 1
		}
		w := b.waiting[i]
		b.waiting = slices.Delete(b.waiting, i, i+1)

		if closed := b.closeAbandoned(w); !closed {
			return w.conn
		}
	}
	return nil
}

// close closes all connections that wait. None may be added afterwards.
func (b *backlog) close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, w := range b.waiting {
		_ = w.conn.Close()
	}
	b.waiting = nil
	b.closed = true
	b.changed.Broadcast()
}
