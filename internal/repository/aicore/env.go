package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/throttle"
)

// env is what every part of the engine may use: the clock, the scheduler, the table of objects, and the way to the log.
// A part embeds it, and has a field for each other part that it uses.
type env struct {
	loop.Timers
	Scheduler     loop.Scheduler
	Config        Config
	ClusterSchema *do.Schema
	Requests      repository.Requests

	Objects map[do.ID]*Object
	places  places
	Doubts  int // how many objects are in doubt

	health     health
	advised    map[string]bool
	warned     throttle.Limiter // of warnSeldom, by text
	inCallback bool             // see callBack
}

// running returns the running handler, or nil.
func (e *env) running() *Handler {
	a, _ := e.Scheduler.Running().(*Handler)
	return a
}

// CurrentHandler returns the running handler, if that may wait. Otherwise the error is ErrNoHandler or ErrClosed.
func (e *env) CurrentHandler() (*Handler, error) {
	h, err := e.Scheduler.Handler()
	a, _ := h.(*Handler)
	return a, err
}

// IsSuspended reports whether a handler is suspended of which is reports true.
func (e *env) IsSuspended(is func(*Handler) bool) bool {
	return e.Scheduler.Waits(func(h loop.Handler) bool { return is(h.(*Handler)) })
}

// Schema returns the cluster's schema, nil before it is known.
func (e *env) Schema() *do.Schema { return e.ClusterSchema }

func (e *env) runs(id do.ID) bool {
	o := e.Objects[id]
	return o != nil && o.Runs
}

// Report passes on an error that nobody waits for.
func (e *env) Report(err error) {
	e.health.reported(err)
	e.callBack(e.Config.Report, err)
}

// callBack tells the game of an outcome. What it starts then is no part of the handler that happens to be running.
func (e *env) callBack(fn func(error), err error) {
	defer func(before bool) { e.inCallback = before }(e.inCallback)

	e.inCallback = true
	fn(err)
}

// guarded runs a piece of the game's code that is no handler. Its panic is handled like a handler's.
func (e *env) guarded(fn func() error) (err error) {
	if e.Config.Recover {
		defer func() {
			if p := recover(); p != nil {
				err = panicked(p)
				e.health.panics++
			}
		}()
	}
	return fn()
}
