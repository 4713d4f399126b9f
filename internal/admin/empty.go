package admin

import "reflect"

// withoutNulls returns v with empty slices and maps in the place of nil ones, which JSON would show as null. It copies what it changes,
// because handlers may share their answers.
func withoutNulls(v any) any {
	if filled, changed := fill(reflect.ValueOf(v)); changed {
		return filled.Interface()
	}
	return v
}

func fill(v reflect.Value) (_ reflect.Value, changed bool) {
	// own replaces v by a shallow copy before its first change.
	own := func() {
		if changed {
			return
		}
		copied := reflect.New(v.Type()).Elem()
		switch copied.Set(v); v.Kind() {
		case reflect.Slice:
			copied.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		case reflect.Pointer:
			copied.Set(reflect.New(v.Type().Elem()))
		}
		v, changed = copied, true
	}
	switch v.Kind() {
	case reflect.Map:
		if v.IsNil() {
			return reflect.MakeMap(v.Type()), true
		}
	case reflect.Pointer:
		if elem, ok := fill(v.Elem()); ok {
			own()
			v.Elem().Set(elem)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).CanInterface() {
				continue
			}
			if field, ok := fill(v.Field(i)); ok {
				own()
				v.Field(i).Set(field)
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 { // such as json.RawMessage
			break
		}
		if v.IsNil() {
			return reflect.MakeSlice(v.Type(), 0, 0), true
		}
		for i := range v.Len() {
			if elem, ok := fill(v.Index(i)); ok {
				own()
				v.Index(i).Set(elem)
			}
		}
	}
	return v, changed
}
