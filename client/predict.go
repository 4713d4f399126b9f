package client

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/predict"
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
// Like objects, it is used only on the repository's loop. See docs/games/prediction.md.
type Predictor[V, T any] struct {
	// Between is the value at f, 0 to 1, on the way from a to b, as for a [Smoother]. Without it Shown is Value.
	Between func(a, b V, f float64) V
	// Ease is how long Shown takes to follow a correction. Default 100 ms; below 0: no time.
	Ease time.Duration
	// Corrected, if set, is called when a value of the server has changed the prediction. The member Input and members of the type
	// time.Time are not compared, because only the server sets them.
	Corrected func(from, to V)

	r      *Repository
	object *do.Object
	state  *predict.State[V, T]

	credit float64 // steps that are due as of at; the fraction is how far Shown is into the last one
	at     int64
	sent   int64

	before    V     // Value before the last input
	wrong     [2]V  // before and Value as they would be without the corrections that are being eased
	corrected int64 // when the last correction came; 0: never
}

// Times of a Predictor.
const (
	defaultEase = 100 * time.Millisecond
	// longestFrame is the most time that Due makes up for.
	longestFrame = 250 * time.Millisecond
	// inputSlack is how much longer than a round trip inputs may stay unconfirmed. Beyond that they wait in the AI, which is no faster
	// than the rate, so the client slows down to catchUpPace until they are gone.
	inputSlack  = 200 * time.Millisecond
	catchUpPace = 0.9
	// resendInputs is after how long unconfirmed inputs are sent again without a new one. The last send may have been refused.
	resendInputs = time.Second
)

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
	return &Predictor[V, T]{r: r, object: input.Object(), state: s, credit: 1, at: r.loop.Now(), before: s.Value()}, nil
}

// Due returns how many inputs the rate allows now. Call it in each frame. A game need not use them: while nothing is pressed and nothing
// moves, it can send no input, and then the next one is due at once. Due is 0 while the inputs of a second are not confirmed, and
// when the object has left or is not owned.
func (p *Predictor[V, T]) Due() int {
	now := p.reconcile()
	if p.credit >= 1 {
		p.credit = 1
	} else {
		p.credit += p.stepsUntil(now)
	}
	p.at = now
	if !p.r.Owned(p.object) {
		return 0
	}
	if p.state.Unused() > 0 && now-p.sent >= int64(resendInputs) {
		p.sent = now
		_ = p.state.Send() // the next Input reports what is wrong
	}
	return min(int(p.credit+1e-6), p.state.Room())
}

// stepsUntil returns the number of steps between the last Due and now.
func (p *Predictor[V, T]) stepsUntil(now int64) float64 {
	rate := p.state.Rate()
	if rtt, ok := p.r.RoundTrip(); ok && float64(p.state.Unused()-1) > (rtt+inputSlack).Seconds()*rate {
		rate *= catchUpPace
	}
	return min(time.Duration(max(0, now-p.at)), longestFrame).Seconds() * rate
}

// Input saves the object with one more input, and applies that. After an error nothing has changed. It wraps [ErrAhead], or is that of
// Save: the input is outside of its limits, or the object has left or is not owned.
func (p *Predictor[V, T]) Input(in T) error {
	now := p.reconcile()
	if err := p.state.Add(in); err != nil {
		return fmt.Errorf("client: input: %w", err)
	}
	if p.eased(now) < 1 {
		p.wrong = [2]V{p.wrong[1], p.state.Step(p.wrong[1], in)}
	}
	p.before, p.credit, p.sent = p.state.Before(), max(0, p.credit-1), now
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
	if f := p.credit + p.stepsUntil(now); f < 1 {
		return p.Between(ends[0], ends[1], f)
	}
	return ends[1]
}

// eased returns how much of the last correction is shown, from 0 to 1.
func (p *Predictor[V, T]) eased(now int64) float64 {
	ease := p.Ease
	if ease == 0 {
		ease = defaultEase
	}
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

// reconcile takes in the server's newest value, and returns the time.
func (p *Predictor[V, T]) reconcile() (now int64) {
	now = p.r.loop.Now()
	if !p.r.Owned(p.object) {
		p.state.Abandon()
	}
	from, corrected := p.state.Reconcile()
	if !corrected {
		return now
	}
	p.wrong, p.corrected = p.blend(now, from), now
	p.before = p.state.Before()
	if p.Corrected != nil {
		p.Corrected(from, p.state.Value())
	}
	return now
}
