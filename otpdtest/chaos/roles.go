package chaos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
)

// role is a role or a pool of the game.
type role struct {
	w         *world
	index     int // in the result of rolesOf
	name      string
	processes []*process // all that it has had, the oldest first
}

// process is one run of a role, with Go variables of its own.
type process struct {
	name  string // unique in the world
	stop  context.CancelFunc
	alone bool // it has a fixed Instance, so its successor cannot start beside it
	ready bool // its Restore has succeeded
	ended bool
}

func (r *role) newest() *process { return r.processes[len(r.processes)-1] }

func (r *role) start() {
	w := r.w
	game := rolesOf(w.cfg.Game())[r.index]
	p := &process{name: fmt.Sprintf("%s #%d", r.name, len(r.processes)+1), alone: !game.AI.Instance.IsZero()}
	r.processes = append(r.processes, p)

	restore := game.Restore
	game.Restore = func(ctx context.Context, repo *ai.Repository) (err error) {
		if restore != nil {
			err = restore(ctx, repo)
		}
		p.ready = err == nil
		return err
	}

	w.SetLink(p.name, healthyLink)
	w.Start(p.name, func(ctx context.Context) error {
		defer w.t.catchPanic()
		defer func() { p.ended = true }()

		ctx, p.stop = context.WithCancel(ctx)
		err := game.Run(ctx, ai.Config{})
		if w.judge.isKilled(p.name) {
			return nil
		}
		if errors.Is(err, ai.ErrRole) && p != r.newest() { // its successor has taken the role without a handover
			return nil
		}
		if isTransient(err) && !p.ready { // a fault has hit its start
			w.after(time.Second, r.ensureRunning)
			return nil
		}
		return err
	})
}

// ensureRunning starts a process unless there is one, as a supervisor does.
func (r *role) ensureRunning() {
	if len(r.processes) == 0 || r.newest().ended {
		r.start()
	}
}

// update starts a new process, and tells the old one to end.
func (r *role) update() {
	old := r.newest()
	if old.alone {
		old.stop()
		r.w.await(patience, func() bool { return old.ended })
		r.ensureRunning()
		return
	}

	r.start()
	old.stop()
}

func (r *role) kill() {
	for _, p := range r.processes {
		r.w.judge.noteKilled(p.name)
		if r.w.control.Connected(p.name) {
			r.w.Kill(p.name)
		}
		p.stop()
	}
	r.w.Settle()
}

// startRoles starts the roles that do not run. Like a whole server, it lets no players in before they are ready.
func (w *world) startRoles() {
	for _, r := range w.roles {
		r.ensureRunning()
	}

	for _, r := range w.roles {
		if !w.await(patience, func() bool { return r.newest().ready }) {
			w.t.stop("start", "the game %q has not started: its Restore has not succeeded within %s", r.name, patience)
		}
	}
}
