package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// OnBeforeLeave runs in the transaction in which its object leaves: inside the Move that takes it below a parent of
// another process, or in a handler that ends with the OpLeave for which a State has asked. The hooks of the object's
// descendants follow. Each hook is an Atomic of its own, so one that fails is undone alone, and the object leaves all
// the same. docs/development/consistency.md has the steps.

// leaveHookName names the hook in errors and in the ledger.
const leaveHookName = "OnBeforeLeave"

var errLeaveWaits = errors.New("OnBeforeLeave cannot wait, because it is part of the transaction in which its " +
	"object leaves: send a message for work that needs more")

// leaving runs OnBeforeLeave, and lets objects leave memory when their States ask for that.
type leaving struct {
	*env
	link     *clusterLink
	role     *role
	handlers *handlers
	Zones    *zones
	Waking   *waking
	transits *transits
	sessions *sessions

	any bool // a behaviour has the hook

	// visited has the objects that the running hooks have reached, each with its place in their order. It is nil while
	// no hook runs. Hooks never wait, so these are all of one handler.
	visited map[*Object]int
	hookOf  *Object // whose hook runs; nil: none does
}

// departure is what leaving keeps in each object.
type departure struct {
	departing bool     // a handler lets it leave memory
	remover   *Handler // has asked for it to leave memory; nil: none has
}

// hasLeaveHook reports whether one of the behaviours of a side has OnBeforeLeave. r may be nil.
func hasLeaveHook(r *do.Registry, side do.Side) bool {
	return r != nil && slices.ContainsFunc(r.Schema().Classes(), func(c *do.Class) bool {
		b := binding.BehaviourFor(r, c.Name(), side)
		return b != nil && b.HearsLeave()
	})
}

func (o *Object) hearsLeave() bool {
	return o.Behaviour != nil && o.Behaviour.HearsLeave() && o.Generated
}

// runsHooks reports whether a move of the object has to run hooks. An object in transit has left already.
func (lv *leaving) runsHooks(o *Object, to do.Location) bool {
	if !lv.any || !o.Runs || o.At.IsZero() || to.Parent == o.At.Parent || lv.runs(to.Parent) {
		return false
	}
	if _, visited := lv.visited[o]; visited || lv.transits.of(o) != nil {
		return false
	}

	return o.anyBelow(func(x *Object) bool { return x.hearsLeave() || lv.Zones.mayLackChildren(x) })
}

// moveWithHooks runs the hooks and moves the object: both or neither, also in a tick.
func (lv *leaving) moveWithHooks(o *Object, to do.Location) error {
	a, err := lv.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: move %s: %s has to run first: %w", o.ID, leaveHookName, err)
	}

	if err := a.mayBeAtomic(); err != nil {
		return err
	}

	return a.atomic(a.inTick(), func() error {
		if err := lv.runHooks(a, o, to); err != nil {
			return fmt.Errorf("repository: move %s: %w", o.ID, err)
		}
		if o.isDeleting() { // by a hook
			return nil
		}
		return o.move(to)
	})
}

// runHooks runs the hooks of an object and of its descendants. It returns an error only if the handler has to try
// again later. to is zero at a logout.
func (lv *leaving) runHooks(a *Handler, o *Object, to do.Location) error {
	if lv.visited == nil { // otherwise a hook has moved another object away
		lv.visited = make(map[*Object]int)
		defer func() { lv.visited = nil }()
	}

	if _, visited := lv.visited[o]; visited || o.isDeleting() {
		return nil
	}
	lv.visited[o] = len(lv.visited)

	if lv.Zones.mayLackChildren(o) && a.repeatable() {
		lv.Waking.look(o.ID, []do.Zone{0}, o)
	}
	if a.mustRetry != nil {
		return a.mustRetry
	}

	if o.hearsLeave() {
		if err := lv.runHook(a, o, to); err != nil {
			return err
		}
	}

	for _, child := range o.childrenRunHere() {
		if child.At.Parent != o.ID { // the hook of a sibling has moved it
			continue
		}
		if err := lv.runHooks(a, child, to); err != nil {
			return err
		}
	}
	return nil
}

// runHook runs one hook. If that fails, its changes are undone, and the error is logged unless it will pass.
func (lv *leaving) runHook(a *Handler, o *Object, to do.Location) error {
	o.use()
	if err := a.gatherAll(); err != nil { // it is about earlier changes, for which the hook is not to blame
		a.tear(err)
		return err
	}

	outer := lv.hookOf
	lv.hookOf = o
	defer func() { lv.hookOf = outer }()

	err := lv.guarded(func() error {
		return a.allOrNothing(
			func() error { return o.Behaviour.BeforeLeave(a.routine.Context(), o.Instance, to) },
			func() error { return nil },
		)
	})
	if err == nil {
		return nil
	}
	if lv.triesAgain(a, err) {
		return cmp.Or(a.mustRetry, err)
	}

	// The hooks of the objects that it has moved away are undone, too.
	visited := lv.visited
	own := visited[o]
	maps.DeleteFunc(visited, func(_ *Object, place int) bool { return place > own })

	a.mustRetry = nil
	lv.reportHook(o, err)
	return nil
}

// triesAgain reports whether a hook has failed for a reason that a later attempt to leave will not meet: a
// conflict, or a zone that is waking.
func (lv *leaving) triesAgain(a *Handler, err error) bool {
	_, staysAsleep := errors.AsType[staysAsleepError](err)
	switch {
	case a.mustRetry != nil && a.repeatable(), errors.Is(a.mustRetry, errStale), errors.Is(err, errStale):
		return true
	case a.tick != nil:
		return errors.Is(err, wire.CodeAsleep) && !staysAsleep
	}
	return false
}

// reportHook logs that the object leaves without the changes of a hook.
func (lv *leaving) reportHook(o *Object, err error) {
	err = fmt.Errorf("%w (its changes are undone, and the object leaves without them)", err)
	lv.Report(&repository.HandlerError{Handler: leaveHookName, Class: o.Class.Name(), DO: o.ID, Err: err})
}

// asked is called for each AskLeave of the object's State, which repeats it until the object is gone. from is
// the sender of that question.
func (lv *leaving) asked(o *Object, from do.Channel) {
	if o.departing || o.isDeleting() {
		return
	}
	o.departing = true

	if o.remover != nil {
		lv.sessions.leave(o.remover)
	}
	if from.Kind != do.KindSession {
		from = o.Owner
	}
	lv.sessions.afterRequests(from, o, func() {
		o.departing = false
		if !o.Runs || o.isDeleting() { // the State asks the next AI
			return
		}

		lv.depart(o, lv.any)
	})
}

// depart starts the handler that lets the object leave memory.
func (lv *leaving) depart(o *Object, withHooks bool) {
	o.departing = true
	changes := false // the last run has had some

	a := &Handler{What: leaveHookName, Object: o, After: func(error) {}} // with After, errors are not logged twice
	a.Task = func(context.Context) (err error) {
		changes, err = lv.leave(a, withHooks)
		return err
	}
	a.Refused = func(err error) { lv.departureFailed(o, err, withHooks, changes) }
	lv.handlers.Spawn(a)
}

// leave is the task of that handler. It reports whether the hooks have changed anything.
func (lv *leaving) leave(a *Handler, withHooks bool) (changes bool, err error) {
	o := a.Object
	if !o.Runs || o.isDeleting() {
		return false, fmt.Errorf("repository: leave %s: %w", o.ID, &wire.Error{Code: wire.CodeGone})
	}

	if withHooks {
		if err := lv.runHooks(a, o, do.Location{}); err != nil {
			return false, err
		}
	}
	if err := a.gatherToSend(); err != nil {
		return false, err
	}

	changes = len(a.ops) > 0
	if !o.isDeleting() { // by a hook
		o.setDeleting(true)
		a.ops = append(a.ops, Op{Kind: OpLeave, Object: o})
	}
	return changes, nil
}

// departureFailed is called when the transaction of a logout was not applied. If the reason may pass, the State's next
// question starts another attempt. Otherwise the object leaves without the changes of its hooks.
func (lv *leaving) departureFailed(o *Object, err error, withHooks, changes bool) {
	o.departing = false

	switch {
	case !withHooks || errors.Is(err, loop.ErrClosed) || wire.HasCode(err, wire.Code.OutcomeUnknown):
	case o.Gone:
		if changes {
			lv.reportHook(o, fmt.Errorf("it came too late: %w", err))
		}
	case !o.Runs || isTransit(err) || went(err):
	case errors.Is(err, errStale) || wire.HasCode(err, wire.Code.Temporary):
		err = fmt.Errorf("%w (it is tried again while the state server waits)", err)
		lv.Report(&repository.HandlerError{Handler: leaveHookName, Class: o.Class.Name(), DO: o.ID, Err: err})
	default:
		lv.reportHook(o, err)
		lv.depart(o, false)
	}
}

// announce tells one State, or all, that this AI has OnBeforeLeave. A process that waits for its role does so
// when it gets that.
func (lv *leaving) announce(to do.Channel) {
	if lv.any && lv.link.Shards.Answered() && (lv.role.taken || !lv.role.wanted()) {
		lv.link.send(to, &wire.LeaveHook{Turn: lv.role.turn})
	}
}

// receiveAsk lets an object leave. If it is not here yet, the State will ask again.
func (lv *leaving) receiveAsk(from do.Channel, b *wire.AskLeave) {
	if o := lv.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		lv.asked(o, from)
	}
}
