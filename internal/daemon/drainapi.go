package daemon

import (
	"net/url"

	"github.com/otpd/otpd/internal/operator/api"
)

// drainer lets the admin API drain the daemon.
type drainer struct{ d *Daemon }

func (x drainer) Begin(asked api.DrainRequest) error {
	changes := url.Values{"for": {asked.For}}
	if asked.To != nil {
		changes.Set("to", *asked.To)
	}

	order, err := x.d.cfg.Draining().with(changes)
	if err != nil {
		return err
	}
	x.d.Drain(order)
	return nil
}

func (x drainer) Cancel() { x.d.Undrain() }

func (x drainer) Progress() api.Draining {
	s := x.d.draining.Load()
	if s == nil {
		return api.Draining{Daemon: x.d.cfg.name()}
	}
	return api.Draining{Daemon: x.d.cfg.name(), Draining: true, Players: x.d.left(s), Until: s.until}
}
