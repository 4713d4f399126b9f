package aicore

import (
	"maps"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
)

// Work leaves a process in the same steps, whether it is a whole role or one instance:
//
//  1. If the move can wait, the process looks for a lull while it goes on serving: AwaitLull.
//  2. No new calls and events begin, and the handlers that are waiting may finish, for at most LeaveTime.
//  3. What has not begun is returned (handback.go).

const (
	// LeaveTime is how long each of the first two steps may take.
	LeaveTime = 5 * time.Second
	// settleTime is how long a process that leaves looks for a moment at which all its writes are answered. With ticks
	// and inputs, there may be none.
	settleTime = 300 * time.Millisecond
	// leaveLook is the time between two looks at the waiting handlers.
	leaveLook = 10 * time.Millisecond
)

// isMidway reports whether a suspended handler has begun work that nobody would finish if it were cut off.
func (a *Handler) isMidway() bool { return a.begun && a.parking == nil && !a.Durable }

// midway returns the handlers that are midway, and that concern the work.
func (s *State) midway(concerns func(*Handler) bool) map[*Handler]bool {
	all := map[*Handler]bool{}
	s.IsSuspended(func(a *Handler) bool {
		if a.isMidway() && concerns(a) {
			all[a] = true
		}
		return false
	})
	return all
}

// pollUntil calls then as soon as is reports true, or with false after LeaveTime.
func (s *State) pollUntil(is func() bool, then func(ok bool)) {
	until := loop.Later(s.Now(), LeaveTime)
	var look func()
	look = func() {
		if ok := is(); ok || s.Now() >= until {
			then(ok)
		} else {
			s.Timers.After(leaveLook, look)
		}
	}
	look()
}

// AwaitLull calls then at a moment at which no handler of some work is waiting. Busy work may have no such moment, so
// after LeaveTime it is enough that the handlers of the first moment have ended. Otherwise the work should stay.
func (s *State) AwaitLull(concerns func(*Handler) bool, then func(ok bool)) {
	first := s.midway(concerns)
	s.pollUntil(func() bool {
		now := s.midway(concerns)
		maps.DeleteFunc(first, func(a *Handler, _ bool) bool { return !now[a] })
		return len(now) == 0
	}, func(bool) { then(len(first) == 0) })
}

// AwaitMidway calls then when those handlers of some work that are waiting now have ended, or after LeaveTime.
func (s *State) AwaitMidway(concerns func(*Handler) bool, then func(ok bool)) {
	first := s.midway(concerns)
	s.pollUntil(func() bool { return !s.IsSuspended(func(a *Handler) bool { return first[a] }) }, then)
}

// windDown is the second step of a whole process. The zero value is that of one that is not leaving.
type windDown struct {
	began int64
	last  uint64 // the number of the last handler from before
}

// WindDown is called when the States begin to keep new calls and events. Timers whose runs wait start no more of them.
func (s *State) WindDown() {
	s.windDown = windDown{began: s.Now(), last: s.Scheduler.LastNumber()}
	s.Timers.After(settleTime, func() {}) // so that the loop asks WoundDown again
}

// WoundDown reports whether nothing is left that is worth waiting for.
func (s *State) WoundDown() bool {
	if s.HandlersWait() || len(s.undecided) > 0 {
		return false
	}
	if s.Now() < loop.Later(s.windDown.began, settleTime) {
		return s.Doubts == 0 && s.Writes.AllAnswered()
	}

	for _, r := range s.Requests.Open {
		if w, ok := r.(*Write); ok && !w.Settled && w.by != nil && w.by.mustFinish() {
			return false
		}
	}
	return true
}

// HandlersWait reports whether a process that winds down has a waiting handler that can and should finish.
func (s *State) HandlersWait() bool {
	return s.IsSuspended(func(a *Handler) bool {
		return a.mustFinish() && a.routine.SleepsUntil() <= loop.Later(s.windDown.began, LeaveTime)
	})
}

// mustFinish reports whether a process that winds down waits for the handler. Other work than calls and events may go
// on without end, so a new piece of it counts only once it has saved something and waited.
func (a *Handler) mustFinish() bool {
	if a.received != 0 || a.Call != nil || (a.Object != nil && a.Object.UberDOG && a.Field != nil) {
		return true
	}
	return a.isMidway() && (a.routine.Number <= a.s.windDown.last || a.wrote)
}
