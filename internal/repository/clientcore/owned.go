package clientcore

import (
	"context"

	"github.com/otpd/otpd/internal/repository/loop"
)

// owned lets handlers wait for objects that this client owns.
type owned struct {
	c       *Client
	waiting loop.Waitlist // handlers in AwaitOwned
}

// AwaitOwned waits until this client owns an object for whose Go object wanted returns true. Of several it returns the
// one with the lowest id. It is a save point.
func (ow *owned) AwaitOwned(ctx context.Context, what string, wanted func(target any) bool) (found any, err error) {
	err = ow.waiting.Until(&ow.c.Scheduler, ctx, "wait for "+what, func() bool {
		if found = ow.FindOwned(wanted); found == nil {
			ow.generate(wanted)
		}
		return found != nil
	})
	return found, err
}

// FindOwned returns the wanted own object with the lowest id, or nil.
func (ow *owned) FindOwned(wanted func(target any) bool) any {
	for _, o := range ow.c.EverOwned() {
		if o.Owned && o.generated && o.Instance != nil && !o.Deferred && wanted(o.Instance.Target()) {
			return o.Instance.Target()
		}
	}
	return nil
}

// generate generates deferred objects at once that a handler waits for.
func (ow *owned) generate(wanted func(target any) bool) {
	for _, o := range ow.c.EverOwned() {
		if o.Owned && o.Deferred && wanted(o.Instance.Target()) {
			o.generateNow()
			ow.wake()
		}
	}
}

// wake wakes the handlers in AwaitOwned, after the fields of a new object were applied.
func (ow *owned) wake() {
	ow.c.Scheduler.Enqueue(loop.Runnable{Step: func() { ow.waiting.Wake(&ow.c.Scheduler) }})
}
