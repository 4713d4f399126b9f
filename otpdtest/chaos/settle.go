package chaos

import (
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

const (
	// restTime lets the calls and timers end that the last steps have started.
	restTime = time.Minute

	// shortRest is enough for a login, a logout, or the delivery of a message.
	shortRest = 5 * time.Second

	// drainTime is enough for the daemon to finish and store the transactions that it has begun.
	drainTime = 200 * time.Millisecond

	// longestSkip reaches what is weekly, and lets no guest expire.
	longestSkip = 8 * day

	// pollEvery shares no factor with the likely periods of messages, so some poll falls between two deliveries.
	pollEvery = 137 * time.Millisecond
)

// finish ends all faults, and checks the world: as the steps have left it, without players, and with all of them.
func (w *world) finish() {
	for len(w.repairs) > 0 {
		w.pass(w.repairs[0].at.Sub(w.Now()))
	}
	w.startRoles()
	w.await(patience, w.actionsHaveReturned)
	w.finishDeletion()
	w.pass(restTime)
	w.check()

	w.judge.expectFaults(true)
	w.note("all players log out")
	w.logOutAll()
	w.pass(w.cfg.linger + 2*shortRest)
	w.check()

	w.judge.expectFaults(false)
	w.note("all players log in")
	w.logInAll()
	w.pass(shortRest)
	last := w.check()

	if delivered := w.deliverOrphans(last); delivered {
		w.checkAfterSkip()
	}
	if skipped := w.skipToEachKind(); skipped {
		w.checkAfterSkip()
	}
}

// checkAfterSkip is check, unless a frequent message takes too long to catch up with the clock.
func (w *world) checkAfterSkip() {
	if w.await(restTime, w.hasCaughtUp) {
		w.check()
		return
	}
	w.t.Logf("chaos: messages for later were not checked, because %s has not caught up", w.messages()[0].Name())
}

// skipToEachKind moves the clock until a message of each waiting kind is due, so that the method of a day-long auction
// runs, too. It reports whether there was any.
func (w *world) skipToEachKind() bool {
	var last messagerow.Row
	seen := map[string]bool{}
	for _, m := range w.messages() {
		switch {
		case seen[m.Name()]:
		case m.Due.Sub(w.Now()) > longestSkip:
			w.t.Logf("chaos: %s is due too late to be checked: shorten its delay, or raise Downtime", m.Name())
		default:
			last = m
		}
		seen[m.Name()] = true
	}

	if !last.Due.After(w.Now()) || !w.hasCaughtUp() {
		return false
	}
	w.skipTo(last)
	return true
}

// skipTo moves the clock to the time of a message. For more than a short while, nothing runs meanwhile.
func (w *world) skipTo(m messagerow.Row) {
	if gap := m.Due.Sub(w.Now()); gap > restTime {
		w.note("everything is shut down for %s, until %s is due", formatDuration(gap), m.Name())
		w.shutDownFor(gap - shortRest)
	}
	w.pass(m.Due.Sub(w.Now()))
}

func (w *world) hasCaughtUp() bool {
	messages := w.messages()
	return len(messages) == 0 || w.Now().Sub(messages[0].Due) <= shortRest
}

func (w *world) check() *Snapshot {
	s := w.settle()
	w.note("the check")
	w.checkJobs(s)
	w.t.check(func() { w.cfg.Check(w.t, s) })
	w.pass(0)
	return s
}

// checkJobs fails if a job has panicked. A worker has a log of its own, which the judge does not get.
func (w *world) checkJobs(s *Snapshot) {
	class := w.cfg.schema.Class("Job")
	sameName := func(a, b *do.Field) bool { return a.Name == b.Name }
	if class == nil || !slices.EqualFunc(class.Fields(), do.New[jobs.Job]().Class().Fields(), sameName) {
		return // the game has no jobs, or a class of its own with that name
	}

	for _, job := range All[jobs.Job](s) {
		if strings.Contains(job.Error, ai.ErrPanic.Error()) && !w.cfg.allows(job.Error) {
			w.t.stop("job", "the job %q has failed: %s", job.Key, job.Error)
		}
	}
}

// settle returns a snapshot of a moment at which no message is due. If messages cause each other without a pause, it
// is content with one at which none is late.
func (w *world) settle() *Snapshot {
	backlog := newBacklog(w)

	for punctualSince := w.Now(); ; w.pass(pollEvery) {
		due := backlog.due(w.messages(), w.Now())
		if len(due) > 0 && w.Now().Sub(due[0].Due) > shortRest {
			punctualSince = w.Now()
		}

		endless := w.Now().Sub(punctualSince) > restTime
		if len(due) > 0 && !endless {
			continue
		}

		// A transaction that was under way may have sent another message.
		if s := w.consistentSnapshot(); endless || len(backlog.due(s.messages, s.now)) == 0 {
			return s
		}
	}
}

// consistentSnapshot holds up the game until memory and database have the same transactions. Ticks and chains of
// messages might never leave such a moment by themselves.
func (w *world) consistentSnapshot() *Snapshot {
	now := w.Now()
	for _, r := range w.roles {
		w.SetLink(r.newest().name, stalledLink)
	}
	w.pass(drainTime)

	s := w.snapshot()
	s.now = now

	for _, r := range w.roles {
		w.SetLink(r.newest().name, healthyLink)
	}
	w.pass(drainTime)
	return s
}

// deliverOrphans finds out what becomes of the messages that wait for a target which is gone. It skips to the time of
// each earlier message, too, since that one may cancel them. It reports whether there were any.
func (w *world) deliverOrphans(s *Snapshot) bool {
	isOrphan := func(m messagerow.Row) bool {
		_, exists := s.objects[m.Target]
		return !exists
	}

	backlog := newBacklog(w)
	for left := s.messages; slices.ContainsFunc(left, isOrphan); left = left[1:] {
		next := left[0]
		w.skipTo(next)

		// An alarm that repeats keeps its id.
		isNext := func(m messagerow.Row) bool { return m.ID == next.ID && m.Due.Equal(next.Due) }
		for slices.ContainsFunc(backlog.due(w.messages(), w.Now()), isNext) {
			w.pass(pollEvery)
		}
	}
	return slices.ContainsFunc(s.messages, isOrphan)
}
