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

// leaveHooks is what a process knows about the hooks of its game.
type leaveHooks struct {
	any bool // a behaviour has one

	// visited has the objects that the running hooks have reached, each with its place in their order. It is nil while
	// no hook runs. Hooks never wait, so these are all of one handler.
	visited map[*Object]int
	running *Object // whose hook it is; nil: none runs
}

// hasLeaveHook reports whether one of the behaviours of a side has OnBeforeLeave. r may be nil.
func hasLeaveHook(r *do.Registry, side do.Side) bool {
	return r != nil && slices.ContainsFunc(r.Schema().Classes(), func(c *do.Class) bool {
		b := binding.BehaviourFor(r, c.Name(), side)
		return b != nil && b.HearsLeave()
	})
}

// HasLeaveHook reports whether one of the game's behaviours has OnBeforeLeave.
func (s *State) HasLeaveHook() bool { return s.leaveHooks.any }

// childrenRunHere returns the children that this side runs, in the order of their ids.
func (o *Object) childrenRunHere() (children []*Object) {
	for _, byZone := range o.s.places[o.ID] {
		for _, set := range byZone {
			for child := range set {
				if child.Runs {
					children = append(children, child)
				}
			}
		}
	}
	return sortByID(children)
}

// anyBelow reports whether is holds for the object, or for a descendant that this side runs.
func (o *Object) anyBelow(is func(*Object) bool) bool {
	list := []*Object{o}
	for i := 0; i < len(list); i++ {
		if is(list[i]) {
			return true
		}

		// Own moves may have made a cycle, which the State will refuse.
		list = append(list, slices.DeleteFunc(list[i].childrenRunHere(), func(c *Object) bool { return c == o })...)
	}
	return false
}

func (o *Object) hearsLeave() bool {
	return o.Behaviour != nil && o.Behaviour.HearsLeave() && o.Generated
}

// mayLackChildren reports whether some children of the object are still on their way to this side.
func (o *Object) mayLackChildren() bool {
	z := o.s.zones[o.ID]
	return z != nil && z.loading
}

// runsLeaveHooks reports whether a move of the object has to run hooks. An object in transit has left already.
func (o *Object) runsLeaveHooks(to do.Location) bool {
	s := o.s
	if !s.leaveHooks.any || !o.Runs || o.At.IsZero() || to.Parent == o.At.Parent || s.runs(to.Parent) {
		return false
	}
	if _, visited := s.leaveHooks.visited[o]; visited || o.inTransit() != nil {
		return false
	}

	return o.anyBelow(func(x *Object) bool { return x.hearsLeave() || x.mayLackChildren() })
}

// moveWithHooks runs the hooks and moves the object: both or neither, also in a tick.
func (s *State) moveWithHooks(o *Object, to do.Location) error {
	a, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: move %s: %s has to run first: %w", o.ID, leaveHookName, err)
	}

	if err := a.mayBeAtomic(); err != nil {
		return err
	}

	return a.atomic(a.inTick(), func() error {
		if err := a.runLeaveHooks(o, to); err != nil {
			return fmt.Errorf("repository: move %s: %w", o.ID, err)
		}
		if o.isDeleting() { // by a hook
			return nil
		}
		return s.move(o, to)
	})
}

// runLeaveHooks runs the hooks of an object and of its descendants. It returns an error only if the handler has to try
// again later. to is zero at a logout.
func (a *Handler) runLeaveHooks(o *Object, to do.Location) error {
	hooks := &a.s.leaveHooks
	if hooks.visited == nil { // otherwise a hook has moved another object away
		hooks.visited = make(map[*Object]int)
		defer func() { hooks.visited = nil }()
	}

	if _, visited := hooks.visited[o]; visited || o.isDeleting() {
		return nil
	}
	hooks.visited[o] = len(hooks.visited)

	if o.mayLackChildren() && a.repeatable() {
		a.s.look(o.ID, []do.Zone{0}, o)
	}
	if a.mustRetry != nil {
		return a.mustRetry
	}

	if o.hearsLeave() {
		if err := a.runLeaveHook(o, to); err != nil {
			return err
		}
	}

	for _, child := range o.childrenRunHere() {
		if child.At.Parent != o.ID { // the hook of a sibling has moved it
			continue
		}
		if err := a.runLeaveHooks(child, to); err != nil {
			return err
		}
	}
	return nil
}

// runLeaveHook runs one hook. If that fails, its changes are undone, and the error is logged unless it will pass.
func (a *Handler) runLeaveHook(o *Object, to do.Location) error {
	s := a.s
	o.use()
	if err := a.gatherAll(); err != nil { // it is about earlier changes, for which the hook is not to blame
		a.tear(err)
		return err
	}

	outer := s.leaveHooks.running
	s.leaveHooks.running = o
	defer func() { s.leaveHooks.running = outer }()

	err := s.guarded(func() error {
		return a.allOrNothing(
			func() error { return o.Behaviour.BeforeLeave(a.routine.Context(), o.Instance, to) },
			func() error { return nil },
		)
	})
	if err == nil {
		return nil
	}
	if a.triesLeaveAgain(err) {
		return cmp.Or(a.mustRetry, err)
	}

	// The hooks of the objects that it has moved away are undone, too.
	visited := s.leaveHooks.visited
	own := visited[o]
	maps.DeleteFunc(visited, func(_ *Object, place int) bool { return place > own })

	a.mustRetry = nil
	o.reportLeaveHook(err)
	return nil
}

// triesLeaveAgain reports whether a hook has failed for a reason that a later attempt to leave will not meet: a
// conflict, or a zone that is waking.
func (a *Handler) triesLeaveAgain(err error) bool {
	_, staysAsleep := errors.AsType[staysAsleepError](err)
	switch {
	case a.mustRetry != nil && a.repeatable(), errors.Is(a.mustRetry, errStale), errors.Is(err, errStale):
		return true
	case a.tick != nil:
		return errors.Is(err, wire.CodeAsleep) && !staysAsleep
	}
	return false
}

// reportLeaveHook logs that the object leaves without the changes of a hook.
func (o *Object) reportLeaveHook(err error) {
	err = fmt.Errorf("%w (its changes are undone, and the object leaves without them)", err)
	o.s.Report(&repository.HandlerError{Handler: leaveHookName, Class: o.Class.Name(), DO: o.ID, Err: err})
}

// AskedToLeave is called for each AskLeave of the object's State, which repeats it until the object is gone. from is
// the sender of that question.
func (o *Object) AskedToLeave(from do.Channel) {
	if o.departing || o.isDeleting() {
		return
	}
	o.departing = true

	if o.remover != nil {
		o.remover.leaveSessionWork()
	}
	if from.Kind != do.KindSession {
		from = o.Owner
	}
	o.s.AfterRequests(from, o, func() {
		o.departing = false
		if !o.Runs || o.isDeleting() { // the State asks the next AI
			return
		}

		o.anyBelow(func(x *Object) bool {
			return false
		})
		o.depart(o.s.leaveHooks.any)
	})
}

// depart starts the handler that lets the object leave memory.
func (o *Object) depart(withHooks bool) {
	o.departing = true
	changes := false // the last run has had some

	a := &Handler{What: leaveHookName, Object: o, After: func(error) {}} // with After, errors are not logged twice
	a.Task = func(context.Context) (err error) {
		changes, err = a.leave(withHooks)
		return err
	}
	a.Refused = func(err error) { o.departureFailed(err, withHooks, changes) }
	o.s.Spawn(a)
}

// leave is the task of that handler. It reports whether the hooks have changed anything.
func (a *Handler) leave(withHooks bool) (changes bool, err error) {
	o := a.Object
	if !o.Runs || o.isDeleting() {
		return false, fmt.Errorf("repository: leave %s: %w", o.ID, &wire.Error{Code: wire.CodeGone})
	}

	if withHooks {
		if err := a.runLeaveHooks(o, do.Location{}); err != nil {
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
func (o *Object) departureFailed(err error, withHooks, changes bool) {
	o.departing = false
	is := func(code wire.Code) bool { return errors.Is(err, code) }

	switch {
	case !withHooks || errors.Is(err, loop.ErrClosed) || is(wire.CodeLinkLost) || is(wire.CodeUnknown):
	case o.Gone:
		if changes {
			o.reportLeaveHook(fmt.Errorf("it came too late: %w", err))
		}
	case !o.Runs || isTransit(err) || went(err):
	case errors.Is(err, errStale) || slices.ContainsFunc(passingCodes, is):
		err = fmt.Errorf("%w (it is tried again while the state server waits)", err)
		o.s.Report(&repository.HandlerError{Handler: leaveHookName, Class: o.Class.Name(), DO: o.ID, Err: err})
	default:
		o.reportLeaveHook(err)
		o.depart(false)
	}
}

// passingCodes are the refusals that the same transaction may not meet a second later.
var passingCodes = []wire.Code{wire.CodeAway, wire.CodeNotReady, wire.CodeOverload, wire.CodeTimeout, wire.CodeReadOnly}

// announceLeaveHook tells one State, or all, that this AI has OnBeforeLeave. A process that waits for its role does so
// when it gets that.
func (s *State) announceLeaveHook(to do.Channel) {
	if s.HasLeaveHook() && s.Shards.Answered() && (s.role.taken || !s.role.wanted()) {
		s.send(to, &wire.LeaveHook{Turn: s.role.turn})
	}
}

// receiveAskLeave lets an object leave. If it is not here yet, the State will ask again.
func (s *State) receiveAskLeave(from do.Channel, b *wire.AskLeave) {
	if o := s.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		o.AskedToLeave(from)
	}
}

// receiveBarrier answers when this process has handled what a session has sent before.
func (s *State) receiveBarrier(b *wire.Call) {
	in := &Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field}
	s.AfterRequests(b.Caller, s.Objects[b.DO], func() {
		reply := wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field}
		if s.uberdogs[in.ID] != nil {
			s.AnswerCall(in, reply)
			return
		}

		o := s.Objects[in.ID]
		if o == nil || !o.Runs { // the State then asks the next AI, which may have been passed the session's requests
			o, reply.Code = s.Absent(in.ID), wire.CodeNoObject
		}
		s.Writes.EmitReply(nil, in, reply, o)
	})
}

// noteRemoval is called with each request that a handler makes.
func (s *State) noteRemoval(request wire.Body) {
	switch request.(type) {
	case *wire.DeleteRAM, *wire.Unload:
		s.NoteRemoval(request.Facts().DO)
	}
}
