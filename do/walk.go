package do

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
)

// walker reads the class declarations in a Go struct and its embedded structs.
type walker struct {
	plan   *plan
	at     map[declared]member
	names  map[string]string // field name to the first class that declares it
	shared int               // parents of the present class that share names or ancestors with earlier ones

	offsets map[string]uintptr // of the first occurrence of each class
	words   map[string]goWords // by class

	readable int // state fields with operator=
}

// declared is a field with the class that declares it, because another class may have a field of the same name.
type declared struct{ class, name string }

// class reads the struct rt, which is at offset base in the plan's type. Parents come first.
func (w *walker) class(rt reflect.Type, base uintptr) error {
	d := decl.Class{Name: className(rt)}
	fail := func(format string, args ...any) error {
		return fmt.Errorf("do: class %s: %w: "+format, append([]any{rt.Name(), ErrSchema}, args...)...)
	}
	if w.shared > 0 && w.plan.types[d.Name] == rt {
		w.objects(rt, base) // its fields are those of the first occurrence
		return nil
	}
	switch other := w.plan.types[d.Name]; {
	case rt.Name() == "":
		return fmt.Errorf("do: class %v: %w: a class is a named struct", rt, ErrSchema)
	case typeName(rt) != rt.Name() && d.Name == rt.Name():
		return fail("a class cannot have type parameters")
	case other == rt:
		return fail(`it is embedded twice in %v: if the fields of the first are to count, `+
			`give the later parent the tag do:"shared"`, w.plan.Type)
	case other != nil:
		return fail("%v and %v have the same name", other, rt)
	case !holdsObject(rt):
		return fail("it does not embed do.Object, or a class that does")
	case !declares(rt) && !bare(rt):
		return fail("it declares nothing: embed do.Object first, so that it is no behaviour of what it embeds")
	}
	w.plan.types[d.Name], w.offsets[d.Name] = rt, base
	direct, own := false, ""
	for i := range rt.NumField() {
		f := rt.Field(i)
		if f.Tag.Get("do") == "-" {
			continue
		}
		if f.Anonymous && f.Type != goneType && f.Type != molecularType {
			if own != "" {
				return fail("%s is embedded after the member %s: what is embedded comes first", f.Name, own)
			}
			if err := w.embedded(&d, f, base, fail); err != nil {
				return err
			}
			direct = direct || f.Type == objectType
			continue
		}
		own = f.Name
		if messageArgOf(f.Type) != nil {
			if err := w.message(&d, f, base); err != nil {
				return fmt.Errorf("do: class %s: message %s: %w", rt.Name(), f.Name, err)
			}
			continue
		}
		field, err := w.member(&d, rt, f, base)
		if err != nil {
			return fmt.Errorf("do: class %s: field %s: %w", rt.Name(), f.Name, err)
		}
		d.Fields = append(d.Fields, field)
	}
	if len(d.Parents) > 1 && !direct {
		return fail("its parents %s and %s each hold a do.Object: embed do.Object first, too, so that Save and the others are not ambiguous", d.Parents[0], d.Parents[1])
	}
	w.plan.decls = append(w.plan.decls, d)
	return nil
}

// objects notes the offsets of Objects in a class that was read before.
func (w *walker) objects(rt reflect.Type, base uintptr) {
	for i := range rt.NumField() {
		f := rt.Field(i)
		if f.Type == objectType {
			w.plan.Objects = append(w.plan.Objects, base+f.Offset)
		} else if f.Anonymous && holdsObject(f.Type) {
			w.objects(f.Type, base+f.Offset)
		}
	}
}

// embedded reads an embedded struct: Object, or a parent.
func (w *walker) embedded(d *decl.Class, f reflect.StructField, base uintptr, fail func(string, ...any) error) error {
	tag, tagged := f.Tag.Lookup("do")
	if tagged && f.Type == objectType {
		words, tag := cutGoWords(tag)
		w.words[d.Name] = words

		var err error
		if d.Was, tag, err = cutWas(tag); err == nil && (tag != "" || (d.Was == "" && words == goWords{})) {
			var traits Traits
			traits, err = parseTraits(tag)
			d.Traits = decl.Traits(traits)
		}
		if err != nil {
			return fail("the tag of do.Object: %v", err)
		}
		tagged = false
	}
	switch {
	case tagged && tag != "shared":
		return fail("%s is embedded and has the tag do:%q: words about a subclass go on a do.Object of its own, as in struct{ do.Object `do:\"was=Old\"`; %s }",
			f.Name, tag, f.Name)
	case tagged && len(d.Parents) == 0:
		return fail(`%s is embedded and has the tag do:"shared", which is only for a parent that follows another`, f.Name)
	case f.Type == objectType:
		w.plan.Objects = append(w.plan.Objects, base+f.Offset)
		return nil
	case f.Type.Kind() == reflect.Pointer:
		return fail("it embeds %s by pointer: embed it by value", f.Name)
	case f.Type.Kind() != reflect.Struct:
		return fail("it embeds %s, which is no class", f.Name)
	}
	if _, is := sentOf(f.Type); is || messageArgOf(f.Type) != nil {
		return fail("it embeds %s: give the member a name", f.Name)
	}
	d.Parents = append(d.Parents, f.Type.Name())
	if tagged {
		w.shared++
		defer func() { w.shared-- }()
	}
	return w.class(f.Type, base+f.Offset)
}

// member reads one member of the class rt.
func (w *walker) member(class *decl.Class, rt reflect.Type, f reflect.StructField, base uintptr) (decl.Field, error) {
	text, tagged := f.Tag.Lookup("do")
	d := decl.Field{Name: f.Name}
	switch {
	case f.Type == goneType && tagged:
		return d, fmt.Errorf("%w: a do.Gone has no tag", ErrSchema)
	case f.Type == goneType:
		return decl.Field{Gone: true}, nil
	}
	if err := checkMember(f, tagged); err != nil {
		return d, err
	}
	tag, err := fields.ParseTag(text)
	if err == nil {
		err = w.checkName(f.Name, tag.Redefines)
	}
	if err != nil {
		return d, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	m := member{Offset: base + f.Offset, GoType: f.Type, Arg: f.Type, Idle: tag.Idle, Timed: tag.Timed}
	m.PerClass, m.RowOnly, m.Load = tag.PerClass, tag.RowOnly, tag.Load
	if err := checkGoWords(tag); err != nil {
		return d, err
	}
	s, isSent := sentOf(f.Type)
	d.Rate, d.Timeout, d.Save, d.Secret = tag.Rate, tag.Timeout, tag.Save, tag.Secret
	d.Words = tag.Words
	if d.Keywords, err = addInputWords(tag, f.Type); err != nil {
		return d, err
	}
	if isSent {
		d.Kind, m.Arg, m.Res = s.declared()
	}
	switch {
	case f.Type == molecularType, tag.Of != nil && d.Kind == FieldEvent:
		d.Kind, d.Parts = FieldMolecular, tag.Of
		if constrained(tag) {
			return d, fmt.Errorf("%w: a molecular has no constraints: its parts may", ErrSchema)
		}
	case tag.Of != nil:
		return d, fmt.Errorf("%w: of= names the parts of a do.Molecular, or of a do.Event whose parts are events", ErrSchema)
	}
	if d.Kind != FieldMolecular {
		if d.Type, err = fields.TypeOf(m.Arg, tag); err != nil {
			return d, fmt.Errorf("%w: %w", ErrSchema, err)
		}
	}
	if d.Kind == FieldCall {
		if d.Reply, err = fields.TypeOf(sentAs(m.Res), fields.Tag{}); err != nil {
			return d, fmt.Errorf("%w: reply: %w", ErrSchema, err)
		}
	}
	d.Indexes.ThenBy = tag.ThenBy
	d.Was = wasOf(d.Kind, tag, m.Arg, d.Type)
	if err := setDefault(&d, tag); err != nil {
		return d, err
	}
	if err := w.grantField(class, &d, tag); err != nil {
		return d, err
	}
	w.at[declared{className(rt), f.Name}] = m
	if w.names[f.Name] == "" {
		w.names[f.Name] = rt.Name()
	}
	return d, nil
}

// checkName refuses a field name of another class in the plan, unless the declaration says that it is intended (rule 153).
func (w *walker) checkName(name string, redefines bool) error {
	switch other := w.names[name]; {
	case other == "" && redefines:
		return fmt.Errorf("it redefines nothing: no class that is embedded before it has a field %s", name)
	case other != "" && !redefines && w.shared == 0:
		return fmt.Errorf("the name is ambiguous: %s has a field %s, too. Take another name; or add redefines to the tag, so that this one counts; "+
			`or, of two parents, give the later one the tag do:"shared", so that the first one's counts`, other, name)
	}
	return nil
}

// setDefault parses the default in a tag.
func setDefault(d *decl.Field, tag fields.Tag) (err error) {
	switch {
	case !tag.HasDefault:
		return nil
	case d.Kind != FieldState:
		return fmt.Errorf("%w: only state fields have a default", ErrSchema)
	}
	if d.Default, err = d.Type.ParseText(tag.Default); err != nil {
		return fmt.Errorf("%w: default=%s: %w", ErrSchema, tag.Default, err)
	}
	return nil
}

// checkMember refuses members that Go allows but a class cannot have.
func checkMember(f reflect.StructField, tagged bool) error {
	_, method := reflect.PointerTo(objectType).MethodByName(f.Name)
	_, isSent := sentOf(f.Type)
	switch {
	case f.Type == objectType:
		return fmt.Errorf("%w: do.Object is embedded, it has no name", ErrSchema)
	case !f.IsExported():
		return fmt.Errorf("%w: it is not exported: what only one process knows belongs in a behaviour that embeds the class", ErrSchema)
	case f.Type.Kind() == reflect.Pointer:
		return fmt.Errorf("%w: %v is a pointer: a field is a value", ErrSchema, f.Type)
	case !tagged && (isSent || f.Type == molecularType):
		return fmt.Errorf(`%w: it has no do tag: write who may send it and who hears it, like do:"broadcast,ownsend", or do:"ai"`, ErrSchema)
	case !tagged && inputTypeOf(f.Type) != nil:
		return fmt.Errorf(`%w: it has no do tag: write its steps per second, like do:"rate=30"`, ErrSchema)
	case !tagged:
		return fmt.Errorf(`%w: it has no do tag: write where it lives, like do:"required,broadcast", or do:"-" to leave it out`, ErrSchema)
	case method || f.Name == "Object":
		return fmt.Errorf("%w: it would hide %s of do.Object", ErrSchema, f.Name)
	case f.Name == "Generate" || f.Name == "Disable":
		return fmt.Errorf("%w: On%s is called when the object itself does that: take another name", ErrSchema, f.Name)
	}
	return nil
}

// constrained reports whether a tag has words about a value.
func constrained(t fields.Tag) bool {
	return t.Min+t.Max+t.MinLen+t.MaxLen+t.Pattern+t.As != "" || t.OneOf != nil || t.Scale != 0 || t.Mod != 0 || t.Elem != nil || t.Key != nil
}

// bare reports whether rt only gives another name to the class that it embeds, as in type Wall struct{ Placed }. That is a subclass if it
// is registered by Registry.Class or embedded by a class, and otherwise a behaviour. With a side in its name, or with a handler that the
// class lacks, it is always a behaviour.
func bare(rt reflect.Type) bool {
	if rt.NumField() != 1 || !rt.Field(0).Anonymous || sideOf(rt.Name()) != SideClient || declares(rt) {
		return false
	}
	parent := rt.Field(0).Type
	if !holdsObject(parent) || !declares(parent) && !bare(parent) {
		return false
	}
	for method := range reflect.PointerTo(rt).Methods() {
		_, _, handler := cutVerb(method.Name)
		if _, inherited := reflect.PointerTo(parent).MethodByName(method.Name); handler && !inherited {
			return false
		}
	}
	return true
}

// planOf returns the plan of rt in this registry, where a bare struct in it may have been registered as a class.
func (r *Registry) planOf(rt reflect.Type) (*plan, error) {
	p, err := planOf(rt)
	if err != nil {
		return nil, err
	}
	for _, l := range p.Layers[:len(p.Layers)-1] {
		if r.types[l.GoType.Name()] == l.GoType {
			return makePlan(rt, l.GoType)
		}
	}
	return p, nil
}

// classPlanOf returns the plan of a type that is meant as a class.
func classPlanOf(rt reflect.Type) (*plan, error) {
	if bare(rt) {
		return makePlan(rt, rt)
	}
	return planOf(rt)
}

// checkNoBehaviour refuses a new class that an earlier registration has taken for a behaviour of its parent, or for a part of one.
func (r *Registry) checkNoBehaviour(class reflect.Type) error {
	var first *bridge.Behaviour
	for _, b := range r.shared.ByType {
		if slices.ContainsFunc(b.Plan.Layers, func(l layer) bool { return l.GoType == class }) &&
			(first == nil || b.Plan.Type.Name() < first.Plan.Type.Name()) {
			first = b
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("do: class %s: %w: it declares nothing, so %s was registered as a behaviour of %s: if %[1]s is a class, call Class before Behave",
		class.Name(), ErrSchema, first.Plan.Type.Name(), first.Plan.Class)
}

// findBases notes the ancestors as which As returns an object. An ancestor is left out if one of its members is hidden, or is the second
// copy of a shared one: a value that is assigned to such a member is never saved.
func (w *walker) findBases() error {
	p := w.plan
	for _, a := range p.class.linear[:len(p.class.linear)-1] {
		base := layer{GoType: p.types[a.name], Offset: w.offsets[a.name]}
		dead := w.deadMember(base)
		switch {
		case dead == "":
			p.bases = append(p.bases, base)
		case a.traits.Subclasses:
			return fmt.Errorf("do: class %s: %w: %s has the word subclasses, but a %[1]s cannot be used as a %[3]s: another member hides its %s",
				p.class, ErrSchema, a, dead)
		}
	}
	return nil
}

// deadMember returns the name of a field that Go code reaches through an embedded class in another place than where the plan has it.
func (w *walker) deadMember(base layer) string {
	for _, f := range w.plan.class.schema.byName[base.GoType.Name()].fields {
		live := w.plan.class.byName[f.Name]
		offset, _ := offsetOf(base.GoType, w.plan.types[f.Class.name])
		if live.Class != f.Class || base.Offset+offset != w.offsets[f.Class.name] {
			return f.Name
		}
	}
	return ""
}

// offsetOf returns where rt has the first occurrence of a class that it is or embeds.
func offsetOf(rt, class reflect.Type) (offset uintptr, ok bool) {
	if rt == class {
		return 0, true
	}
	for f := range rt.Fields() {
		if !f.Anonymous || !holdsObject(f.Type) || f.Tag.Get("do") == "-" {
			continue
		}
		if offset, ok := offsetOf(f.Type, class); ok {
			return f.Offset + offset, true
		}
	}
	return 0, false
}
