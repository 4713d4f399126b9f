package storedargs

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/internal/stored/argtext"
)

// form is a way to write the argument of a message as JSON. Its methods read that. They leave members alone for which
// the JSON has no value, so that the typed form can be read over the plain one.
type form uint8

const (
	plainForm form = iota
	typedForm
)

// messageRules pairs the stored values of a message with members.
var messageRules = Reader{Of: "message", Strict: true}

// decode reads a whole argument into v.
func (f form) decode(text []byte, v reflect.Value) error {
	var valid json.RawMessage
	if err := json.Unmarshal(text, &valid); err != nil {
		return err
	}
	return f.read(new(position), valid, v)
}

// read reads the value at a position into v.
func (f form) read(p *position, text json.RawMessage, v reflect.Value) error {
	if f == plainForm {
		return readPlain(p, text, v)
	}
	return f.readByKind(p, text, v)
}

// readByKind is read without regard for the methods of v.
func (f form) readByKind(p *position, text json.RawMessage, v reflect.Value) error {
	switch t := v.Type(); {
	case string(text) == "null" && v.CanSet():
		v.SetZero()
		return nil
	case t == timeType:
		return readAs(timeType, text, v)
	case isID(t) && text[0] == '"':
		return readAs(idType, text, v)
	case isBytes(t) && text[0] == '"':
		var b []byte
		err := json.Unmarshal(text, &b)
		v.SetBytes(b)
		return err
	case t.Kind() == reflect.Struct:
		return f.readStruct(p, text, v)
	case t.Kind() == reflect.Map:
		return f.readMap(p, text, v)
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		return f.readList(p, text, v)
	}
	return readScalar(text, v)
}

// readAs reads a value of type t, and converts it to the type of v.
func readAs(t reflect.Type, text json.RawMessage, v reflect.Value) error {
	value := reflect.New(t)
	if err := json.Unmarshal(text, value.Interface()); err != nil {
		return err
	}
	v.Set(value.Elem().Convert(v.Type()))
	return nil
}

func readScalar(text json.RawMessage, v reflect.Value) error {
	var err error
	switch t := v.Type(); {
	case t.Kind() == reflect.Bool:
		return readAs(reflect.TypeFor[bool](), text, v)
	case v.CanInt():
		var n int64
		n, err = strconv.ParseInt(string(text), 10, t.Bits())
		v.SetInt(n)
	case v.CanUint():
		var n uint64
		n, err = strconv.ParseUint(string(text), 10, t.Bits())
		v.SetUint(n)
	case v.CanFloat():
		var n float64
		n, err = strconv.ParseFloat(strings.Trim(string(text), `"`), t.Bits())
		v.SetFloat(n)
	case t.Kind() == reflect.String:
		return readAs(reflect.TypeFor[string](), text, v)
	default:
		err = errors.ErrUnsupported
	}

	if err != nil { // it quotes the value, which operators may not be meant to see
		return fmt.Errorf("the value does not fit %s", v.Type())
	}
	return nil
}

func (f form) readStruct(p *position, text json.RawMessage, v reflect.Value) error {
	var o object
	if err := json.Unmarshal(text, &o); err != nil {
		return fmt.Errorf("the value for %s is not an object", v.Type())
	}
	members, err := f.matchMembers(p, o, v.Type())
	if err != nil {
		return err
	}

	for _, m := range members {
		if value, ok := o[m.key]; ok {
			if err := f.readMember(p.member(m.key), value, v, m); err != nil {
				return fmt.Errorf("in %s: %w", m.key, err)
			}
		}
	}
	return nil
}

// matchMembers returns the members of a struct, and gives the values of its object their keys.
func (f form) matchMembers(p *position, o object, t reflect.Type) (members []member, err error) {
	rules := messageRules
	if f == plainForm {
		members = plainMembers(t)
		rules.exactCase = differOnlyInCase(members)
	} else {
		members = typedMembers(t)
		rules.exactCase = true
		for key, value := range o {
			if name, ok := strings.CutPrefix(key, argtext.HiddenPrefix); ok {
				delete(o, key)
				o[name] = value
			}
		}
	}

	return members, p.applyNames(rules, o, members)
}

// readMember reads a member of the struct v.
func (f form) readMember(p *position, text json.RawMessage, v reflect.Value, m member) error {
	switch {
	case m.ambiguous && isZero(text):
		return nil
	case m.ambiguous:
		return errors.New("several members have that name in JSON: give the newer ones another by a json tag")
	}

	for _, i := range m.index {
		if v.Kind() == reflect.Pointer && v.IsNil() {
			if !v.CanSet() {
				return fmt.Errorf("the embedded %s is not exported", v.Type())
			}
			v.Set(reflect.New(v.Type().Elem()))
		}
		v = reflect.Indirect(v).Field(i)
	}

	if m.quoted {
		return readQuoted(text, v)
	}
	return f.read(p, text, v)
}

func (f form) readMap(p *position, text json.RawMessage, v reflect.Value) error {
	var o object
	if err := json.Unmarshal(text, &o); err != nil {
		return fmt.Errorf("the value for %s is not an object", v.Type())
	}
	if f == plainForm && !encodesItself(v.Type()) {
		delete(o, wasKey) // the sender had a struct, since Encode removes that key from a map
	}

	var keys map[string]reflect.Value
	if f == plainForm {
		keys = plainKeys(o, v.Type().Key())
	}

	entries := reflect.MakeMapWithSize(v.Type(), len(o))
	for _, name := range slices.Sorted(maps.Keys(o)) {
		key, ok := keys[name]
		if !ok {
			key = reflect.ValueOf(name).Convert(v.Type().Key())
		}

		elem := reflect.New(v.Type().Elem()).Elem()
		if old := v.MapIndex(key); old.IsValid() {
			elem.Set(old)
		}
		if err := f.read(p, o[name], elem); err != nil {
			return err
		}
		entries.SetMapIndex(key, elem)
	}
	v.Set(entries)
	return nil
}

func (f form) readList(p *position, text json.RawMessage, v reflect.Value) error {
	var list []json.RawMessage
	if err := json.Unmarshal(text, &list); err != nil {
		return fmt.Errorf("the value for %s is not a list", v.Type())
	}
	if v.Kind() == reflect.Slice {
		elems := reflect.MakeSlice(v.Type(), len(list), len(list))
		reflect.Copy(elems, v)
		v.Set(elems)
	}

	for i, elem := range list {
		if i < v.Len() {
			if err := f.read(p, elem, v.Index(i)); err != nil {
				return err
			}
			continue
		}

		surplus := reflect.New(v.Type().Elem()).Elem()
		if err := f.read(p, elem, surplus); err != nil || !surplus.IsZero() {
			return fmt.Errorf("the message has %d elements for %s", len(list), v.Type())
		}
	}
	return nil
}
