package ai

import (
	"context"
	"time"

	"github.com/otpd/otpd/internal/repository"
)

// ErrTick is wrapped by errors about what a tick cannot do: wait, or change what the database keeps outside of [Atomic].
var ErrTick = repository.ErrTick

// Tick runs fn as a game loop, once each period (at least 1 ms), until [Repository.Stop]. dt is the game time since the tick before. It
// is period, or a multiple of it after a late tick: ticks that were missed are not made up for.
//
// A tick is not a transaction. Each object's changes are applied separately, and an error that fn returns is logged and undoes nothing. A
// tick cannot wait, and changes db fields that are not latest only inside [Atomic]. See "The game loop" in docs/games/handlers.md.
func (r *Repository) Tick(period time.Duration, fn func(ctx context.Context, dt time.Duration) error) *Timer {
	return r.core.StartTicks(period, fn)
}

// TickEach is the game loop for a large world. Once each period, until [Repository.Stop], it calls fn for each object that this process
// runs and that FindAll[T] would return, in no particular order. Each call is a tick of its own, with the rules of [Repository.Tick],
// and an error or a panic ends only that call.
//
// With 200 objects or more, the calls are spread over the period by zones, and other handlers run between them. So players do not wait
// for one burst, and neighbours in another zone may be a step ahead or behind. Loops with the same period visit a zone at the same time.
//
// A call costs only what it uses: db fields that are not latest are not even compared, except by [Atomic]. A change of one is undone and logged
// when another handler next uses the object, and at once in dev mode.
func TickEach[T any](r *Repository, period time.Duration, fn func(ctx context.Context, object *T, dt time.Duration) error) *Timer {
	return repository.TickEach(&r.core.State, period, fn)
}

// Atomic runs fn at once, and what fn does happens as a whole or not at all. If fn returns an error or panics, or a value is refused, its
// changes are undone and the tick or handler around it keeps its own. ctx is that of the tick or handler; otherwise the error is
// ErrNoHandler.
//
// In a tick, fn may change db fields, and cannot wait. Its changes are sent when it returns. If the state server refuses them, because an
// object went or somebody else was faster, all of them are undone, and fn does not run again. So let fn also remove its own cause, such
// as the creature whose loot it pays: then a later tick finds the cause again. The error is [CodeConflict], and nothing is done, if fn
// changes an object that is still waiting for the outcome of an earlier change. Each call compares all objects that the tick has found,
// twice. In [TickEach] these are only the objects of the present call.
//
// In any other handler, fn's changes are sent with the rest of the handler, and a wait in fn sends what came before it, as anywhere.
func Atomic(ctx context.Context, fn func(ctx context.Context) error) error {
	return repository.Atomic(ctx, fn)
}
