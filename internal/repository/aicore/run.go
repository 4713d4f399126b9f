package aicore

import (
	"errors"
	"iter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/wire"
)

// run is the state of one run of a handler. Its zero value is a run that has not started, and a retry replaces all of
// it. So nothing that the next run has to know belongs here.
//
// What a run does is kept in ops until it returns nil, together with what it has changed on the objects that it used.
// Then all of that leaves as one write. An error drops the ops and undoes the changes. A wait is a save point: what
// the run did before is sent, and an error undoes only what came after. storedwait.go says when that is allowed.
type run struct {
	begun bool // the game's code was called

	// What it has read.
	used    []*Object // the objects besides the handler's own that it has found, named or made, each once
	usedSet objectSet // nil, or the same objects as used. It is made only after a wait
	builtOn []*Object // objects whose unanswered writes it relies on, although it cannot change them
	copies  copies    // the rows that it has loaded or inserted
	listed  bool      // it has asked for a list of objects, and so may rely on having seen all
	queried bool      // it has read the database, or asked another process
	pinned  any       // see State.Pinned
	looks   int       // how often its events have looked at an object: see maxLooks

	withdrawalLooks int          // the same for saveWithdrawals
	beforeWrite     func(*Write) // is told of the write of a save point: see SaveAfter

	// Its present transaction.
	ops         []Op           // what it has done since the last save point, in order
	rows        rowIndex       // finds those of the ops that insert or remove rows
	atomics     int            // the calls of Atomic that have not returned
	takes       int            // grows whenever ops is emptied by a save point
	torn        error          // not nil: the transaction has lost a change, and can only be undone
	dropped     bool           // it is a tick whose further changes outside of Atomic are undone, except for steps
	sending     tracking.Scope // not 0: it is in sendUnstored, and only these fields may have changes
	failedCalls []failedCall   // see failedcalls.go
	lost        *lostChanges   // not nil: it can only fail. See lostchanges.go
	message     *MessageRun    // nil: it is not in the method of a durable message

	// In a visit: see skimmed.go.
	sawLarge bool    // it has compared the large fields of its objects
	tookOver *Object // has a change of one that an earlier visit may have made; nil: none has

	// What has left. A run that ends as sent is the last one.
	sent      bool                // something has left that cannot be undone, or may have. It is always true in a tick
	tentative bool                // sent becomes false again if the request that the run waits for is refused
	wrote     bool                // changes have left at a save point
	saved     map[savedField]bool // the fields of those changes that were applied; only in dev mode

	acted       bool       // it has saved, sent or offloaded something. Queries, pauses and conflicts do not count
	unconfirmed *Footprint // the rows for which its answer waits, of changes that have left; nil: none

	// What it starts: see starts.go.
	starts     starts       // those that wait for a transaction
	afterWait  ifUndone     // the least for new ones, by what its waits have sent
	waitFailed bool         // its last wait has ended with an error
	paid       bool         // it has sent a change of something in the database; only in a process with paged parents
	started    *startingRun // nil: none has begun

	// Why it fails whatever it returns. It is repeated if the error contains a retryError.
	mustRetry error  // not nil: it replaces what the run returns, and nothing more is sent. Abort sets it, too
	mayRetry  error  // not nil: it replaces what the run returns, if the handler has runs left by then
	culprit   string // the object and field that have caused the retry; only in dev mode

	// What has happened around it.
	waited            bool   // other handlers have run since it started
	awaitsOwnWrite    bool   // it waits for the answer to a write of its present transaction
	AwaitsTransaction bool   // it waits for its own transaction, which is why its objects are in doubt
	failures          uint64 // strays.failures when its objects were last checked for untracked changes
	skimmed           uint64 // strays.skimmed at the same moment
	ranObject         bool   // this side was the AI of the handler's object when the run was scheduled
	movedAway         bool   // it has put an object in transit
	movedTo           do.ID  // with movedAway: the new parent of the last such object

	// What its waits have cost: see waitloops.go.
	builtOnSet     objectSet // the objects that were added to builtOn after a wait
	visits         int       // the objects that its save points have gone through, added up
	advisedOfWaits bool      // that has become too much

	// Who follows it.
	observer Observer // nil: nobody traces it
	reach    *Reach   // nil: nobody has asked for it
}

// use adds the object to those of the running handler, whose changes leave together.
func (o *Object) use() {
	o.checkNamed(true)
	if a := o.s.running(); a != nil && !o.UberDOG {
		a.involve(o)
	}
}

// hidden reports whether this side is deleting the object. A running handler then builds on that deletion.
func (o *Object) hidden() bool {
	if !o.isDeleting() {
		return false
	}
	if a := o.s.running(); a != nil {
		a.BuildOn(o)
	}
	return true
}

// BuildOn makes the handler's writes and requests follow the writes of an object that it does not change.
func (a *Handler) BuildOn(o *Object) {
	if !a.waited {
		a.builtOn = append(a.builtOn, o)
		return
	}

	// Each write goes through the list, so a loop that waits must not add the same object again and again.
	if _, ok := a.builtOnSet[o]; ok {
		return
	}
	if a.builtOnSet == nil {
		a.builtOnSet = make(objectSet)
	}
	a.builtOnSet[o] = struct{}{}
	a.builtOn = append(a.builtOn, o)
}

// involve adds an object to those that are compared when the handler ends.
func (a *Handler) involve(o *Object) {
	if a.uses(o) {
		return
	}

	o.usedBy = a.routine.Number
	if a.used == nil {
		a.used = make([]*Object, 0, usualOps)
	}
	a.used = append(a.used, o)
	a.watchVariablesOf(o)
	if a.usedSet != nil {
		a.usedSet[o] = struct{}{}
	}
}

// uses reports whether an object is among those of the handler. Once it has waited, other handlers may have replaced
// its mark.
func (a *Handler) uses(o *Object) bool {
	if o == a.Object || o.usedBy == a.routine.Number {
		return true
	}
	if !a.waited {
		return false
	}
	if a.usedSet == nil {
		a.usedSet = make(objectSet, len(a.used))
		for _, x := range a.used {
			a.usedSet[x] = struct{}{}
		}
	}
	_, ok := a.usedSet[o]
	return ok
}

// involved returns the objects that the handler used.
func (a *Handler) involved() iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		if a.Object != nil && !yield(a.Object) {
			return
		}
		for _, o := range a.used {
			if !yield(o) {
				return
			}
		}
	}
}

// Used returns the ids of the objects that the handler has used.
func (a *Handler) Used() (ids []do.ID) {
	for o := range a.involved() {
		if !o.UberDOG {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// HasChanges reports whether one of the handler's objects has changes that a wait would send.
func (a *Handler) HasChanges() bool {
	a.useInherited()
	for o := range a.involved() {
		if o.changedField() != nil {
			return true
		}
	}
	return false
}

// A request other than a query keeps its handler from running again, because it may have changed something. Transact
// knows better.

// Query runs fn, whose requests change nothing, so that the handler can still run again.
func (a *Handler) Query(fn func()) {
	defer func(before bool) { a.acted = before }(a.acted)
	sent, tentative := a.sent, a.sendsTentatively()
	fn()
	a.tentative = tentative
	a.sent, a.queried = sent || a.wrote, true
}

// Attempt runs fn, whose requests change nothing if it fails with CodeConflict. A handler that returns that error can
// run again.
func (a *Handler) Attempt(fn func() error) error {
	sent, tentative := a.sent, a.sendsTentatively()
	err := fn()
	a.tentative = tentative

	if errors.Is(err, wire.CodeConflict) && !errors.Is(err, wire.CodeUnknown) && !errors.Is(err, errStale) {
		a.sent, a.queried = sent || a.wrote, true
		return retryable(err)
	}
	return err
}
