package transport

import (
	"net"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// overdueAfter is the time within which most clients that are still there finish a handshake.
	overdueAfter = 250 * time.Millisecond
	// maxOverdue is how many overdue handshakes make new clients prove that they are there.
	maxOverdue = 32
	// forgetAfter is when a handshake no longer counts. It has timed out by then.
	forgetAfter = 5 * time.Second
)

// unfinished limits the QUIC handshakes that are computed for clients which have left. Their first packets do not show
// that. So while many handshakes are overdue, new clients have to answer a Retry first (RFC 9000, 8.1.2), which needs
// neither a key exchange nor a signature. It is safe for concurrent use.
type unfinished struct {
	tooFast func(net.Addr) bool // the limit of ListenConfig.Unproven, which also bounds begun

	mu    sync.Mutex
	begun []begunHandshake // Guarded by mu. Those without a proof, oldest first
}

type begunHandshake struct {
	from string
	at   time.Time
}

// mustProve is the VerifySourceAddress of a transport.
func (u *unfinished) mustProve(from net.Addr) bool {
	if u.begin(from) {
		return false
	}

	runtime.Gosched() // quic-go drops a Retry if a few are waiting for the goroutine that sends them
	return true
}

// begin records a handshake without a proof, or returns false if none may begin.
func (u *unfinished) begin(from net.Addr) bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	now := time.Now()
	for len(u.begun) > 0 && now.Sub(u.begun[0].at) >= forgetAfter {
		u.begun = u.begun[1:]
	}

	if len(u.begun) >= maxOverdue && now.Sub(u.begun[maxOverdue-1].at) >= overdueAfter {
		return false
	}
	if u.tooFast(from) {
		return false
	}

	u.begun = append(u.begun, begunHandshake{from.String(), now})
	return true
}

// finish forgets one handshake from an address.
func (u *unfinished) finish(from net.Addr) {
	u.mu.Lock()
	defer u.mu.Unlock()

	key := from.String()
	if i := slices.IndexFunc(u.begun, func(h begunHandshake) bool { return h.from == key }); i >= 0 {
		u.begun = slices.Delete(u.begun, i, i+1)
	}
}
