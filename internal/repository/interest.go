package repository

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Interest makes the objects in some zones below a parent visible. Each operation on it completes exactly once.
type Interest interface {
	// Wait waits until the newest operation is complete, and returns its error. It fails if the interest was closed.
	Wait(ctx context.Context) error
	// Alter changes parent and zones (rule 118). What is in both the old and the new zones stays in view.
	Alter(parent do.ID, zones ...do.Zone) error
	// Remove closes the interest. Only Wait can be called after it.
	Remove() error
	// Done reports whether the newest operation is complete, and its error.
	Done() (bool, error)
}

// BaseInterest is what the interests of AIs and clients have in common: the newest operation, and the handlers that
// wait for it.
type BaseInterest struct {
	Scheduler *loop.Scheduler
	Parent    do.ID
	Zones     []do.Zone
	Completed bool
	Err       error
	IsClosed  bool
	waiting   loop.Waitlist
}

// Done reports whether the newest operation is complete.
func (i *BaseInterest) Done() (bool, error) { return i.Completed, i.Err }

// Closed reports whether the interest is gone.
func (i *BaseInterest) Closed() bool { return i.IsClosed }

// Where is what the interest was last asked to cover, even if that is not answered yet, or was refused.
func (i *BaseInterest) Where() (parent do.ID, zones []do.Zone) { return i.Parent, i.Zones }

// Wait waits until the newest operation is complete. It is a save point.
func (i *BaseInterest) Wait(ctx context.Context) error {
	if i.Completed {
		return i.Err
	}
	if err := i.waiting.Until(i.Scheduler, ctx, "interest below "+i.Parent.String(),
		func() bool { return i.Completed }); err != nil {
		return err
	}
	return i.Err
}

// Complete ends the newest operation.
func (i *BaseInterest) Complete(err error) {
	i.Completed, i.Err = true, err
	i.waiting.Wake(i.Scheduler)
}
