package watch

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/stateserver"
)

// Dot is a copy of what the map shows of an object.
type Dot struct {
	ID       do.ID
	Class    *do.Class
	Name     string // the start of its field Name
	Location do.Location
	Owner    do.Channel
	Placed   bool // X and Y are known
	X, Y     float64
}

// maxName is how many bytes of a name are kept.
const maxName = 64

// dotOf describes an object by those of its fields that may be used.
func dotOf(o stateserver.Object, may func(*do.Field) bool) Dot {
	class := o.Class()
	d := Dot{ID: o.ID(), Class: class, Location: o.Location(), Owner: o.Owner()}
	if f := class.FieldByName("Name"); f != nil && f.Stored() && f.Type.Kind() == fields.KindString && may(f) {
		name, _, _ := fields.ReadString(o.Value(f)) // empty without a value
		d.Name = string(name[:min(len(name), maxName)])
	}
	if f := PositionField(class); f != nil && may(f) && o.Value(f) != nil {
		d.X, d.Y, d.Placed = f.Position(o.Value(f))
		d.Placed = d.Placed && !math.IsNaN(d.X+d.Y) && !math.IsInf(d.X+d.Y, 0) // JSON has no such numbers
	}
	return d
}

// PositionField returns the field that places the objects of a class on the map, or nil.
func PositionField(c *do.Class) *do.Field {
	if f := c.Marked(fields.Position); f != nil {
		return f
	}
	return cmp.Or(c.FieldByName("Pos"), c.FieldByName("Position"))
}

// PresentDot describes an object as it is now.
func PresentDot(o stateserver.Object) Dot {
	return dotOf(o, func(f *do.Field) bool { return !secret.Is(f) })
}

// sliceSize is how many objects are visited between two Steps. That takes some tens of microseconds.
const sliceSize = 256

// Scan visits some objects of each State, on its goroutine, a few at a time. It returns for how long the States were busy with that. A State
// whose shard moves away meanwhile is left unfinished.
func (w *Watch) Scan(
	ctx context.Context, objects func(*stateserver.State) iter.Seq[stateserver.Object], visit func(*stateserver.State, stateserver.Object),
) (busy time.Duration, err error) {
	for _, server := range w.cfg.States() {
		var next func() (stateserver.Object, bool)
		stop := func() {}
		for more := true; more && err == nil; {
			err = server.Inspect(ctx, func(s *stateserver.State) {
				began := time.Now()
				if next == nil {
					next, stop = iter.Pull(objects(s))
				}
				for range sliceSize {
					var o stateserver.Object
					if o, more = next(); !more {
						break
					}
					visit(s, o)
				}
				busy += time.Since(began)
			})
		}
		if stop(); errors.Is(err, stateserver.ErrStopped) {
			err = nil
		}
	}
	return busy, err
}
