package client

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/playback"
)

// Timeline shows the world slightly in the past, so that objects move evenly between the positions that arrive. It
// follows all objects that have a position, and chooses its delay to fit the link. In each frame:
//
//	timeline.Advance()
//	for _, d := range client.Draw[Runner, Body](timeline) {
//		drawRunner(d.Object.Name, d.Position.X, d.Position.Y)
//	}
//
// Like objects, it is used only on the repository's loop. See
// https://github.com/otpd/otpd/blob/main/docs/games/timeline.md.
type Timeline struct {
	r      *Repository
	play   playback.Playback
	actors map[do.ID]*actor // the objects with a position that have not left
	shapes map[shapeKey]*shape
}

// actor is what a Timeline knows about a track.
type actor struct {
	track   *playback.Track
	record  *repository.Object // nil for a projectile that the server has not made yet
	target  any                // the Go object; for such a projectile, an empty one
	shape   *shape
	encoded []byte // the newest sample

	origin origin         // of a launched projectile
	fits   func(any) bool // whether a Go object has its class

	predicted func() any // nil without a Predictor
	shown     any        // its last result whose parent was known
}

// Drawn is an object as one frame shows it.
type Drawn[T, V any] struct {
	// Key stays the same for as long as the object is drawn, and is never used again. Keep sprites by it.
	Key int
	// Object has the newest fields, and may have left already. It is nil for a projectile of [Launch] until it is known
	// which of the server's objects that is.
	Object *T
	// Parent is the object to which Position is relative.
	Parent do.ID
	// Position has its floats interpolated. Its other members are those of the earlier sample.
	Position V
}

// Timeline returns the client's timeline. The first call starts it, and it lasts through all sessions.
func (r *Repository) Timeline() *Timeline {
	if r.timeline != nil {
		return r.timeline
	}

	t := &Timeline{r: r, actors: map[do.ID]*actor{}, shapes: map[shapeKey]*shape{}}
	r.timeline = t
	for _, o := range r.core.Sorted() {
		t.enter(o)
	}

	others := r.core.Config.Heard
	r.core.Config.Heard = func(h repository.Heard) {
		if others != nil {
			others(h)
		}
		t.hear(h)
	}
	return t
}

// Advance starts a frame: it moves Now on, and runs the functions of Later that are due.
func (t *Timeline) Advance() {
	c := t.clock()
	for _, track := range t.play.Tracks {
		// Nothing is heard of the client's own writes, or of an entry that is repeated.
		if a := track.Data.(*actor); a.record != nil && !a.record.Gone {
			t.update(c, a, a.record.Values[a.shape.field.Slot])
		}
	}
	t.play.Advance(c)
}

// Now returns the server time that the frame shows. It goes back only if the server's clock does, by over a second.
// Before the first Advance it is the zero time.
func (t *Timeline) Now() time.Time {
	if t.play.Now == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(t.play.Now * 1000))
}

// Delay returns how far the frame is behind the server's clock.
func (t *Timeline) Delay() time.Duration { return duration(t.play.Delay) }

// Later is called in the handler of an entry, a leave, an event or a changed field. It runs fn in the Advance that
// draws that moment. Functions run in the order in which they were given, and must not wait. If the game stops calling
// Advance, the timeline calls it when more arrives and a function has waited for two seconds.
func (t *Timeline) Later(fn func()) {
	t.play.Later(t.clock(), fn)
	t.catchUp()
}

// Draw returns the objects of a type or class, and of its subclasses, that the frame shows. An object that this client
// predicts or moves itself is at its present position. Draw panics if V is not the type of the field with the keyword
// position.
func Draw[T, V any](t *Timeline) []Drawn[T, V] {
	var all []Drawn[T, V]
	for _, track := range t.play.Tracks {
		a := track.Data.(*actor)
		object, ok := do.As[T](a.target)
		if !ok || (a.record != nil && a.record.Deferred) {
			continue
		}
		if a.record == nil || track.Undecided() {
			object = nil
		}

		parent, value := t.place(a)
		position, ok := value.(V)
		if !ok {
			panic(fmt.Sprintf("client: draw: the position of %T is a %T, not a %T", object, value, position))
		}
		all = append(all, Drawn[T, V]{Key: track.Key, Object: object, Parent: parent.(do.ID), Position: position})
	}
	return all
}

func (t *Timeline) place(a *actor) (parent, value any) {
	owned := a.record != nil && a.record.Owned

	switch {
	case owned && a.predicted != nil:
		parent, known := a.track.Parent()
		if a.shown == nil || (known && !a.record.Gone) {
			a.shown = a.predicted()
		}
		return parent, a.shown
	case owned && a.shape.field.Keywords&(fields.OwnSend|fields.ClSend) != 0:
		return a.record.At.Parent, a.shape.present(a.target)
	}
	return a.track.At(t.play.Now, a.shape.between)
}

func (t *Timeline) clock() playback.Clock {
	local := t.r.loop.Now()
	clock := t.r.core.Clock()
	server, _, _ := clock.Time(local)
	roundTrip, _ := clock.RoundTrip()

	return playback.Clock{
		Local:     float64(local) / 1e6,
		Server:    float64(server) / 1e6,
		RoundTrip: float64(roundTrip) / 1e6,
	}
}

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

// catchUp keeps the queue short while the game draws nothing.
func (t *Timeline) catchUp() {
	if !t.play.Overdue(t.clock()) {
		return
	}

	t.r.core.Spawn(&repository.Handler{What: "timeline", Task: func(context.Context) error {
		if t.play.Overdue(t.clock()) {
			t.Advance()
		}
		return nil
	}})
}

// hear learns of an entry after the game's handler, and of a leave before it. So what those give to Later surrounds
// all frames that show the object.
func (t *Timeline) hear(h repository.Heard) {
	a := t.actors[h.ID]
	stepped := h.Turn == repository.Changed && h.Field.Keywords.Has(fields.Position) && h.Value != nil

	switch {
	case a == nil && stepped:
		t.start(t.r.core.Objects[h.ID], h.Field, h.Value)
	case a == nil && h.Turn == repository.Entered:
		t.enter(t.r.core.Objects[h.ID])
	case a == nil:
	case stepped:
		t.update(t.clock(), a, h.Value)
	case h.Turn == repository.Moved:
		a.track.Move(t.clock(), h.At.Parent)
	case h.Turn == repository.Left || h.Turn == repository.Deleted:
		delete(t.actors, h.ID)
		t.play.Leave(t.clock(), a.track)
	}
}

func (t *Timeline) enter(o *repository.Object) {
	if f := o.Class.Marked(fields.Position); f != nil && o.Values[f.Slot] != nil {
		t.start(o, f, o.Values[f.Slot])
	}
}

// start begins the track of an object, unless its Go type lacks the position f.
func (t *Timeline) start(o *repository.Object, f *do.Field, encoded []byte) {
	if o == nil || o.Instance == nil || !o.Related() {
		return
	}
	target := o.Instance.Target()
	s := t.shapeOf(reflect.TypeOf(target).Elem(), f)
	if s == nil {
		return
	}

	a := &actor{record: o, target: target, shape: s, encoded: bytes.Clone(encoded)}
	a.track = t.play.Enter(t.clock(), o.At.Parent, s.sample(encoded), t.launched(target))
	a.track.Data = a
	t.actors[o.ID] = a
	t.catchUp()
}

func (t *Timeline) update(c playback.Clock, a *actor, encoded []byte) {
	a.track.Interval = playback.Untold
	if t.r.core.KnowsIntervals() {
		a.track.Interval = float64(a.record.Timing.Interval)
	}

	if encoded != nil && !bytes.Equal(encoded, a.encoded) {
		a.encoded = append(a.encoded[:0], encoded...)
		t.play.Add(c, a.track, a.shape.sample(encoded))
	}
	a.track.Move(c, a.record.At.Parent)
}
