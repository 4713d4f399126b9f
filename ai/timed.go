package ai

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// Teleport is Save for an object that jumps: no client draws it between its old and its new position, and [NearAt] does
// not find it there. Call it in the handler or tick that sets the position. The object moves to its new cell, also in
// a tick. A Move to another parent needs no Teleport.
//
// The position needs the word timed and the member Teleports uint8. Otherwise the error wraps do.ErrSchema.
func (r *Repository) Teleport(obj *do.Object) error { return r.core.Teleport(obj) }

// Sighting is an object, and where it was at some time.
type Sighting[T any] struct {
	Object *T
	X, Y   float64
}

// NearAt returns the objects within a radius of the point x, y, as clients drew them at the time seen, the nearest
// first. It looks in the zone at, or on the whole grid if that is a cell of one whose parent is in this process.
// Hidden objects and the handler's own are among the results.
//
// A client chooses seen, so it counts as at most [MaxRewind] ago. The zero time stands for the present. A position
// without the word timed counts as it was last saved. So does, until it moves, that of an object which has just come to
// this process.
//
// The cost depends on the number of objects of the type in the cells around the circle. Sleeping zones are treated as
// by [In]. See https://github.com/otpd/otpd/blob/main/docs/games/prediction.md#lag-compensation.
func NearAt[T any](r *Repository, at do.Location, x, y, radius float64, seen time.Time) []Sighting[T] {
	var all []Sighting[T]
	aicore.NearAt(r.core, at, x, y, radius, seen, func(object *T, x, y float64) {
		all = append(all, Sighting[T]{object, x, y})
	})
	return all
}
