package dc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Notice is something in a file that our schema does not have, or expresses differently.
type Notice struct {
	At   do.Position
	Text string
}

func (n Notice) String() string { return n.At.String() + n.Text }

// Schema returns the schema of the files, and notices about what was left out or expressed differently, in the order of the
// files. docs/games/schema.md has the mapping. Errors wrap do.ErrSchema and start with the position.
func (f *File) Schema() (*do.Schema, []Notice, error) {
	m := newMapper()
	var decls []do.ClassDecl
	for _, c := range f.classes {
		if c.isStruct {
			continue
		}
		d, err := m.class(c)
		if err != nil {
			return nil, nil, err
		}
		decls = append(decls, d)
	}
	s, err := do.NewSchema(decls, f.bindings)
	if err != nil {
		return nil, m.notices, err
	}
	return s.WithStep(f.step), m.notices, nil
}

// TypeNames returns the names that the files give to structs, by the canonical text of the type: see GoSource.
func (f *File) TypeNames() map[string]string {
	names := make(map[string]string)
	for _, c := range slices.Concat(f.classes, f.switches) {
		if !c.isStruct {
			continue
		}
		if t, err := newMapper().structType(c); err == nil && names[t.String()] == "" {
			names[t.String()] = exported(c.name)
		}
	}
	return names
}

// mapper converts the contents of files to declarations.
type mapper struct {
	notices []Notice
	told    map[Notice]bool
}

func newMapper() *mapper { return &mapper{told: make(map[Notice]bool)} }

// notice adds a notice once, because a struct is converted each time it is named.
func (m *mapper) notice(at do.Position, format string, args ...any) {
	n := Notice{at, fmt.Sprintf(format, args...)}
	if !m.told[n] {
		m.told[n] = true
		m.notices = append(m.notices, n)
	}
}

func (m *mapper) constructor(c *class) {
	m.notice(c.constructor.at, "the constructor %s is left out", c.name)
}

// exported returns an exported Go name. By convention, names in the files start with a lower-case letter.
func exported(name string) string {
	if name == "" {
		return ""
	}
	if c := name[0]; c >= 'a' && c <= 'z' {
		name = string(c-'a'+'A') + name[1:]
	} else if c < 'A' || c > 'Z' {
		name = "X" + name
	}
	return name
}

// taken are the names of the members that every object has.
const taken = " Object Generate Disable "

// memberName returns the name of a field in its class. If every object has such a member, or it is the name of the class, an
// underscore is appended.
func memberName(f *field) string {
	name := exported(f.name)
	if strings.Contains(taken, " "+name+" ") || objectMethod(name) || name == exported(f.class.name) {
		name += "_"
	}
	return name
}

func (m *mapper) class(c *class) (do.ClassDecl, error) {
	d := do.ClassDecl{Name: exported(c.name), Traits: c.traits, Was: c.was, At: c.at}
	for _, p := range c.parents {
		d.Parents = append(d.Parents, exported(p.name))
	}
	if c.constructor != nil {
		m.constructor(c)
	}
	for _, f := range c.fields {
		fd, err := m.field(f)
		if err != nil {
			return d, err
		}
		d.Fields = append(d.Fields, fd)
	}
	return d, nil
}

// field converts one field. A stored value (required, ram, db) becomes a state field, any other an event.
func (m *mapper) field(f *field) (do.FieldDecl, error) {
	d := do.FieldDecl{Name: memberName(f), At: f.at}
	switch f.form {
	case gone:
		return do.FieldDecl{Gone: true, At: f.at}, nil
	case molecular:
		d.Kind = do.FieldMolecular
		for _, p := range f.parts {
			d.Parts = append(d.Parts, memberName(p))
		}
		if f.note != nil {
			return d, failAt(f.note.At, "a molecular field has no structured comment")
		}
		return d, nil
	}
	m.keywords(f, &d)
	noted, err := m.noted(f, &d)
	if err != nil || noted {
		return d, err
	}
	t, err := m.fieldType(f)
	if err != nil {
		return d, err
	}
	if err := m.annotate(f, &d, t); err != nil {
		return d, err
	}
	return d, m.setDefault(f, &d)
}

// keywords sets the keywords and the kind that they imply.
func (m *mapper) keywords(f *field, d *do.FieldDecl) {
	for _, k := range f.keywords {
		one, err := fields.ParseKeyword(k.name)
		if err != nil {
			m.notice(k.at, "field %s: the keyword %s has no meaning here and is left out", f.name, k.name)
		}
		d.Keywords |= one
	}
	d.Timeout, d.Secret, d.Was, d.Retired = f.timeout, f.secret, f.was, f.retired
	if d.Indexes = f.indexes; d.Indexes.Added {
		d.Keywords |= fields.Index
	}
	const stored = fields.Required | fields.RAM
	if !d.Keywords.Any(stored | fields.DB) {
		d.Kind = do.FieldEvent
	}
	if d.Keywords.Has(fields.ClRecv) && !d.Keywords.Any(stored) {
		d.Keywords &^= fields.ClRecv
		m.notice(f.at, "field %s: clrecv is left out: it is about the value at entry, which only required and ram fields have", f.name)
	}
}

// noted converts a field whose structured comment has its type, because .dc has only a similar one.
func (m *mapper) noted(f *field, d *do.FieldDecl) (bool, error) {
	if f.note == nil || !strings.Contains(f.note.Text, "type=") {
		return false, nil
	}
	if err := m.annotate(f, d, nil); err != nil {
		return true, err
	}
	if len(f.params) > 0 && f.params[0].def != nil && d.Default == nil {
		return true, m.encode(f.params[0].def, d, nil)
	}
	return true, nil
}

// annotate applies the type and the structured comment to d.
func (m *mapper) annotate(f *field, d *do.FieldDecl, t *fields.Type) error {
	d.Type = t
	if f.note == nil {
		return nil
	}
	if err := d.Annotate(f.note.Text, t); err != nil {
		return failAt(f.note.At, "field %s: %w", f.name, err)
	}
	return nil
}

// setDefault sets the default in the files: that of the field, or one composed of those of its parts.
func (m *mapper) setDefault(f *field, d *do.FieldDecl) error {
	v, explicit := fieldDefault(f)
	switch {
	case !explicit:
		return nil
	case d.Default != nil:
		return failAt(v.at, "field %s: it has a default in its structured comment, too", f.name)
	case d.Kind != do.FieldState:
		m.notice(f.at, "field %s: its default is left out: only what is kept has one", f.name)
		return nil
	}
	return m.encode(&v, d, valueType(f))
}

// encode sets the default of d to v. For in see valueText.
func (m *mapper) encode(v *value, d *do.FieldDecl, in *typ) error {
	text, err := valueText(v, d.Type, in)
	if err != nil {
		return err
	}
	if d.Default, err = d.Type.ParseText(text); err != nil {
		return failAt(v.at, "field %s: %w", d.Name, err)
	}
	return nil
}
