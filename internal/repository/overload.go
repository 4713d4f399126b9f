package repository

import (
	"cmp"
	"errors"
	"time"

	"github.com/otpd/otpd/wire"
)

// A queue that is only cut at the deadline stays full. Every call then waits for seconds, and a login, which takes several, never ends.
// But a burst that can be worked off in time must not be refused. So calls are shed only after one has expired in a queue.

const (
	overloadFor = int64(10 * time.Second) // after the last call that has expired or was shed
	shedAfter   = int64(500 * time.Millisecond)
)

type overload struct {
	until, nextWarning int64
	oldest             int64 // since when the first handler in the queue of writes has waited, as of the last sweep; 0: there is none
}

var errShed = &wire.Error{Code: wire.CodeOverload, Text: "too many calls wait for earlier changes of the same objects"}

func isShed(err error) bool { return errors.Is(err, errShed) || errors.Is(err, errTooManyQueued) }

// sheds reports whether a call that has waited so long, or would, is refused. expired says that it is too late for it anyway.
func (s *State) sheds(waited int64, expired bool, cause string) bool {
	o := &s.overload
	if !(expired && waited >= maxStuck || s.now < o.until && waited >= shedAfter) {
		return false
	}
	if o.until = s.now + overloadFor; s.now >= o.nextWarning && s.Config.Advise != nil {
		o.nextWarning = s.now + warnStuckEvery
		s.Config.Advise("the game is overloaded, and refuses calls that would have to wait: " + cause)
	}
	return true
}

// TooLate reports whether a call in the loop's backlog should not start. waited is how long the present batch has taken, and before the
// last one, in nanoseconds.
func (s *State) TooLate(deadline, now, waited, before int64) bool {
	// Without a margin each call of a backlog would start just before its deadline, and be answered just after it.
	expired := deadline <= now+max(before, waited)/8
	if expired {
		waited += before
	} else if deadline > now+overloadFor { // it has a long timeout, so it wants to wait
		return false
	}
	return s.sheds(waited, expired, "its handlers need more time than one processor has") || expired
}

const contended = "changes of the same objects wait for each other, as those of handlers that insert rows do"

// shedsWrite reports whether the handler is refused if its write has to be queued.
func (a *Activity) shedsWrite() bool {
	o := &a.s.overload
	return a.Call != nil && a.runs == 0 && !a.sent && a.s.now < o.until && a.s.now-cmp.Or(o.oldest, a.s.now) >= shedAfter
}
