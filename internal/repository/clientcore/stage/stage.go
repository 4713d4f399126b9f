// Package stage feeds a client's objects to its playback. It is the part of a timeline that is the same whether
// positions are Go values or JSON.
package stage

import (
	"bytes"
	"context"
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
)

// Shape reads the objects of one type.
type Shape interface {
	// Sample decodes a position as the server has sent it.
	Sample(encoded []byte) playback.Sample
	// Between is a playback.Between for the values of samples.
	Between(a, b any, f float64) any
	// Present returns the position that the game has given an object.
	Present(o *clientcore.Object) any
	// Origin returns the value of the object's field Origin, or zero.
	Origin(o *clientcore.Object) Origin
}

// Mix returns the number at f on the way from a to b. An angle that wraps at mod turns the short way; 0: it is none.
func Mix(a, b, f, mod float64) float64 {
	if mod == 0 {
		return a + (b-a)*f
	}
	return math.Mod(a+math.Remainder(b-a, mod)*f+mod, mod)
}

// Origin names the input that has made a projectile. A game's field Origin has the same members.
type Origin struct {
	By    do.ID
	Input uint32
}

// Stage follows all objects of a client that have a position. It is owned by the client's loop.
type Stage struct {
	Play   playback.Playback // the Data of each track is an *Actor
	Actors map[do.ID]*Actor  // the objects with a position that have not left

	client  *clientcore.Client
	shapeOf func(o *clientcore.Object, position *do.Field) Shape
}

// Actor is what a Stage knows about a track.
type Actor struct {
	Track *playback.Track

	// Either these three are set, or Projectile while the server has not made the object yet.
	Record     *clientcore.Object
	Field      *do.Field // the position, as the server declares it
	Shape      Shape
	Projectile *Projectile

	Predicted func() any // returns the predicted position; nil: there is none

	encoded []byte // the newest sample
	shown   any    // the last result of Predicted whose parent was known
}

// New starts a stage. shapeOf returns nil for an object that the game cannot draw.
func New(c *clientcore.Client, shapeOf func(o *clientcore.Object, position *do.Field) Shape) *Stage {
	s := &Stage{Actors: map[do.ID]*Actor{}, client: c, shapeOf: shapeOf}
	for _, o := range c.Sorted() {
		s.enter(o)
	}

	others := c.Config.Heard
	c.Config.Heard = func(h repository.Heard) {
		if others != nil {
			others(h)
		}
		s.hear(h)
	}
	return s
}

// Advance starts a frame, and runs the functions of Later that are due.
func (s *Stage) Advance() {
	c := s.clock()
	for _, track := range s.Play.Tracks {
		// Nothing is heard of the client's own writes, or of an entry that is repeated.
		if a := track.Data.(*Actor); a.Record != nil && !a.Record.Gone {
			s.update(c, a, a.Record.Values[a.Field.Slot])
		}
	}
	s.Play.Advance(c)
}

// Now returns the server time that the frame shows, or the zero time before the first Advance.
func (s *Stage) Now() time.Time {
	if s.Play.Now == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(s.Play.Now * 1000))
}

// Later runs fn in the Advance that draws the moment of what arrives now.
func (s *Stage) Later(fn func()) {
	s.Play.Later(s.clock(), fn)
	s.catchUp()
}

// Place returns where the frame shows an actor.
func (s *Stage) Place(a *Actor) (parent, value any) {
	switch {
	case a.Record == nil:
		return a.Track.At(s.Play.Now, nil) // a flight alone is not interpolated
	case a.Record.Owned && a.Predicted != nil:
		parent, known := a.Track.Parent()
		if a.shown == nil || (known && !a.Record.Gone) {
			a.shown = a.Predicted()
		}
		return parent, a.shown
	case a.Record.Owned && a.Field.Keywords&(fields.OwnSend|fields.ClSend) != 0:
		return a.Record.At.Parent, a.Shape.Present(a.Record)
	}
	return a.Track.At(s.Play.Now, a.Shape.Between)
}

// Projectile is an object that the game expects the server to make.
type Projectile struct {
	Origin Origin
	Class  any                             // the caller's name for it, which is comparable
	Fits   func(o *clientcore.Object) bool // whether an object has that class
}

// Launch draws a projectile below the parent of its shooter, which is at the given location.
func (s *Stage) Launch(p *Projectile, at do.Location, flight playback.Flight) {
	var parent any = at.Parent
	if shooter := s.Actors[p.Origin.By]; shooter != nil {
		parent, _ = shooter.Track.Parent()
	}

	flight.Volley = [2]any{p.Origin, p.Class}
	a := &Actor{Track: s.Play.Launch(s.clock(), parent, flight), Projectile: p}
	a.Track.Data = a
}

// launched returns the track that Launch has started for an object, or nil.
func (s *Stage) launched(o *clientcore.Object, from Origin) *playback.Track {
	if from == (Origin{}) {
		return nil
	}

	for _, track := range s.Play.Tracks {
		if p := track.Data.(*Actor).Projectile; track.Unmatched() && p.Origin == from && p.Fits(o) {
			return track
		}
	}
	return nil
}

func (s *Stage) clock() playback.Clock {
	local := s.client.Config.Now()
	clock := s.client.Clock()
	server, _, _ := clock.Time(local)
	roundTrip, _ := clock.RoundTrip()

	return playback.Clock{
		Local:     float64(local) / 1e6,
		Server:    float64(server) / 1e6,
		RoundTrip: float64(roundTrip) / 1e6,
	}
}

// catchUp keeps the queue short while the game draws nothing.
func (s *Stage) catchUp() {
	if !s.Play.Overdue(s.clock()) {
		return
	}

	s.client.Spawn("timeline", func(context.Context) error {
		if s.Play.Overdue(s.clock()) {
			s.Advance()
		}
		return nil
	})
}

// hear learns of an entry after the game's handler, and of a leave before it. So what those give to Later surrounds
// all frames that show the object.
func (s *Stage) hear(h repository.Heard) {
	a := s.Actors[h.ID]
	stepped := h.Turn == repository.Changed && h.Field.Keywords.Has(fields.Position) && h.Value != nil

	switch {
	case a == nil && stepped:
		s.start(s.client.Objects[h.ID], h.Field, h.Value)
	case a == nil && h.Turn == repository.Entered:
		s.enter(s.client.Objects[h.ID])
	case a == nil:
	case stepped:
		s.update(s.clock(), a, h.Value)
	case h.Turn == repository.Moved:
		a.Track.Move(s.clock(), h.At.Parent)
	case h.Turn == repository.Left || h.Turn == repository.Deleted:
		delete(s.Actors, h.ID)
		s.Play.Leave(s.clock(), a.Track)
	}
}

func (s *Stage) enter(o *clientcore.Object) {
	if f := o.Class.Marked(fields.Position); f != nil && o.Values[f.Slot] != nil {
		s.start(o, f, o.Values[f.Slot])
	}
}

// start begins the track of an object, unless the game cannot draw it.
func (s *Stage) start(o *clientcore.Object, f *do.Field, encoded []byte) {
	if o == nil || !o.Related() {
		return
	}
	shape := s.shapeOf(o, f)
	if shape == nil {
		return
	}

	a := &Actor{Record: o, Field: f, Shape: shape, encoded: bytes.Clone(encoded)}
	a.Track = s.Play.Enter(s.clock(), o.At.Parent, shape.Sample(encoded), s.launched(o, shape.Origin(o)))
	a.Track.Data = a
	s.Actors[o.ID] = a
	s.catchUp()
}

func (s *Stage) update(c playback.Clock, a *Actor, encoded []byte) {
	a.Track.Interval = playback.Untold
	if s.client.KnowsIntervals() {
		a.Track.Interval = float64(a.Record.Timing.Interval)
	}

	if encoded != nil && !bytes.Equal(encoded, a.encoded) {
		a.encoded = append(a.encoded[:0], encoded...)
		s.Play.Add(c, a.Track, a.Shape.Sample(encoded))
	}
	a.Track.Move(c, a.Record.At.Parent)
}
