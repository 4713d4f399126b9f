package bench

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer waits until a time, to some microseconds: Go's own timers are late by up to a millisecond in a process that
// is otherwise idle. A timerfd is a file that becomes readable, and so wakes the runtime's poller at once; it holds
// neither a thread nor a slot of the scheduler meanwhile. One goroutine owns it.
type timer struct {
	file *os.File
	fd   int
}

func newTimer() (*timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("bench: make a timer: %w", err)
	}
	return &timer{file: os.NewFile(uintptr(fd), "timerfd"), fd: fd}, nil
}

// until waits until t.
func (w *timer) until(t time.Time) error {
	d := time.Until(t)
	if d <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(w.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil); err != nil {
		return fmt.Errorf("bench: set a timer: %w", err)
	}
	var expired [8]byte
	if _, err := w.file.Read(expired[:]); err != nil {
		return fmt.Errorf("bench: wait for a timer: %w", err)
	}
	return nil
}

func (w *timer) close() error { return w.file.Close() }
