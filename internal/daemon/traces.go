package daemon

import (
	"sync/atomic"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/observe"
	"github.com/otpd/otpd/wire"
)

// traces has the observers of the roles. The zero value has none.
type traces struct{ of observe.Daemon }

// start does not fail: OpenTelemetry's variables may be meant for other programs, and must not keep a daemon from running.
func (t *traces) start(d *Daemon) {
	var err error
	if t.of, err = observe.Start(d.cfg.name(), d.log); err != nil {
		d.log.Warn("the daemon sends no traces", "err", err)
	}
}

// agent observes an agent that is made afterwards.
func (t *traces) agent(made *atomic.Pointer[clientagent.Agent]) wire.Observer {
	if t.of == nil {
		return nil
	}
	return t.of.Agent(func(id do.ID) *do.Class { return made.Load().ClassOf(id) })
}

func (t *traces) database(engine string) wire.Observer {
	if t.of == nil {
		return nil
	}
	return t.of.Database(engine)
}

func (t *traces) close() {
	if t.of != nil {
		t.of.Close()
	}
}
