package repl

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"time"
)

// inputs is the value of an input field: those that the AI has not used yet.
type inputs struct {
	First  uint32
	Inputs []any
}

// confirm drops the inputs up to a number.
func (in *inputs) confirm(used uint32) {
	if n := int(int32(used-in.First)) + 1; n > 0 {
		in.First, in.Inputs = used+1, in.Inputs[min(n, len(in.Inputs)):]
	}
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
	if s.isAI {
		return errors.New("only a player can do that")
	}
	method := o.id + "." + f.Name
	in := s.inputs[method]
	if in == nil {
		in = &inputs{First: s.used(o) + 1}
		s.inputs[method] = in
	}
	period, next := time.Duration(float64(time.Second)/f.Input), time.Now()
	for i := range max(1, int(d/period)) {
		if in.confirm(s.used(o)); len(in.Inputs) < int(math.Ceil(f.Input)) {
			in.Inputs = append(in.Inputs, value)
		}
		if i == 0 { // a mistake in the value is answered
			if _, err = s.ask(ctx, method, in); err != nil {
				delete(s.inputs, method)
			}
		} else {
			text, _ := json.Marshal(in) // it was decoded
			err = s.send(ctx, message{Method: method, Message: text})
		}
		if err != nil {
			return err
		}
		next = next.Add(period)
		if err := s.sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// used returns the number of the last input that the AI has used.
func (s *session) used(o *object) uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	var truth struct{ Input uint32 }
	if i := slices.IndexFunc(o.class.Fields, func(p *field) bool { return p.Predicted }); i >= 0 {
		_ = json.Unmarshal(o.values[o.class.Fields[i].Name], &truth) // without a value none was used
	}
	return truth.Input
}
