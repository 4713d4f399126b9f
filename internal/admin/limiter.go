package admin

import (
	"maps"
	"sync"
	"time"
)

// maxLimited is the most keys that a limiter tracks. While it has that many, it refuses others.
const maxLimited = 100_000

// limiter allows burst attempts for each key, and one more for each period of every.
type limiter struct {
	burst int
	every time.Duration

	mu sync.Mutex
	// Guarded by mu.
	restored map[string]time.Time // when a key has all of its attempts again
	swept    time.Time
}

// take uses an attempt, and reports whether there was one.
func (l *limiter) take(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.restored == nil {
		l.restored = map[string]time.Time{}
	}
	if now.Sub(l.swept) > l.every {
		maps.DeleteFunc(l.restored, func(_ string, at time.Time) bool { return at.Before(now) })
		l.swept = now
	}
	at, tracked := l.restored[key]
	if at.Before(now) {
		at = now
	}
	if at = at.Add(l.every); at.Sub(now) > time.Duration(l.burst)*l.every || !tracked && len(l.restored) >= maxLimited {
		return false
	}
	l.restored[key] = at
	return true
}

// giveBack undoes take, for an attempt that has succeeded.
func (l *limiter) giveBack(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.restored[key]; ok {
		l.restored[key] = at.Add(-l.every)
	}
}
