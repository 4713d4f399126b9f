// Package attempts limits guessing, with a token bucket for each key, such as a name or an address. It reads no clock.
package attempts

import (
	"maps"
	"sync"
	"time"
)

// MaxKeys is the most keys that a Limiter tracks. A key whose bucket is full again is not tracked.
const MaxKeys = 100_000

// Limiter allows Burst attempts for each key, and one more in each Interval. It is safe for concurrent use.
type Limiter struct {
	// Set before use, then read-only.
	Burst    int // below 1: no limit
	Interval time.Duration
	// Strict refuses new keys while MaxKeys are tracked. Otherwise the Limiter then forgets all keys, so that an
	// attacker with that many gets more attempts, but cannot lock everybody else out.
	Strict bool

	// Guarded by mu.
	mu      sync.Mutex
	buckets map[string]bucket
	swept   time.Time
}

// bucket counts the used attempts of a key as the time that they take to come back.
type bucket struct {
	refill time.Duration // as of the last attempt
	last   time.Time
}

// refillAt returns how long the bucket still needs to be full. A clock that is set back neither fills nor drains it.
func (b bucket) refillAt(now time.Time) time.Duration {
	passed := max(now.Sub(b.last), 0)
	return max(b.refill-passed, 0)
}

// Take uses an attempt of a key, and returns 0. If the key has none left, it returns how long to wait for the next.
func (l *Limiter) Take(key string, now time.Time) (wait time.Duration) {
	if l.Burst < 1 {
		return 0
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	b, tracked := l.buckets[key]
	if !tracked && !l.makeRoom(now) {
		return l.Interval
	}

	capacity := time.Duration(min(float64(l.Burst)*float64(l.Interval), float64(maxRefill)))
	refill := b.refillAt(now)

	wait = max(refill+l.Interval-capacity, 0)
	if wait == 0 {
		refill += l.Interval
	}
	l.buckets[key] = bucket{refill, now}
	return wait
}

// maxRefill keeps a huge Burst from overflowing a duration.
const maxRefill = 100 * 365 * 24 * time.Hour

// makeRoom forgets the keys whose buckets are full, and reports whether another key can be tracked.
func (l *Limiter) makeRoom(now time.Time) bool {
	if l.buckets == nil {
		l.buckets = map[string]bucket{}
	}

	crowded := !l.Strict && len(l.buckets) >= MaxKeys
	if crowded || now.Sub(l.swept).Abs() > max(l.Interval, time.Second) {
		maps.DeleteFunc(l.buckets, func(_ string, b bucket) bool { return b.refillAt(now) == 0 })
		l.swept = now
	}

	if crowded && len(l.buckets) > MaxKeys/2 { // or else each new key could cause another sweep
		clear(l.buckets)
	}
	return len(l.buckets) < MaxKeys
}

// GiveBack undoes Take, for an attempt that does not count.
func (l *Limiter) GiveBack(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if b, tracked := l.buckets[key]; tracked {
		b.refill = max(b.refill-l.Interval, 0)
		l.buckets[key] = b
	}
}

// Reset gives a key all of its attempts again.
func (l *Limiter) Reset(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	delete(l.buckets, key)
}
