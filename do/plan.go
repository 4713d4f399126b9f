package do

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/tracking"
)

// plan is everything that reflection finds out about the Go type of a class or behaviour. It is made once and immutable.
type plan struct {
	tracking.Plan

	class *Class       // of a schema with only the class and its ancestors, in which the fields have the same numbers
	decls []decl.Class // the ancestors first
	types map[string]reflect.Type
	bases []layer // the ancestors as which an object can be used
}

type (
	layer  = tracking.Layer
	member = tracking.Member
)

// fieldOf returns the field that a member of a Go type declares.
func fieldOf(m *member) *Field { return m.Field.(*Field) }

// plans has the plan, or the error, of each Go type that New or bind was called for. It is a pure cache: a plan depends
// only on the Go type.
var plans sync.Map // of reflect.Type to planned

type planned struct {
	plan *plan
	err  error
}

// planOf returns the plan of a struct type.
func planOf(rt reflect.Type) (*plan, error) {
	if p, ok := plans.Load(rt); ok {
		return p.(planned).plan, p.(planned).err
	}
	p, err := makePlan(rt, nil)
	plans.Store(rt, planned{p, err})
	return p, err
}

// makePlan reads the declarations in rt. subclass is nil, or a bare struct in rt that is the class.
func makePlan(rt, subclass reflect.Type) (*plan, error) {
	if rt.Kind() != reflect.Struct {
		return nil, fmt.Errorf("do: %v: %w: a class is a struct", rt, ErrSchema)
	}
	layers, err := layersOf(rt, 0)
	if err != nil {
		return nil, fmt.Errorf("do: %v: %w", rt, err)
	}
	if i := slices.IndexFunc(layers, func(l layer) bool { return l.GoType == subclass }); i >= 0 {
		layers = layers[:i+1]
	}
	class, offset := layers[len(layers)-1].GoType, layers[len(layers)-1].Offset
	p := &plan{Plan: tracking.Plan{Type: rt, Layers: layers}, types: make(map[string]reflect.Type)}
	w := walker{plan: p, at: make(map[declared]member), names: make(map[string]string)}
	w.offsets, w.words = make(map[string]uintptr), make(map[string]goWords)
	if err := w.class(class, offset); err != nil {
		return nil, err
	}
	s, err := newSchema(w.plan.decls, nil, 0)
	if err != nil {
		return nil, err
	}
	w.plan.class = s.byName[className(class)]
	w.plan.Class = w.plan.class
	w.plan.NoSubclasses = w.words[class.Name()].noSubclasses
	for _, words := range w.words {
		w.plan.ManualRow = w.plan.ManualRow || words.manualRow
	}
	if err := w.findBases(); err != nil {
		return nil, err
	}
	if err := w.plan.checkMessageNames(); err != nil {
		return nil, err
	}
	return w.plan, w.compile()
}

var (
	objectType    = reflect.TypeFor[Object]()
	goneType      = reflect.TypeFor[Gone]()
	molecularType = reflect.TypeFor[Molecular]()
)

// sent is implemented by Event and Call only.
type sent interface {
	declared() (kind FieldKind, arg, res reflect.Type)
}

func (*Event[T]) declared() (FieldKind, reflect.Type, reflect.Type) {
	return FieldEvent, reflect.TypeFor[T](), nil
}

func (*Call[Req, Res]) declared() (FieldKind, reflect.Type, reflect.Type) {
	return FieldCall, reflect.TypeFor[Req](), reflect.TypeFor[Res]()
}

// sentOf returns the kind and types of an Event or Call.
func sentOf(rt reflect.Type) (sent, bool) {
	if rt.Kind() != reflect.Struct {
		return nil, false
	}
	s, ok := reflect.New(rt).Interface().(sent)
	// A struct that embeds an Event also has the method, but is none.
	return s, ok && rt.PkgPath() == objectType.PkgPath()
}

// declares reports whether rt is a class and not a behaviour: it embeds Object directly, or has a member that declares a field.
func declares(rt reflect.Type) bool {
	for i := range rt.NumField() {
		f := rt.Field(i)
		if messageArgOf(f.Type) != nil {
			return true
		}
		_, tagged := f.Tag.Lookup("do")
		if _, is := sentOf(f.Type); tagged || is || f.Type == goneType || f.Type == molecularType || f.Type == objectType {
			return true
		}
	}
	return false
}

// holdsObject reports whether rt embeds an Object at any depth.
func holdsObject(rt reflect.Type) bool {
	if rt == objectType {
		return true
	}
	for i := 0; rt.Kind() == reflect.Struct && i < rt.NumField(); i++ {
		if f := rt.Field(i); f.Anonymous && holdsObject(f.Type) {
			return true
		}
	}
	return false
}

// layersOf finds the class in rt, which is at an offset: rt itself, or the one class that a behaviour embeds. It is the last
// layer.
func layersOf(rt reflect.Type, at uintptr) ([]layer, error) {
	own := layer{GoType: rt, Offset: at}
	if declares(rt) {
		return []layer{own}, nil
	}
	var part *reflect.StructField
	for i := range rt.NumField() {
		f := rt.Field(i)
		if f.Anonymous && f.Type.Kind() == reflect.Pointer && holdsObject(f.Type.Elem()) {
			return nil, fmt.Errorf("%w: it embeds %s by pointer: embed it by value", ErrSchema, f.Name)
		}
		if !f.Anonymous || !holdsObject(f.Type) {
			continue
		}
		if part != nil {
			return nil, fmt.Errorf("%w: it embeds the classes %s and %s: a behaviour embeds one, and a class with several parents embeds do.Object first", ErrSchema, part.Name, f.Name)
		}
		part = &f
	}
	if part == nil {
		return nil, fmt.Errorf("%w: it embeds neither do.Object nor a class", ErrSchema)
	}
	inner, err := layersOf(part.Type, at+part.Offset)
	return append([]layer{own}, inner...), err
}

// compile makes the members for the class's fields, with their codecs.
func (w *walker) compile() error {
	p := w.plan
	place := make(map[string]int)
	for i, f := range p.class.fields {
		m := w.at[declared{f.Class.name, f.Name}]
		m.Field, m.Number, m.Kind, m.Name = f, f.Number, f.Kind, f.Name
		m.Keywords, m.Type, m.Initial = f.Keywords, f.Type, f.initial
		place[f.Name] = i
		var err error
		if f.Kind == FieldMolecular {
			err = compileParts(&m)
		} else {
			m.Codec, err = fields.CodecOf(m.Arg, f.Type.Bare()) // the limits of the cluster's class apply
		}
		if err == nil && f.Kind == FieldCall {
			m.Reply, err = fields.CodecOf(sentAs(m.Res), f.Reply.Bare())
		}
		if err == nil {
			err = compileInput(&m)
		}
		if err == nil && m.Timed {
			p.Stamp, err = compileStamp(&m, p.class)
		}
		if err != nil {
			return fmt.Errorf("do: class %s: field %s: %w: %w", f.Class, f.Name, ErrSchema, err)
		}
		p.Members = append(p.Members, m)
	}
	for i, f := range p.class.fields {
		for _, part := range f.Parts {
			if part.Kind == FieldState {
				p.Members[i].Parts = append(p.Members[i].Parts, place[part.Name])
			}
		}
	}
	p.Finish()
	return nil
}

// compileParts makes the codec of a molecular field of events, whose argument is a struct with theirs. A molecular field of state
// fields has no argument: their present values are sent.
func compileParts(m *member) error {
	f := fieldOf(m)
	states := f.Parts[0].Kind == FieldState // the same for all parts, because they have the same keywords
	switch {
	case m.GoType == molecularType && !states:
		return fmt.Errorf("part %s is an event, which has no value to send: declare a do.Event of a struct with the members %s", f.Parts[0].Name, strings.Join(mapped(f.Parts, fieldName), ", "))
	case m.GoType != molecularType && states:
		return fmt.Errorf("part %s is a state field: declare a do.Molecular, which is sent with the present values of its parts", f.Parts[0].Name)
	case states:
		m.Arg = nil
		return nil
	case m.Arg.Kind() != reflect.Struct || m.Arg.NumField() != len(f.Parts):
		return fmt.Errorf("%v is no struct with the members %s, the arguments of its parts", m.Arg,
			strings.Join(mapped(f.Parts, fieldName), ", "))
	}
	codecs := make([]*fields.Codec, len(f.Parts))
	offsets := make([]uintptr, len(f.Parts))
	for i, part := range f.Parts {
		sf := m.Arg.Field(i)
		if sf.Name != part.Name {
			return fmt.Errorf("member %d of %v is %s, want %s: they stand for the parts in their order", i, m.Arg,
				sf.Name, part.Name)
		}
		var err error
		if codecs[i], err = fields.CodecOf(sf.Type, part.Type.Bare()); err != nil {
			return fmt.Errorf("member %s: %w", sf.Name, err)
		}
		offsets[i] = sf.Offset
	}
	m.Codec = &fields.Codec{
		Append: func(dst []byte, p unsafe.Pointer) []byte {
			dst = fields.AppendArrayHeader(dst, len(codecs))
			for i, c := range codecs {
				dst = c.Append(dst, unsafe.Add(p, offsets[i]))
			}
			return dst
		},
		Decode: func(p unsafe.Pointer, b []byte) ([]byte, error) {
			rest, err := f.partsOf(b)
			for i, c := range codecs {
				if err != nil {
					return nil, err
				}
				rest, err = c.Decode(unsafe.Add(p, offsets[i]), rest)
			}
			return rest, err
		},
	}
	return nil
}

func fieldName(f *Field) string { return f.Name }

// pointerOf returns the type and the address of a pointer.
func pointerOf(v any) (p unsafe.Pointer, elem reflect.Type, ok bool) {
	rv := reflect.ValueOf(v)
	if rv.Kind() != reflect.Pointer || rv.IsNil() {
		return nil, nil, false
	}
	return rv.UnsafePointer(), rv.Type().Elem(), true
}

// typeName returns the name of a Go type as a class name.
func typeName(rt reflect.Type) string {
	name, _, _ := strings.Cut(rt.Name(), "[")
	return name
}
