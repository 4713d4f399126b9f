package clientcore

import (
	"container/list"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
)

// untracked finds the changes that a game makes to its own objects through a Go variable, without a handler finding or
// naming the object. Only a comparison finds such a change. So owned objects are compared at the end of each task,
// after each failed handler, and within a second after any other handler.
type untracked struct {
	c     *Client
	queue list.List // of *Object, in the order in which they are compared
	left  int       // how many of them are still to be compared since the last handler ran
	timer *loop.Timer
}

const (
	untrackedRound     = time.Second // in which all objects are compared
	untrackedAtOnce    = 64          // a round is split into at most 16 parts of at least so many objects
	untrackedAfterTask = 128         // how many objects are compared at most at the end of a task
)

// add has an object compared from now on.
func (u *untracked) add(o *Object) {
	if o.tracked == nil {
		o.tracked = u.queue.PushBack(o)
	}
}

// remove reverts add.
func (u *untracked) remove(o *Object) {
	if o.tracked != nil {
		u.queue.Remove(o.tracked)
		o.tracked = nil
	}
}

// take moves the first object to the end and returns it. It drops an object that was given away, and returns nil for
// it.
func (u *untracked) take() *Object {
	o := u.queue.Front().Value.(*Object)
	if !o.Related() {
		u.remove(o)
		return nil
	}
	u.queue.MoveToBack(o.tracked)
	return o
}

// due reports whether an object has not been compared since the last handler ran.
func (u *untracked) due() bool { return u.left > 0 && u.queue.Len() > 0 }

// parts returns how often checkSome runs in one round.
func (u *untracked) parts() int { return max(1, min(16, u.queue.Len()/untrackedAtOnce)) }

// checkSoon is called when a handler runs. It has all objects compared once more.
func (u *untracked) checkSoon() {
	u.left = u.queue.Len()
	u.schedule()
}

func (u *untracked) schedule() {
	if u.timer == nil && u.due() {
		u.timer = u.c.Timers.After(untrackedRound/time.Duration(u.parts()), u.checkSome)
	}
}

// checkSome compares the next objects, and sends their changes.
func (u *untracked) checkSome() {
	u.timer = nil
	for n := u.queue.Len()/u.parts() + 1; n > 0 && u.due(); n-- {
		u.left--
		o := u.take()
		if o == nil {
			continue
		}

		ops, err := o.takeChanges(nil)
		if err != nil {
			u.c.Report(fmt.Errorf("repository: set outside of a handler of %s: %w", o, err))
		}
		u.c.emit(ops)
	}
	u.schedule()
}

// addChangedTo adds the changed objects to those of a task.
func (u *untracked) addChangedTo(h *handler) {
	for range min(u.queue.Len(), untrackedAfterTask) {
		if o := u.take(); o != nil && !h.uses(o) && o.hasChanges() {
			h.involve(o)
		}
	}
}

// undoAll undoes the changes of all objects, since a handler that has failed may have made them.
func (u *untracked) undoAll() {
	for range u.queue.Len() {
		if o := u.take(); o != nil && o.hasChanges() {
			o.Instance.Undo()
		}
	}
}
