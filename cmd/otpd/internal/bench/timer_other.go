//go:build !linux

package bench

import "time"

// timer waits until a time, as well as Go's timers do here. One goroutine owns it.
type timer struct{}

func newTimer() (*timer, error) { return new(timer), nil }

// until waits until t.
func (w *timer) until(t time.Time) error {
	time.Sleep(time.Until(t))
	return nil
}

func (w *timer) close() error { return nil }
