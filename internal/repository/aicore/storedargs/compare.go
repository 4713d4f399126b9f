package storedargs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"
)

// ErrLoss is wrapped by errors about an argument that would arrive without some of its values.
var ErrLoss = errors.New("the argument would lose values")

// CheckWhole returns an error if a value in the arguments of a job does not come back from stored, the result of
// Encode. The error names the member, as in "Order.Items[].count", and has no values and no keys of maps.
func CheckWhole(args any, stored string) error {
	path, lost := lostIn(reflect.ValueOf(args), stored)
	if !lost {
		return nil
	}
	return fmt.Errorf("%w: encoding/json does not keep %T%s: use exported members with names of their own, without "+
		"json:\"-\", and embed no id or time", ErrLoss, args, path)
}

// lostIn returns the path to the first value that does not come back from the JSON of v. Nothing is known to be lost if
// the type cannot read its own JSON: the handler then takes another type, or the job fails.
func lostIn(v reflect.Value, stored string) (path string, lost bool) {
	if !v.IsValid() {
		return "", false
	}

	arrived := reflect.New(v.Type())
	if !succeeds(func() error { return Reader{Of: "job"}.Decode(stored, arrived.Interface()) }) {
		return "", false
	}
	return comparison{onlyLosses: true}.differ(v, arrived.Elem())
}

// lostInInterface is differ for two interfaces. JSON keeps no types, so b has maps and floats where a has structs and
// integers.
func lostInInterface(a, b reflect.Value) (path string, lost bool) {
	sent, err := json.Marshal(a.Interface())
	if err != nil {
		return "", true
	}
	if path, lost := lostIn(a.Elem(), string(sent)); lost {
		return path, true
	}

	arrived, err := json.Marshal(b.Interface())
	return "", err != nil || !reflect.DeepEqual(parseExactly(sent), parseExactly(arrived))
}

// parseExactly returns the value of valid JSON, with all digits of its numbers.
func parseExactly(text []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&value)
	return value
}

// succeeds runs a trial that calls the JSON methods of a game. A panic only fails the trial: the method of an embedded
// pointer panics while that is nil, for example, and the game has not asked for the call.
func succeeds(trial func() error) (ok bool) {
	defer func() { _ = recover() }()
	return trial() == nil
}

// sameAsField reports whether two values of a type agree in the members that a field has.
func sameAsField(a, b reflect.Value) bool {
	_, differ := comparison{}.differ(a, b)
	return !differ
}

// comparison compares a value that was sent with the one that has arrived. As in a field, nil equals empty, and a time
// is only an instant.
type comparison struct {
	// onlyLosses is for jobs. Members with do:"-" count, and it is no difference if a zero arrives as something else.
	onlyLosses bool
}

// differ returns the path to the first difference between two values.
func (c comparison) differ(a, b reflect.Value) (path string, found bool) {
	if c.onlyLosses && (!a.IsValid() || a.IsZero()) {
		return "", false
	}
	if !a.IsValid() || !b.IsValid() {
		return "", a.IsValid() != b.IsValid()
	}
	if a.Type() != b.Type() {
		return "", true
	}

	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if c.onlyLosses && a.Kind() == reflect.Interface && a.CanInterface() {
			return lostInInterface(a, b)
		}
		return c.differ(a.Elem(), b.Elem())
	case reflect.Struct:
		return c.structsDiffer(a, b)
	case reflect.Slice, reflect.Array, reflect.Map:
		if c.onlyLosses && isBytes(a.Type()) && encodesItself(a.Type()) { // net.IP has two forms of one value
			return "", a.Len() > 0 && b.Len() == 0
		}
		return c.elementsDiffer(a, b)
	case reflect.Float32, reflect.Float64:
		return "", math.Float64bits(a.Float()) != math.Float64bits(b.Float())
	case reflect.Func:
		return "", a.IsNil() != b.IsNil()
	}
	return "", !a.Equal(b)
}

func (c comparison) structsDiffer(a, b reflect.Value) (path string, found bool) {
	if a.Type() == timeType && a.CanInterface() {
		return "", !a.Interface().(time.Time).Equal(b.Interface().(time.Time))
	}

	for f := range a.Type().Fields() {
		// Only the methods of a type such as big.Float know which of its states are equal.
		if (isExtra(f) && !c.onlyLosses) || (!f.IsExported() && !f.Anonymous && encodesItself(a.Type())) {
			continue
		}
		if path, found := c.differ(a.FieldByIndex(f.Index), b.FieldByIndex(f.Index)); found {
			return "." + f.Name + path, true
		}
	}
	return "", false
}

func (c comparison) elementsDiffer(a, b reflect.Value) (path string, found bool) {
	if a.Len() != b.Len() {
		return "", true
	}

	for key, elem := range a.Seq2() {
		var other reflect.Value
		if a.Kind() == reflect.Map {
			other = b.MapIndex(key)
		} else {
			other = b.Index(int(key.Int()))
		}
		if path, found := c.differ(elem, other); found {
			return "[]" + path, true
		}
	}
	return "", false
}

// hasExtras reports whether any member with do:"-" has a value.
func hasExtras(v reflect.Value) bool {
	switch t := v.Type(); {
	case t == timeType || !hasParts(t):
	case t.Kind() == reflect.Struct:
		for f, value := range v.Fields() {
			if !value.IsZero() && (isExtra(f) || hasExtras(value)) {
				return true
			}
		}
	default:
		for _, elem := range v.Seq2() {
			if hasExtras(elem) {
				return true
			}
		}
	}
	return false
}
