package storedargs

import (
	"encoding/json"
	"reflect"
	"sync"
)

// ordinaryTypes has the results of isOrdinary.
var ordinaryTypes sync.Map // reflect.Type to bool

// isOrdinary reports whether all values of a type come back from the plain form, so that none has to be tried. Most
// arguments have such a type, and a trial costs several times as much as the encoding.
func isOrdinary(t reflect.Type) bool {
	is, known := ordinaryTypes.Load(t)
	if !known {
		is = judgeOrdinary(t)
		ordinaryTypes.Store(t, is)
	}
	return is.(bool)
}

// judgeOrdinary accepts ids, integers, bools and strings, in lists and structs about which JSON has no opinion.
func judgeOrdinary(t reflect.Type) bool {
	switch {
	case encodesItself(t) || t == reflect.TypeFor[json.Number]():
		return t == idType
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		return isOrdinary(t.Elem())
	case t.Kind() != reflect.Struct:
		return t.Kind() <= reflect.Uint64 || t.Kind() == reflect.String
	}

	for f := range t.Fields() {
		if f.Anonymous || !f.IsExported() || isExtra(f) || f.Tag.Get("json") != "" || !isOrdinary(f.Type) {
			return false
		}
	}
	members := typedMembers(t)
	return len(earlierNames(members)) == 0 && !differOnlyInCase(members)
}
