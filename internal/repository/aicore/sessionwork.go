package aicore

import (
	"cmp"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// What a player has sent is handled before the player leaves. So a process counts the handlers that run for each
// session, from their arrival until their outcome is known. A barrier and a departure wait for those that have arrived
// before them, for at most LeaveTime. docs/development/consistency.md has the steps.

// sessions counts the handlers that run for each session.
type sessions struct {
	*env
	link   *clusterLink
	Writes *writes

	bySession map[do.Channel]*sessionWork // the newest of each session, unless that is over
	// the sender of the value that is being applied, whose On method has no Caller
	setter do.Channel
}

// sessionWork counts handlers of one session. Once something waits for them, later handlers get a new sessionWork.
type sessionWork struct {
	sessions *sessions
	session  do.Channel

	open    int         // the handlers that have not ended, and 1 for an earlier sessionWork that is not over
	waiting []func()    // are called when it is over
	timeout *loop.Timer // nil while nothing waits
	isOver  bool        // all its handlers have ended, or have taken too long
}

// applyFor runs a function that applies values which a session may have set.
func (ss *sessions) applyFor(setter do.Channel, apply func()) {
	outer := ss.setter
	ss.setter = setter
	apply()
	ss.setter = outer
}

// join counts a new handler if it runs for a session.
func (ss *sessions) join(a *Handler) {
	session := a.From.Channel
	if session.IsZero() {
		session = ss.setter
	}
	if session.Kind != do.KindSession || a.retries.total > 0 {
		return
	}

	w := ss.bySession[session]
	if w == nil || w.timeout != nil {
		earlier := w
		w = &sessionWork{sessions: ss, session: session}
		ss.bySession[session] = w
		if earlier != nil {
			w.open++
			earlier.waiting = append(earlier.waiting, w.release)
		}
	}

	w.open++
	a.work = w
}

// leave is called when nothing has to wait for the handler any more.
func (ss *sessions) leave(a *Handler) {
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

	if w.sessions.bySession[w.session] == w {
		delete(w.sessions.bySession, w.session)
	}
	if w.timeout != nil {
		w.sessions.Timers.Stop(w.timeout)
	}
	for _, then := range w.waiting {
		w.sessions.Scheduler.Enqueue(loop.Runnable{Step: then})
	}
}

// afterRequests calls then when this process has handled all that a session has sent so far, or after LeaveTime. That
// includes the session's inputs for o, which may be nil.
func (ss *sessions) afterRequests(session do.Channel, o *Object, then func()) {
	wait := &requestsWait{sessions: ss, session: session, until: loop.Later(ss.Now(), LeaveTime), then: then}
	wait.noteInputs(o)
	wait.forHandlers()
}

// requestsWait is the state of one call of AfterRequests.
type requestsWait struct {
	sessions *sessions
	session  do.Channel
	until    int64
	then     func()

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
	work := w.sessions.bySession[w.session]
	if work == nil || w.sessions.Now() >= w.until {
		w.forInputs(w.sessions.Now())
		return
	}

	if work.timeout == nil {
		work.timeout = w.sessions.Timers.Add(w.until, 0, work.finish)
	}
	work.waiting = append(work.waiting, w.forHandlers)
}

// inputPatience is for how long an input may be due without being taken. A game need not take inputs at all.
const inputPatience = time.Second

// forInputs waits until the object has used its inputs, which come no faster than their rate.
func (w *requestsWait) forInputs(since int64) {
	o := w.o
	if o == nil || !o.Runs || !w.inputsRemain(since) {
		w.then()
		return
	}
	if w.sessions.Now() >= w.until {
		o.inputs.overdue = o.inputs.taken
		w.then()
		return
	}

	w.sessions.Timers.Add(min(w.sessions.Now()+o.inputPeriod(), w.until), 0, func() { w.forInputs(since) })
}

func (w *requestsWait) inputsRemain(since int64) bool {
	x := w.o.inputs
	next, _, ok := w.o.Instance.NextInput()
	if ok && w.lastInput != 0 && int32(w.lastInput-next) >= 0 {
		w.allTaken = false // a conflict may have given some back
		if w.sessions.Now() < max(since, x.dueAt(next), x.usedAt)+int64(inputPatience) {
			return true
		}
	}

	if !w.allTaken {
		w.allTaken, w.runs = true, x.taken
	}
	return int32(w.runs-x.settled) > 0 && w.runs != x.overdue
}

// noteRemovalOf is called when the running handler asks for an object to be unloaded or deleted. The departure of that
// object does not wait for this handler, which may be waiting for the departure.
func (ss *sessions) noteRemovalOf(id do.ID) {
	if a, o := ss.running(), ss.Objects[id]; a != nil && o != nil {
		a.reusable = false
		o.remover = a
	}
}

// receiveBarrier answers when this process has handled what a session has sent before.
func (ss *sessions) receiveBarrier(b *wire.Call) {
	in := &Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field}
	ss.afterRequests(b.Caller, ss.Objects[b.DO], func() {
		reply := wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field}
		if ss.link.uberdogs[in.ID] != nil {
			ss.link.AnswerCall(in, reply)
			return
		}

		o := ss.Objects[in.ID]
		if o == nil || !o.Runs { // the State then asks the next AI, which may have been passed the session's requests
			o, reply.Code = ss.Writes.absent(in.ID), wire.CodeNoObject
		}
		ss.Writes.EmitReply(nil, in, reply, o)
	})
}

// noteRemoval is called with each request that a handler makes.
func (ss *sessions) noteRemoval(request wire.Body) {
	switch request.(type) {
	case *wire.DeleteRAM, *wire.Unload:
		ss.noteRemovalOf(request.Facts().DO)
	}
}
