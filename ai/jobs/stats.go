package jobs

import (
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
)

// stats are a handler's counters, which Metrics reads on other goroutines.
type stats struct {
	taken, done, retried, failed, lost atomic.Uint64
	running                            atomic.Int64
	late                               atomic.Int64 // nanoseconds that the first of those that wait is due
}

func (s *stats) ended(state State) {
	switch state {
	case Done:
		s.done.Add(1)
	case Retried:
		s.retried.Add(1)
	}
}

// behind takes the jobs that are due and not taken, in their order.
func (s *stats) behind(now time.Time, due []ai.Row[Job]) {
	late := time.Duration(0)
	for _, row := range due {
		late = max(late, now.Sub(row.Object.Due))
	}
	s.late.Store(int64(late))
}

// Metrics returns the numbers of this worker: see ai.MetricsHandler.
func (w *Worker) Metrics() []ai.Metric {
	var out []ai.Metric
	each := func(name, help string, counter bool, value func(*stats) float64) {
		for _, h := range w.handlers {
			out = append(out, ai.Metric{Name: "otpd_jobs_" + name, Help: help, Counter: counter, Labels: []string{"job", h.name}, Value: value(&h.stats)})
		}
	}
	count := func(name, help string, of func(*stats) *atomic.Uint64) {
		each(name+"_total", help, true, func(s *stats) float64 { return float64(of(s).Load()) })
	}
	count("taken", "Attempts started by this worker.", func(s *stats) *atomic.Uint64 { return &s.taken })
	count("done", "Jobs completed by this worker.", func(s *stats) *atomic.Uint64 { return &s.done })
	count("retried", "Failed attempts that will be retried.", func(s *stats) *atomic.Uint64 { return &s.retried })
	count("failed", "Jobs that failed permanently.", func(s *stats) *atomic.Uint64 { return &s.failed })
	count("lost", "Attempts whose lease was lost.", func(s *stats) *atomic.Uint64 { return &s.lost })
	each("running", "Attempts running now.", false, func(s *stats) float64 { return float64(s.running.Load()) })
	each("late_seconds", "How overdue the oldest waiting job was at this worker's last poll.", false,
		func(s *stats) float64 { return time.Duration(s.late.Load()).Seconds() })
	return out
}
