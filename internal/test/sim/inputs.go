package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/clientcore/predict"
	"github.com/otpd/otpd/wire"
)

// Players steer their avatars by inputs, while these change their owners, AIs and States. Each input counts once, in order, and together
// with all that it causes.

// Stick is an input.
type Stick struct {
	Act  uint8
	Salt uint32
}

// What the handler of an input does besides its step.
const (
	stickOnly  = iota
	stickFires // sets Shots, which is no latest field
	stickFails
	stickActs
)

// Body is what inputs change.
type Body struct {
	Path  uint32 // depends on all inputs and their order
	Fired uint32
	Input uint32
}

// stride is the step of AIs and clients. Clients do not know that an input fails.
func stride(b Body, in Stick) Body {
	b.Path = b.Path*31 + in.Salt
	if in.Act == stickFires {
		b.Fired++
	}
	return b
}

func (x *avatarAI) OnStick(in Stick) error {
	x.Body = stride(x.Body, in)
	switch in.Act {
	case stickFires:
		x.Shots++
	case stickFails:
		return errNo
	}
	return nil
}

// tickedAvatarAI takes its inputs in a TickEach. Some AIs have this behaviour for the avatars that others have made.
type tickedAvatarAI struct {
	avatarAI
	OnStick struct{} // hides the handler
}

func takeInputs(_ context.Context, x *tickedAvatarAI, _ time.Duration) error {
	for in := range x.Stick.Take() {
		if x.p.w.count.InputsInTicks++; in.Act != stickFails {
			_ = x.avatarAI.OnStick(in) // only that one fails
		}
	}
	return nil
}

// steer gives some inputs to an own avatar.
func (c *player) steer() {
	x, ok := c.seen(ownAvatar).(*avatarCL)
	if !ok {
		return
	}
	if x.predictor == nil {
		var err error
		if x.predictor, err = predict.New(&x.Stick, stride); err != nil {
			c.w.problem("%s: predict: %v", c.name, err)
			return
		}
	}
	for range 1 + c.w.rand.IntN(5) {
		if _, corrected := x.predictor.Reconcile(); corrected {
			c.w.count.Corrections++
		}
		c.attempt("input", x.predictor.Add(Stick{Act: uint8(c.w.rand.IntN(2*stickActs-1) % stickActs), Salt: c.w.rand.Uint32()}))
	}
	c.w.handOverSoon(x.ID())
}

// handOverSoon sometimes gives an object another AI while its inputs are under way.
func (w *world) handOverSoon(id do.ID) {
	if !w.chance(25) {
		return
	}
	w.after(w.within(100*ms), func() {
		if a := pick(w, w.ais); w.playing && a != nil && a.ai.Ready() {
			a.run(func() {
				a.try("take over", func(ctx context.Context) error { return a.ai.SetAI(ctx, id, a.ai.Channel()) })
			})
		}
	})
}

// strides has the inputs that the State of each object has published, by life.
type strides map[strideKey][]published

type published struct {
	version do.Version
	input   uint32
	value   string
	again   bool // by a standby, at its promotion, or at the end of a loan
}

type strideKey struct {
	id  do.ID
	inc do.Incarnation
}

// observeInputs checks an update that a State sends.
func (w *world) observeInputs(from do.Channel, u *wire.Update) {
	class := w.tellings.class[u.DO]
	if class == nil {
		return
	}
	_, f := class.Inputs()
	if f == nil {
		return
	}
	value, ok := u.Fields.Get(f.Number)
	if !ok {
		return
	}
	key := strideKey{u.DO, u.Version.Inc}
	again := (w.promoting || w.opts.Bypass) && from.Kind == do.KindObject && u.Latest
	now := published{u.Version, parseBody(value).Input, string(value), again}
	if slices.Contains(w.strides[key], now) {
		return // for another receiver
	}
	for _, other := range w.strides[key] {
		if now.input == other.input && now.again && now.value == other.value {
			continue
		}
		// A tick has moved it, without an input.
		if now.input == other.input && w.tellings.drifted[parseBody(value).Path] {
			continue
		}
		if now.version.Compare(other.version) != cmp.Compare(now.input, other.input) {
			w.problem("%s has used input %d at %s, and input %d at %s", w.nameOf(u.DO), other.input, other.version, now.input, now.version)
		}
	}
	w.strides[key] = append(w.strides[key], now)
	w.count.Inputs++
}

func parseBody(value []byte) (b Body) {
	_, value, _ = fields.ReadArrayHeader(value)
	for _, to := range []*uint32{&b.Path, &b.Fired, &b.Input} {
		var n uint64
		n, value, _ = fields.ReadUint(value)
		*to = uint32(n)
	}
	return b
}

// judgeInputs checks that each shot has counted with its step, and that no input waits at an AI that is alive.
func (t truth) judgeInputs() {
	for _, id := range t.ids {
		o := t.objects[id]
		input, predicted := o.Class.Inputs()
		if input == nil {
			continue
		}
		body := parseBody(valueOf(o.Fields, predicted))
		if shots, _, _ := fields.ReadUint(valueOf(o.Fields, o.Class.FieldByName("Shots"))); uint32(shots) != body.Fired {
			t.w.problem("%s has fired %d times, and has %d shots", t.w.nameOf(id), body.Fired, shots)
		}
		window := valueOf(o.Fields, input)
		if window == nil || bytes.Equal(window, input.Initial()) {
			continue
		}
		_, window, _ = fields.ReadArrayHeader(window)
		first, window, _ := fields.ReadUint(window)
		n, _, _ := fields.ReadArrayHeader(window)
		for _, a := range t.w.ais {
			if last := uint32(first) + uint32(n) - 1; a != nil && a.ai.Ready() && a.ai.Channel() == o.AI && last > body.Input {
				t.w.problem("%s has used the inputs of %s up to %d, of %d", a.name, t.w.nameOf(id), body.Input, last)
			}
		}
	}
}

// Half of the AIs have a game loop, which works on the same objects as their handlers. It pays between coffers inside
// Atomic. Outside of Atomic, a visit of TickEach pays as well, and any other tick tries to make gold. The rows of the
// coffers are added up after each write, and all views must agree in the end.

// startTicks may start the AI's game loop.
func (a *process) startTicks() {
	if a.w.opts.Crowds {
		a.startBustle()
	}
	if a.w.opts.Bypass {
		a.startDrift()
	}
	if a.ai.Config.Registry == a.w.tickedGame { // it goes on after the play, until all inputs are used
		aicore.TickEach(a.ai, 50*time.Millisecond, takeInputs)
	}
	if a.w.chance(50) {
		return
	}
	period, spread := time.Duration(20*ms+a.w.within(100*ms)), a.w.chance(50)
	var loops []*aicore.Timer
	loops = append(loops, a.ai.StartTicks(period, func(ctx context.Context, _ time.Duration) error {
		if !a.w.playing {
			for _, loop := range loops {
				a.ai.StopTimer(loop)
			}
			return nil
		}
		if a.w.count.Ticks++; !spread {
			_ = a.tickCoffers(ctx, false) // only a visit gets an error
			a.tickLooks()
		}
		return a.tickAvatar()
	}))
	if spread {
		loops = append(loops, aicore.TickEach(a.ai, period, a.visitAvatar),
			aicore.TickEach(a.ai, period, func(ctx context.Context, _ *cofferAI, _ time.Duration) error {
				if a.w.playing && a.w.chance(30) {
					return a.tickCoffers(ctx, true)
				}
				return nil
			}))
	}
}

// visitAvatar is a tick that is spread. Now and then the avatar crosses into another part.
func (a *process) visitAvatar(_ context.Context, x *Avatar, _ time.Duration) error {
	if a.ai.Phase.Parts > 0 {
		a.w.count.SpreadVisits++
	}
	if a.w.playing && a.w.chance(40) {
		x.Look++
	}
	if a.w.playing && a.w.chance(2) {
		a.moveSomething()
	}
	return nil
}

// tickCoffers moves gold in a tick, or in a visit. A visit has to return the error.
func (a *process) tickCoffers(ctx context.Context, isVisit bool) error {
	w := a.w
	if a.coffers == nil || len(a.coffers.stored) == 0 {
		return nil
	}
	var here []*cofferAI
	for _, id := range a.coffers.ids {
		if c, ok := a.ai.Find(id).(*cofferAI); ok {
			here = append(here, c)
		}
	}
	if len(here) == 0 {
		return nil
	}
	if w.chance(10) {
		if err := a.coffers.tickLetters(ctx, a, pick(w, here), isVisit); err != nil {
			return err
		}
	}
	for range w.rand.IntN(4) {
		from, to, amount := pick(w, here), pick(w, here), 1+w.rand.Int64N(9)
		from.Dust++
		if w.chance(15) {
			to.Gold += amount
			if isVisit {
				from.Gold -= amount
			} else {
				w.count.TicksForged++
			}
			continue
		}
		fails := w.chance(20)
		err := aicore.Atomic(ctx, func(context.Context) error {
			if to.Gold += amount; fails {
				return errors.Join(to.Save(), errNo)
			}
			from.Gold -= amount
			to.Dust++
			return nil
		})
		if a.attempt("pay in a tick", err); err == nil {
			w.count.TicksPaid++
		}
	}
	return nil
}

// tickLooks now and then changes a latest field of most avatars that are here, as a game loop moves all that it runs.
func (a *process) tickLooks() {
	if !a.w.chance(40) || (a.w.opts.Bypass && a.w.chance(80)) {
		return
	}
	for _, x := range aicore.FindAll[Avatar](a.ai) {
		if a.w.chance(80) {
			x.Look++
		}
	}
}

// setsOf returns the messages that a SetEach stands for, so that the oracles need not know it.
func setsOf(m wire.Message) (sets []wire.Message) {
	if b, ok := m.Body.(*wire.SetEach); ok {
		for i := range b.Sets {
			sets = append(sets, b.Sets[i].Alone(m.From))
		}
	}
	return sets
}

// latestOf returns the latest values in a frame.
func (w *world) latestOf(f wire.Frame) (values []wire.ClientLatest) {
	switch f := f.(type) {
	case *wire.ClientLatest:
		values = append(values, *f)
	case *wire.ClientLatestBatch:
		w.count.LatestBatches++
		for r := f.Reader(); r.Next(); {
			values = append(values, r.Latest)
		}
	}
	return values
}

// tickAvatar does to an avatar or a place what a handler might.
func (a *process) tickAvatar() error {
	switch n := a.w.rand.IntN(100); {
	case n < 30:
		if x := a.oneOfMine(); x != nil {
			a.change(x)
		}
	case n < 38:
		a.moveSomething()
	case n < 39:
		a.removeSomething()
	case n < 41:
		a.makeSomething()
	case n < 43:
		return a.takeZone()
	case n < 45:
		return errNo
	}
	return nil
}

// takeZone takes a zone instead of the one before. Other AIs may have taken it, too. It is at sea, where nothing comes that must keep its AI.
func (a *process) takeZone() (err error) {
	at := a.w.atSea()
	a.w.count.ZonesTaken++
	if a.taken != nil && !a.taken.Closed() {
		return a.taken.Alter(at.Parent, at.Zone)
	}
	a.taken, err = a.ai.TakeZones(at.Parent, at.Zone)
	return err
}
