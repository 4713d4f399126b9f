// Package storedargs encodes the arguments of jobs and durable messages, which later and earlier releases of a game may
// have to read.
package storedargs

import (
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
)

// No migration converts such arguments, since only the game knows their types. They are converted when they are
// read instead. For that they record the was= of their members, as the schema of the database does for rows:
//
//	{"Coins":500,"otpd_was":{"Coins":"Gold"}}
//
// So a rename is not applied twice, and the release before it can undo it. Of the elements of a list or map, only the
// first has the record.

// wasKey is the member of a JSON object that has the earlier names of the others.
const wasKey = "otpd_was"

// object is a JSON object.
type object = map[string]json.RawMessage

// Encode returns the JSON of an argument, with the record of its earlier names.
func Encode(args any) ([]byte, error) {
	text, err := json.Marshal(args)
	if err != nil || args == nil {
		return text, err
	}
	return new(position).rewrite(text, reflect.TypeOf(args), (*position).recordNames)
}

// Reader reads arguments, which another release may have written.
type Reader struct {
	// Of names what has the arguments, for errors: "job" or "message".
	Of string

	// Strict refuses to drop any value other than a zero.
	Strict bool

	exactCase bool // names that differ in case are different names
}

// Decode reads the result of Encode into what args points to.
func (r Reader) Decode(stored string, args any) error {
	return r.decodeAt(new(position), []byte(stored), args)
}

// decodeAt is Decode for the value at a position.
func (r Reader) decodeAt(at *position, stored []byte, args any) error {
	apply := func(p *position, o object, members []member) (bool, error) { return true, p.applyNames(r, o, members) }

	text, err := at.rewrite(stored, reflect.TypeOf(args), apply)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, args)
}

// position stands for all values that the same members lead to, whichever elements of lists and maps are on the way.
type position struct {
	below    map[string]*position // by the key of a member
	recorded bool                 // an object has got the record of earlier names
	was      map[string]string    // the record that was read
}

// editor changes the object of a struct with some members, and reports whether there was anything to change.
type editor func(p *position, o object, members []member) (changed bool, err error)

// rewrite edits the object of each struct in a value of type t. It returns the same text if nothing changes, and leaves
// it to encoding/json to report a value that has another form than its type.
func (p *position) rewrite(text json.RawMessage, t reflect.Type, edit editor) (json.RawMessage, error) {
	t = pointee(t)
	if encodesItself(t) {
		return text, nil
	}

	switch t.Kind() {
	case reflect.Struct:
		return p.rewriteStruct(text, membersOf(t), edit)
	case reflect.Map:
		return p.rewriteMap(text, t.Elem(), edit)
	case reflect.Slice, reflect.Array:
		return p.rewriteList(text, t.Elem(), edit)
	}
	return text, nil
}

func (p *position) rewriteStruct(text json.RawMessage, members []member, edit editor) (json.RawMessage, error) {
	var o object
	if err := json.Unmarshal(text, &o); err != nil || o == nil {
		return text, nil
	}
	changed, err := edit(p, o, members)
	if err != nil {
		return nil, err
	}

	for _, m := range members {
		key, ok := findKey(o, m.key)
		if !ok {
			continue
		}
		value, err := p.member(m.key).rewrite(o[key], m.typ, edit)
		if err != nil {
			return nil, fmt.Errorf("in %s: %w", m.key, err)
		}
		changed = changed || !slices.Equal(value, o[key])
		o[key] = value
	}
	return marshalIf(changed, o, text)
}

func (p *position) rewriteMap(text json.RawMessage, elem reflect.Type, edit editor) (json.RawMessage, error) {
	var o object
	if err := json.Unmarshal(text, &o); err != nil {
		return text, nil
	}
	_, changed := o[wasKey] // a handler may take a struct as a map
	delete(o, wasKey)

	for _, key := range slices.Sorted(maps.Keys(o)) {
		value, err := p.rewrite(o[key], elem, edit)
		if err != nil {
			return nil, err
		}
		changed = changed || !slices.Equal(value, o[key])
		o[key] = value
	}
	return marshalIf(changed, o, text)
}

func (p *position) rewriteList(text json.RawMessage, elem reflect.Type, edit editor) (json.RawMessage, error) {
	var list []json.RawMessage
	if err := json.Unmarshal(text, &list); err != nil {
		return text, nil
	}

	changed := false
	for i := range list {
		value, err := p.rewrite(list[i], elem, edit)
		if err != nil {
			return nil, err
		}
		changed = changed || !slices.Equal(value, list[i])
		list[i] = value
	}
	return marshalIf(changed, list, text)
}

// marshalIf returns the text of a value that has changed, or else the text that it had.
func marshalIf(changed bool, value any, before json.RawMessage) (json.RawMessage, error) {
	if !changed {
		return before, nil
	}
	return json.Marshal(value)
}

// member returns the position of a member.
func (p *position) member(key string) *position {
	if p.below == nil {
		p.below = make(map[string]*position)
	}
	if p.below[key] == nil {
		p.below[key] = new(position)
	}
	return p.below[key]
}

// recordNames is the editor that adds the earlier names of the members to the first object of a position.
func (p *position) recordNames(o object, members []member) (changed bool, err error) {
	if p.recorded {
		return false, nil
	}
	p.recorded = true

	was := earlierNames(members)
	if len(was) == 0 {
		return false, nil
	}
	o[wasKey], err = json.Marshal(was)
	return true, err
}

// earlierNames returns the record of some members.
func earlierNames(members []member) map[string]string {
	was := make(map[string]string)
	for _, m := range members {
		if m.was != "" {
			was[m.key] = m.was
		}
	}
	return was
}

// applyNames gives stored values the names that their members have in this program.
func (p *position) applyNames(r Reader, o object, members []member) error {
	if record, ok := o[wasKey]; ok {
		if err := json.Unmarshal(record, &p.was); err != nil {
			return fmt.Errorf("%s: %w", wasKey, err)
		}
		delete(o, wasKey)
	}

	sources, err := r.pair(o, p.was, members)
	if err != nil {
		return err
	}

	stored := maps.Clone(o)
	clear(o)
	for key, source := range sources {
		o[key] = stored[source]
	}
	return nil
}

// member is a field of a struct.
type member struct {
	name     string // in Go
	key      string // in JSON
	was      string // its earlier name in Go, or ""
	typ      reflect.Type
	optional bool // a zero value is left out

	// Only in the members of a message.
	index     []int // for reflect.Value.FieldByIndex
	quoted    bool  // its JSON is inside of a string
	tagged    bool  // its key is from its json tag
	ambiguous bool  // another member has the same claim to the key, so encoding/json ignores both
}

// membersOf returns the members of a struct, followed by those of its embedded structs that they do not hide.
func membersOf(t reflect.Type) (members []member) {
	for structs, i := []reflect.Type{t}, 0; i < len(structs); i++ {
		for f := range structs[i].Fields() {
			key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			embedded := f.Anonymous && pointee(f.Type).Kind() == reflect.Struct
			switch {
			case f.Tag.Get("json") == "-" || (!f.IsExported() && !embedded):
			case embedded && key == "":
				if !slices.Contains(structs, pointee(f.Type)) {
					structs = append(structs, pointee(f.Type))
				}
			default:
				m := newMember(f, key, options)
				if !slices.ContainsFunc(members, func(other member) bool { return other.key == m.key }) {
					members = append(members, m)
				}
			}
		}
	}
	return members
}

// newMember returns the member for a field with the two parts of its json tag.
func newMember(f reflect.StructField, key, options string) member {
	if key == "" {
		key = f.Name
	}
	m := member{name: f.Name, key: key, typ: f.Type}
	m.optional = strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero")

	// The type of an argument need not be valid in a class, so a tag that a class would refuse is no error here.
	if tag, err := fields.ParseTag(f.Tag.Get("do")); err == nil {
		m.was = tag.Was
	}
	return m
}

// pointee returns the type that a pointer leads to, or t if it is none.
func pointee(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// encodesItself reports whether the JSON of a type is up to its own methods.
func encodesItself(t reflect.Type) bool {
	methods := []reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}
	return slices.ContainsFunc(methods, reflect.PointerTo(t).Implements)
}

// findKey returns the key of an object that encoding/json would take for a name: the same, or else one in another case.
func findKey(o object, name string) (key string, found bool) {
	if _, ok := o[name]; ok {
		return name, true
	}
	for other := range o {
		if strings.EqualFold(other, name) && (!found || other < key) {
			key, found = other, true
		}
	}
	return key, found
}
