package aicore

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

const (
	// slowRun is how long a handler has to keep the loop to count as slow.
	slowRun = 10 * time.Millisecond
	// watchedFor is how long after a question all handlers are timed.
	watchedFor = int64(time.Minute)

	maxSlow      = 64 // handlers
	maxPanicked  = 16
	maxPanicText = 4096
)

// health remembers slow handlers and panics, for operators.
type health struct {
	*env
	watchedUntil int64
	panics       uint64
	slow         []wire.Incident
	panicked     []wire.Incident
}

// Health returns what has gone wrong with handlers so far.
func (s *State) Health() *wire.Health {
	h := &s.health
	h.watchedUntil = s.Now() + watchedFor

	retries := slices.DeleteFunc(s.Retries(), func(r wire.Retries) bool { return r.Count == 0 })

	return &wire.Health{
		Ticks: s.TickCounts.Ticks.Load(), LateTicks: s.TickCounts.Late.Load(), Panics: h.panics,
		Slow: slices.Clone(h.slow), Panicked: slices.Clone(h.panicked), Retries: retries,
	}
}

// run resumes a handler and times it. Reusable handlers come with each value of each moving object, and may take less
// time than the clock. So they are only timed while somebody looks.
func (h *health) run(handler loop.Handler, resume func()) {
	a, stopwatch := handler.(*Handler), h.Config.Stopwatch
	if stopwatch == nil || a.reusable && h.Now() >= h.watchedUntil {
		resume()
		return
	}
	what, o, f, task := a.What, a.Object, a.Field, a.Task // a may be recycled
	began := stopwatch()
	resume()
	if took := stopwatch() - began; took >= slowRun {
		h.wasSlow((&Handler{What: what, Object: o, Field: f, Task: task}).failed(nil), took)
	}
}

func (h *health) wasSlow(e *repository.HandlerError, took time.Duration) {
	i := slices.IndexFunc(h.slow, func(x wire.Incident) bool { return x.Handler == e.Handler && x.Class == e.Class })
	if i < 0 {
		if len(h.slow) == maxSlow { // the one that was not slow for longest makes room
			slices.SortFunc(h.slow, func(a, b wire.Incident) int { return cmp.Compare(b.Unix, a.Unix) })
			h.slow = h.slow[:maxSlow-1]
		}
		i, h.slow = len(h.slow), append(h.slow, wire.Incident{Handler: e.Handler, Class: e.Class})
	}
	x := &h.slow[i]
	x.Unix, x.Count = h.Now(), x.Count+1
	if int64(took) > x.Took {
		x.Took, x.DO = int64(took), e.DO
	}
}

// reported remembers an error if it is a panic.
func (h *health) reported(err error) {
	e, ok := errors.AsType[*repository.HandlerError](err)
	if !ok || !errors.Is(err, repository.ErrPanic) {
		return
	}
	if len(h.panicked) == maxPanicked {
		h.panicked = slices.Delete(h.panicked, 0, 1)
	}
	text := e.Err.Error()
	text = strings.ToValidUTF8(text[:min(len(text), maxPanicText)], "?")
	h.panicked = append(h.panicked, wire.Incident{
		Handler: e.Handler, Class: e.Class, DO: e.DO, Unix: h.Now(), Text: text,
	})
}
