package game

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Object returns the do.Object of a pointer to a class or behaviour.
func Object(x any) *do.Object { return member(x, "Object").Addr().Interface().(*do.Object) }

func member(x any, name string) reflect.Value { return reflect.ValueOf(x).Elem().FieldByName(name) }

// Pointer returns a pointer to a field of an object, as Touch and Unset take it.
func Pointer(x any, name string) (any, error) {
	v := member(x, name)
	if !v.IsValid() {
		return nil, fmt.Errorf("%T has no field %s", x, name)
	}
	return v.Addr().Interface(), nil
}

// Get returns the value of a state field, ready for json.Marshal. It is nil if the Go type has no such field.
func Get(x any, name string) any {
	if v := member(x, name); v.IsValid() {
		return toJSON(v)
	}
	return nil
}

// Set sets state fields, so that the next save sends them even if they have not changed. It fails if a Go type cannot hold its value.
func Set(x any, values map[string]json.RawMessage) error {
	for name, text := range values {
		p, err := Pointer(x, name)
		if err != nil {
			return err
		}
		field := reflect.ValueOf(p).Elem()
		v, err := parse(field.Type(), text)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if in, ok := p.(*do.Input[Pedal]); ok { // it stays a member of its object
			given := v.Interface().(do.Input[Pedal])
			in.First, in.Inputs = given.First, given.Inputs
		} else {
			field.Set(v)
		}
		if Object(x).ID().IsZero() {
			continue // it is about to be created
		}
		if err := Object(x).Touch(p); err != nil {
			return err
		}
	}
	return nil
}

// Send sends an event. For a molecular field, arg is an object of its parts.
func Send(x any, name string, arg json.RawMessage) error {
	p, err := Pointer(x, name)
	if err != nil {
		return err
	}
	m, ok := p.(*do.Molecular)
	if !ok {
		_, err = invoke(p, "Send", arg)
		return err
	}
	var parts map[string]json.RawMessage
	if err := json.Unmarshal(arg, &parts); err != nil {
		return err
	}
	if err := Set(x, parts); err != nil {
		return err
	}
	return m.Send()
}

// Call makes a call and returns its result, ready for json.Marshal.
func Call(ctx context.Context, x any, name string, arg json.RawMessage) (any, error) {
	p, err := Pointer(x, name)
	if err != nil {
		return nil, err
	}
	return invoke(p, "Call", arg, reflect.ValueOf(ctx))
}

// invoke calls a method whose last parameter is arg, and whose last result is an error.
func invoke(p any, method string, arg json.RawMessage, before ...reflect.Value) (result any, err error) {
	m := reflect.ValueOf(p).MethodByName(method)
	if !m.IsValid() {
		return nil, fmt.Errorf("%T has no method %s", p, method)
	}
	v, err := parse(m.Type().In(len(before)), arg)
	if err != nil {
		return nil, err
	}
	out := m.Call(append(before, v))
	if err, failed := out[len(out)-1].Interface().(error); failed || len(out) == 1 {
		return nil, err
	}
	return toJSON(out[0]), nil
}

// toJSON returns a value in the JSON form of the driver protocol.
func toJSON(v reflect.Value) any {
	switch x := v.Interface().(type) {
	case time.Time, do.ID:
		return x
	case []byte:
		return "0x" + hex.EncodeToString(x)
	}
	switch v.Kind() {
	case reflect.Int64:
		return strconv.FormatInt(v.Int(), 10)
	case reflect.Uint64:
		return strconv.FormatUint(v.Uint(), 10)
	case reflect.Float32, reflect.Float64:
		if f := v.Float(); math.IsNaN(f) || math.IsInf(f, 0) {
			return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(f))
		}
	case reflect.Slice, reflect.Array:
		list := []any{}
		for _, e := range v.Seq2() {
			list = append(list, toJSON(e))
		}
		return list
	case reflect.Map:
		m := map[string]any{}
		for k, e := range v.Seq2() {
			m[k.String()] = toJSON(e)
		}
		return m
	case reflect.Struct:
		m := map[string]any{}
		for f, e := range v.Fields() {
			if f.IsExported() {
				m[f.Name] = toJSON(e)
			}
		}
		return m
	}
	return v.Interface()
}

func parse(t reflect.Type, text json.RawMessage) (reflect.Value, error) {
	var x any
	v := reflect.New(t).Elem()
	if err := fields.ParseJSON(text, &x); err != nil {
		return v, err
	}
	return v, fromJSON(v, x)
}

// fromJSON fills v, which is zero, from a value of package encoding/json.
func fromJSON(v reflect.Value, x any) error {
	switch x := x.(type) {
	case []any:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), len(x), len(x)))
		} else if v.Kind() != reflect.Array || v.Len() != len(x) {
			return fmt.Errorf("%s cannot hold a list of %d", v.Type(), len(x))
		}
		for i, e := range x {
			if err := fromJSON(v.Index(i), e); err != nil {
				return err
			}
		}
		return nil
	case map[string]any:
		return fromObject(v, x)
	}
	return fromText(v, fmt.Sprint(x))
}

func fromObject(v reflect.Value, x map[string]any) error {
	switch {
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for key, e := range x {
			elem := reflect.New(v.Type().Elem()).Elem()
			if err := fromJSON(elem, e); err != nil {
				return err
			}
			v.SetMapIndex(reflect.ValueOf(key), elem)
		}
	case v.Kind() == reflect.Struct && len(exported(v)) == len(x):
		for _, f := range exported(v) {
			if err := fromJSON(v.FieldByIndex(f.Index), x[f.Name]); err != nil {
				return fmt.Errorf("%s: %w", f.Name, err)
			}
		}
	default:
		return fmt.Errorf("%s cannot hold an object of %d members", v.Type(), len(x))
	}
	return nil
}

// exported returns the members of a struct that travel. A do.Input has others.
func exported(v reflect.Value) []reflect.StructField {
	return slices.DeleteFunc(slices.Collect(v.Type().Fields()), func(f reflect.StructField) bool { return !f.IsExported() })
}

func fromText(v reflect.Value, text string) (err error) {
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		return p.UnmarshalText([]byte(text))
	case *do.ID:
		return p.UnmarshalText([]byte(text))
	case *[]byte:
		*p, err = hex.DecodeString(strings.TrimPrefix(text, "0x"))
		return err
	case *string:
		*p = text
		return nil
	case *bool:
		*p, err = strconv.ParseBool(text)
		return err
	}
	switch {
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
		return err
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
		return err
	case v.CanFloat():
		f, err := strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(f)
		return err
	}
	return fmt.Errorf("%s cannot hold %s", v.Type(), text)
}
