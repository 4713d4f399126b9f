package routes

import (
	"context"
	"errors"
	"sync"
	"time"
)

// drainTime is how long requests may go on when their process stops.
const drainTime = 3 * time.Second

var errStopping = errors.New("the server is stopping")

// underWay counts the requests that are being served, by a key. It is safe for concurrent use.
type underWay struct {
	mu sync.Mutex
	// Guarded by mu.
	counts  map[string]int
	drained context.CancelFunc // not nil: no more requests begin
}

// begin counts a request, unless its key has reached the limit. The caller has to call end.
func (u *underWay) begin(key string, limit int) error {
	u.mu.Lock()
	defer u.mu.Unlock()

	switch {
	case u.drained != nil:
		return errStopping
	case u.counts[key] >= limit:
		return errBusy
	case u.counts == nil:
		u.counts = map[string]int{}
	}
	u.counts[key]++
	return nil
}

func (u *underWay) end(key string) {
	u.mu.Lock()
	defer u.mu.Unlock()

	u.counts[key]--
	if u.counts[key] == 0 {
		delete(u.counts, key)
	}
	if len(u.counts) == 0 && u.drained != nil {
		u.drained()
	}
}

// drain refuses new requests. Its context ends when the others have their answers, or after drainTime.
func (u *underWay) drain() (ctx context.Context) {
	u.mu.Lock()
	defer u.mu.Unlock()

	ctx, u.drained = context.WithTimeout(context.Background(), drainTime)
	if len(u.counts) == 0 {
		u.drained()
	}
	return ctx
}
