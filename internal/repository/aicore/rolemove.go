package aicore

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/otpd/otpd/internal/repository"
)

// MoveTime is how long a role that is to move waits for its handlers: first while it serves, and then once more while
// the States keep new calls for the next process.
const MoveTime = repository.LeaveTime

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

// Prepare waits for a lull. Unless it returns an error, the caller then stops the game.
func (m *Mover) Prepare(ctx context.Context) error {
	game := m.game.Load()
	if game == nil {
		return errNotRunning
	}

	lull := make(chan bool, 1)
	posted := game.loop.Post(func() {
		game.ai.AwaitLull(func(*repository.Handler) bool { return true }, func(ok bool) { lull <- ok })
	})
	if !posted {
		return errNotRunning
	}

	select {
	case ok := <-lull:
		if !ok {
			return errHandlerWaits
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
