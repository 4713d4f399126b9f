package client

import (
	"math"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/playback"
)

// origin names the input that has made a projectile. A game's field Origin has the same members.
type origin struct {
	By    do.ID
	Input uint32
}

// volley names the projectiles of one class that one input has made.
type volley struct {
	origin origin
	class  reflect.Type
}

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
	t := p.r.Timeline()
	input := p.state.Last()

	var parent any = p.object.Location().Parent
	if shooter := t.actors[p.object.ID()]; shooter != nil {
		parent, _ = shooter.track.Parent()
	}

	a := &actor{target: new(P), origin: origin{By: p.object.ID(), Input: input}}
	a.fits = func(target any) bool {
		_, ok := do.As[P](target)
		return ok
	}
	_, rewinds := reflect.TypeFor[P]().FieldByName("Rewind")
	a.track = t.play.Launch(t.clock(), parent, playback.Flight{
		Path:   func(age float64) any { return flight(duration(age)) },
		Used:   func() bool { return p.state.Used(input) },
		Leads:  rewinds,
		Volley: volley{a.origin, reflect.TypeFor[P]()},
		Apart:  apart,
	})
	a.track.Data = a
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

// launched returns the track that Launch has started for a Go object, or nil.
func (t *Timeline) launched(target any) *playback.Track {
	field := reflect.ValueOf(target).Elem().FieldByName("Origin")
	if !field.IsValid() || !field.CanConvert(reflect.TypeFor[origin]()) {
		return nil
	}
	from := field.Convert(reflect.TypeFor[origin]()).Interface().(origin)

	for _, track := range t.play.Tracks {
		if a := track.Data.(*actor); track.Unmatched() && a.origin == from && a.fits(target) {
			return track
		}
	}
	return nil
}
