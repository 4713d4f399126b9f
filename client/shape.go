package client

import (
	"math"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/playback"
)

// shape says where a Go type has its position, and where that has the members that a Timeline reads.
type shape struct {
	field    *do.Field // as the server declares it
	declared *do.Field // as the Go type does, which may have fewer members
	member   reflect.StructField
	codec    *fields.Codec

	at, teleports, input []int // nil: there is none
	floats               []floatMember
}

type floatMember struct {
	index []int
	mod   float64 // at which an angle wraps, or 0
}

type shapeKey struct {
	object reflect.Type
	field  *do.Field
}

// shapeOf returns nil if the Go type lacks the field.
func (t *Timeline) shapeOf(object reflect.Type, f *do.Field) *shape {
	key := shapeKey{object, f}
	if s := t.shapes[key]; s != nil {
		return s
	}
	position, ok := object.FieldByName(f.Name)
	if !ok || position.Type.Kind() != reflect.Struct {
		return nil
	}

	own, err := do.Bind(reflect.New(object).Interface())
	if err != nil {
		return nil
	}
	declared := own.Object().Class().FieldByName(f.Name)
	if declared == nil {
		return nil
	}
	codec, err := fields.CodecOf(position.Type, declared.Type.Bare())
	if err != nil {
		return nil
	}

	s := &shape{field: f, declared: declared, member: position, codec: codec}
	for _, m := range f.Type.Members() {
		switch member, ok := position.Type.FieldByName(m.Name); {
		case !ok: // the server's type is longer
		case m.Name == "At" && member.Type == reflect.TypeFor[time.Time]():
			s.at = member.Index
		case m.Name == "Teleports" && member.Type.Kind() == reflect.Uint8:
			s.teleports = member.Index
		case m.Name == "Input" && f.Keywords.Has(fields.Predicted):
			s.input = member.Index
		case reflect.Zero(member.Type).CanFloat():
			_, _, _, mod := m.Type.Packing()
			s.floats = append(s.floats, floatMember{member.Index, mod})
		}
	}
	t.shapes[key] = s
	return s
}

// present returns the position that a Go object has.
func (s *shape) present(target any) any {
	return reflect.ValueOf(target).Elem().FieldByIndex(s.member.Index).Interface()
}

// sample decodes a position. The repository reports one that is malformed.
func (s *shape) sample(encoded []byte) playback.Sample {
	position := reflect.New(s.member.Type).Elem()
	if encoded, err := s.declared.Reshape(s.field, encoded, nil); err == nil {
		_, _ = s.codec.Decode(position.Addr().UnsafePointer(), encoded)
	}
	result := playback.Sample{Value: position.Interface(), Teleports: playback.Unmarked}

	if s.at != nil {
		at, _ := reflect.TypeAssert[time.Time](position.FieldByIndex(s.at))
		result.At = float64(at.UnixMicro()) / 1000
	}
	if s.teleports != nil {
		result.Teleports = int(position.FieldByIndex(s.teleports).Uint())
	}
	if s.input != nil {
		result.Steered = true
		result.Input = uint32(position.FieldByIndex(s.input).Uint())
	}
	return result
}

// between interpolates the floats of two positions. Angles turn the short way.
func (s *shape) between(a, b any, f float64) any {
	result := reflect.New(reflect.TypeOf(a)).Elem()
	result.Set(reflect.ValueOf(a))

	for _, m := range s.floats {
		member := result.FieldByIndex(m.index)
		way := reflect.ValueOf(b).FieldByIndex(m.index).Float() - member.Float()
		if m.mod == 0 {
			member.SetFloat(member.Float() + way*f)
		} else {
			member.SetFloat(math.Mod(member.Float()+math.Remainder(way, m.mod)*f+m.mod, m.mod))
		}
	}
	return result.Interface()
}

// teleported reports whether two structs differ in a member Teleports.
func teleported(a, b any) bool {
	count := reflect.ValueOf(a).FieldByName("Teleports")
	return count.Kind() == reflect.Uint8 && !count.Equal(reflect.ValueOf(b).FieldByName("Teleports"))
}

// setSeen sets the member Seen of an input, if it has one that the game has left zero.
func setSeen[T any](input *T, now time.Time) {
	v := reflect.ValueOf(input).Elem()
	if v.Kind() != reflect.Struct {
		return
	}

	if seen := v.FieldByName("Seen"); seen.IsValid() && seen.Type() == reflect.TypeFor[time.Time]() && seen.IsZero() {
		seen.Set(reflect.ValueOf(now))
	}
}
