package repl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// These are the times of client.Predictor and its repository.
const (
	repeatAfter = 200 * time.Millisecond // without an answer to the newest inputs, they are sent again on the stream
	inputSlack  = 200 * time.Millisecond // inputs that wait for longer than this and a round trip slow the next ones down by a tenth
)

// inputs are those for one object that the AI has not used yet. The session's mu guards them.
type inputs struct {
	first    uint32      // the number of the oldest
	unused   [][]byte    // encoded
	made     []time.Time // of each
	serial   uint16      // of the newest frame
	answered uint16      // the serial of the last answer
}

// confirm drops the inputs up to a number, and tells how long each has waited.
func (in *inputs) confirm(used uint32, waited func(time.Duration)) {
	if n := int(int32(used-in.first)) + 1; n > 0 {
		n = min(n, len(in.unused))
		for _, made := range in.made[:n] {
			waited(time.Since(made))
		}
		in.first, in.unused, in.made = used+1, in.unused[n:], in.made[n:]
	}
}

// value encodes the inputs as the value of their field.
func (in *inputs) value() []byte {
	head := fields.AppendArrayHeader(fields.AppendUint(fields.AppendArrayHeader(nil, 2), uint64(in.first)), len(in.unused))
	return append(head, bytes.Join(in.unused, nil)...)
}

// used returns the number of the last input that the AI has used.
func (o *object) used() uint32 {
	_, f := o.class.Inputs()
	_, rest, _ := fields.ReadArrayHeader(o.values[f.Number]) // without a value none was used
	for range slices.IndexFunc(f.Type.Members(), func(m fields.Member) bool { return m.Name == "Input" }) {
		n, _ := fields.Skip(rest)
		rest = rest[n:]
	}
	used, _, _ := fields.ReadUint(rest)
	return uint32(used)
}

// input sends one input for each step of a duration, as a client does while a key is held. It returns when the last one was sent.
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
	p, ok := s.carrier.(*player)
	if !ok {
		return errors.New("only a player can do that")
	}
	one, err := wire.ParseFieldJSON(f, map[string]any{"First": json.Number("0"), "Inputs": []any{value}})
	if err != nil {
		return &refusal{wire.CodeMalformed, err.Error()}
	}
	one = one[3:] // after the struct's header, First, and the list's header
	period, next := time.Duration(float64(time.Second)/f.Rate), time.Now()
	for i := range max(1, int(d/period)) {
		s.mu.Lock()
		in := s.inputs[o.id]
		if in == nil {
			in = &inputs{first: o.used() + 1}
			s.inputs[o.id] = in
		}
		if len(in.unused) < int(math.Ceil(f.Rate)) {
			in.unused, in.made = append(in.unused, one), append(in.made, time.Now())
			s.made++
		}
		if in.serial++; time.Duration(len(in.unused)-1)*period > p.roundTrip+inputSlack {
			next = next.Add(period / 9)
		}
		s.mu.Unlock()
		if i > 0 {
			s.sendInputs(p, o.id, in.serial, s.datagrams) // only this goroutine changes the serial
		} else if err := s.setInputs(ctx, o, f, in); err != nil {
			return err
		}
		next = next.Add(period)
		if err := s.sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// setInputs sends all unused inputs as a set, whose answer tells the script of a refusal. Refused inputs are not sent again.
func (s *session) setInputs(ctx context.Context, o *object, f *do.Field, in *inputs) error {
	s.mu.Lock()
	value := json.RawMessage(wire.AppendFieldJSON(nil, f, in.value()))
	s.mu.Unlock()
	_, err := s.ask(ctx, o.id+"."+f.Name, value)
	if err != nil {
		s.change(func() { delete(s.inputs, o.id) })
	}
	return err
}

// sendInputs sends all unused inputs of an object, unless it has left, or the frame with that serial has an answer or a successor.
func (s *session) sendInputs(p *player, id string, serial uint16, datagram bool) {
	s.mu.Lock()
	o, in := s.objects[id], s.inputs[id]
	if o == nil || in == nil || serial != in.serial || serial == in.answered {
		s.mu.Unlock()
		return
	}
	f, _ := o.class.Inputs()
	frame := wire.AppendFrame(nil, &wire.ClientSetLatest{Ref: wire.AliasRef(o.alias), Serial: in.serial, Field: f.Number, Value: in.value()})
	s.mu.Unlock()
	if datagram && p.conn.SendDatagram(frame) == nil {
		time.AfterFunc(repeatAfter, func() { s.sendInputs(p, id, serial, false) })
		p.out.Add(int64(len(frame)))
	} else {
		_ = p.send(frame) // the receiver learns why
	}
}
