package client

import (
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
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
func (t *Timeline) shapeOf(o *clientcore.Object, f *do.Field) stage.Shape {
	if o.Instance == nil {
		return nil
	}

	object := reflect.TypeOf(o.Instance.Target()).Elem()
	key := shapeKey{object, f}
	if s := t.shapes[key]; s != nil {
		return s
	}
	position, ok := object.FieldByName(f.Name)
	if !ok || position.Type.Kind() != reflect.Struct {
		return nil
	}

	own, err := binding.Bind(reflect.New(object).Interface())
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

// Present returns the position that a Go object has.
func (s *shape) Present(o *clientcore.Object) any {
	return reflect.ValueOf(o.Instance.Target()).Elem().FieldByIndex(s.member.Index).Interface()
}

// Origin returns the field Origin of a Go object, or zero.
func (s *shape) Origin(o *clientcore.Object) stage.Origin {
	field := reflect.ValueOf(o.Instance.Target()).Elem().FieldByName("Origin")
	if !field.IsValid() || !field.CanConvert(reflect.TypeFor[stage.Origin]()) {
		return stage.Origin{}
	}
	return field.Convert(reflect.TypeFor[stage.Origin]()).Interface().(stage.Origin)
}

// Sample decodes a position. The repository reports one that is malformed.
func (s *shape) Sample(encoded []byte) playback.Sample {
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

// Between interpolates the floats of two positions. Angles turn the short way.
func (s *shape) Between(a, b any, f float64) any {
	result := reflect.New(reflect.TypeOf(a)).Elem()
	result.Set(reflect.ValueOf(a))

	for _, m := range s.floats {
		member := result.FieldByIndex(m.index)
		member.SetFloat(stage.Mix(member.Float(), reflect.ValueOf(b).FieldByIndex(m.index).Float(), f, m.mod))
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
