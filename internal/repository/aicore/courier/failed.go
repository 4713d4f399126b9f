package courier

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

const (
	// firstRetry is the pause after the first failure of a message. It doubles with each further one.
	firstRetry = time.Second
	// longestRetry is the longest such pause.
	longestRetry = 10 * time.Minute
	// longestRetryIfGone is the same for a message without a target, which only a restore can bring back.
	longestRetryIfGone = 24 * time.Hour

	// reportEvery is the least time between two reports of one kind of message in one state.
	reportEvery = 10 * time.Second
	// countEvery is how often a dispatcher counts the messages that could not be delivered.
	countEvery = 15 * time.Second
)

// Counts are the numbers of durable messages.
type Counts struct {
	Delivered atomic.Uint64 // by this process
	Failures  atomic.Uint64 // its attempts that have failed

	// Of the whole database, as last counted. They are 0 in a process that dispatches nothing.
	Failed, Gone, Unknown atomic.Uint64
	Overdue               atomic.Int64 // nanoseconds by which the oldest attempt is late
}

// UndeliveredError reports a message that stays in the database.
type UndeliveredError struct {
	Message do.ID
	Name    string // as in "Hero.Pay"
	Target  do.ID
	State   messagerow.State
	Retry   time.Duration // until the next attempt
	Parked  bool          // there is no next attempt: the message has hung or crashed its process
	Cause   error
}

func (e *UndeliveredError) Error() string {
	return fmt.Sprintf("repository: message %s to %s: %v", e.Name, e.Target, e.Cause)
}

// failures is what the courier remembers about messages that could not be delivered.
type failures struct {
	reported  throttle.Limiter // by kind and state
	revived   bool             // this process has given the failed messages another attempt
	hasNames  bool             // it has looked for former names of classes. It looks again only if a message is overdue
	reviewing bool
	nextCount int64
}

// mayReport reports whether it is time for another report on a subject, and counts one if so.
func (f *failures) mayReport(now int64, subject string) bool {
	return f.reported.AllowAbout(subject, time.Unix(0, now), reportEvery)
}

// postpone records a failed attempt, after which the message no longer stands before the others of its target.
func (c *Courier) postpone(ctx context.Context, m *messagerow.Row, state messagerow.State, cause error) error {
	if m.IsAction() {
		return c.refuseAction(ctx, m, state, cause)
	}

	pauses := backoff.Doubling{First: firstRetry, Max: longestRetry}
	if state == messagerow.Gone {
		pauses.Max = longestRetryIfGone
	}
	pause := pauses.After(int(m.Tries) + 1)
	next := c.now().Add(pause)

	why := cause.Error()
	if m.Secret() && state == messagerow.Failed { // the game's error may quote the argument
		why = "see the log of the game"
	}
	err := c.write(ctx, m.Postpone(state, why, next))
	if isRace(err) { // it was delivered, cancelled or retried meanwhile
		return errStartAnew
	}
	if err != nil {
		return err
	}

	c.Counts.Failures.Add(1)
	c.announce(m.Target, m.TargetClass, next.UnixNano())
	if (state == messagerow.Failed || state != m.State) && c.failures.mayReport(c.repo.Now(), m.Name()+string(state)) {
		c.failures.nextCount = 0
		c.repo.Report(&UndeliveredError{
			Message: m.ID, Name: m.Name(), Target: m.Target, State: state, Retry: pause, Cause: cause,
		})
	}
	return nil
}

// reviewFailures revives and counts the messages that could not be delivered, when it is time for that.
func (c *Courier) reviewFailures() {
	f := &c.failures
	dispatches := slices.ContainsFunc(c.ordered, c.dispatches)
	if !dispatches {
		c.Counts.setStored(0, 0, 0, 0)
	}
	count := dispatches && f.nextCount <= c.repo.Now()
	if f.reviewing || (f.revived && !count) || c.repo.Restores() || c.cfg.Guest {
		return
	}

	f.reviewing = true
	task := func(ctx context.Context) error {
		if !f.revived {
			if err := c.revive(ctx); err != nil {
				return err
			}
			f.revived = true
		}
		if !count {
			return nil
		}
		f.nextCount = c.repo.Now() + int64(countEvery)
		if err := c.count(ctx); err != nil {
			return err
		}

		if f.hasNames && c.Counts.Overdue.Load() == 0 {
			return nil
		}
		err := c.findFormerNames(ctx)
		f.hasNames = err == nil
		return err
	}
	c.repo.Spawn(&aicore.Handler{What: "count messages", Task: task, Durable: true, After: func(err error) {
		f.reviewing = false
		if err != nil {
			c.reportTrouble("count messages", err)
		}
	}})
}

// revive lets the messages that have failed before this process started be tried at once, since it may be a release
// that can deliver them.
func (c *Courier) revive(ctx context.Context) error {
	for _, state := range []messagerow.State{messagerow.Unknown, messagerow.Failed, messagerow.Gone} {
		q := &wire.DBSelect{Where: []wire.DBCondition{messagerow.In(state)}, Limit: sweepPage}
		for more := true; more; {
			page := *q // a request belongs to its receiver
			found, err := askOfMessages[*wire.DBFound](ctx, c, &page)
			if err != nil {
				return err
			}

			for i := range found.Objects {
				m := messagerow.Read(&found.Objects[i])
				q.After = m.ID
				if err := c.retry(ctx, &m); err != nil {
					return err
				}
			}
			more = len(found.Objects) == sweepPage
		}
	}
	return nil
}

// retry makes a message due again, if this process has a method for it, and may not have tried it itself.
func (c *Courier) retry(ctx context.Context, m *messagerow.Row) error {
	hasMethod := c.gone[m.Name()].method != nil || c.mayDrop(m)
	if m.State != messagerow.Gone {
		hasMethod = hasMethod || c.known[m.Name()] || (c.known[m.Kind] && c.isFormerName(m.TargetClass))
	}
	if !hasMethod || m.Due.UnixNano() >= c.since {
		return nil
	}
	if m.ParkedAfterCrashes() && m.Crashes.Parks(c.runner()) {
		return nil
	}

	err := c.write(ctx, m.Retry())
	if err != nil && !isRace(err) {
		return err
	}
	return nil
}

// count updates the numbers of the messages in the database.
func (c *Courier) count(ctx context.Context) error {
	var counts []uint64
	for _, state := range []messagerow.State{messagerow.Failed, messagerow.Gone, messagerow.Unknown} {
		q := &wire.DBSelect{Where: []wire.DBCondition{messagerow.In(state)}, Count: true}
		answer, err := askOfMessages[*wire.DBCounted](ctx, c, q)
		if err != nil {
			return err
		}
		counts = append(counts, answer.Count)
	}

	oldest, err := c.selectMessages(ctx, nil, 1)
	if err != nil {
		return err
	}
	var overdue int64
	if len(oldest) > 0 {
		overdue = max(0, c.repo.Now()-oldest[0].Next.UnixNano())
	}
	c.Counts.setStored(counts[0], counts[1], counts[2], overdue)
	return nil
}

func (n *Counts) setStored(failed, gone, unknown uint64, overdue int64) {
	n.Failed.Store(failed)
	n.Gone.Store(gone)
	n.Unknown.Store(unknown)
	n.Overdue.Store(overdue)
}
