package transport

import (
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxHTTPConns is how many connections of one port the HTTP server has at once. It is well above the limits for
	// downloads and routes, so these leave room for the requests that a player makes before connecting.
	maxHTTPConns = 8192
	// stallTime is how long a client may take to send a request, or to receive a piece of an answer.
	stallTime = time.Minute
	// httpPiece is the most bytes that are written under one deadline. It is a record of TLS.
	httpPiece = 16 << 10
)

// httpConns are the connections that the HTTP server has. They are not among the listener's arrivals, so visitors of
// a page and players who connect do not displace each other. It is safe for concurrent use.
type httpConns struct {
	limit  int           // Set before the first connection, then read-only.
	events atomic.Uint64 // counts the progress of all connections, to order them

	mu   sync.Mutex
	busy map[*httpConn]bool // Guarded by mu. False for a connection between two requests
}

func newHTTPConns() *httpConns {
	return &httpConns{limit: maxHTTPConns, busy: map[*httpConn]bool{}}
}

// httpConn is a connection of the HTTP server. Its writes fail only when they make no progress.
type httpConn struct {
	net.Conn
	all      *httpConns
	hangUp   func() error  // closes it without waiting, which TLS might
	progress atomic.Uint64 // the number of its last event
}

// add books a connection. At the limit, another one is closed for it.
func (h *httpConns) add(conn net.Conn, hangUp func() error) *httpConn {
	c := &httpConn{Conn: conn, all: h, hangUp: hangUp}
	c.progressed()

	var displaced *httpConn
	h.mu.Lock()
	if len(h.busy) >= h.limit {
		displaced = h.leastUseful()
		delete(h.busy, displaced)
	}
	h.busy[c] = true
	h.mu.Unlock()

	if displaced != nil {
		_ = displaced.hangUp() // its client may have closed it
	}
	return c
}

// leastUseful returns the connection that has been idle for longest, or else the one that has been stalled for
// longest. It is called with mu held.
func (h *httpConns) leastUseful() (least *httpConn) {
	leastBusy := true
	for c, busy := range h.busy {
		if least == nil || (leastBusy && !busy) || (leastBusy == busy && c.progress.Load() < least.progress.Load()) {
			least, leastBusy = c, busy
		}
	}
	return least
}

// follow is the ConnState of the HTTP server.
func (h *httpConns) follow(conn net.Conn, state http.ConnState) {
	c := conn.(*httpConn)
	c.progressed()

	h.mu.Lock()
	defer h.mu.Unlock()

	if state == http.StateClosed || state == http.StateHijacked {
		delete(h.busy, c)
	} else if _, booked := h.busy[c]; booked {
		h.busy[c] = state != http.StateIdle
	}
}

func (c *httpConn) progressed() { c.progress.Store(c.all.events.Add(1)) }

// Write implements net.Conn.
func (c *httpConn) Write(p []byte) (written int, _ error) {
	for piece := range slices.Chunk(p, httpPiece) {
		if err := c.SetWriteDeadline(time.Now().Add(stallTime)); err != nil {
			return written, err
		}

		n, err := c.Conn.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
		c.progressed()
	}
	return written, nil
}
