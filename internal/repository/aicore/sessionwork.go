package aicore

import (
	"cmp"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// What a player has sent is handled before the player leaves. So a process counts the handlers that run for each
// session, from their arrival until their outcome is known. A barrier and a departure wait for those that have arrived
// before them, for at most LeaveTime. docs/development/consistency.md has the steps.

// sessionWork counts handlers of one session. Once something waits for them, later handlers get a new sessionWork.
type sessionWork struct {
	s       *State
	session do.Channel

	open    int         // the handlers that have not ended, and 1 for an earlier sessionWork that is not over
	waiting []func()    // are called when it is over
	timeout *loop.Timer // nil while nothing waits
	isOver  bool        // all its handlers have ended, or have taken too long
}

// sessionsWork has the newest sessionWork of each session, unless that is over.
type sessionsWork struct {
	bySession map[do.Channel]*sessionWork
	setter    do.Channel // the sender of the value that is being applied, whose On method has no Caller
}

// ApplyFor runs a function that applies values which a session may have set.
func (s *State) ApplyFor(setter do.Channel, apply func()) {
	outer := s.sessions.setter
	s.sessions.setter = setter
	apply()
	s.sessions.setter = outer
}

// joinSessionWork counts a new handler if it runs for a session.
func (a *Handler) joinSessionWork() {
	s := a.s
	session := a.From.Channel
	if session.IsZero() {
		session = s.sessions.setter
	}
	if session.Kind != do.KindSession || a.retries.total > 0 {
		return
	}

	w := s.sessions.bySession[session]
	if w == nil || w.timeout != nil {
		earlier := w
		w = &sessionWork{s: s, session: session}
		s.sessions.bySession[session] = w
		if earlier != nil {
			w.open++
			earlier.waiting = append(earlier.waiting, w.release)
		}
	}

	w.open++
	a.work = w
}

// leaveSessionWork is called when nothing has to wait for the handler any more.
func (a *Handler) leaveSessionWork() {
	if w := a.work; w != nil {
		a.work = nil
		w.release()
	}
}

func (w *sessionWork) release() {
	w.open--
	if w.open == 0 {
		w.finish()
	}
}

func (w *sessionWork) finish() {
	if w.isOver {
		return
	}
	w.isOver = true

	s := w.s
	if s.sessions.bySession[w.session] == w {
		delete(s.sessions.bySession, w.session)
	}
	if w.timeout != nil {
		s.Timers.Stop(w.timeout)
	}
	for _, then := range w.waiting {
		s.Scheduler.Enqueue(loop.Runnable{Step: then})
	}
}

// AfterRequests calls then when this process has handled all that a session has sent so far, or after LeaveTime. That
// includes the session's inputs for o, which may be nil.
func (s *State) AfterRequests(session do.Channel, o *Object, then func()) {
	wait := &requestsWait{s: s, session: session, until: loop.Later(s.Now(), LeaveTime), then: then}
	wait.noteInputs(o)
	wait.forHandlers()
}

// requestsWait is the state of one call of AfterRequests.
type requestsWait struct {
	s       *State
	session do.Channel
	until   int64
	then    func()

	o         *Object // nil: it has no inputs of the session
	lastInput uint32  // the number of the last one that waited; 0: none did
	runs      uint32  // inputs.taken when that one had been taken
	allTaken  bool
}

func (w *requestsWait) noteInputs(o *Object) {
	if o == nil || o.inputs == nil || cmp.Or(o.inputs.sender, o.Owner) != w.session {
		return
	}

	w.o = o
	if next, _, ok := o.Instance.NextInput(); ok {
		w.lastInput = next + uint32(o.inputsAfter(next))
	}
}

// forHandlers waits for the handlers that have arrived. Those of a review or of a conflict may start others, for which
// it then waits, too.
func (w *requestsWait) forHandlers() {
	work := w.s.sessions.bySession[w.session]
	if work == nil || w.s.Now() >= w.until {
		w.forInputs(w.s.Now())
		return
	}

	if work.timeout == nil {
		work.timeout = w.s.Timers.Add(w.until, 0, work.finish)
	}
	work.waiting = append(work.waiting, w.forHandlers)
}

// inputPatience is for how long an input may be due without being taken. A game need not take inputs at all.
const inputPatience = time.Second

// forInputs waits until the object has used its inputs, which come no faster than their rate.
func (w *requestsWait) forInputs(since int64) {
	s, o := w.s, w.o
	if o == nil || !o.Runs || !w.inputsRemain(since) {
		w.then()
		return
	}
	if s.Now() >= w.until {
		o.inputs.overdue = o.inputs.taken
		w.then()
		return
	}

	s.Timers.Add(min(s.Now()+o.inputPeriod(), w.until), 0, func() { w.forInputs(since) })
}

func (w *requestsWait) inputsRemain(since int64) bool {
	x := w.o.inputs
	next, _, ok := w.o.Instance.NextInput()
	if ok && w.lastInput != 0 && int32(w.lastInput-next) >= 0 {
		w.allTaken = false // a conflict may have given some back
		if w.s.Now() < max(since, x.dueAt(next), x.usedAt)+int64(inputPatience) {
			return true
		}
	}

	if !w.allTaken {
		w.allTaken, w.runs = true, x.taken
	}
	return int32(w.runs-x.settled) > 0 && w.runs != x.overdue
}

// NoteRemoval is called when the running handler asks for an object to be unloaded or deleted. The departure of that
// object does not wait for this handler, which may be waiting for the departure.
func (s *State) NoteRemoval(id do.ID) {
	if a, o := s.running(), s.Objects[id]; a != nil && o != nil {
		a.reusable = false
		o.remover = a
	}
}
