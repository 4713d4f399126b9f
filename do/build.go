package do

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// maxFields limits how many fields a short text can produce by inheritance.
const maxFields = 1 << 18

// newSchema makes a schema of declarations: it checks them, linearises the classes and numbers the fields. Errors wrap
// ErrSchema and name class and field.
func newSchema(classes []decl.Class, uberdogs []Binding, step int) (*Schema, error) {
	s := &Schema{byName: make(map[string]*Class, len(classes))}
	if err := s.extend(classes, uberdogs); err != nil {
		return nil, err
	}
	if err := s.addPlaceMark(); err != nil {
		return nil, err
	}
	s.step = max(step, 0)
	s.text = append(schemaText(s, true), stepText(s.step)...)
	s.summary = sha256.Sum256(schemaText(s, false))
	return s, nil
}

// extend adds classes and bindings to a schema under construction, without looking at its other classes again. After an error
// the schema is as before.
func (s *Schema) extend(classes []decl.Class, uberdogs []Binding) error {
	before := *s
	err := s.addClasses(classes)
	if err == nil && s.byName[decl.PlaceMark] != nil {
		err = s.addPlaceMark() // which only checks it then
	}
	if err == nil && len(uberdogs) > 0 {
		err = s.bind(uberdogs)
	}
	if err != nil {
		for _, c := range s.classes[len(before.classes):] {
			delete(s.byName, c.name)
		}
		*s = before
	}
	return err
}

// addClasses appends classes and checks their defaults.
func (s *Schema) addClasses(classes []decl.Class) error {
	first := len(s.classes)
	for i := range classes {
		if err := s.add(&classes[i]); err != nil {
			at := classes[i].At
			if in, ok := err.(*fieldError); ok {
				at = in.at
			}
			return fmt.Errorf("do: %sclass %s: %w", at, classes[i].Name, err)
		}
	}
	for _, c := range s.classes[first:] { // now that all names are known
		for _, f := range c.stored {
			if m := markOf(f.Keywords); m != nil && m.check != nil {
				if err := m.check(s, f.initial); err != nil {
					return fmt.Errorf("do: %sclass %s: field %s: %w: the default: %w", c.ownAt(f.Name), c.name, f.Name, ErrSchema, err)
				}
			}
		}
	}
	return nil
}

// bind adds bindings of UberDOGs and checks them.
func (s *Schema) bind(uberdogs []Binding) error {
	s.uberdogs = slices.Concat(s.uberdogs, uberdogs)
	slices.SortStableFunc(s.uberdogs, func(a, b Binding) int { return a.ID.Compare(b.ID) })
	for i, b := range s.uberdogs {
		if err := s.checkUberDOG(b); err != nil {
			return fmt.Errorf("do: uberdog %s: %w", b.ID, err)
		}
		if i > 0 && s.uberdogs[i-1].ID == b.ID {
			return fmt.Errorf("do: uberdog %s: %w: the id is bound twice, to %s and %s", b.ID, ErrSchema, s.uberdogs[i-1].Class, b.Class)
		}
	}
	return nil
}

// fieldError wraps an error with the name and the position of a field.
type fieldError struct {
	at   decl.Position
	name string
	err  error
}

func (e *fieldError) Error() string { return "field " + e.name + ": " + e.err.Error() }

func (e *fieldError) Unwrap() error { return e.err }

// checkUberDOG refuses bindings that cannot be reached, and classes with stored fields, which an UberDOG cannot have (rule 171).
func (s *Schema) checkUberDOG(b Binding) error {
	c := s.byName[b.Class]
	switch {
	case !b.ID.IsWellKnown():
		return fmt.Errorf("%w: an UberDOG has a well-known id (do.WellKnown)", ErrSchema)
	case b.ID.Number() > MaxUberDOG:
		return fmt.Errorf("%w: an UberDOG's number is at most %d, since clients name it in 31 bits", ErrSchema, uint32(MaxUberDOG))
	case c == nil:
		return fmt.Errorf("%w: there is no class %s", ErrSchema, b.Class)
	}
	for _, f := range c.fields {
		if f.Kind == FieldState || f.Kind == FieldMolecular {
			return fmt.Errorf("%w: an UberDOG has no state, and %s is a %s field", ErrSchema, f, f.Kind)
		}
		if f.OwnerAnswers() {
			return fmt.Errorf("%w: an UberDOG has no owner, who would answer %s: leave out ownrecv", ErrSchema, f)
		}
	}
	return nil
}

// add makes the class of d and appends it.
func (s *Schema) add(d *decl.Class) error {
	if err := checkName(d.Name); err != nil {
		return err
	}
	if s.byName[d.Name] != nil {
		return fmt.Errorf("%w: declared twice", ErrSchema)
	}
	if len(d.Parents) >= fields.MaxLevels {
		return fmt.Errorf("%w: %d parents, %d are allowed", ErrSchema, len(d.Parents), fields.MaxLevels-1)
	}
	c := &Class{schema: s, name: d.Name, was: d.Was, number: uint32(len(s.classes)), own: slices.Clone(d.Fields), byName: make(map[string]*Field)}
	for _, name := range d.Parents {
		p := s.byName[name]
		if p == nil {
			return fmt.Errorf("%w: parent %s is not declared before it", ErrSchema, name)
		}
		if slices.Contains(c.parents, p) {
			return fmt.Errorf("%w: parent %s is named twice", ErrSchema, name)
		}
		c.parents = append(c.parents, p)
	}
	if err := c.linearise(); err != nil {
		return err
	}
	if err := Traits(d.Traits).check(); err != nil {
		return err
	}
	c.ownTraits = Traits(d.Traits)
	for _, a := range c.linear {
		c.traits = a.ownTraits.with(c.traits)
	}
	if c.traits.OnMap && !c.traits.Persistent {
		return fmt.Errorf("%w: onmap needs persistent", ErrSchema)
	}
	if err := c.checkOwn(); err != nil {
		return err
	}
	if err := c.checkWas(); err != nil {
		return err
	}
	if err := c.numberFields(); err != nil {
		return err
	}
	if s.fields += len(c.fields); s.fields > maxFields {
		return fmt.Errorf("%w: with it the schema has more than %d fields, inherited ones counted in each class", ErrSchema, maxFields)
	}
	c.rights = c.validRights(d.Rights)
	c.text = classText(c, false)
	h := sha256.New()
	for _, a := range c.linear {
		h.Write([]byte(a.text))
	}
	h.Sum(c.summary[:0])
	s.marks |= c.marks
	c.setLedger()
	s.hasLedger = s.hasLedger || len(c.ledger) > 0
	s.traits = s.traits.with(c.traits)
	c.patchable = slices.ContainsFunc(c.stored, (*Field).Patchable)
	s.classes = append(s.classes, c)
	s.byName[c.name] = c
	return nil
}

// linearise sets c.linear by C3: every class after its children, parents in the order of the declaration, and consistent with the
// linearisation of each parent. See Barrett et al., "A Monotonic Superclass Linearization for Dylan", OOPSLA 1996.
func (c *Class) linearise() error {
	var todo [][]*Class
	for _, p := range c.parents {
		l := slices.Clone(p.linear)
		slices.Reverse(l)
		todo = append(todo, l)
	}
	todo = append(todo, slices.Clone(c.parents))
	order := []*Class{c}
	for {
		todo = slices.DeleteFunc(todo, func(l []*Class) bool { return len(l) == 0 })
		if len(todo) == 0 {
			break
		}
		next := nextC3(todo)
		if next == nil {
			before, after := contradiction(todo)
			return fmt.Errorf("%w: the order of its parents contradicts the order of theirs (C3): %s before %s, and the other way round",
				ErrSchema, before, after)
		}
		order = append(order, next)
		for i, l := range todo {
			if l[0] == next {
				todo[i] = l[1:]
			}
		}
	}
	if len(order) > fields.MaxLevels {
		return fmt.Errorf("%w: with its ancestors it is %d classes deep, %d are allowed", ErrSchema, len(order), fields.MaxLevels)
	}
	slices.Reverse(order)
	c.linear = order
	return nil
}

// nextC3 returns the first head that is in no tail.
func nextC3(todo [][]*Class) *Class {
	for _, l := range todo {
		if !slices.ContainsFunc(todo, func(o []*Class) bool { return slices.Contains(o[1:], l[0]) }) {
			return l[0]
		}
	}
	return nil
}

// contradiction returns two classes each of which has to come before the other, if nextC3 finds none. Every head is then in a
// tail, so following the order backwards leads into a cycle.
func contradiction(todo [][]*Class) (before, after *Class) {
	before = todo[0][0]
	for range todo {
		after = before
		i := slices.IndexFunc(todo, func(l []*Class) bool { return slices.Contains(l[1:], after) })
		before = todo[i][0]
	}
	return before, after
}

// checkOwn checks the class's own declarations.
func (c *Class) checkOwn() error {
	if len(c.own) > fields.MaxOwnFields {
		return fmt.Errorf("%w: %d own fields, %d are allowed", ErrSchema, len(c.own), fields.MaxOwnFields)
	}
	seen := make(map[string]bool, len(c.own))
	for i := range c.own {
		f := &c.own[i]
		if f.Gone {
			c.own[i] = decl.Field{Gone: true}
			continue
		}
		err := checkField(f)
		if err == nil && seen[f.Name] {
			err = fmt.Errorf("%w: declared twice", ErrSchema)
		}
		if err == nil && f.Name == c.name {
			err = fmt.Errorf("%w: a field cannot have the name of its class", ErrSchema)
		}
		if err != nil {
			return &fieldError{f.At, f.Name, err}
		}
		seen[f.Name] = true
		f.Keywords &^= fields.AI // the default: the schema is the same with and without it
	}
	return nil
}

// numberFields gives c a Field for each declaration, own or inherited, that is neither removed nor hidden.
func (c *Class) numberFields() error {
	from := make(map[string]*Class) // the class that has a name: the child before the parent, the first parent before the second (rule 153)
	for _, a := range slices.Backward(c.linear) {
		for i := range a.own {
			if name := a.own[i].Name; name != "" && from[name] == nil {
				from[name] = a
			}
		}
	}
	molecular := make(map[*Field]*decl.Field)
	for level, a := range c.linear {
		row := make([]*Field, len(a.own))
		for i := range a.own {
			d := &a.own[i]
			if d.Gone || from[d.Name] != a {
				continue
			}
			f, err := c.newField(a, d, level, i)
			if err != nil {
				return &fieldError{d.At, d.Name, err}
			}
			if f.Kind == FieldMolecular {
				molecular[f] = d
			}
			row[i] = f
			c.byName[d.Name] = f
			c.fields = append(c.fields, f)
		}
		c.levels = append(c.levels, row)
	}
	slices.SortFunc(c.fields, func(a, b *Field) int { return int(a.Number) - int(b.Number) })
	for _, f := range c.fields {
		if d := molecular[f]; d != nil {
			if err := c.setParts(f, d.Parts); err != nil {
				return &fieldError{d.At, d.Name, err}
			}
		}
		if f.Kind == FieldState && f.Keywords.Any(fields.Required|fields.RAM) {
			f.Slot = len(c.stored)
			c.stored = append(c.stored, f)
		}
	}
	if err := c.setMarks(); err != nil {
		return err
	}
	if err := c.setInputs(); err != nil {
		return err
	}
	if err := c.checkThenBy(); err != nil {
		return err
	}
	return cmp.Or(c.checkColumns(), c.addPlaceFields())
}

// newField returns the Field of a declaration d of the ancestor a.
func (c *Class) newField(a *Class, d *decl.Field, level, index int) (*Field, error) {
	n, err := fields.NewNumber(level, index)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	f := &Field{
		Number: n, Name: d.Name, Class: a, Kind: d.Kind, Keywords: d.Keywords, Type: d.Type, Reply: d.Reply,
		Default: d.Default, Rate: d.Rate, Timeout: d.Timeout, Save: d.Save, Slot: -1,
		Secret: d.Secret, Was: d.Was, words: d.Words,
	}
	switch {
	case f.Kind == FieldState && f.Default != nil:
		f.initial = f.Default
	case f.Kind == FieldState:
		f.initial = f.Type.Zero()
	}
	return f, nil
}

// access are the keywords that all parts of a molecular field must share: the historical ones (rule 61), and review, because one
// update cannot have two kinds of writers.
const access = kept | clients | fields.Hearers | fields.Review | fields.Watched

// setParts sets the parts and keywords of a molecular field. If a part is hidden, the field that hides it is used instead (rule
// 153).
func (c *Class) setParts(f *Field, parts []string) error {
	latest := fields.Latest
	for _, name := range parts {
		p := c.byName[name]
		switch {
		case p == nil || p.Class == f.Class && p.Number > f.Number:
			return fmt.Errorf("%w: part %s is not declared before it", ErrSchema, name)
		case p.Kind == FieldMolecular || p.Kind == FieldCall:
			return fmt.Errorf("%w: part %s is a %s: parts are state fields or events", ErrSchema, name, p.Kind)
		case slices.Contains(f.Parts, p):
			return fmt.Errorf("%w: part %s is named twice", ErrSchema, name)
		case len(f.Parts) > 0 && (p.Keywords^f.Parts[0].Keywords)&access != 0:
			return fmt.Errorf("%w: part %s is %q and part %s is %q: all parts have the same keywords",
				ErrSchema, parts[0], f.Parts[0].Keywords&access, name, p.Keywords&access)
		}
		latest &= p.Keywords
		f.Secret = f.Secret || p.Secret
		f.words |= p.words
		f.Parts = append(f.Parts, p)
	}
	f.Keywords = f.Parts[0].Keywords&access | latest
	return nil
}

// checkColumns refuses db fields with names that some databases could not distinguish.
func (c *Class) checkColumns() error {
	seen := make(map[string]*Field)
	for _, f := range c.fields {
		if !f.Keywords.Has(fields.DB) || f.Kind != FieldState {
			continue
		}
		low := strings.ToLower(f.Name)
		if o := seen[low]; o != nil {
			return fmt.Errorf("field %s: %w: it differs from %s only in case, and both are db: some databases take them for one", f.Name, ErrSchema, o.Name)
		}
		seen[low] = f
	}
	return nil
}

// mapped is f of each.
func mapped[A, B any](in []A, f func(A) B) []B {
	var out []B
	for _, a := range in {
		out = append(out, f(a))
	}
	return out
}
