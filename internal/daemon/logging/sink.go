package logging

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// patience is how long a line may keep its goroutine. While the log is read, lines are thus written before the program goes on.
	patience = 20 * time.Millisecond
	// mostQueued is how many bytes wait for a reader that has stalled. Further lines are dropped.
	mostQueued = 4 << 20
	// flushTime is how long Flush waits.
	flushTime = time.Second
)

// writing counts the sinks that have lines to write. Like standard error, it belongs to the process.
var writing atomic.Int64

// sink writes lines to a pipe or terminal whose reader may stall. Every role logs, so a write that blocks would stop them all.
type sink struct {
	w    io.Writer
	lost func(lines int) // is called when lines were dropped, and the reader is back

	mu sync.Mutex
	// Guarded by mu.
	busy    bool // a goroutine runs drain
	queued  []byte
	dropped int
}

func (s *sink) Write(line []byte) (int, error) {
	s.mu.Lock()
	busy := s.busy
	if s.busy = true; busy && len(s.queued)+len(line) > mostQueued {
		s.dropped++
	} else {
		s.queued = append(s.queued, line...)
	}
	s.mu.Unlock()
	if busy {
		return len(line), nil
	}
	writing.Add(1)
	done, late := make(chan struct{}), time.NewTimer(patience)
	defer late.Stop()
	go s.drain(done)
	select {
	case <-done:
	case <-late.C:
	}
	return len(line), nil
}

// drain writes until nothing is queued.
func (s *sink) drain(done chan<- struct{}) {
	defer close(done)
	defer writing.Add(-1)
	for {
		s.mu.Lock()
		lines, dropped := s.queued, s.dropped
		s.queued, s.dropped, s.busy = nil, 0, len(lines)+dropped > 0
		s.mu.Unlock()
		if len(lines)+dropped == 0 {
			return
		}
		_, _ = s.w.Write(lines) // there is nowhere to report that
		if dropped > 0 {
			s.lost(dropped)
		}
	}
}

// Flush waits until the lines of all loggers are written, and writes last behind them. It gives each a second, so that a program
// can exit although nobody reads its log.
func Flush(w io.Writer, last string) {
	done, end := make(chan struct{}), time.Now().Add(flushTime)
	for writing.Load() > 0 && time.Now().Before(end) {
		time.Sleep(time.Millisecond)
	}
	if last == "" {
		return
	}
	go func() {
		defer close(done)
		_, _ = io.WriteString(w, last)
	}()
	select {
	case <-done:
	case <-time.After(flushTime):
	}
}
