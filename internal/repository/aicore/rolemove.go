package aicore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	// MoveTime is how long a role that is to move waits for its handlers: first while it serves, and then once more
	// while the States keep new calls for the next process.
	MoveTime = 5 * time.Second
	// moveLook is the time between two looks at the waiting handlers.
	moveLook = 10 * time.Millisecond
)

var (
	errHandlerWaits = errors.New("one of its handlers has been waiting for more than " + MoveTime.String())
	errNotRunning   = errors.New("its game is not running")
)

// Mover lets a daemon find a good moment to move the role of a game in its process. Unlike a shutdown, a move can wait.
type Mover struct{ game atomic.Pointer[movable] }

type movable struct {
	ai   *AI
	loop *repository.Loop
}

type moverKey struct{}

// WithMover returns a context that carries a Mover from a daemon to the game in its process.
func WithMover(ctx context.Context, m *Mover) context.Context {
	return context.WithValue(ctx, moverKey{}, m)
}

// AttachMover connects the Mover of a context, if it has one, with an AI.
func AttachMover(ctx context.Context, a *AI, loop *repository.Loop) {
	if m, ok := ctx.Value(moverKey{}).(*Mover); ok {
		m.game.Store(&movable{a, loop})
	}
}

// Prepare waits for a moment at which no handler is waiting. A busy game may have none, so after MoveTime it is enough
// that the handlers of the first moment have ended. Unless it returns an error, the caller then stops the game.
func (m *Mover) Prepare(ctx context.Context) error {
	game := m.game.Load()
	if game == nil {
		return errNotRunning
	}

	old, err := game.waiting(ctx)
	waiting := old
	for began := time.Now(); err == nil && len(waiting) > 0 && time.Since(began) < MoveTime; {
		if !sleep.For(ctx, moveLook) {
			return ctx.Err()
		}

		waiting, err = game.waiting(ctx)
		for h := range old {
			if !waiting[h] {
				delete(old, h)
			}
		}
	}
	if err != nil {
		return err
	}
	if len(old) > 0 {
		return errHandlerWaits
	}

	game.ai.moving.Store(true)
	return nil
}

// waiting asks the loop for the handlers that are suspended.
func (g *movable) waiting(ctx context.Context) (map[*repository.Handler]bool, error) {
	all, done := map[*repository.Handler]bool{}, make(chan struct{})
	posted := g.loop.Post(func() {
		defer close(done)
		g.ai.Scheduler.Waits(func(h *repository.Handler) bool {
			all[h] = true
			return false
		})
	})
	if !posted {
		return nil, errNotRunning
	}

	select {
	case <-done:
		return all, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// RoleMoves reports whether this process stops because a Mover has prepared that.
func (r *role) RoleMoves() bool { return r.moving.Load() }
