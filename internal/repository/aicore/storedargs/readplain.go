package storedargs

import (
	"encoding"
	"encoding/json"
	"reflect"
)

// The plain form is read part by part, because encoding/json drops values for which it finds no place, and cannot read
// all that it writes.

// readPlain reads the plain form of the value at a position into v.
func readPlain(p *position, text json.RawMessage, v reflect.Value) error {
	t := v.Type()
	if !v.CanSet() || (hasParts(t) && !encodesItself(t)) {
		if readPromoted(text, v) {
			return nil
		}
		return plainForm.readByKind(p, text, v)
	}

	err := messageRules.decodeAt(p, text, v.Addr().Interface())
	if err == nil || !encodesItself(t) {
		return err
	}

	v.SetZero()
	if readPromoted(text, v) || (mayBeWrittenByKind(t) && plainForm.readByKind(p, text, v) == nil) {
		return nil
	}
	return err
}

// hasParts reports whether a type is of a kind in which a field has other values.
func hasParts(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct, reflect.Slice, reflect.Array:
		return true
	case reflect.Map:
		return t.Key().Kind() == reflect.String
	}
	return false
}

// mayBeWrittenByKind reports whether the sender may have used no method for a type that has some. Either they need a
// pointer, or they are those of an embedded member, which may be new.
func mayBeWrittenByKind(t reflect.Type) bool {
	if !hasParts(t) && !isScalar(t) {
		return false
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.Anonymous && encodesItself(f.Type) {
				return true
			}
		}
	}
	return !t.Implements(reflect.TypeFor[json.Marshaler]()) && !t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// readPromoted reads a string that the method of an embedded member, such as an id, has written for its whole struct.
// It reports whether exactly one member accepts the string, among those that are embedded or renamed.
func readPromoted(text json.RawMessage, v reflect.Value) bool {
	if v.Kind() != reflect.Struct || text[0] != '"' {
		return false
	}

	var takers []reflect.Value
	for f, value := range v.Fields() {
		mayBeAuthor := (f.Anonymous || newMember(f, "", "").was != "") && value.CanSet() && encodesItself(f.Type)
		if mayBeAuthor && json.Unmarshal(text, reflect.New(f.Type).Interface()) == nil {
			takers = append(takers, value)
		}
	}
	return len(takers) == 1 && readAs(takers[0].Type(), text, takers[0]) == nil
}

// readQuoted reads a member whose json tag has the option string.
func readQuoted(text json.RawMessage, v reflect.Value) error {
	holder := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "V", Type: v.Type(), Tag: `json:",string"`}}))
	if err := json.Unmarshal([]byte(`{"V":`+string(text)+`}`), holder.Interface()); err != nil {
		return err
	}
	v.Set(holder.Elem().Field(0))
	return nil
}

// plainKeys returns the keys of a map that its key type's method makes of their names. It returns nil if the names
// stand as they are: the type has no method, or that would refuse an entry or merge two.
func plainKeys(o object, t reflect.Type) map[string]reflect.Value {
	if !reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return nil
	}

	keys, seen := make(map[string]reflect.Value), make(map[string]bool)
	for name := range o {
		key := reflect.New(t).Elem()
		quoted, _ := json.Marshal(name) // a string always has JSON
		if err := readAs(t, quoted, key); err != nil || seen[key.String()] {
			return nil
		}
		seen[key.String()] = true
		keys[name] = key
	}
	return keys
}
