package accounts

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// network returns the part of a client's address that attempts are counted by: an IPv4 address, or the first 64 bits of an
// IPv6 address, since one customer usually has all addresses below them.
func network(remote string) string {
	at, err := netip.ParseAddrPort(remote)
	if err != nil {
		return remote
	}
	a := at.Addr().Unmap().WithZone("")
	if a.Is4() {
		return a.String()
	}
	p, err := a.Prefix(64)
	if err != nil {
		return remote
	}
	return p.String()
}

// ErrBusy says that too much is asked for at once.
var ErrBusy = errors.New("too many logins at once")

// errCancelled says that a reservation was cancelled before its work began.
var errCancelled = errors.New("the reservation was cancelled")

// workQueue limits how much expensive work runs at once, by number and by memory: hashing, and requests to an authenticator.
// The rest waits in strict order, so that work which needs much memory is not overtaken for ever. Its methods are safe for
// concurrent use.
type workQueue struct {
	// Set before use, then read-only.
	slots    int
	memory   uint64        // KiB for all running work together; work that needs more runs alone
	queue    int           // most reservations that wait
	patience time.Duration // a reservation that would wait longer is refused
	now      func() time.Time

	// Guarded by mu.
	mu         sync.Mutex
	running    int
	memoryUsed uint64 // KiB
	waiting    []*reservation
	meanTime   time.Duration // moving average of how long work takes, 0 at first
	peak       uint64        // highest memoryUsed so far
	served     uint64
	refused    uint64
}

// reservation is a place in a workQueue. Its state goes from waiting to granted to running to over. It can be cancelled
// until it runs.
type reservation struct {
	queue   *workQueue
	need    uint64        // KiB
	granted chan struct{} // closed when the work may begin, or was cancelled

	// Guarded by queue.mu.
	state reservationState
	since time.Time // when the work began
}

type reservationState uint8

const (
	stateWaiting reservationState = iota
	stateGranted
	stateRunning
	stateOver
)

// reserve joins the queue without waiting. ahead is the number of reservations that are served first, and wait an estimate
// of how long that takes. With ErrBusy they describe the queue that was too long.
func (t *workQueue) reserve(need uint64) (turn *reservation, ahead int, wait time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ahead = len(t.waiting)
	full := !t.fits(need) || ahead > 0
	if full {
		ahead += t.running
		wait = t.meanTime * time.Duration(len(t.waiting)+1) / time.Duration(t.slots)
	} else {
		ahead = 0
	}
	if full && (len(t.waiting) >= t.queue || wait > t.patience) {
		t.refused++
		return nil, ahead, wait, ErrBusy
	}
	turn = &reservation{queue: t, need: need, granted: make(chan struct{})}
	t.waiting = append(t.waiting, turn)
	t.grant()
	return turn, ahead, wait, nil
}

// fits reports whether work that needs so many KiB can begin now.
func (t *workQueue) fits(need uint64) bool {
	return t.running == 0 || t.running < t.slots && t.memoryUsed+need <= t.memory
}

// grant lets the first reservations begin, as long as there is room.
func (t *workQueue) grant() {
	for len(t.waiting) > 0 && t.fits(t.waiting[0].need) {
		turn := t.waiting[0]
		t.waiting = slices.Delete(t.waiting, 0, 1)
		t.running++
		t.memoryUsed += turn.need
		t.peak = max(t.peak, t.memoryUsed)
		turn.state = stateGranted
		close(turn.granted)
	}
}

// enter waits for the turn and goes in: leave must follow. Its error is that the turn was given up.
func (t *reservation) begin() error {
	<-t.granted
	t.queue.mu.Lock()
	defer t.queue.mu.Unlock()
	if t.state != stateGranted {
		return errCancelled
	}
	t.state, t.since = stateRunning, t.queue.now()
	return nil
}

// end makes room for the next reservation.
func (t *reservation) end() {
	s := t.queue
	s.mu.Lock()
	defer s.mu.Unlock()
	stay := s.now().Sub(t.since)
	if s.served++; s.meanTime == 0 {
		s.meanTime = stay
	} else {
		s.meanTime += (stay - s.meanTime) / 8
	}
	s.release(t)
}

// cancel gives the reservation back. It does nothing if the work runs already.
func (t *reservation) cancel() {
	s := t.queue
	s.mu.Lock()
	defer s.mu.Unlock()
	switch t.state {
	case stateWaiting:
		s.waiting = slices.DeleteFunc(s.waiting, func(o *reservation) bool { return o == t })
		t.state = stateOver
		close(t.granted)
		s.grant() // work that needs less memory may have waited behind it
	case stateGranted:
		s.release(t)
	}
}

func (t *workQueue) release(turn *reservation) {
	turn.state = stateOver
	t.running--
	t.memoryUsed -= turn.need
	t.grant()
}

// queueStats are the numbers that a workQueue shows.
type queueStats struct {
	running, waiting int
	peak             uint64
	served, refused  uint64
	meanMicroseconds int64
}

func (t *workQueue) stats() queueStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	return queueStats{t.running, len(t.waiting), t.peak, t.served, t.refused, t.meanTime.Microseconds()}
}
