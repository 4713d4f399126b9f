package client

import (
	"fmt"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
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
	stage  *stage.Stage
	shapes map[shapeKey]*shape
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
	if r.timeline == nil {
		r.timeline = &Timeline{shapes: map[shapeKey]*shape{}}
		r.timeline.stage = stage.New(r.core, r.timeline.shapeOf)
	}
	return r.timeline
}

// Advance starts a frame: it moves Now on, and runs the functions of Later that are due.
func (t *Timeline) Advance() { t.stage.Advance() }

// Now returns the server time that the frame shows. It goes back only if the server's clock does, by over a second.
// Before the first Advance it is the zero time.
func (t *Timeline) Now() time.Time { return t.stage.Now() }

// Delay returns how far the frame is behind the server's clock.
func (t *Timeline) Delay() time.Duration { return duration(t.stage.Play.Delay) }

// Later is called in the handler of an entry, a leave, an event or a changed field. It runs fn in the Advance that
// draws that moment. Functions run in the order in which they were given, and must not wait. If the game stops calling
// Advance, the timeline calls it when more arrives and a function has waited for two seconds.
func (t *Timeline) Later(fn func()) { t.stage.Later(fn) }

// Draw returns the objects of a type or class, and of its subclasses, that the frame shows. An object that this client
// predicts or moves itself is at its present position. Draw panics if V is not the type of the field with the keyword
// position.
func Draw[T, V any](t *Timeline) []Drawn[T, V] {
	var all []Drawn[T, V]
	for _, track := range t.stage.Play.Tracks {
		a := track.Data.(*stage.Actor)
		object, ok := do.As[T](targetOf(a))
		if !ok || (a.Record != nil && a.Record.Deferred) {
			continue
		}
		if a.Record == nil || track.Undecided() {
			object = nil
		}

		parent, value := t.stage.Place(a)
		position, ok := value.(V)
		if !ok {
			panic(fmt.Sprintf("client: draw: the position of %T is a %T, not a %T", object, value, position))
		}
		all = append(all, Drawn[T, V]{Key: track.Key, Object: object, Parent: parent.(do.ID), Position: position})
	}
	return all
}

// targetOf returns the Go object of an actor. For a projectile that the server has not made yet, it is an empty one.
func targetOf(a *stage.Actor) any {
	if a.Record == nil {
		return reflect.New(a.Projectile.Class.(reflect.Type)).Interface()
	}
	return a.Record.Instance.Target()
}

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
