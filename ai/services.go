package ai

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// service is what a package on top of this one has added to a registry, because it needs stored data before any of the
// game's code runs. Tables are services. A method with a context is a handler, which can only read rows by their ids.
type service interface {
	// Load is called when the schema is known, also while another process has the role. Its error ends Connect.
	Load(ctx context.Context, r *Repository, log *slog.Logger) error
	// Refresh is called after a long wait for the role.
	Refresh(ctx context.Context, r *Repository)
	// Begin is called when the process takes up its work.
	Begin(r *Repository, guest bool) error
}

// refreshTime limits the Refresh of all services, for which players wait.
const refreshTime = 2 * time.Second

// services are those of one repository while it connects.
type services struct {
	r       *Repository
	all     []service
	loading int // how many of them are not loaded yet
	err     error
}

// loadServices has the services of a registry loaded as soon as that is possible.
func (r *Repository) loadServices(registry *do.Registry) *services {
	s := &services{r: r}
	for _, added := range binding.Services(registry) {
		s.all = append(s.all, added.(service))
	}

	s.loading = len(s.all)
	r.core.OnReady(func() {
		s.spawn(&s.loading, func(ctx context.Context, one service) error { return one.Load(ctx, r, r.log) })
	})
	return s
}

// spawn starts a handler for each service, which counts open down when it ends.
func (s *services) spawn(open *int, task func(context.Context, service) error) {
	if s.r.core.Err() != nil {
		return
	}

	for _, one := range s.all {
		s.r.core.Spawn(&aicore.Handler{
			What: "load", Durable: true, Unhurried: true,
			Task: func(ctx context.Context) error { return task(ctx, one) },
			After: func(err error) {
				*open--
				s.err = cmp.Or(s.err, err)
			},
		})
	}
}

func (s *services) loaded() bool { return s.loading == 0 && s.err == nil }

// refresh lets the services catch up. If that takes too long, they go on in the background.
func (s *services) refresh(ctx context.Context) {
	if len(s.all) == 0 {
		return
	}

	open := len(s.all)
	s.spawn(&open, func(ctx context.Context, one service) error {
		one.Refresh(ctx, s.r)
		return nil
	})

	late := false
	timer := s.r.core.Timers.After(refreshTime, func() { late = true })
	defer s.r.core.Timers.Stop(timer)
	s.r.loop.Until(ctx, func() bool { return open == 0 || late })
}

func (s *services) begin(guest bool) {
	for _, one := range s.all {
		if s.r.closed.Load() { // Close runs what was posted
			return
		}
		if err := one.Begin(s.r, guest); err != nil {
			s.r.report(err)
		}
	}
}
