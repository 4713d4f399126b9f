package client

import (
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

// Launch shows the projectile of the predictor's last input at once: [Draw] lists it among the objects of the class
// P. flight returns its position at an age, below the parent of the predictor's object. It becomes the server's object
// whose field Origin names that input, or disappears if the server makes none.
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
	path := func(age float64) any { return flight(duration(age)) }
	a.track = t.play.Launch(t.clock(), parent, path, func() bool { return p.state.Used(input) })
	a.track.Data = a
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
