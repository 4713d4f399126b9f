package player

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/playback"
	"github.com/otpd/otpd/internal/repository/stage"
)

// position is a struct whose floats can be interpolated. It is immutable.
type position struct {
	members []fields.Member
	texts   map[string]json.RawMessage // of all members, as they were received
	numbers []float64                  // by member; 0 for what is no number
}

func positionOf(t *fields.Type, value []byte) position {
	p := position{members: t.Members()}
	_ = json.Unmarshal(formatValue(t, value), &p.texts) // the value was checked

	p.numbers = make([]float64, len(p.members))
	for i := range p.numbers {
		p.numbers[i], _ = t.NumberAt(value, i)
	}
	return p
}

// has reports whether there is a member of that name and kind.
func (p position) has(name string, kind fields.Kind) bool {
	return slices.ContainsFunc(p.members, func(m fields.Member) bool { return m.Name == name && m.Type.Kind() == kind })
}

func (p position) number(name string) float64 {
	for i, m := range p.members {
		if m.Name == name {
			return p.numbers[i]
		}
	}
	return 0
}

// towards returns the position at f on the way to another one. Members that are no floats stay as they are.
func (p position) towards(to position, f float64) position {
	p.numbers = slices.Clone(p.numbers)
	for i, m := range p.members {
		if isFloat(m.Type) {
			_, _, _, mod := m.Type.Packing()
			p.numbers[i] = stage.Mix(p.numbers[i], to.number(m.Name), f, mod)
		}
	}
	return p
}

// MarshalJSON implements json.Marshaler.
func (p position) MarshalJSON() ([]byte, error) {
	text := append(make([]byte, 0, 128), '{')
	for i, m := range p.members {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(strconv.AppendQuote(text, m.Name), ':')

		if isFloat(m.Type) {
			text = appendFloat(text, p.numbers[i])
		} else {
			text = append(text, p.texts[m.Name]...)
		}
	}
	return append(text, '}'), nil
}

// shape is the stage.Shape of a field with the keyword position.
type shape field

func (s shape) decode(encoded []byte) position {
	return positionOf(s.declared.Type, field(s).narrow(encoded))
}

func (s shape) Sample(encoded []byte) playback.Sample {
	p := s.decode(encoded)
	sample := playback.Sample{Value: p, Teleports: playback.Unmarked}

	var at time.Time
	if p.has("At", fields.KindTime) && at.UnmarshalJSON(p.texts["At"]) == nil {
		sample.At = float64(at.UnixMicro()) / 1000
	}
	if p.has("Teleports", fields.KindUint8) {
		sample.Teleports = int(p.number("Teleports"))
	}
	if s.served.Keywords.Has(fields.Predicted) {
		sample.Steered = true
		sample.Input = uint32(p.number("Input"))
	}
	return sample
}

func (shape) Between(a, b any, f float64) any { return a.(position).towards(b.(position), f) }

func (s shape) Present(o *repository.Object) any { return s.decode(o.Values[s.served.Slot]) }

func (shape) Origin(o *repository.Object) (origin stage.Origin) {
	f := o.Class.FieldByName("Origin")
	if f == nil || f.Slot < 0 {
		return origin
	}

	if err := json.Unmarshal(field{f, f}.format(o.Values[f.Slot]), &origin); err != nil {
		return stage.Origin{} // the game means something else by that name
	}
	return origin
}
