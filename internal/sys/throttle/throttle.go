// Package throttle keeps a warning from filling the log. It reads no clock, so pure cores can use it.
package throttle

import "time"

// Limiter allows a warning at once, and then again only after an interval. Its zero value is ready for use. It is not
// safe for concurrent use.
type Limiter struct {
	last map[string]time.Time // by subject
}

// Allow reports whether a warning may be given now, and counts it as given if so.
func (l *Limiter) Allow(now time.Time, interval time.Duration) bool {
	return l.AllowAbout("", now, interval)
}

// AllowAbout is Allow with a separate limit for each subject. Subjects are never forgotten, so they must not come from
// players, or name objects.
func (l *Limiter) AllowAbout(subject string, now time.Time, interval time.Duration) bool {
	if last, given := l.last[subject]; given && now.Sub(last) < interval {
		return false
	}

	if l.last == nil {
		l.last = make(map[string]time.Time)
	}
	l.last[subject] = now
	return true
}
