package dc

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

// Notice is something in a file that our schema does not have, or expresses differently.
type Notice struct {
	At   decl.Position
	Text string
}

func (n Notice) String() string { return n.At.String() + n.Text }

// Schema returns the schema of the files, and notices about what was left out or expressed differently, in the order of the
// files. https://github.com/otpd/otpd/blob/main/docs/games/schema.md has the mapping. Errors wrap do.ErrSchema and
// start with the position.
func (f *File) Schema() (*do.Schema, []Notice, error) {
	m := newMapper()
	var decls []decl.Class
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
	decl.AddRights(decls, f.rights)
	s, err := evolve.NewSchema(decls, f.bindings)
	if err != nil {
		return nil, m.notices, err
	}
	return evolve.WithStep(s, f.step), m.notices, nil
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
func (m *mapper) notice(at decl.Position, format string, args ...any) {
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

func (m *mapper) class(c *class) (decl.Class, error) {
	d := decl.Class{Name: exported(c.name), Traits: c.traits, Was: c.was, At: c.at}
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
func (m *mapper) field(f *field) (decl.Field, error) {
	d := decl.Field{Name: memberName(f), At: f.at}
	switch f.form {
	case gone:
		return decl.Field{Gone: true, At: f.at}, nil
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
func (m *mapper) keywords(f *field, d *decl.Field) {
	for _, k := range f.keywords {
		one := fields.WordOf(k.name)
		notOfField := fields.OnMap.In(one) || k.name == lex.SaveWithoutLatest
		if one == 0 || notOfField || (k.declared && one.Guarded() != 0) {
			m.notice(k.at, "field %s: the keyword %s has no meaning here and is left out", f.name, k.name)
			continue
		}
		d.Keywords |= fields.Keyword(one)
		d.Words |= one.Later()
	}
	d.Timeout, d.Save, d.Secret, d.Was, d.Retired = f.timeout, f.save, f.secret, f.was, f.retired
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
func (m *mapper) noted(f *field, d *decl.Field) (bool, error) {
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
func (m *mapper) annotate(f *field, d *decl.Field, t *fields.Type) error {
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
func (m *mapper) setDefault(f *field, d *decl.Field) error {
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

// encode sets the default of d to v. For in see appendValue.
func (m *mapper) encode(v *value, d *decl.Field, in *typ) (err error) {
	var text strings.Builder
	if err := appendValue(&text, v, d.Type, in); err != nil {
		return err
	}
	if d.Default, err = d.Type.ParseText(text.String()); err != nil {
		return failAt(v.at, "field %s: %w", d.Name, err)
	}
	return nil
}

// objectMethods are the methods of do.Object. Finding them by reflection would make the linker keep every exported
// method of the program, which adds megabytes to libotpd.
var objectMethods = []string{
	"Class", "Commit", "Delete", "ID", "IsSet", "Location", "Move", "Owner", "Save", "Touch", "Unset", "Version",
}

// objectMethod reports whether every object has a method with that name.
func objectMethod(name string) bool { return slices.Contains(objectMethods, name) }

// fieldType returns the type of a parameter field or an atomic field: none without arguments, that of the argument if there is
// one, and a struct of several.
func (m *mapper) fieldType(f *field) (*fields.Type, error) {
	text, err := m.paramsText(f)
	if err != nil {
		return nil, err
	}
	t, err := fields.ParseType(text)
	if err != nil {
		return nil, failAt(f.at, "field %s: %w", f.name, err)
	}
	return t, nil
}

// paramsText returns the type of a field's only parameter, or a struct of all.
func (m *mapper) paramsText(f *field) (string, error) { return m.typeText(valueType(f)) }

// argNames returns the names of arguments as members of a struct. An argument without a name is called Arg and its position from
// 1.
func argNames(params []param) []string {
	names, taken := make([]string, len(params)), make(map[string]bool, len(params))
	for i := range params {
		names[i] = uniqueName(params[i].name, "Arg", i, taken)
	}
	return names
}

// uniqueName takes the exported name, or without one prefix and position.
func uniqueName(name, prefix string, i int, taken scope) string {
	return taken.take(cmp.Or(exported(name), prefix+strconv.Itoa(i+1)))
}

// structType returns the type of a struct or dclass as a value.
func (m *mapper) structType(c *class) (*fields.Type, error) {
	text, err := m.structText(c)
	if err != nil {
		return nil, err
	}
	return fields.ParseType(text)
}

func (m *mapper) structText(c *class) (string, error) {
	var b strings.Builder
	if c.constructor != nil {
		m.constructor(c)
	}
	if c.choice != nil && c.choice.fallback == nil && c.choice.open() {
		m.notice(c.at, "the switch takes keys that it has no case for, too")
	}
	for i, f := range c.members {
		t, err := m.paramsText(f)
		if err != nil {
			return "", err
		}
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(c.memberNames[i] + " " + t)
	}
	return "{" + b.String() + "}", nil
}

// setMembers sets the members of a struct or dclass as a value, in the order of the files, and their names. If several have the
// same name, the child's comes before its parents', and the first parent's before the second's (rule 153). Molecular fields
// consist of others, and are no members.
func (c *class) setMembers() {
	seen, taken := make(map[*class]bool), make(map[string]bool)
	var walk func(c *class)
	walk = func(a *class) {
		if seen[a] {
			return
		}
		seen[a] = true
		for _, f := range a.fields {
			if f.form != gone && f.form != molecular && !taken[f.name] {
				c.members = append(c.members, f)
			}
			taken[f.name] = f.name != ""
		}
		for _, p := range a.parents {
			walk(p)
		}
	}
	walk(c)
	slices.SortFunc(c.members, func(a, b *field) int { return a.number - b.number })
	clear(taken)
	for i, f := range c.members {
		c.memberNames = append(c.memberNames, uniqueName(f.name, "Member", i, taken))
	}
}

// typeText is the canonical text of a type, or close to it.
func (m *mapper) typeText(t *typ) (string, error) {
	switch t.base {
	case baseClass:
		return m.structText(t.class)
	case baseArray:
		return m.arrayText(t)
	case baseString:
		return "string" + m.lengths(t, t.ranges), nil
	case baseBlob, baseBlob32:
		return "bytes" + m.lengths(t, t.ranges), nil
	case baseUint32Uint8Array:
		return "[]{Wide uint32, Narrow uint8}", nil
	}
	if e, ok := elems[t.base]; ok {
		elem := *t
		elem.base = e
		return m.listText(t, &elem, nil)
	}
	return m.numberText(t)
}

// lengths returns the constraint of a length. The caller adds the space that a slice needs.
func (m *mapper) lengths(t *typ, ranges []span) string {
	if len(ranges) == 0 {
		return ""
	}
	lo, hi := ranges[0].lo.abs, ranges[0].hi.abs
	for _, r := range ranges[1:] {
		lo, hi = min(lo, r.lo.abs), max(hi, r.hi.abs)
	}
	if len(ranges) > 1 {
		m.notice(t.at, "the lengths between the %d ranges are allowed, too: %d to %d", len(ranges), lo, hi)
	}
	if lo == 0 {
		return fmt.Sprintf("(max %d)", hi)
	}
	return fmt.Sprintf("(min %d, max %d)", lo, hi)
}

// arrayText returns the type of a list. With exactly n elements it is an array, and of chars a string.
func (m *mapper) arrayText(t *typ) (string, error) {
	e := t.elem
	if e.base == baseChar && len(e.ranges) == 0 {
		return "string" + m.lengths(t, t.ranges), nil
	}
	if len(t.ranges) == 1 && t.ranges[0].lo.abs == t.ranges[0].hi.abs {
		elem, err := m.typeText(e)
		return fmt.Sprintf("[%d]%s", t.ranges[0].lo.abs, elem), err
	}
	return m.listText(t, e, t.ranges)
}

// listText returns the type of a list of e. Lists of bytes become bytes, or a list of uint16 if the elements are constrained.
func (m *mapper) listText(t, e *typ, size []span) (string, error) {
	elem, err := m.typeText(e)
	if err != nil {
		return "", err
	}
	if elem == "uint8" {
		return "bytes" + m.lengths(t, size), nil
	}
	if rest, ok := strings.CutPrefix(elem, "uint8("); ok {
		elem = "uint16(" + rest
		m.notice(t.at, "the elements are uint16, since a list of uint8 is bytes, which have no range")
	}
	return "[]" + m.lengths(t, size) + " " + elem, nil
}

// numberText returns the type of a number: an int, a float, or, with a divisor or a modulus, a packed float.
func (m *mapper) numberText(t *typ) (string, error) {
	word := baseWords[t.base]
	float := t.base == baseFloat32 || t.base == baseFloat64
	switch {
	case t.base == baseChar:
		word = "uint8"
	case float && t.divisor != 1:
		m.notice(t.at, "the divisor of a %s is left out: it travels as it is", word)
	case float && t.modulus != 0:
		m.notice(t.at, "the modulus of a %s is left out: it is not brought into [0, %v)", word, t.modulus)
	}
	packed := !float && (t.divisor != 1 || t.modulus != 0)
	if packed && (t.base == baseInt64 || t.base == baseUint64) {
		packed = false
		m.notice(t.at, "%s/%d is a float64: only up to 32 bits are packed", word, t.divisor)
		word, float = "float64", true
	}
	cons, err := m.numberRange(t, float || packed)
	if err != nil || !packed {
		return word + cons, err
	}
	packing := " as " + word
	if t.divisor != 1 {
		packing += "/" + strconv.FormatUint(uint64(t.divisor), 10)
	}
	if t.modulus != 0 {
		if scaled := t.modulus * float64(t.divisor); scaled != math.Round(scaled) {
			m.notice(t.at, "the modulus %v is left out: with the divisor %d it is not whole", t.modulus, t.divisor)
		} else {
			packing += "%" + strconv.FormatFloat(t.modulus, 'g', -1, 64)
		}
	}
	return "float64" + cons + packing, nil
}

// maxOneOf is the most single values in a list of allowed ones.
const maxOneOf = 32

// appendValues appends the whole numbers of s, up to one more than maxOneOf.
func (s span) appendValues(all []string) []string {
	for v, last := s.lo.bits(), s.hi.bits(); len(all) <= maxOneOf; v++ {
		if s.lo.negative && int64(v) < 0 {
			all = append(all, strconv.FormatInt(int64(v), 10))
		} else {
			all = append(all, strconv.FormatUint(v, 10))
		}
		if v == last {
			break
		}
	}
	return all
}

// numberRange returns the constraint of a number. Several ranges become a list of values if these are few, else one range over
// all of them.
func (m *mapper) numberRange(t *typ, real bool) (string, error) {
	if len(t.ranges) == 0 {
		return "", nil
	}
	lo, hi := t.ranges[0].lo, t.ranges[0].hi
	var all []string
	few := !real
	for _, r := range t.ranges {
		if !real && (!r.lo.whole || !r.hi.whole) {
			return "", failAt(t.at, "the range %s-%s of a whole number is not whole", r.lo, r.hi)
		}
		if r.lo.real < lo.real {
			lo = r.lo
		}
		if r.hi.real > hi.real {
			hi = r.hi
		}
		if few = few && r.hi.real-r.lo.real < maxOneOf; few {
			all = r.appendValues(all)
		}
		few = few && len(all) <= maxOneOf
	}
	switch {
	case len(t.ranges) == 1:
	case few:
		return "(oneof " + strings.Join(all, "|") + ")", nil
	default:
		m.notice(t.at, "the values between the %d ranges are allowed, too: %s to %s", len(t.ranges), lo, hi)
	}
	return "(" + lo.String() + ".." + hi.String() + ")", nil
}

// fieldDefault returns the default of a whole field: its own, or one composed of those of its parts. explicit is false if neither
// has one.
func fieldDefault(f *field) (v value, explicit bool) {
	switch {
	case f.def != nil && len(f.params) == 1 && f.def.kind == lex.Punct && len(f.def.list) == 1:
		return f.def.list[0], true // setX(uint8 x) = (5)
	case f.def != nil:
		return *f.def, true
	case len(f.params) == 1:
		return paramDefault(&f.params[0])
	}
	return composed(f.at, argNames(f.params), func(i int) (value, bool) { return paramDefault(&f.params[i]) })
}

// valueType returns the type of a field's default: that of its only parameter, or a struct of all.
func valueType(f *field) *typ {
	if len(f.params) == 1 {
		return f.params[0].typ
	}
	c := &class{memberNames: argNames(f.params)}
	for _, p := range f.params {
		c.members = append(c.members, &field{at: p.at, params: []param{p}})
	}
	return &typ{base: baseClass, class: c}
}

// composed returns a list of those named parts that have a default.
func composed(at decl.Position, names []string, part func(i int) (value, bool)) (value, bool) {
	v := value{at: at, kind: lex.Punct, repeat: 1}
	for i, name := range names {
		if d, ok := part(i); ok {
			d.name = name
			v.list = append(v.list, d)
		}
	}
	return v, len(v.list) > 0
}

// paramDefault returns a parameter's own default, else that of its type.
func paramDefault(p *param) (value, bool) {
	if p.def != nil {
		return *p.def, true
	}
	return typeDefault(p.typ)
}

// typeDefault returns the default of a typedef, or one composed of those of a struct's members.
func typeDefault(t *typ) (v value, explicit bool) {
	switch {
	case t.alias != nil && t.alias.def != nil:
		return *t.alias.def, true
	case t.base == baseClass && t.class.choice != nil:
		return t.class.choice.initial(t.class)
	case t.base == baseClass:
		return composed(t.at, t.class.memberNames, func(i int) (value, bool) { return fieldDefault(t.class.members[i]) })
	case t.base == baseArray && len(t.ranges) == 1 && t.ranges[0].lo.abs == t.ranges[0].hi.abs:
		if e, ok := typeDefault(t.elem); ok && t.ranges[0].lo.abs <= maxRepeat {
			e.repeat = int(t.ranges[0].lo.abs)
			return value{at: t.at, kind: lex.Punct, repeat: 1, list: []value{e}}, true
		}
	}
	return v, false
}

// appendValue writes v as a text for t.ParseText. in is its type in the file, nil if t does not come from the file.
func appendValue(b *strings.Builder, v *value, t *fields.Type, in *typ) error {
	if b.Len() > maxText {
		return failAt(v.at, "a default of more than %d bytes", maxText)
	}
	switch v.kind {
	case lex.Number:
		return appendNumber(b, v, t)
	case lex.String:
		return appendString(b, v, t)
	case lex.Hex:
		return appendHex(b, v, t)
	}
	switch t.Kind() {
	case fields.KindArray, fields.KindSlice:
		return appendList(b, v, t, in)
	case fields.KindStruct:
		return appendStruct(b, v, t, in)
	case fields.KindBytes, fields.KindString:
		raw, err := listBytes(v)
		if err != nil {
			return err
		}
		return appendString(b, &value{at: v.at, text: raw}, t)
	}
	return failAt(v.at, "a list is no %s", t)
}

// appendNumber writes a number. For a string it is a single byte, as in a list of characters.
func appendNumber(b *strings.Builder, v *value, t *fields.Type) error {
	switch t.Kind() {
	case fields.KindString, fields.KindBytes, fields.KindArray, fields.KindSlice, fields.KindMap, fields.KindStruct:
		return failAt(v.at, "the number %s is no %s", v.num, t)
	}
	b.WriteString(v.num.String())
	return nil
}

// appendString writes a string. It may also stand for its bytes: for a number the single byte, for a list all of them.
func appendString(b *strings.Builder, v *value, t *fields.Type) error {
	switch k := t.Kind(); {
	case k == fields.KindString:
		b.WriteString(strconv.Quote(v.text))
	case k == fields.KindBytes:
		b.WriteString("0x" + hex.EncodeToString([]byte(v.text)))
	case k == fields.KindArray || k == fields.KindSlice:
		b.WriteByte('[')
		for i := range len(v.text) {
			b.WriteByte(' ')
			if err := appendNumber(b, &value{at: v.at, num: number{whole: true, abs: uint64(v.text[i])}}, t.Elem()); err != nil {
				return err
			}
		}
		b.WriteByte(']')
	case k >= fields.KindInt8 && k <= fields.KindUint64 && len(v.text) == 1:
		b.WriteString(strconv.Itoa(int(v.text[0])))
	default:
		return failAt(v.at, "the string %q is no %s", v.text, t)
	}
	return nil
}

// appendHex writes <0a0b>. For Panda3D this is the encoded value, with its length in the first two bytes; for Astron it is the
// value alone. It is taken for the former if the first two bytes are the length of the rest.
func appendHex(b *strings.Builder, v *value, t *fields.Type) error {
	raw := v.text
	if k := t.Kind(); k != fields.KindString && k != fields.KindBytes {
		return failAt(v.at, "a hexadecimal string is the default of a string or blob only, not of %s", t)
	}
	if len(raw) >= 2 && int(raw[0])|int(raw[1])<<8 == len(raw)-2 {
		raw = raw[2:]
	}
	return appendString(b, &value{at: v.at, text: raw}, t)
}

// listBytes returns the bytes of a list of numbers and single characters.
func listBytes(v *value) (string, error) {
	var b strings.Builder
	for i := range v.list {
		e := &v.list[i]
		var one string
		switch {
		case e.kind == lex.Number && e.num.whole && e.num.abs < 256 && (!e.num.negative || e.num.abs == 0):
			one = string([]byte{byte(e.num.abs)})
		case e.kind == lex.String && len(e.text) == 1:
			one = e.text
		default:
			return "", failAt(e.at, "want a byte, 0 to 255")
		}
		b.WriteString(strings.Repeat(one, e.repeat))
	}
	return b.String(), nil
}

func appendList(b *strings.Builder, v *value, t *fields.Type, in *typ) error {
	var elem *typ
	if in != nil {
		elem = in.elem
	}
	b.WriteByte('[')
	for i := range v.list {
		e := &v.list[i]
		if e.name != "" {
			return failAt(e.at, "the elements of a list have no names")
		}
		for range e.repeat {
			b.WriteByte(' ')
			if err := appendValue(b, e, t.Elem(), elem); err != nil {
				return err
			}
		}
	}
	b.WriteByte(']')
	return nil
}

// appendStruct writes the members in order, or by name. Members that are not named keep their own default, else zero.
func appendStruct(b *strings.Builder, v *value, t *fields.Type, in *typ) error {
	members := t.Members()
	next, given := 0, 0
	isSwitch := in != nil && in.class != nil && in.class.choice != nil
	if isSwitch {
		var err error
		if v, err = in.class.choice.named(in.class, v); err != nil {
			return err
		}
	}
	write := func(e *value) error {
		var its *typ
		if in != nil && in.class != nil {
			its = valueType(in.class.members[next])
		}
		b.WriteString(" " + members[next].Name + ":")
		next++
		return appendValue(b, e, members[next-1].Type, its)
	}
	leaveOut := func() error {
		if in != nil && in.class != nil && !isSwitch {
			if d, ok := fieldDefault(in.class.members[next]); ok {
				return write(&d)
			}
		}
		next++
		return nil
	}
	b.WriteByte('{')
	for i := range v.list {
		e := &v.list[i]
		for range e.repeat {
			for e.name != "" && next < len(members) && members[next].Name != e.name && members[next].Name != exported(e.name) {
				if err := leaveOut(); err != nil {
					return err
				}
			}
			if next == len(members) {
				return failAt(e.at, "there is no member for this value in %s", t)
			}
			if err := write(e); err != nil {
				return err
			}
			given++
		}
	}
	if named := len(v.list) > 0 && v.list[len(v.list)-1].name != ""; !named && given < len(members) {
		return failAt(v.at, "%d values for the %d members of %s", given, len(members), t)
	}
	for next < len(members) {
		if err := leaveOut(); err != nil {
			return err
		}
	}
	b.WriteByte('}')
	return nil
}
