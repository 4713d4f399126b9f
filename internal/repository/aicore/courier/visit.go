package courier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

const (
	// pageBudget is about how many messages all visits of a process hold together. One visit may have all of it.
	pageBudget = 256
	// leastPage is how many a visit reads however many others run.
	leastPage = 8

	// maxConflicts is how often a visit starts anew because of other changes before it blames its messages.
	maxConflicts = 6
	// conflictPause is the pause after the first of these conflicts. It doubles.
	conflictPause = 2 * time.Millisecond

	// asleepFor is how late a message has to be before a zone that does not wake counts as its failure. Until then the
	// map's process may just be restarting.
	asleepFor = time.Minute
)

// visit delivers the messages that are due for one target. A process has one at a time for each target, so they do not
// conflict with each other.
type visit struct {
	c      *Courier
	target do.ID
	queue  *classQueue

	errand
	started bool
	counts  bool // towards maxVisits
	again   bool // there may be messages that it has not read
	late    bool // those that it has read were due some time ago

	hasPage bool          // it counts towards maxPages
	granted loop.Waitlist // woken when it does

	progress  bool // it has delivered or postponed a message
	conflicts int  // since its last progress
	singly    bool // a transaction has failed for one of its messages, and each needs its own to find out which
	atMost    int  // the size of the next batch, which ends before a method that has failed; 0: any
	inMemory  bool // the method cannot run on the row of an active object, as a test would prefer

	acquitted do.ID // the last suspect whose method has returned

	// earliest is the time of the first message that was sent to the target during the present batch.
	earliest time.Time
}

// errStartAnew ends the work on a page of messages: the target, or one of them, has changed.
var errStartAnew = errors.New("the target or its messages have changed")

func (v *visit) start() {
	c, q := v.c, v.queue
	v.started, v.counts = true, true
	c.running++
	q.running++
	c.repo.Spawn(&aicore.Handler{What: "deliver messages", Task: v.run, Durable: true, After: func(err error) {
		c.running--
		delete(c.visits, v.target)
		if err != nil { // the next sweep finds what is left
			c.reportTrouble("deliver the messages of "+v.target.String(), err)
		} else if v.again {
			c.enqueue(q, v.target, v.nextErrand())
		}
		v.makeRoom()
	}})
}

// nextErrand returns why the target is visited again.
func (v *visit) nextErrand() errand {
	next := v.errand
	next.resumes = v.progress
	next.lane = fresh
	if v.late {
		next.lane = behind
	}
	return next
}

// makeRoom lets the next visit start.
func (v *visit) makeRoom() {
	v.releasePage()
	if v.counts {
		v.counts = false
		v.queue.running--
		v.c.startVisits(v.queue)
	}
}

// acquirePage waits until the visit counts towards maxPages.
func (v *visit) acquirePage(ctx context.Context) error {
	q := v.queue
	switch {
	case v.hasPage:
		return nil
	case q.pages < maxPages: // so no other visit is waiting
		v.hasPage = true
		q.pages++
		return nil
	}

	q.located.add(v)
	return v.c.await(ctx, &v.granted, func() bool { return v.hasPage })
}

// releasePage lets the next visit read its page.
func (v *visit) releasePage() {
	if v.hasPage {
		v.hasPage = false
		v.queue.pages--
		v.c.grantPages(v.queue)
	}
}

// run delivers one page of messages. If there are more, the target queues again, so that others get their turn.
func (v *visit) run(ctx context.Context) error {
	pauses := backoff.Doubling{First: conflictPause, Max: conflictPause << maxConflicts}
	for v.c.works() {
		v.again = false
		err := v.deliverPage(ctx)
		v.releasePage()
		if !errors.Is(err, errStartAnew) {
			return err
		}

		v.forward = true
		if err := v.c.repo.Sleep(ctx, pauses.After(v.conflicts+1)); err != nil {
			return err
		}
		v.conflicts++
		if v.conflicts > 3*maxConflicts {
			break
		}
	}
	return nil
}

// readPage reads the first due messages of the target behind some place. If the page is full, there may be more.
func (v *visit) readPage(ctx context.Context, from *messagerow.Row) (page []messagerow.Row, full bool, err error) {
	if err := v.acquirePage(ctx); err != nil {
		return nil, false, err
	}

	c := v.c
	limit := max(leastPage, pageBudget/c.running)
	page, err = c.selectMessages(ctx, from, limit, messagerow.To(v.target), messagerow.Until(c.now()))
	v.late = len(page) > 0 && c.now().Sub(page[0].Next) > sweepEvery
	return page, len(page) == limit, err
}

func (v *visit) deliverPage(ctx context.Context) error {
	at, err := v.locate(ctx)
	if err != nil || at.whereabouts == outOfReach {
		return err
	}
	if at.whereabouts == noRoot {
		return v.park(ctx, at.root)
	}

	page, full, err := v.readPage(ctx, nil)
	if err != nil {
		return err
	}
	if len(page) > 0 && page[0].Parked {
		return v.unpark(ctx, page)
	}

	// A missing target may have been inserted just now, together with one of these messages.
	for outdated := at.whereabouts == nowhere; len(page) > 0 && v.c.works(); {
		if outdated {
			at, err = v.locate(ctx)
			if err != nil || at.whereabouts == outOfReach || at.whereabouts == noRoot {
				return err
			}
		}

		// A visit has given up its page if a transaction has failed, or if its zone was slow to wake.
		if err := v.acquirePage(ctx); err != nil {
			return err
		}

		var delivered int
		if page, delivered, err = v.deliverSome(ctx, at, page); err != nil {
			return err
		}
		outdated = delivered > 0 && at.whereabouts == inRow
	}
	v.again = v.again || (full && v.progress)
	return nil
}

// deliverSome delivers the first messages of a page in one transaction, or records why one cannot be delivered. It
// returns those with which the visit goes on, and how many are delivered.
func (v *visit) deliverSome(
	ctx context.Context, at place, page []messagerow.Row,
) (rest []messagerow.Row, delivered int, err error) {
	c, first := v.c, &page[0]
	if first.IsRefused() {
		return page[1:], 0, v.drop(ctx, first)
	}
	if at.whereabouts == asleep {
		if c.now().Sub(first.Next) < asleepFor {
			return nil, 0, nil
		}
		return page[1:], 0, v.postpone(ctx, first, messagerow.Failed, errors.New("its zone has not loaded it"))
	}

	r := c.routeOf(at, first)
	if passed, err := v.passOn(ctx, at, first, r); passed || err != nil {
		return nil, 0, err
	}
	if r.state == messagerow.Gone && first.IsAction() { // the operator is told, and has sent no goods
		return page[1:], 0, v.postpone(ctx, first, r.state, r.cause)
	}
	drops := at.whereabouts == nowhere && c.mayDrop(first)
	if wait := c.untilPeersAreKnown(); (r.isUnknown() || drops) && wait > 0 {
		v.again = true
		return nil, 0, c.repo.Sleep(ctx, wait)
	}
	if drops {
		return page[1:], 0, v.drop(ctx, first)
	}
	if r.method == nil {
		return page[1:], 0, v.postpone(ctx, first, r.state, r.cause)
	}

	if first.Crashes.Parks(c.runner()) && v.suspects(first) {
		return page[1:], 0, v.parkAfterCrashes(ctx, first)
	}
	if wait := first.Crashes.Delay(c.runner()); wait > 0 {
		v.again = true
		return nil, 0, c.repo.Sleep(ctx, wait)
	}

	b := v.newBatch(at, page, r)
	failure, err := v.deliverBatch(ctx, b)
	if err != nil {
		return nil, 0, err
	}
	if failure != nil {
		rest, err = v.afterFailure(ctx, b, failure)
		return rest, 0, err
	}

	v.progress, v.conflicts = true, 0
	v.again = v.again || b.current < len(page)
	c.Counts.Delivered.Add(uint64(b.done))
	return page[b.done:b.current], b.done, nil
}

// deliverBatch delivers a batch as soon as no suspect is in its way. The results are those of deliverAlone.
func (v *visit) deliverBatch(ctx context.Context, b *batch) (failure, err error) {
	admission, err := v.c.repo.Isolation.Enter(ctx, b.alone)
	if err != nil {
		return nil, err
	}
	defer admission.End()

	switch {
	case !v.c.works():
		return nil, errStartAnew
	case b.alone:
		return v.deliverAlone(ctx, b)
	}
	return b.deliver(ctx), nil
}

// afterFailure decides what follows from the error of a batch, and returns the messages with which the visit goes on. A
// message is blamed only if it has failed as the first of its transaction.
func (v *visit) afterFailure(ctx context.Context, b *batch, err error) (rest []messagerow.Row, _ error) {
	ofMethod := b.blamed >= 0 && errors.Is(err, b.failure)
	switch {
	case b.needsMemory:
		v.inMemory = true
		return nil, errStartAnew
	case ofMethod && b.blamed > 0:
		v.atMost = b.blamed
		return b.page, nil
	case ofMethod && v.loadsTarget(ctx, b, err):
		return nil, errStartAnew
	case ofMethod:
		if b.methods[0].Reads && isCutOff(err) {
			return nil, err
		}
	case isOutage(err):
		return nil, err
	case isRace(err) && v.conflicts < maxConflicts:
		return nil, errStartAnew
	case isRace(err) && b.at.active && !v.inMemory && v.c.repo.Objects[v.target].TakesMessages():
		v.inMemory = true // a test has chosen its row
		v.conflicts = 0
		return nil, errStartAnew
	case len(b.methods) > 1:
		v.singly = true
		return b.page, nil
	}

	v.conflicts = 0
	return b.page[1:], v.postpone(ctx, &b.page[0], messagerow.Failed, err)
}

// postpone is that of the courier, for a message of this visit.
func (v *visit) postpone(ctx context.Context, m *messagerow.Row, state messagerow.State, cause error) error {
	v.progress = true
	return v.c.postpone(ctx, m, state, cause)
}

// isCutOff reports whether a request has failed because the database could not be reached. It leaves out the other
// temporary codes: a method can cause those itself, as by too many queries, and must not hold up later messages.
func isCutOff(err error) bool {
	return wire.HasCode(err, wire.Code.OutcomeUnknown) ||
		isAny(err, wire.CodeAway, wire.CodeNotReady, loop.ErrClosed, loop.ErrUnanswered)
}

// isOutage reports whether the error of a transaction is about the cluster, and not about the messages. CodeDBError is
// temporary, but may be about the rows of one message.
func isOutage(err error) bool {
	return isCutOff(err) || wire.HasCode(err, func(c wire.Code) bool { return c.Temporary() && c != wire.CodeDBError })
}

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// isRace reports whether a transaction has failed because something else was faster.
func isRace(err error) bool {
	return errors.Is(err, wire.CodeConflict) || errors.Is(err, wire.CodeActive) || aicore.IsStale(err) ||
		aicore.MovedOrWent(err)
}

// reportTrouble reports why the courier could not work, unless that is an outage, which others report.
func (c *Courier) reportTrouble(what string, err error) {
	if !isOutage(err) && c.failures.mayReport(c.repo.Now(), "") {
		c.repo.Report(fmt.Errorf("repository: %s: %w", what, err))
	}
}
