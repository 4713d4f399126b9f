package aicore

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// AwaitPlayersHandlers waits until the handlers that are waiting for a player now have ended, or ctx has. They may
// still have to change an object that leaves with the player's session.
func (m *Mover) AwaitPlayersHandlers(ctx context.Context) {
	game := m.game.Load()
	if game == nil {
		return
	}

	var first map[*repository.Handler]bool // Owned by the loop.
	waits := make(chan bool, 1)
	look := func() {
		if first == nil {
			first = map[*repository.Handler]bool{}
			game.ai.Scheduler.Waits(func(h *repository.Handler) bool {
				first[h] = servesPlayer(h)
				return false
			})
		}
		waits <- game.ai.Scheduler.Waits(func(h *repository.Handler) bool { return first[h] })
	}

	for game.loop.Post(look) {
		select {
		case some := <-waits:
			if !some || !sleep.For(ctx, moveLook) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// servesPlayer reports whether a handler is that of a call or event from a session, or to a player's object.
func servesPlayer(h *repository.Handler) bool {
	owned := h.Object != nil && h.Object.Owner.Kind == do.KindSession
	return h.From.Channel.Kind == do.KindSession || (owned && !h.From.Channel.IsZero())
}
