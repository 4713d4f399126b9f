package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Serve makes this repository serve an UberDOG by a Go object of a registered type, which handles the events and calls to
// its id (rule 171).
func (a *AI) Serve(id do.ID, target any) error {
	in, b, class, err := a.creatable(target)
	if err != nil {
		return fmt.Errorf("repository: serve %s: %w", id, err)
	}
	if a.Objects[id] != nil {
		return fmt.Errorf("repository: serve %s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	if err = a.mistakes.refuseOverlooked(b, do.SideUberDOG); err == nil {
		if err = a.mistakes.checkBinding(id, class); err != nil && !a.Config.Dev {
			a.Report(fmt.Errorf("repository: serve %s: %w", id, err))
			err = nil
		}
	}
	if err == nil {
		err = a.CompleteTarget(b, in)
	}
	if err != nil {
		return fmt.Errorf("repository: serve %s: %w", id, err)
	}
	o := a.NewObject(id, class)
	o.UberDOG = true
	o.Attach(in, b)
	a.Objects[id] = o
	a.listen(id, o)
	a.mistakes.reportOverlooked(o)
	o.Generate()
	a.Scheduler.Drain()
	return nil
}

// listen subscribes to what is sent to an UberDOG at an id.
func (a *AI) listen(id do.ID, o *repository.Object) {
	a.uberdogs[id] = o
	a.control(&wire.AddChannels{Channels: []do.Channel{do.UberDOG(id)}})
	a.role.serve(id)
}

// UberDOG returns the Go object of an UberDOG: the one that is served here, or one to send and call through.
func (a *AI) UberDOG(id do.ID) (any, error) {
	o, err := a.UberDOGRecord(id, do.SideAny)
	if err != nil {
		return nil, err
	}
	return o.Instance.Target(), nil
}
