package aicore

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// MoveTime is how long a role that is to move waits for its handlers: first while it serves, and then once more while
// the States keep new calls for the next process.
const MoveTime = LeaveTime

var (
	errHandlerWaits = errors.New("one of its handlers has been waiting for more than " + MoveTime.String())
	errNotRunning   = errors.New("its game is not running")
)

// Mover lets a daemon find a good moment to move the role of a game in its process. Unlike a shutdown, a move can wait.
type Mover struct{ game atomic.Pointer[movable] }

type movable struct {
	ai   *State
	loop *loop.Loop
}

type moverKey struct{}

// WithMover returns a context that carries a Mover from a daemon to the game in its process.
func WithMover(ctx context.Context, m *Mover) context.Context {
	return context.WithValue(ctx, moverKey{}, m)
}

// AttachMover connects the Mover of a context, if it has one, with an AI.
func AttachMover(ctx context.Context, s *State, loop *loop.Loop) {
	if m, ok := ctx.Value(moverKey{}).(*Mover); ok {
		m.game.Store(&movable{s, loop})
	}
}

// Prepare waits for a lull. Unless it returns an error, the caller then stops the game.
func (m *Mover) Prepare(ctx context.Context) error {
	return m.await(ctx, func(s *State, then func(bool)) {
		s.draining.awaitLull(func(*Handler) bool { return true }, then)
	})
}

// AwaitPlayersHandlers waits until the handlers that are waiting for a player now have ended. They may still have to
// change an object that leaves with the player's session.
func (m *Mover) AwaitPlayersHandlers(ctx context.Context) {
	// the daemon stops in any case
	_ = m.await(ctx, func(s *State, then func(bool)) { s.draining.awaitMidway(servesPlayer, then) })
}

// servesPlayer reports whether a handler is that of a call or event from a session, or to a player's object.
func servesPlayer(h *Handler) bool {
	owned := h.Object != nil && h.Object.Owner.Kind == do.KindSession
	return h.From.Channel.Kind == do.KindSession || (owned && !h.From.Channel.IsZero())
}

// await begins a wait on the game's loop, and returns its outcome.
func (m *Mover) await(ctx context.Context, begin func(s *State, then func(ok bool))) error {
	game, outcome := m.game.Load(), make(chan bool, 1)
	if game == nil {
		return errNotRunning
	}

	posted := game.loop.Post(func() { begin(game.ai, func(ok bool) { outcome <- ok }) })
	if !posted {
		return errNotRunning
	}

	select {
	case ok := <-outcome:
		if !ok {
			return errHandlerWaits
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
