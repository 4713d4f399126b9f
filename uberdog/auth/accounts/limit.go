package accounts

import (
	"errors"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// limiter limits attempts by key, a name or an address. Each key has a bucket of burst tokens that gains one each interval.
// Full buckets are not stored, and there are at most about 2*maxKeys. Its owner is the repository's loop.
type limiter struct {
	burst    float64 // below 1: no limit
	interval time.Duration
	buckets  map[string]bucket
	sweepAt  int // number of buckets at which sweep begins
}

type bucket struct {
	tokens float64
	at     int64 // unix nanoseconds
}

const maxKeys = 1 << 14

func newLimiter(burst int, interval time.Duration) *limiter {
	return &limiter{burst: float64(burst), interval: interval, buckets: make(map[string]bucket), sweepAt: maxKeys}
}

// take takes a token of key. If there is none, it returns how long the next one takes.
func (l *limiter) take(key string, now int64) (wait time.Duration) {
	if l.burst < 1 {
		return 0
	}
	b, ok := l.buckets[key]
	if !ok {
		l.sweep(now)
		b = bucket{tokens: l.burst}
	} else {
		b.tokens = l.level(b, now)
	}
	b.at = now
	if b.tokens < 1 {
		l.buckets[key] = b
		return max(1, time.Duration(math.Ceil((1-b.tokens)*float64(l.interval))))
	}
	b.tokens--
	l.buckets[key] = b
	return 0
}

// forgive refills the bucket of key after a success.
func (l *limiter) forgive(key string) { delete(l.buckets, key) }

// giveBack returns one token, so that an attempt does not count.
func (l *limiter) giveBack(key string) {
	if b, ok := l.buckets[key]; ok {
		b.tokens = min(l.burst, b.tokens+1)
		l.buckets[key] = b
	}
}

func (l *limiter) level(b bucket, now int64) float64 {
	return min(l.burst, b.tokens+float64(max(0, now-b.at))/float64(l.interval))
}

// sweep removes full buckets when there are many. If most are in use the limit is raised once, and after that all are removed:
// a limit by key does not stop an attacker with that many keys.
func (l *limiter) sweep(now int64) {
	if len(l.buckets) < l.sweepAt {
		return
	}
	maps.DeleteFunc(l.buckets, func(_ string, b bucket) bool { return l.level(b, now) >= l.burst })
	switch {
	case len(l.buckets) < maxKeys:
		l.sweepAt = maxKeys
	case l.sweepAt < 2*maxKeys:
		l.sweepAt = 2 * maxKeys
	default:
		clear(l.buckets)
		l.sweepAt = maxKeys
	}
}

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
