package repl

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/predict"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// input sends one input for each step of a duration, as a client does while a key is held. It returns when the last
// step is over.
func (s *session) input(ctx context.Context, args string) error {
	path, rest := cutWord(args)
	at := strings.LastIndexAny(rest, " \t")
	if at < 0 {
		return errUsage
	}
	d, err := parseDuration(rest[at+1:])
	if err != nil {
		return err
	}
	value, err := parseValue(rest[:at])
	if err != nil {
		return err
	}

	o, f, err := s.target(ctx, "input", path)
	if err != nil {
		return err
	}
	p, isPlayer := s.peer.(*player)
	if !isPlayer {
		return errOnlyPlayers
	}
	one, err := wire.ParseFieldJSON(f, map[string]any{"First": json.Number("0"), "Inputs": []any{value}})
	if err != nil {
		return &refusal{wire.CodeMalformed, err.Error()}
	}

	period := time.Duration(float64(time.Second) / f.Rate)
	key := &heldKey{
		input:  one[3:], // after the struct's header, First, and the list's header
		period: period, steps: max(1, int(d/period)), released: make(chan struct{}),
	}
	defer p.run(func() { p.core.Timers.Stop(key.timer) })
	if _, err := s.ask(ctx, func(r request) { p.press(r, o, key) }); err != nil {
		return err
	}

	select {
	case <-key.released:
		return nil
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// inputs is the part of a player that sends inputs. It is owned by the client's loop.
type inputs struct {
	steering  map[*clientcore.Object]*steering
	made      int                        // how many inputs there were in all
	confirmed func(waited time.Duration) // is told of each input that the AI has used; may be nil
}

// steering has the inputs of one object that the AI has not used yet.
type steering struct {
	record  *clientcore.Object
	queue   *predict.Queue
	made    []int64     // when each unused input of the queue was made, by the loop's clock
	answer  func(error) // gets the agent's answer to the next packet; nil: that packet needs none
	confirm func()      // drops the inputs that the AI has used
}

// heldKey is one run of the command input.
type heldKey struct {
	input    []byte // encoded
	period   time.Duration
	steps    int           // that are still to come
	timer    *loop.Timer   // fires in each step, like the frames of a game
	released chan struct{} // closed when the last step is over
}

// press sends the first input of a key, and the others at their rate. The request is answered when the agent has taken
// or refused the first input. Refused inputs are not sent again.
func (p *player) press(r request, o *object, key *heldKey) {
	record, err := p.recordOf(o)
	if err != nil {
		r.finish(err)
		return
	}

	st := p.steeringOf(record)
	st.answer = func(err error) {
		if err != nil {
			p.core.Timers.Stop(key.timer)
			p.abandonInputs(record)
		}
		r.finish(p.explain(err))
	}

	now := p.core.Now()
	pacer := predict.NewPacer(p.core, record.ID, st.queue, now)
	key.timer = p.core.Timers.Add(now+int64(key.period), int64(key.period), func() { p.step(st, pacer, key) })
	key.steps--
	if st.queue.Room() > 0 {
		p.push(st, pacer, key.input, 1)
	} else {
		_ = st.queue.Send() // st.answer gets the error
	}
}

// step sends the inputs of a held key that are due, or releases the key.
func (p *player) step(st *steering, pacer *predict.Pacer, key *heldKey) {
	due := min(pacer.Due(p.core.Now()), key.steps)
	switch {
	case key.steps == 0:
		p.core.Timers.Stop(key.timer)
		close(key.released)
	case st.queue.Room() <= 0 || !st.record.Owned:
		key.steps-- // the step passes without an input, so that the command ends
	default:
		key.steps -= due
		p.push(st, pacer, key.input, due)
	}
}

// push sends an input n times, in one packet. The queue must have room for them.
func (p *player) push(st *steering, pacer *predict.Pacer, input []byte, n int) {
	for range n {
		p.made++
		st.made = append(st.made, p.core.Now())
		if err := st.queue.Push(input, n); err != nil {
			st.made = st.made[:len(st.made)-1]
		}
		pacer.Pushed(p.core.Now())
	}
}

// steeringOf returns the steering of an object whose class has inputs.
func (p *player) steeringOf(record *clientcore.Object) *steering {
	if st := p.steering[record]; st != nil {
		return st
	}

	st := &steering{record: record}
	input, predicted := record.Class.Inputs()
	st.queue = predict.NewQueue(predict.Object{
		Input: input, Predicted: predicted,
		Served: func() []byte {
			if value := record.Values[predicted.Slot]; value != nil {
				return value
			}
			return predicted.Initial()
		},
		Write: func(first uint32, inputs [][]byte) error { return st.send(input, first, inputs) },
	})
	st.confirm = func() { p.confirmInputs(st) }

	record.Allow(input.Number) // the agent decides, as for a set
	p.steering[record] = st
	return st
}

// send sends one packet of inputs.
func (st *steering) send(f *do.Field, first uint32, inputs [][]byte) error {
	value := fields.AppendArrayHeader(make([]byte, 0, 64), 2)
	value = fields.AppendUint(value, uint64(first))
	value = fields.AppendArrayHeader(value, len(inputs))
	for _, input := range inputs {
		value = append(value, input...)
	}
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: value})

	answer := st.answer
	if answer == nil {
		return st.record.SendEncoded(set, st.record.At)
	}
	st.answer = nil
	st.record.SendAnswered(set, st.record.At, answer)
	return nil
}

// confirmInputsSoon is called while the predicted field of an object changes. The inputs are confirmed once the record
// has the new value.
func (p *player) confirmInputsSoon(record *clientcore.Object) {
	if st := p.steering[record]; st != nil {
		p.core.Scheduler.Enqueue(loop.Runnable{Step: st.confirm})
	}
}

// confirmInputs drops the inputs that the AI has used, and reports how long each has waited.
func (p *player) confirmInputs(st *steering) {
	st.queue.Confirm()
	used := len(st.made) - len(st.queue.Unused())
	for _, made := range st.made[:used] {
		if p.confirmed != nil {
			p.confirmed(time.Duration(p.core.Now() - made))
		}
	}
	st.made = slices.Delete(st.made, 0, used)
}

// abandonInputs forgets the unused inputs of an object.
func (p *player) abandonInputs(record *clientcore.Object) {
	if st := p.steering[record]; st != nil {
		st.queue.Abandon()
		st.made = nil
		delete(p.steering, record)
	}
}

// inputPatience is how long an input may stay unconfirmed before the server counts as dead.
const inputPatience = 3 * time.Second

// hasOverdueInput reports whether an input has waited for more than inputPatience.
func (p *player) hasOverdueInput() bool {
	for _, st := range p.steering {
		if len(st.made) > 0 && p.core.Now()-st.made[0] > int64(inputPatience) {
			return true
		}
	}
	return false
}
