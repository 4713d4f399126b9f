package storedargs

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// isRedacted reports whether a method of a value, or of one of its elements, keeps something out of its JSON. Games
// protect passwords like that, so the typed form hides such a value from operators.
func isRedacted(v reflect.Value) bool {
	switch t := v.Type(); {
	case t == timeType || t == idType:
	case encodesItself(t):
		text, back := ownJSON(v), reflect.New(t)
		whole := succeeds(func() error { return json.Unmarshal(text, back.Interface()) }) && sameAsField(v, back.Elem())
		return !whole && !isPromoted(text, v)
	case hasParts(t) && t.Kind() != reflect.Struct:
		for _, elem := range v.Seq2() {
			if isRedacted(elem) {
				return true
			}
		}
	}
	return false
}

// ownJSON returns what the methods of a value write, or nil if they fail.
func ownJSON(v reflect.Value) (text []byte) {
	succeeds(func() (err error) {
		pointer := reflect.New(v.Type())
		pointer.Elem().Set(v)
		text, err = json.Marshal(pointer.Interface())
		return err
	})
	return text
}

// isPromoted reports whether the JSON of a struct is just that of an embedded member, which means to hide no other.
func isPromoted(text []byte, v reflect.Value) bool {
	if v.Kind() != reflect.Struct {
		return false
	}

	for f, value := range v.Fields() {
		if f.Anonymous && encodesItself(f.Type) && bytes.Equal(text, ownJSON(value)) {
			return true
		}
	}
	return false
}
