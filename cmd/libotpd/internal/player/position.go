package player

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
)

// position is a struct whose floats can be interpolated. It is immutable.
type position struct {
	members []fields.Member
	numbers []float64 // by member; 0 for what is no number
	texts   [][]byte  // the JSON of the members that are no floats, in their order
	at      float64   // the member At in milliseconds, or 0
}

// positionOf decodes a value that was checked.
func positionOf(t *fields.Type, value []byte) position {
	p := position{members: t.Members(), numbers: make([]float64, len(t.Members()))}
	for i := range p.numbers {
		p.numbers[i], _ = t.NumberAt(value, i)
	}

	_, rest, err := fields.ReadArrayHeader(value)
	if err != nil {
		return p // a struct of packed floats alone is no array
	}
	for _, m := range p.members {
		size, _ := fields.Skip(rest)
		if !isFloat(m.Type) {
			p.texts = append(p.texts, formatValue(m.Type, rest[:size]))
		}
		if m.Name == "At" && m.Type.Kind() == fields.KindTime {
			nanoseconds, _, _ := fields.ReadInt(rest)
			p.at = float64(time.Unix(0, nanoseconds).UnixMicro()) / 1000
		}
		rest = rest[size:]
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

func (p position) appendJSON(dst []byte) []byte {
	texts := p.texts
	dst = append(dst, '{')
	for i, m := range p.members {
		dst = appendKey(dst, m.Name)
		if isFloat(m.Type) {
			dst = appendFloat(dst, p.numbers[i])
		} else {
			dst = append(dst, texts[0]...)
			texts = texts[1:]
		}
	}
	return append(dst, '}')
}

// shape is the stage.Shape of a field with the keyword position.
type shape field

func (s shape) decode(encoded []byte) position {
	return positionOf(s.declared.Type, field(s).narrow(encoded))
}

func (s shape) Sample(encoded []byte) playback.Sample {
	p := s.decode(encoded)
	sample := playback.Sample{Value: p, At: p.at, Teleports: playback.Unmarked}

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

func (s shape) Present(o *clientcore.Object) any { return s.decode(o.Values[s.served.Slot]) }

func (shape) Origin(o *clientcore.Object) (origin stage.Origin) {
	f := o.Class.FieldByName("Origin")
	if f == nil || f.Slot < 0 {
		return origin
	}

	if err := json.Unmarshal(field{f, f}.format(o.Values[f.Slot]), &origin); err != nil {
		return stage.Origin{} // the game means something else by that name
	}
	return origin
}
