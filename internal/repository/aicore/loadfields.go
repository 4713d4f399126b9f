package aicore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
)

// loadFields keeps the objects in memory that the load fields of players name. It counts nothing: in each round it
// looks at those fields, and tells the State of each target that this is still needed. So a target stays while any
// process needs it, and nothing is left to do when a player logs out or a process dies.
type loadFields struct {
	*env
	link *clusterLink
	load func(r loadRequest, done func(error))

	holders  objectSet // the objects here whose Go type has a load field
	changed  objectSet // those of them that may name a new target
	targets  map[do.ID]*loadTarget
	hasRound bool // the timer of the next round is set
}

// loadTarget is an object that a load field has named in the last round, or since.
type loadTarget struct {
	field    *do.Field // one that names it, for the log
	loading  bool
	failures int   // of loads, in a row
	retryAt  int64 // before this time it is not loaded again
}

// reloadPauses are the pauses after loads that have failed. Mostly the field names an object that was deleted.
var reloadPauses = backoff.Doubling{First: time.Second, Max: time.Minute}

// hasLoadFields reports whether the Go type of the object has a field with the word load.
func (o *Object) hasLoadFields() bool { return o.Behaviour != nil && len(o.Behaviour.Plan.Loads) > 0 }

// check is called when an object may have got another owner, another AI, or another value of a watch field.
func (lf *loadFields) check(o *Object) {
	if !o.hasLoadFields() || o.Gone {
		return
	}

	lf.holders[o] = struct{}{}
	if len(lf.changed) == 0 {
		lf.Scheduler.Enqueue(loop.Runnable{Step: lf.loadNewTargets})
	}
	lf.changed[o] = struct{}{}

	if !lf.hasRound {
		lf.hasRound = true
		lf.Timers.After(time.Duration(persist.KeepEvery), lf.round)
	}
}

// loadNewTargets loads what the changed holders name, unless that is a target already.
func (lf *loadFields) loadNewTargets() {
	named := namedByLoadFields(lf.changed)
	clear(lf.changed)

	for _, id := range slices.SortedFunc(maps.Keys(named), do.ID.Compare) {
		if t := lf.targets[id]; t == nil || t.failures > 0 {
			lf.targets[id] = &loadTarget{field: named[id]}
			lf.keep(id)
		}
	}
}

// round keeps all targets, and forgets those that no field names any more.
func (lf *loadFields) round() {
	maps.DeleteFunc(lf.holders, func(o *Object, _ struct{}) bool { return o.Gone })
	named := namedByLoadFields(lf.holders)
	maps.DeleteFunc(lf.targets, func(id do.ID, _ *loadTarget) bool { return named[id] == nil })

	for _, id := range slices.SortedFunc(maps.Keys(named), do.ID.Compare) {
		if lf.targets[id] == nil {
			lf.targets[id] = &loadTarget{field: named[id]}
		}
		lf.keep(id)
	}

	if lf.hasRound = len(lf.holders) > 0; lf.hasRound {
		lf.Timers.After(time.Duration(persist.KeepEvery), lf.round)
	}
}

// keep tells the State of a target that this is needed, and has it loaded if it is not in memory.
func (lf *loadFields) keep(id do.ID) {
	if o := lf.Objects[id]; o != nil && o.Runs {
		// A new object is kept at once, since this process may stop before the answer. It is kept again after that,
		// since the creation may take longer than its State remembers the request.
		lf.link.keepLoaded(id)
		if o.Creating == nil {
			return
		}
	}

	t := lf.targets[id]
	if t.loading || lf.Now() < t.retryAt {
		return
	}

	t.loading = true
	lf.load(loadRequest{id: id}, func(err error) {
		t.loading = false
		if err == nil || isActiveElsewhere(err) {
			t.failures = 0
			lf.link.keepLoaded(id)
			return
		}

		t.failures++
		t.retryAt = lf.Now() + int64(reloadPauses.After(t.failures))
		deleted := went(err) || errors.Is(err, repository.ErrNoObject)
		if t.failures == 1 && !deleted && !errors.Is(err, loop.ErrClosed) {
			lf.Report(fmt.Errorf("repository: load %s for %s: %w", id, t.field, err))
		}
	})
}

// isPlayers reports whether an object is a player's. Only those load others, or two clans could keep each other for
// ever. The class counts, too, because a State tells only the old and the new owner of a change.
func (o *Object) isPlayers() bool { return o.ownedByClient() || persist.ComesWithLogin(o.Class) }

// namedByLoadFields returns the ids in the load fields of the players' objects that this side runs.
func namedByLoadFields(holders objectSet) map[do.ID]*do.Field {
	named := make(map[do.ID]*do.Field)
	for o := range holders {
		if !o.Runs || !o.isPlayers() {
			continue
		}

		for _, name := range o.Behaviour.Plan.Loads {
			f := o.Class.FieldByName(name)
			if f == nil || !f.Keywords.Has(fields.Watch) {
				continue
			}
			for id := range namedBy(o.Values[f.Slot]) {
				named[id] = f
			}
		}
	}

	delete(named, do.ID{})
	return named
}
