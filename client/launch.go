package client

import (
	"math"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
)

// Launch shows the projectile of the predictor's last input at once: [Draw] lists it among the objects of the class
// P. flight returns its position at an age, below the parent of the predictor's object. It becomes the server's object
// whose field Origin names that input, or disappears if the server makes none. For a fan of projectiles, call Launch
// once for each.
//
// If P has a field Rewind, the server is taken to test its hits that far in the past, and the projectile follows flight
// to its end. Otherwise it slows down until it is drawn as late as everything else.
//
//	client.Launch[Arrow](p, func(age time.Duration) Body { return Fly(from, aim, age) })
func Launch[P, W, V, T any](p *Predictor[V, T], flight func(age time.Duration) W) {
	input := p.state.Last()
	projectile := &stage.Projectile{
		Origin: stage.Origin{By: p.object.ID(), Input: input},
		Class:  reflect.TypeFor[P](),
		Fits: func(o *clientcore.Object) bool {
			_, ok := do.As[P](o.Instance.Target())
			return ok
		},
	}

	_, rewinds := reflect.TypeFor[P]().FieldByName("Rewind")
	p.r.Timeline().stage.Launch(projectile, p.object.Location(), playback.Flight{
		Path:  func(age float64) any { return flight(duration(age)) },
		Used:  func() bool { return p.state.Used(input) },
		Leads: rewinds,
		Apart: apart,
	})
}

// apart returns the distance between two positions.
func apart(a, b any) float64 {
	along := func(axis string) float64 {
		from, to := reflect.ValueOf(a).FieldByName(axis), reflect.ValueOf(b).FieldByName(axis)
		return number(to) - number(from)
	}
	return math.Hypot(along("X"), along("Y"))
}

// number returns the value of a coordinate, or 0 if the Go type has none.
func number(v reflect.Value) float64 {
	if float := reflect.TypeFor[float64](); v.IsValid() && v.CanConvert(float) {
		return v.Convert(float).Float()
	}
	return 0
}
