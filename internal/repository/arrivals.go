package repository

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Arrivals has the handlers that wait for objects, by the ids of these.
type Arrivals map[do.ID]*loop.Waitlist

// WaitFor waits until an object is generated.
func (a Arrivals) WaitFor(ctx context.Context, d *loop.Scheduler, id do.ID, end int64) error {
	list := a[id]
	if list == nil {
		list = new(loop.Waitlist)
		a[id] = list
	}
	err := list.Wait(d, ctx, fmt.Sprint("wait for ", id), end)
	if len(*list) == 0 && a[id] == list {
		delete(a, id)
	}
	return err
}

// Generated wakes the handlers that wait for an object, after the fields that follow its OnGenerate.
func (a Arrivals) Generated(d *loop.Scheduler, id do.ID) {
	if list := a[id]; list != nil {
		d.Enqueue(loop.Runnable{Step: func() { list.Wake(d) }})
	}
}
