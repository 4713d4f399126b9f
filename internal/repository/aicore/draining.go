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

// draining lets waiting handlers finish before work leaves the process.
type draining struct {
	*env
	Writes    *writes
	handBacks *handBacks

	began int64  // when the whole process began the second step; 0: it is not leaving
	last  uint64 // the number of the last handler from before
}

// isMidway reports whether a suspended handler has begun work that nobody would finish if it were cut off.
func (a *Handler) isMidway() bool { return a.begun && a.parking == nil && !a.Durable }

// midway returns the handlers that are midway, and that concern the work.
func (dr *draining) midway(concerns func(*Handler) bool) map[*Handler]bool {
	all := map[*Handler]bool{}
	dr.IsSuspended(func(a *Handler) bool {
		if a.isMidway() && concerns(a) {
			all[a] = true
		}
		return false
	})
	return all
}

// pollUntil calls then as soon as is reports true, or with false after LeaveTime.
func (dr *draining) pollUntil(is func() bool, then func(ok bool)) {
	until := loop.Later(dr.Now(), LeaveTime)
	var look func()
	look = func() {
		if ok := is(); ok || dr.Now() >= until {
			then(ok)
		} else {
			dr.Timers.After(leaveLook, look)
		}
	}
	look()
}

// awaitLull calls then at a moment at which no handler of some work is waiting. Busy work may have no such moment, so
// after LeaveTime it is enough that the handlers of the first moment have ended. Otherwise the work should stay.
func (dr *draining) awaitLull(concerns func(*Handler) bool, then func(ok bool)) {
	first := dr.midway(concerns)
	dr.pollUntil(func() bool {
		now := dr.midway(concerns)
		maps.DeleteFunc(first, func(a *Handler, _ bool) bool { return !now[a] })
		return len(now) == 0
	}, func(bool) { then(len(first) == 0) })
}

// awaitMidway calls then when those handlers of some work that are waiting now have ended, or after LeaveTime.
func (dr *draining) awaitMidway(concerns func(*Handler) bool, then func(ok bool)) {
	first := dr.midway(concerns)
	dr.pollUntil(func() bool { return !dr.IsSuspended(func(a *Handler) bool { return first[a] }) }, then)
}

// windDown is called when the States begin to keep new calls and events. Timers whose runs wait start no more of them.
func (dr *draining) windDown() {
	dr.began, dr.last = dr.Now(), dr.Scheduler.LastNumber()
	dr.Timers.After(settleTime, func() {}) // so that the loop asks WoundDown again
}

// woundDown reports whether nothing is left that is worth waiting for.
func (dr *draining) woundDown() bool {
	if dr.handlersWait() || len(dr.handBacks.undecided) > 0 {
		return false
	}
	if dr.Now() < loop.Later(dr.began, settleTime) {
		return dr.Doubts == 0 && dr.Writes.AllAnswered()
	}

	for _, r := range dr.Requests.Open {
		if w, ok := r.(*Write); ok && !w.Settled && w.by != nil && dr.mustFinish(w.by) {
			return false
		}
	}
	return true
}

// handlersWait reports whether a process that winds down has a waiting handler that can and should finish.
func (dr *draining) handlersWait() bool {
	return dr.IsSuspended(func(a *Handler) bool {
		return dr.mustFinish(a) && a.routine.SleepsUntil() <= loop.Later(dr.began, LeaveTime)
	})
}

// mustFinish reports whether a process that winds down waits for the handler. Other work than calls and events may go
// on without end, so a new piece of it counts only once it has saved something and waited.
func (dr *draining) mustFinish(a *Handler) bool {
	if a.received != 0 || a.Call != nil || (a.Object != nil && a.Object.UberDOG && a.Field != nil) {
		return true
	}
	return a.isMidway() && (a.routine.Number <= dr.last || a.wrote)
}
