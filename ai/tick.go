package ai

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/aicore"
)

// ErrTick is wrapped by errors about what a tick cannot do: wait, or, in [Repository.Tick], change what the database
// keeps outside of [Atomic].
var ErrTick = aicore.ErrTick

// Tick runs fn as a game loop, once each period (at least 1 ms), until [Repository.Stop]. dt is the game time since the tick before. It
// is period, or a multiple of it after a late tick: ticks that were missed are not made up for.
//
// Unlike a visit of [TickEach], fn is not a transaction. Each object's changes are applied separately, and an error
// that fn returns is logged and undoes nothing. fn cannot wait, and changes db fields that are not latest only inside
// [Atomic]. See https://github.com/otpd/otpd/blob/main/docs/games/handlers-in-depth.md#ticks.
func (r *Repository) Tick(period time.Duration, fn func(ctx context.Context, dt time.Duration) error) *Timer {
	return r.core.StartTicks(period, fn)
}

// TickEach is the game loop for a large world. Once each period, until [Repository.Stop], it calls fn for each object that this process
// runs and that FindAll[T] would return, in no particular order.
//
// Each of these visits is a transaction: an error or a panic undoes it, except for its changes of positions and latest
// fields. A visit cannot wait, and does not run again after a conflict. So let it remove its own cause, such as the
// creature whose loot it pays: then a later tick finds the cause again. A visit that changes nothing but a large
// stored map or list does that inside [Atomic].
//
// With 200 objects or more, the calls are spread over the period by zones, and other handlers run between them. So players do not wait
// for one burst, and neighbours in another zone may be a step ahead or behind. Loops with the same period visit a zone at the same time.
// A grid with fewer than 1,000 of the objects is visited in one go.
//
// See https://github.com/otpd/otpd/blob/main/docs/games/handlers.md#the-game-loop.
func TickEach[T any](r *Repository, period time.Duration, fn func(ctx context.Context, object *T, dt time.Duration) error) *Timer {
	return aicore.TickEach(r.core, period, fn)
}

// Atomic runs fn at once, and what fn does happens as a whole or not at all. If fn returns an error or panics, or a value is refused, its
// changes are undone and the tick or handler around it keeps its own. ctx is that of the tick or handler; otherwise the error is
// ErrNoHandler.
//
// In a tick, fn may change db fields, and cannot wait. Its changes are sent when it returns. If the state server refuses them, because an
// object went or somebody else was faster, all of them are undone, and fn does not run again. So let fn also remove its own cause, such
// as the creature whose loot it pays: then a later tick finds the cause again. The error is [CodeConflict], and nothing is done, if fn
// changes an object that is still waiting for the outcome of an earlier change. Each call compares all objects that the tick has found,
// twice. A visit of [TickEach] needs no Atomic. There, it also sends what the visit has done before.
//
// In a tick the error is [CodeAsleep], and nothing is done, after a look into a sleeping zone. That zone wakes if the
// object's own is held, so try again in the next tick: see
// https://github.com/otpd/otpd/blob/main/docs/games/sleeping.md#ticks.
//
// A field that is undone gets its saved value, which for a packed float is the rounded one. A map or slice gets its
// elements back in place, but the maps and slices inside them are new.
//
// In any other handler, fn's changes are sent with the rest of the handler, and a wait in fn sends what came before it, as anywhere.
func Atomic(ctx context.Context, fn func(ctx context.Context) error) error {
	return aicore.Atomic(ctx, fn)
}

// MaxRewind is how far [NearAt] and a [History] look back.
const MaxRewind = aicore.MaxRewind

// History remembers the recent values of a moving object, for lag compensation: a shot is judged by where its target was on the shooter's
// screen. Add each value with the timestamp that clients give to their smoother. At then interpolates as a smoother
// does. A position with the word timed needs none: see [NearAt].
//
// The zero value is ready to use. A History is in the memory of one process: after a change of AI it begins again.
type History[V any] struct {
	// Between is the value at f, 0 to 1, on the way from a to b. Without it At returns the last value before the time.
	Between func(a, b V, f float64) V

	samples []past[V] // ascending by time
}

type past[V any] struct {
	at time.Time
	v  V
}

// As for client.Smoother: an object without a sample for stoodAfter has stood still until lastStep before the next one.
const (
	stoodAfter = time.Second
	lastStep   = 200 * time.Millisecond
)

// Add records the value at a time. It replaces those of that time and later.
func (h *History[V]) Add(at time.Time, v V) {
	h.samples = append(h.samples[:h.search(at)], past[V]{at, v})
	// One sample before the oldest time that can be asked for stays.
	h.samples = slices.Delete(h.samples, 0, max(0, h.search(at.Add(-MaxRewind))-1))
}

// At returns the value at the time seen. A client chooses that, so it counts as at most MaxRewind before now, and not after now. Before
// the first value it returns that one, and after the last value the last. Without any, ok is false.
func (h *History[V]) At(seen, now time.Time) (v V, ok bool) {
	if len(h.samples) == 0 {
		return v, false
	}
	seen = now.Add(-min(max(now.Sub(seen), 0), MaxRewind))
	i := h.search(seen)
	if i == 0 || i == len(h.samples) {
		return h.samples[max(0, i-1)].v, true
	}
	a, b := h.samples[i-1], h.samples[i]
	if b.at.Sub(a.at) > stoodAfter {
		a.at = b.at.Add(-lastStep)
	}
	switch {
	case b.at.Equal(seen):
		return b.v, true
	case h.Between == nil || seen.Before(a.at):
		return a.v, true
	}
	return h.Between(a.v, b.v, float64(seen.Sub(a.at))/float64(b.at.Sub(a.at))), true
}

// search returns the index of the first sample that is not before t.
func (h *History[V]) search(t time.Time) int {
	i, _ := slices.BinarySearchFunc(h.samples, t, func(x past[V], t time.Time) int { return x.at.Compare(t) })
	return i
}

// Sleep lets a handler wait for d while others run. It is a save point.
func (r *Repository) Sleep(ctx context.Context, d time.Duration) error { return r.core.Sleep(ctx, d) }

// Offload runs fn on a goroutine of its own while the handler waits and others run. It is for work that takes long or
// blocks. fn must not use objects. If ctx ends first, fn continues. It is a save point.
func (r *Repository) Offload(ctx context.Context, what string, fn func() error) error {
	return r.core.Offload(ctx, r.loop, what, fn)
}

// Elsewhere lets a handler wait for something that does not happen on the loop. start begins it and must not block. done is
// called once, on the loop. It is a save point.
func (r *Repository) Elsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	return r.core.Elsewhere(ctx, what, start)
}
