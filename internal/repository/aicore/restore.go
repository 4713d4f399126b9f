package aicore

import (
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// restorer runs AIConfig.Restore after objects were lost.
type restorer struct {
	need    bool // objects were lost since it last ran
	doubts  bool // a handler was interrupted since then that may have been making some
	runs    bool
	atStart bool // it is building the world for a process that begins, and has not succeeded yet
	retries int
	after   int64 // it does not run before this time; unix nanoseconds

	handler    *Handler // of the present run
	created    []wellKnownCreation
	afterFirst func() // nil: nobody waits for the end of the first run, or that is over
}

// lose notes that an object is gone although nobody has deleted it. Objects that this AI only sees are another
// one's concern.
func (s *State) lose(o *Object) {
	if o.Runs || o.Owned {
		if s.restorer.need = true; o.Creating == nil {
			s.ObjectsLost.Add(1)
		}
	}
}

// Restores reports whether Restore is running, or has to run.
func (s *State) Restores() bool {
	return s.ac.Restore != nil && !s.role.waitsForBegin() && (s.restorer.need || s.restorer.doubts || s.restorer.runs)
}

// Restore has AIConfig.Restore run at the start, though nothing was lost.
func (s *State) Restore() {
	s.restorer.need, s.restorer.atStart = true, true
	s.restorer.begin(s)
}

// The pauses between two runs of Restore of which the first failed.
const (
	mendFirst = 200 * time.Millisecond
	mendMost  = 5 * time.Second
)

// RestoreName is the Handler in the HandlerError of AIConfig.Restore, which is repeated.
const RestoreName = "Restore"

// begin runs Restore if it is needed and all States have said what is left.
func (m *restorer) begin(s *State) {
	if !s.Restores() || m.runs || !s.schemas.joined || s.LinksLost > 0 || s.Now() < m.after || s.failure != nil {
		return
	}
	lost := m.need
	m.need, m.doubts, m.runs = false, false, true
	h := &Handler{What: RestoreName, Task: s.ac.Restore, AtStart: true, Unhurried: m.atStart}
	h.After = func(err error) { m.loadStored(s, err, func(err error) { m.end(s, err, lost) }) }
	m.handler = h
	s.Spawn(h)
	s.Scheduler.Drain()
	s.settleLocal()
}

// errRestoreAgain ends a run of Restore that would have gone on if a stored object had been in memory.
var errRestoreAgain = errors.New("a stored object that it needs is loaded now")

// end is called when a run of Restore is over. lost says that objects were lost before it began.
func (m *restorer) end(s *State, err error, lost bool) {
	m.runs, m.handler = false, nil
	if errors.Is(err, errRestoreAgain) {
		m.need, m.doubts = m.need || lost, true
		s.Timers.Add(s.Now(), 0, func() {}) // makes the loop call begin again
		return
	}

	if first := m.afterFirst; first != nil {
		m.afterFirst = nil
		first()
	}
	if err == nil || (!lost && errors.Is(err, wire.CodeExists)) { // it creates what is still there
		m.retries, m.atStart = 0, false
		return
	}

	s.Report(&repository.HandlerError{Handler: RestoreName, Err: err})
	m.retries++
	wait := backoff.Doubling{First: mendFirst, Max: mendMost}.After(m.retries)
	m.need, m.doubts, m.after = m.need || lost, true, s.Now()+int64(wait)
	s.Timers.Add(m.after, 0, func() {})
}

// AfterFirstRestore has fn called when Restore has ended for the first time, with or without an error. It may be
// nil.
func (s *State) AfterFirstRestore(fn func()) { s.restorer.afterFirst = fn }

// A persistent object with a well-known id is loaded by the process whose Restore tries to create it. No other process
// could know that this is its role's object. Restore then runs again, finds the object, and so leaves out whatever it
// does for a new one.

// wellKnownCreation is a Create of such an object by Restore.
type wellKnownCreation struct {
	*Creation
	request loadRequest
}

// noteCreation is told of each new object of the running handler a, which may be nil.
func (m *restorer) noteCreation(a *Handler, o *Object, p Place) {
	if a != nil && a == m.handler && o.ID.IsWellKnown() && o.Class.Traits().Persistent {
		place := Place{AI: p.AI, Owner: p.Owner, NoAI: p.NoAI}
		request := loadRequest{id: o.ID, class: o.Class.Name(), place: place, wakes: true}
		m.created = append(m.created, wellKnownCreation{o.Creating, request})
	}
}

// missing returns what a run of Restore has lacked: the objects that it could not create because they have rows, and a
// parent whose children were still loading when it looked for them. failed is the run's error.
func (m *restorer) missing(s *State, failed error) (requests []loadRequest) {
	for _, c := range m.created {
		loadedByGame := failed == nil && s.runs(c.request.id)
		if errors.Is(c.Err, wire.CodeExists) && !loadedByGame {
			requests = append(requests, c.request)
		}
	}
	m.created = nil

	if need, ok := errors.AsType[*asleepError](failed); ok && s.runs(need.parent) {
		if class := s.Objects[need.parent].Class; class.Traits().Paged == 0 {
			requests = append(requests, loadRequest{id: need.parent, class: class.Name()})
		}
	}
	return requests
}

// loadStored loads what a run of Restore has lacked. It then calls done with errRestoreAgain if another run would get
// further, and otherwise with the run's error, or that of a load.
func (m *restorer) loadStored(s *State, failed error, done func(error)) {
	requests := m.missing(s, failed)
	if len(requests) == 0 {
		done(failed)
		return
	}

	open, result := len(requests), failed
	for _, r := range requests {
		s.loadThen(r, func(err error) {
			switch {
			case err == nil:
				result = errRestoreAgain
			case errors.Is(result, errRestoreAgain), isActiveElsewhere(err):
			case errors.Is(err, wire.CodeNoObject): // it was refused for another object of its transaction
			default:
				result = fmt.Errorf("repository: load the stored %s %s: %w", r.class, r.id, err)
			}

			if open--; open == 0 {
				done(result)
			}
		})
	}
}
