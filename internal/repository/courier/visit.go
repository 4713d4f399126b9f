package courier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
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

	// wakeEvery spreads the zones that messages wake, because each then stays in memory for the time of paged=.
	wakeEvery = 5 * time.Millisecond
	// wakePatience is how long a visit waits for a zone.
	wakePatience = 5 * time.Second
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

	fresh   bool // it is among the fresh ones of its queue
	started bool
	again   bool // there may be messages that it has not read
	forward bool // if another process runs the target, that has not been told

	conflicts int  // since its last progress
	singly    bool // a transaction has failed for one of its messages, and each needs its own to find out which
	inMemory  bool // the method cannot run on the row of an active object, as a test would prefer
}

// whereabouts says how the messages of a target can be delivered now.
type whereabouts uint8

const (
	outOfReach whereabouts = iota // not by this process
	inProcess                     // it runs the target
	inRow                         // the target is not in memory, or has no AI
	nowhere                       // there is no such object
	asleep                        // its zone has not woken
)

// place is the result of the search for a target.
type place struct {
	whereabouts
	object *repository.Object // with inProcess
	row    *wire.DBObject     // with inRow
	active bool               // with inRow: the object is in memory all the same
}

// errStartAnew ends the work on a page of messages: the target, or one of them, has changed.
var errStartAnew = errors.New("the target or its messages have changed")

func (v *visit) start() {
	c, q := v.c, v.queue
	v.started = true
	c.running++
	q.running++
	c.repo.Spawn(&repository.Handler{What: "deliver messages", Task: v.run, After: func(err error) {
		c.running--
		q.running--
		delete(c.visits, v.target)
		if err != nil { // the next sweep finds what is left
			c.reportTrouble("deliver the messages of "+v.target.String(), err)
		} else if v.again {
			c.enqueue(q, v.target, v.forward)
		}
		c.startVisits(q)
	}})
}

// run delivers one page of messages. If there are more, the target queues again, so that others get their turn.
func (v *visit) run(ctx context.Context) error {
	pauses := backoff.Doubling{First: conflictPause, Max: conflictPause << maxConflicts}
	for v.c.works() {
		v.again = false
		err := v.deliverPage(ctx)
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

func (v *visit) deliverPage(ctx context.Context) error {
	c := v.c
	at, err := v.locate(ctx)
	if err != nil || at.whereabouts == outOfReach {
		return err
	}

	limit := max(leastPage, pageBudget/c.running)
	due := messagerow.Until(time.Unix(0, c.repo.Now()))
	page, err := c.selectMessages(ctx, nil, limit, messagerow.To(v.target), due)
	if err != nil {
		return err
	}
	v.again = v.again || len(page) == limit

	for len(page) > 0 && c.works() {
		var done int
		if page, done, err = v.deliverSome(ctx, at, page); err != nil {
			return err
		}
		if done > 0 && len(page) > 0 && at.whereabouts == inRow { // the row has changed
			if at, err = v.locate(ctx); err != nil || at.whereabouts == outOfReach {
				return err
			}
		}
	}
	return nil
}

// locate finds the target, and wakes its zone. If it is another process's, it tells that one.
func (v *visit) locate(ctx context.Context) (place, error) {
	at, found, err := v.locateActive(ctx)
	if found || err != nil {
		return at, err
	}

	row, err := v.c.load(ctx, v.target)
	switch {
	case errors.Is(err, wire.CodeNoObject) && v.target.IsWellKnown(): // its process has not created it yet
		return place{}, nil
	case errors.Is(err, wire.CodeNoObject):
		return place{whereabouts: nowhere}, nil
	case err != nil:
		return place{}, err
	}

	class, stored := v.c.repo.ClusterSchema.ByNumber(row.Class), wire.StoredAt(row.Fields)
	if class == nil || !class.ComesWithZone() || stored.IsZero() {
		return place{whereabouts: inRow, row: row}, nil
	}
	return v.wake(ctx, row, stored)
}

// locateActive is locate for a target that is in memory. found is false if it has to be looked for in the database.
func (v *visit) locateActive(ctx context.Context) (at place, found bool, err error) {
	c := v.c
	if o := c.repo.Objects[v.target]; o.TakesMessages() {
		if c.cfg.PreferRows && !v.inMemory && fitsRow(o) {
			if at, err := v.activeRow(ctx); !errors.Is(err, wire.CodeNoObject) && !errors.Is(err, wire.CodeNotDB) {
				return at, true, err
			}
		}
		return place{whereabouts: inProcess, object: o}, true, nil
	}
	if !c.dispatches(v.queue) { // the target has left this process
		c.notify(wire.DueTarget{DO: v.target, Class: v.queue.class})
		return place{}, true, nil
	}

	answer, err := askFor[*wire.GetAIResp](ctx, c, do.ObjectChannel(v.target), func(context uint32) wire.Body {
		return &wire.GetAI{Context: context, DO: v.target}
	})
	switch {
	case errors.Is(err, wire.CodeNoObject):
		return place{}, false, nil
	case err != nil:
		return place{}, true, err
	case answer.AI == c.host.Channel(): // it has just arrived, or is being deleted
		return place{}, true, errStartAnew
	case answer.AI.IsZero():
		at, err = v.activeRow(ctx)
		if errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeNotDB) {
			return place{}, true, nil
		}
		return at, true, err
	}

	if v.forward {
		v.forward = false
		c.notify(wire.DueTarget{DO: v.target, Class: v.queue.class, Found: true})
	}
	return place{}, true, nil
}

// fitsRow reports whether a test can deliver to the row of an object that is in memory, as production may have to.
// A set of a latest field would overwrite what the transaction does.
func fitsRow(o *repository.Object) bool {
	if o.Class.ComesWithZone() || o.ID.IsWellKnown() {
		return false
	}

	stored := false
	for _, f := range o.Class.Fields() {
		if f.Keywords.Has(fields.DB|fields.Latest) && !f.Keywords.Has(fields.Position) {
			return false
		}
		stored = stored || f.Keywords.Has(fields.DB)
	}
	return stored
}

// activeRow reads the row of a target that is in memory, once the database has all its changes.
func (v *visit) activeRow(ctx context.Context) (place, error) {
	err := v.c.ask(ctx, do.ObjectChannel(v.target), func(context uint32) wire.Body {
		return &wire.Bundle{Context: context, DO: v.target, Durable: true}
	})
	if err != nil {
		return place{}, err
	}

	row, err := v.c.load(ctx, v.target)
	if err != nil {
		return place{}, err
	}
	return place{whereabouts: inRow, row: row, active: true}, nil
}

// wake brings a target into memory by waking the zone in which its row is stored.
func (v *visit) wake(ctx context.Context, row *wire.DBObject, stored do.Location) (place, error) {
	c := v.c
	chain, top, err := v.placesAbove(ctx, stored)
	if err != nil || top != asleep {
		return place{whereabouts: top, row: row}, err
	}

	c.nextWake = max(c.nextWake+int64(wakeEvery), c.repo.Now())
	if wait := time.Duration(c.nextWake - c.repo.Now()); wait > 0 {
		if err := c.repo.Sleep(ctx, wait); err != nil {
			return place{}, err
		}
	}

	v.forward = true
	for began := c.repo.Now(); c.repo.Now()-began < int64(wakePatience); {
		for _, at := range chain {
			c.host.HoldZones(at.Parent, []do.Zone{at.Zone})
		}
		if err := c.repo.Sleep(ctx, 5*time.Millisecond+time.Duration(c.repo.Now()-began)/4); err != nil {
			return place{}, err
		}
		if at, found, err := v.locateActive(ctx); found || err != nil {
			return at, err
		}
	}
	return place{whereabouts: asleep}, nil
}

// placesAbove returns the locations of a stored object and of its ancestors, up to one whose parent is in memory. top
// is asleep then. It is inRow if no zone brings the object, as with a thing in the bag of an offline player, and
// outOfReach if the root of its map is missing.
func (v *visit) placesAbove(ctx context.Context, at do.Location) (chain []do.Location, top whereabouts, err error) {
	const deepest = 64

	c := v.c
	for len(chain) < deepest {
		chain = append(chain, at)
		parent, err := askFor[*wire.GetAllResp](ctx, c, do.ObjectChannel(at.Parent), func(context uint32) wire.Body {
			return &wire.GetAll{Context: context, DO: at.Parent}
		})
		switch {
		case err == nil && parent.Entry.Version.Inc != 0:
			return chain, asleep, nil
		case err != nil && !errors.Is(err, wire.CodeNoObject):
			return nil, outOfReach, err
		case at.Parent.IsWellKnown():
			return nil, outOfReach, nil
		case err != nil:
			return nil, inRow, nil
		}

		class := c.repo.ClusterSchema.ByNumber(parent.Entry.Class)
		at = parent.Entry.Location
		if class == nil || !class.ComesWithZone() || at.IsZero() {
			break
		}
	}
	return nil, inRow, nil
}

// deliverSome delivers the first messages of a page in one transaction, or records why one cannot be delivered. It
// returns the others, and how many are delivered.
func (v *visit) deliverSome(
	ctx context.Context, at place, page []messagerow.Row,
) (rest []messagerow.Row, delivered int, err error) {
	c := v.c
	switch at.whereabouts {
	case nowhere:
		return page[1:], 0, c.postpone(ctx, &page[0], messagerow.Gone, errors.New("there is no such object"))
	case asleep:
		if c.repo.Now()-page[0].Next.UnixNano() < int64(asleepFor) {
			v.again = false
			return nil, 0, nil
		}
		return page[1:], 0, c.postpone(ctx, &page[0], messagerow.Failed, errors.New("its zone has not loaded it"))
	}

	b, state, err := v.newBatch(at, page)
	if err != nil {
		return page[1:], 0, c.postpone(ctx, &page[0], state, err)
	}

	err = b.deliver(ctx)
	blamed := b.blamed
	switch {
	case err == nil:
		v.conflicts = 0
		c.Counts.Delivered.Add(uint64(b.ran))
		return page[b.done:], b.done, nil
	case b.needsMemory:
		v.inMemory = true
		return nil, 0, errStartAnew
	case blamed >= 0 && errors.Is(err, b.failure):
		if b.methods[blamed].Reads && isCutOff(err) {
			return nil, 0, err
		}
	case isOutage(err):
		return nil, 0, err
	case isRace(err) && v.conflicts < maxConflicts:
		return nil, 0, errStartAnew
	case isRace(err) && at.active && !v.inMemory && c.repo.Objects[v.target].TakesMessages():
		v.inMemory = true // a test has chosen its row
		v.conflicts = 0
		return nil, 0, errStartAnew
	case len(b.messages) > 1:
		v.singly = true
		return page, 0, nil
	default:
		blamed = 0
	}

	v.conflicts = 0
	failed := page[blamed]
	return append(page[:blamed:blamed], page[blamed+1:]...), 0, c.postpone(ctx, &failed, messagerow.Failed, err)
}

// isCutOff reports whether a request has failed because the database could not be reached.
func isCutOff(err error) bool {
	return isAny(err, wire.CodeAway, wire.CodeNotReady, wire.CodeLinkLost, wire.CodeUnknown, repository.ErrClosed,
		repository.ErrUnanswered)
}

// isOutage reports whether the error of a transaction is about the cluster, and not about the messages.
func isOutage(err error) bool {
	return isCutOff(err) ||
		isAny(err, wire.CodeReadOnly, wire.CodeDiskFull, wire.CodeOverload, wire.CodeTimeout, wire.CodeEpoch)
}

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// isRace reports whether a transaction has failed because something else was faster.
func isRace(err error) bool {
	return errors.Is(err, wire.CodeConflict) || errors.Is(err, wire.CodeActive) || repository.IsStale(err) ||
		repository.MovedOrWent(err)
}

// reportTrouble reports why the courier could not work, unless that is an outage, which others report.
func (c *Courier) reportTrouble(what string, err error) {
	if !isOutage(err) && c.failures.mayReport(c.repo.Now(), "") {
		c.repo.Report(fmt.Errorf("repository: %s: %w", what, err))
	}
}
