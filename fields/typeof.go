package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	timeType     = reflect.TypeFor[time.Time]()
	durationType = reflect.TypeFor[time.Duration]()
)

// TypeOf returns the Type of a Go type with the constraints of a tag. It ignores keywords, default, rate and of.
//
// A named type of [16]byte is a KindID. time.Time and time.Duration have kinds of their own. Any other named type counts as its
// underlying type. The members of a struct are its exported fields, with do:"..." constraints of their own. do:"-" leaves one
// out. An unexported one is an error, because its value would be lost silently. int and uint are refused, because their size
// depends on the machine.
func TypeOf(rt reflect.Type, tag Tag) (*Type, error) {
	t, err := typeOf(rt, tag, nil)
	if err != nil {
		return nil, fmt.Errorf("fields: type of %v: %w", rt, err)
	}
	return t, nil
}

// typeOf is TypeOf within the structs, slices and maps of path.
func typeOf(rt reflect.Type, tag Tag, path []reflect.Type) (*Type, error) {
	if slices.Contains(path, rt) {
		return nil, fmt.Errorf("%w: %v contains itself", ErrDeclare, rt)
	}
	if len(path) > MaxDepth {
		return nil, fmt.Errorf("%w: %v: %w (at most %d)", ErrDeclare, rt, ErrDepth, MaxDepth)
	}
	if IsSorted(rt) {
		return sortedTypeOf(rt, tag, path)
	}
	kind, err := kindOf(rt)
	if err != nil {
		return nil, err
	}
	if tag.Key != nil && kind != KindMap {
		return nil, fmt.Errorf("%w: key= on %s", ErrDeclare, kind)
	}
	if tag.Elem != nil && kind != KindMap && kind != KindArray && kind != KindSlice {
		return nil, fmt.Errorf("%w: elem= on %s", ErrDeclare, kind)
	}
	path = append(path, rt)
	switch kind {
	case KindArray, KindSlice, KindMap:
		return containerOf(rt, kind, tag, path)
	case KindStruct:
		return structOf(rt, tag, path)
	}
	return newScalar(kind, tag)
}

// sortedTypeOf is typeOf for a do.Map.
func sortedTypeOf(rt reflect.Type, tag Tag, path []reflect.Type) (*Type, error) {
	if len(path) > 0 {
		return nil, fmt.Errorf("%w: a do.Map cannot be a part of another value: give it a field of its own, or use %v",
			ErrDeclare, PlainType(rt))
	}

	t, err := typeOf(PlainType(rt), tag, nil)
	if err == nil && !t.elem.isFlat() {
		return nil, fmt.Errorf("%w: the values of a do.Map cannot have maps or slices: use arrays, or %v",
			ErrDeclare, PlainType(rt))
	}
	return t, err
}

// kindOf returns the kind of a Go type.
func kindOf(rt reflect.Type) (Kind, error) {
	switch rt {
	case timeType:
		return KindTime, nil
	case durationType:
		return KindDuration, nil
	}
	switch k := rt.Kind(); k {
	case reflect.Bool:
		return KindBool, nil
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return KindInt8 + Kind(k-reflect.Int8), nil
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return KindUint8 + Kind(k-reflect.Uint8), nil
	case reflect.Float32, reflect.Float64:
		return KindFloat32 + Kind(k-reflect.Float32), nil
	case reflect.String:
		return KindString, nil
	case reflect.Array:
		if isID(rt) {
			return KindID, nil
		}
		return KindArray, nil
	case reflect.Slice:
		if rt.Elem().Kind() == reflect.Uint8 {
			return KindBytes, nil
		}
		return KindSlice, nil
	case reflect.Map:
		if rt.Key().Kind() != reflect.String {
			return 0, fmt.Errorf("%w: %v: the keys of a map must be strings", ErrDeclare, rt)
		}
		return KindMap, nil
	case reflect.Struct:
		return KindStruct, nil
	case reflect.Int, reflect.Uint:
		return 0, fmt.Errorf("%w: %v has no fixed size: write %v64 or another sized one", ErrDeclare, rt, rt.Kind())
	}
	return 0, fmt.Errorf("%w: %v cannot be a field: allowed are bool, sized ints, floats, string, []byte, time.Time, "+
		"time.Duration, ids, and arrays, slices, string-keyed maps and structs of these", ErrDeclare, rt)
}

// isID reports whether an array type is a named [16]byte.
func isID(rt reflect.Type) bool {
	return rt.Name() != "" && rt.Len() == idLen && rt.Elem().Kind() == reflect.Uint8
}

// containerOf returns the type of an array, slice or map. It distributes the words of the tag as described at Tag.
func containerOf(rt reflect.Type, kind Kind, tag Tag, path []reflect.Type) (*Type, error) {
	own := Tag{Min: tag.Min, Max: tag.Max, MinLen: tag.MinLen, MaxLen: tag.MaxLen}
	inner := Tag{Pattern: tag.Pattern, OneOf: tag.OneOf, As: tag.As, Scale: tag.Scale, Mod: tag.Mod}
	if kind == KindArray {
		inner.Min, inner.Max, inner.MinLen, inner.MaxLen = tag.Min, tag.Max, tag.MinLen, tag.MaxLen
	}
	if tag.Elem != nil {
		if w := inner.constraintWord(); w != "" {
			return nil, fmt.Errorf("%w: %s= beside elem=: put it inside", ErrDeclare, w)
		}
		inner = *tag.Elem
	}
	elem, err := typeOf(rt.Elem(), inner, path)
	if err != nil {
		return nil, fmt.Errorf("element: %w", err)
	}
	switch kind {
	case KindArray:
		return newArray(rt.Len(), elem)
	case KindSlice:
		return newSlice(elem, own)
	}
	var keyTag Tag
	if tag.Key != nil {
		keyTag = *tag.Key
	}
	key, err := typeOf(rt.Key(), keyTag, path)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	return newMap(key, elem, own)
}

// structOf returns the type of a struct. A tag on a struct applies to its members, which must be floats without tags of their
// own.
func structOf(rt reflect.Type, tag Tag, path []reflect.Type) (*Type, error) {
	word := tag.constraintWord()
	var members []Member
	for _, f := range reflect.VisibleFields(rt) {
		if len(f.Index) > 1 {
			continue // a field of an embedded struct, which is a member itself
		}
		text, tagged := f.Tag.Lookup("do")
		if text == "-" {
			continue
		}
		if !f.IsExported() {
			return nil, fmt.Errorf("%w: member %s is not exported: export it, or leave it out by do:\"-\"", ErrDeclare, f.Name)
		}
		memberTag, err := memberTag(text, tagged)
		if !tagged {
			err = checkUntagged(string(f.Tag))
		}
		if err != nil {
			return nil, fmt.Errorf("member %s: %w", f.Name, err)
		}
		if word != "" {
			if kind, _ := kindOf(f.Type); !kind.isFloat() || tagged && text != "was="+memberTag.Was {
				return nil, fmt.Errorf("%w: %s= on a struct with a member (%s) that is no plain float: put it on the members", ErrDeclare, word, f.Name)
			}
			memberTag = tag
		}
		t, err := typeOf(f.Type, memberTag, path)
		if err != nil {
			return nil, fmt.Errorf("member %s: %w", f.Name, err)
		}
		members = append(members, Member{Name: f.Name, Type: t})
	}
	if word != "" && len(members) == 0 {
		return nil, fmt.Errorf("%w: %s= on a struct without members", ErrDeclare, word)
	}
	return newStruct(members)
}

// checkUntagged refuses a do tag that reflect does not recognise, such as do:max=5 without quotes or with a space after the
// colon. Its constraints would be lost silently.
func checkUntagged(tag string) error {
	for {
		tag = strings.TrimLeft(tag, " ")
		_, value, _ := strings.Cut(tag, ":")
		quoted, err := strconv.QuotedPrefix(value)
		switch {
		case err == nil:
			tag = value[len(quoted):]
		case strings.HasPrefix(tag, "do:"):
			return fmt.Errorf("%w: %s: the value stands in double quotes right after the colon: do:\"...\"", ErrTag, tag)
		default:
			return nil
		}
	}
}

// memberTag parses the tag of a member, which has only constraints.
func memberTag(text string, tagged bool) (Tag, error) {
	if !tagged {
		return Tag{}, nil
	}
	tag, err := ParseTag(text)
	if err != nil {
		return Tag{}, err
	}
	if w := tag.fieldWord(); w != "" {
		return Tag{}, fmt.Errorf("%w: %q belongs to the whole field", ErrTag, w)
	}
	return tag, nil
}
