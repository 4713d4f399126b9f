package daemon

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// A daemon of a cluster may get a role at any time. If the game cannot start then, the daemon goes on without it.
// Otherwise the role would end one daemon after the other.

// keepRoleEvery is the time between two requests to keep the objects of a role that has failed.
const keepRoleEvery = 250 * time.Millisecond

// slowStart is after how long a Start counts as hanging. The role stays, because some games do take that long.
const slowStart = 10 * time.Second

// FailedStart is a role or a pool whose last start in a daemon has failed, or hangs.
type FailedStart struct {
	Role     string    `json:"role"`
	Attempts int       `json:"attempts"` // that have failed in a row
	Last     time.Time `json:"last"`
	Retries  bool      `json:"retries"` // the game is Restartable, so it asks for the role again
	// Pending says that Start was called at Last, and has not returned yet.
	Pending bool `json:"pending,omitempty"`
	// Error is the first line of the game's error. It may contain secrets, so it is only shown to a request with the
	// admin key, or from the daemon's own machine.
	Error string `json:"error,omitempty"`
}

// pauseAfterFailure reports a failed start, and waits until the game may ask for its role again, or ctx ends.
func (d *Daemon) pauseAfterFailure(ctx context.Context, a *runningAI, err error) {
	d.giveBack(ctx, a, "a role cannot start here, and is given back: fix the cause", 0, err)
}

// giveBack is pauseAfterFailure with a text for the log, and the least pause.
func (d *Daemon) giveBack(ctx context.Context, a *runningAI, text string, least time.Duration, err error) {
	pause, again := d.bids.failed(a)
	pause = max(pause, least)

	failure := FailedStart{Role: a.name(), Attempts: 1, Last: time.Now().UTC(), Retries: again}
	failure.Error, _, _ = strings.Cut(err.Error(), "\n")
	if before := a.failure.Load(); before != nil {
		failure.Attempts += before.Attempts
	}
	a.failure.Store(&failure)
	a.failures.Add(1)

	if !again {
		d.log.Error(text+", and restart the daemon", "role", a.name(), "err", err)
		<-ctx.Done()
		return
	}

	d.log.Error(text, "role", a.name(), "attempts", failure.Attempts, "pause", pause, "err", err)
	sleep.For(ctx, pause)
}

// keepFailedRoles keeps the objects of roles that have failed here from being deleted after their Grace. It also
// warns of starts that hang, and keeps further roles away meanwhile.
func (d *Daemon) keepFailedRoles(ctx context.Context) error {
	part := d.director.Join("failed roles")
	defer part.Leave()

	warned := map[string]time.Time{}
	for sleep.For(ctx, keepRoleEvery) {
		failures := d.failedStarts()
		d.bids.setHangs(slices.ContainsFunc(failures, func(f FailedStart) bool { return f.Pending }))

		for _, failure := range failures {
			if failure.Pending && warned[failure.Role].Before(failure.Last) {
				warned[failure.Role] = time.Now()
				d.log.Warn("a role's Start has not returned yet: /debug/pprof/goroutine?debug=2 shows where it is",
					"role", failure.Role, "after", slowStart)
			}

			role := aicore.RoleChannel(failure.Role)
			part.Route([]wire.Message{{To: []do.Channel{do.ObjectChannel(role.ID)}, Body: &wire.KeepRole{Role: role}}})
		}
	}
	return nil
}

// failedStart returns what is wrong with the last start of a game, or nil.
func (d *Daemon) failedStart(a *runningAI) *FailedStart {
	if took := a.mover.Starting(d.director.Now()); took >= slowStart {
		return &FailedStart{Role: a.name(), Last: time.Now().Add(-took).UTC(), Retries: a.Restartable, Pending: true}
	}
	return a.failure.Load()
}

func (d *Daemon) failedStarts() (all []FailedStart) {
	for _, a := range d.ais {
		if failure := d.failedStart(a); failure != nil {
			all = append(all, *failure)
		}
	}
	return all
}

// dropFailedStandbys removes the daemons from the standbys of a role that will not ask for it again.
func (s *Status) dropFailedStandbys() {
	for _, d := range s.Daemons {
		for i, r := range s.AIRoles {
			if slices.ContainsFunc(d.FailedStarts, func(f FailedStart) bool { return f.Role == r.Role && !f.Retries }) {
				s.AIRoles[i].Waiting = slices.DeleteFunc(r.Waiting, func(p Process) bool { return p.ID == d.ID })
			}
		}
	}
}

func (s *Status) hideGameErrors() {
	for _, d := range s.Daemons {
		for i := range d.FailedStarts {
			d.FailedStarts[i].Error = ""
		}
	}
}

func (h health) collectStarts(ch chan<- prometheus.Metric) {
	for _, a := range h.d.ais {
		role, failed := prometheus.Labels{"role": strings.ToValidUTF8(a.name(), "?")}, 0.0
		if h.d.failedStart(a) != nil {
			failed = 1
		}

		last := describe("role_start_failed", "1 if the last start of this role or pool here failed or hangs.", role)
		total := describe("role_start_failures_total", "Failed starts of this role or pool in this daemon.", role)
		ch <- prometheus.MustNewConstMetric(last, prometheus.GaugeValue, failed)
		ch <- prometheus.MustNewConstMetric(total, prometheus.CounterValue, float64(a.failures.Load()))
	}
}
