package client

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/clientcore/predict"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
)

// ErrAhead is wrapped by the error of [Predictor.Input] while the inputs of a whole second are not confirmed.
var ErrAhead = predict.ErrAhead

// Predictor is client-side prediction with server reconciliation, for an object that this client owns. It sends inputs and applies them
// at once. When the server's value arrives, it applies the later inputs to that again. V is the type of the class's predicted field, and
// T that of one input. The field itself always has the server's value. In each frame:
//
//	for range p.Due() {
//		err = p.Input(stick())
//	}
//	draw(p.Shown())
//
// Like objects, it is used only on the repository's loop. See
// https://github.com/otpd/otpd/blob/main/docs/games/prediction.md.
type Predictor[V, T any] struct {
	// Between is the value at f, 0 to 1, on the way from a to b, as for a [Smoother]. Without it Shown is Value.
	// For a position, the client's [Timeline] sets a default.
	Between func(a, b V, f float64) V
	// Ease is how long Shown takes to follow a correction. Default 100 ms; below 0: no time.
	// A change of the member Teleports is never eased.
	Ease time.Duration
	// Corrected, if set, is called when a value of the server has changed the prediction. The member Input and members of the type
	// time.Time are not compared, because only the server sets them.
	Corrected func(from, to V)
	// SendRate is how many packets with inputs are sent per second. With half of the field's rate, two inputs share a
	// packet, which saves the server CPU time. Due sends a packet that does not fill up. No input waits for more than
	// 200 ms. 0: each input is sent at once.
	SendRate float64

	r      *Repository
	object *do.Object
	state  *predict.State[V, T]
	pacer  *predict.Pacer
	actor  *stage.Actor // of the object in the timeline; may be nil

	before    V     // Value before the last input
	wrong     [2]V  // before and Value as they would be without the corrections that are being eased
	corrected int64 // when the last correction came; 0: never
}

const defaultEase = 100 * time.Millisecond

// Predict returns a Predictor for the object of which input is a member. step returns the value after one input, as the AI computes it.
// It runs several times for each input, so it must have no other effect. Make one Predictor for an object, and a new one for the new
// object after a new session.
//
// The error wraps do.ErrDetached if the object is in no repository, and do.ErrSchema if V is not the type of the predicted field.
func Predict[V, T any](r *Repository, input *do.Input[T], step func(V, T) V) (*Predictor[V, T], error) {
	s, err := predict.New(input, step)
	if err != nil {
		return nil, fmt.Errorf("client: predict: %w", err)
	}

	pacer := predict.NewPacer(r.core, input.Object().ID(), s.Queue, r.loop.Now())
	return &Predictor[V, T]{r: r, object: input.Object(), state: s, pacer: pacer, before: s.Value()}, nil
}

// Due returns how many inputs the rate allows now. Call it in each frame. A game need not use them: while nothing is pressed and nothing
// moves, it can send no input, and then the next one is due at once. Due is 0 while the inputs of a second are not confirmed, and
// when the object has left or is not owned.
func (p *Predictor[V, T]) Due() int { return p.pacer.Due(p.reconcile()) }

// Input saves the object with one more input, and applies that. After an error nothing has changed. It wraps [ErrAhead], or is that of
// Save: the input is outside of its limits, or the object has left or is not owned.
//
// If the client has a [Timeline], a zero member Seen of the input is set to the time that is drawn.
func (p *Predictor[V, T]) Input(in T) error {
	now := p.reconcile()
	if t := p.r.timeline; t != nil {
		setSeen(&in, t.Now())
	}

	if err := p.state.AddToPacket(in, p.pacer.PacketSize()); err != nil {
		return fmt.Errorf("client: input: %w", err)
	}
	if p.eased(now) < 1 {
		p.wrong = [2]V{p.wrong[1], p.state.Step(p.wrong[1], in)}
	}
	p.pacer.Pushed(now)
	p.before = p.state.Before()
	return nil
}

// Value returns the predicted value: the server's, after all inputs that the server has not used yet.
func (p *Predictor[V, T]) Value() V {
	p.reconcile()
	return p.state.Value()
}

// Shown returns the value to draw. It moves evenly between steps, and follows corrections within Ease.
func (p *Predictor[V, T]) Shown() V {
	now := p.reconcile()
	if p.Between == nil {
		return p.state.Value()
	}
	ends := p.blend(now, p.state.Value())
	if f := p.pacer.Steps(now); f < 1 && !teleported(ends[0], ends[1]) {
		return p.Between(ends[0], ends[1], f)
	}
	return ends[1]
}

// eased returns how much of the last correction is shown, from 0 to 1.
func (p *Predictor[V, T]) eased(now int64) float64 {
	ease := cmp.Or(p.Ease, defaultEase)
	if p.corrected == 0 || ease < 0 || p.Between == nil {
		return 1
	}
	return min(1, float64(now-p.corrected)/float64(ease))
}

// blend returns the two ends of the last step as they are shown.
func (p *Predictor[V, T]) blend(now int64, value V) [2]V {
	if f := p.eased(now); f < 1 {
		return [2]V{p.Between(p.wrong[0], p.before, f), p.Between(p.wrong[1], value, f)}
	}
	return [2]V{p.before, value}
}

// joinTimeline has the client's timeline draw the object as it is predicted.
func (p *Predictor[V, T]) joinTimeline() {
	if p.r.timeline == nil {
		return
	}
	a := p.r.timeline.stage.Actors[p.object.ID()]
	if a == nil || a == p.actor || a.Record.Instance != binding.InstanceOf(p.object) {
		return
	}
	if _, predicted := a.Record.Class.Inputs(); predicted != a.Field {
		return
	}

	p.actor = a
	a.Predicted = func() any { return p.Shown() }
	if p.Between == nil {
		p.Between = func(from, to V, f float64) V { return a.Shape.Between(from, to, f).(V) }
	}
}

// reconcile takes in the server's newest value, and returns the time.
func (p *Predictor[V, T]) reconcile() (now int64) {
	now = p.r.loop.Now()
	p.pacer.SendRate = p.SendRate
	p.joinTimeline()
	if !p.r.Owned(p.object) {
		p.state.Abandon()
	}
	from, corrected := p.state.Reconcile()
	if !corrected {
		return now
	}
	p.wrong, p.corrected = p.blend(now, from), now
	p.before = p.state.Before()
	if teleported(from, p.state.Value()) {
		p.corrected = 0
	}
	if p.Corrected != nil {
		p.Corrected(from, p.state.Value())
	}
	return now
}

// Smoother interpolates the position of a moving object between the samples that were received. Samples have the time of
// their position by the synchronised clock (Repository.Now). The object is shown a little late, so that there is nearly
// always a sample on either side. Late, repeated and reordered samples do no harm. V is the game's own type for a position.
//
// When no more samples come, the object stops at the newest one. Only if its samples were rare, or came too late for
// Delay, does it move on for a moment. It then returns to the newest sample after five times Delay.
//
// The zero value needs Between; the other members have defaults. A Smoother has one owner.
type Smoother[V any] struct {
	// Between is the place at f, 0 to 1, on the way from a to b. f is above 1 when the next sample is late.
	Between func(a, b V, f float64) V
	// Delay is how late the object is shown. Default 200 ms.
	Delay time.Duration
	// Ahead is for how long the object goes on as before when no sample comes; below 0: it stands. By default it
	// stands, too, but goes on for 200 ms if its recent samples were rare or late.
	Ahead time.Duration
	// Future is how far in the future a sample's time may lie. Beyond it one of the clocks is wrong: the sample is
	// dropped, and Resync asks for a new look at the clock. Default 200 ms.
	Future time.Duration
	// Adaptive follows the rate at which samples come, down to one a second. If they are further apart than 150 ms and
	// than three quarters of Delay, as those of a distant object may be, the object is shown later: see [Smoother.Lag].
	// If it has moved on without a sample, it glides back to its path within 200 ms of the next one.
	Adaptive bool

	rate    sampleRate
	glide   glide[V]
	samples []sample[V] // ascending by time
	entered bool        // the only one is a snapshot
	dropped bool        // one was in the future
	synced  time.Time   // when Resync was true last
}

type sample[V any] struct {
	at       time.Time
	v        V
	interval time.Duration // between samples when this one came, if they were rare
}

// Limits of a Smoother.
const (
	maxSamples   = 128
	smoothTime   = 200 * time.Millisecond
	resyncPause  = 15 * time.Second
	oldestSample = 5 * time.Minute
)

func orDefault(d time.Duration) time.Duration {
	if d == 0 {
		return smoothTime
	}
	return max(d, 0)
}

// Set puts the object to a position where it stands: an entry has a snapshot, and not a movement.
func (s *Smoother[V]) Set(at time.Time, v V) {
	s.samples, s.entered = append(s.samples[:0], sample[V]{at: at, v: v}), true
	s.rate, s.glide = sampleRate{}, glide[V]{}
}

// step is the least duration of a movement of which only the end is known.
func (s *Smoother[V]) step() time.Duration { return max(orDefault(s.Delay), smoothTime) }

// still is how long the object moves on without a sample.
func (s *Smoother[V]) still() time.Duration { return 5 * s.step() }

// Add adds a sample. now is the synchronised time. It returns false if the sample is too old, too far in the future, or
// known. One with the time of the newest sample replaces its value: inputs that were held up are used at the same time.
func (s *Smoother[V]) Add(at, now time.Time, v V) bool {
	if at.Sub(now) > orDefault(s.Future) {
		s.dropped = true
		return false
	}
	if now.Sub(at) > oldestSample {
		return false
	}
	if s.entered && !at.After(s.samples[0].at) {
		s.samples[0].at = at.Add(-s.step()) // a snapshot has the time of its arrival, and later samples are newer
	}
	s.entered = false
	i, known := slices.BinarySearchFunc(s.samples, at, func(x sample[V], at time.Time) int { return x.at.Compare(at) })
	if known && i == len(s.samples)-1 {
		s.samples[i].v = v
	}
	if known || i == 0 && len(s.samples) > 1 {
		return false // it is too old to be needed
	}
	if i > 0 && i == len(s.samples) {
		if s.Adaptive {
			s.follow(at)
		}
		s.countSparse(at)
	}
	s.samples = slices.Insert(s.samples, i, sample[V]{at, v, s.rate.rareInterval()})
	if len(s.samples) > maxSamples {
		s.samples = slices.Delete(s.samples, 0, len(s.samples)-maxSamples)
	}
	return true
}

// At returns the position to show at now, and whether the object is moving. Before the first sample ok is false.
func (s *Smoother[V]) At(now time.Time) (v V, moving, ok bool) {
	if len(s.samples) == 0 {
		return v, false, false
	}

	s.rate.advance(now)
	v, moving = s.onPath(s.shownTime())

	if g := &s.glide; !now.Before(g.start) && now.Before(g.end) {
		f := float64(now.Sub(g.start)) / float64(g.end.Sub(g.start))
		return s.Between(s.Between(g.from, g.to, f), v, f), true, true
	}
	return v, moving, true
}

// onPath returns the position at t by the samples alone.
func (s *Smoother[V]) onPath(t time.Time) (v V, moving bool) {
	next, _ := slices.BinarySearchFunc(s.samples, t, func(x sample[V], t time.Time) int { return x.at.Compare(t) })
	if next > 1 {
		// Of the past samples only the newest two are needed: they give the direction.
		s.samples = slices.Delete(s.samples, 0, min(next, len(s.samples)-1)-1)
		next, _ = slices.BinarySearchFunc(s.samples, t, func(x sample[V], t time.Time) int { return x.at.Compare(t) })
	}
	switch {
	case next == 0:
		return s.samples[0].v, false
	case next < len(s.samples):
		return s.between(next-1, t), true
	case len(s.samples) == 1:
		return s.samples[0].v, false
	}

	last := s.samples[len(s.samples)-1]
	late := t.Sub(last.at)
	ahead := s.ahead(late)
	if ahead <= 0 {
		return last.v, false
	}
	return s.between(len(s.samples)-2, last.at.Add(ahead)), late < s.coast() || late >= s.still()
}

// between returns the position at t on the line through samples i and i+1.
func (s *Smoother[V]) between(i int, t time.Time) V {
	a, b := s.samples[i], s.samples[i+1]
	if b.at.Sub(a.at) > max(s.still(), pauseIntervals*b.interval) {
		a.at = b.at.Add(-max(s.step(), b.interval)) // it stood still until then
	}
	return s.Between(a.v, b.v, max(0, float64(t.Sub(a.at))/float64(b.at.Sub(a.at))))
}

// Resync reports whether samples came from the future, which means that a clock is wrong. It returns true at most once in 15
// s.
func (s *Smoother[V]) Resync(now time.Time) bool {
	if !s.dropped || now.Sub(s.synced) < resyncPause {
		return false
	}
	s.dropped, s.synced = false, now
	return true
}
