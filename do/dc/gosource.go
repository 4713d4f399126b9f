package dc

import (
	"cmp"
	"fmt"
	"go/format"
	gotoken "go/token"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

// GoSource returns a Go file that declares the classes of s in a package, with a function Register that registers them and their
// UberDOG bindings. names maps the canonical texts of struct types to names, like File.TypeNames. Other struct types are named
// after their first field.
//
// A Registry filled by it has the schema s, unless there are problems: what the schema language can express and Go cannot
// declare, each with advice. In the source, a comment marks the place of each problem.
func GoSource(s *do.Schema, pkg string, names map[string]string) (source []byte, problems []string, err error) {
	if !gotoken.IsIdentifier(pkg) {
		return nil, nil, fmt.Errorf("dc: %q is no name for a package", pkg)
	}
	g := &generator{names: names, types: known(), taken: scope{}}
	for _, c := range s.Classes() {
		if !gotoken.IsExported(c.Name()) || !gotoken.IsIdentifier(c.Name()) {
			return nil, nil, fmt.Errorf("dc: class %s: its name is no exported name of Go", c.Name())
		}
		g.taken[c.Name()] = true
	}
	g.function = g.taken.take("Register")
	for _, c := range s.Classes() {
		g.class(c)
	}
	g.register(s)
	var b strings.Builder
	b.WriteString("package " + pkg + "\n\nimport (\n")
	if g.usesTime {
		b.WriteString("\"time\"\n\n")
	}
	b.WriteString("\"github.com/otpd/otpd/do\"\n)\n" + g.out.String())
	b.WriteString(strings.Join(g.decls, ""))
	source, err = format.Source([]byte(b.String()))
	if err != nil {
		err = fmt.Errorf("dc: go source: %w", err)
	}
	return source, g.problems, err
}

// known maps the canonical texts of existing struct types to their names. Games need the methods of do.Grid to work with a grid.
func known() map[string]string {
	names := make(map[string]string)
	for _, rt := range []reflect.Type{reflect.TypeFor[do.Grid](), reflect.TypeFor[do.Edge](), reflect.TypeFor[do.Location]()} {
		if t, err := fields.TypeOf(rt, fields.Tag{}); err == nil {
			names[t.String()] = rt.String()
		}
	}
	return names
}

// generator writes one file.
type generator struct {
	out      strings.Builder
	decls    []string          // of struct types, in order of use
	types    map[string]string // canonical text to the name of a struct type
	names    map[string]string // preferred names
	taken    scope
	function string // statements that register
	usesTime bool
	problems []string
}

func (g *generator) problem(format string, args ...any) string {
	p := fmt.Sprintf(format, args...)
	g.problems = append(g.problems, p)
	return "// " + p + "\n"
}

// class writes the declaration of a class.
func (g *generator) class(c *do.Class) {
	var body strings.Builder
	body.WriteString(g.embedded(c))
	for _, f := range evolve.Own(c) {
		if f.Gone || f.Retired {
			body.WriteString("_ do.Gone\n")
			continue
		}
		body.WriteString(g.member(c, &f))
	}
	fmt.Fprintf(&g.out, "\n// %s is a class of distributed objects.\ntype %s struct {\n%s}\n", c.Name(), c.Name(), body.String())
}

// embedded writes the embedded classes, and reports those that Go cannot embed.
func (g *generator) embedded(c *do.Class) string {
	var b strings.Builder
	parents := c.Parents()
	traits := c.OwnTraits().String()
	if c.Was() != "" {
		traits = strings.TrimPrefix(traits+",was="+c.Was(), ",")
	}
	if traits != "" {
		b.WriteString("do.Object " + goTag([]string{traits}) + "\n")
	} else if len(parents) != 1 || len(evolve.Own(c)) == 0 {
		b.WriteString("do.Object\n")
	}
	for i, p := range parents {
		b.WriteString(p.Name())
		if sharing(parents, i) {
			b.WriteString(" `do:\"shared\"`")
		}
		b.WriteString("\n")
	}
	return b.String() + "\n"
}

// sharing reports whether the i-th parent shares an ancestor, or the name of a field, with an earlier one.
func sharing(parents []*do.Class, i int) bool {
	for _, before := range parents[:i] {
		for _, f := range parents[i].Fields() {
			if before.FieldByName(f.Name) != nil {
				return true
			}
		}
		if slices.ContainsFunc(parents[i].Ancestors(), before.IsA) {
			return true
		}
	}
	return false
}

// member writes one field.
func (g *generator) member(c *do.Class, f *decl.Field) string {
	why := ""
	switch {
	case !gotoken.IsExported(f.Name):
		why = "its name is not exported"
	case strings.Contains(taken, " "+f.Name+" ") || objectMethod(f.Name):
		why = "every object has a " + f.Name + " of its own"
	}
	if slices.ContainsFunc(c.Parents(), func(p *do.Class) bool { return p.Name() == f.Name }) {
		why = "the class embeds its parent by that name"
	}
	typ, tag, bad := g.goField(c, f)
	if slices.ContainsFunc(c.Parents(), func(p *do.Class) bool { return p.FieldByName(f.Name) != nil }) {
		tag = append(tag, "redefines")
	}
	why = cmp.Or(why, bad)
	if why != "" {
		return g.problem("class %s: field %s cannot be declared in Go: %s; rename it or leave it out of the schema", c.Name(), f.Name, why)
	}
	return f.Name + " " + typ + " " + goTag(tag) + "\n"
}

// goField returns the Go type of a field and the words of its tag. bad says why there is none.
func (g *generator) goField(c *do.Class, f *decl.Field) (typ string, words []string, bad string) {
	words = strings.Fields(f.Keywords.String())
	name := c.Name() + f.Name
	if f.Keywords.Has(fields.Input) {
		return "do.Input[" + g.goType(f.Type.Members()[1].Type.Elem(), name) + "]", []string{"rate=" + strconv.FormatFloat(f.Rate, 'g', -1, 64)}, ""
	}
	switch f.Kind {
	case do.FieldMolecular:
		words = []string{"of=" + quoteWord(strings.Join(f.Parts, "|"))}
		if parts := c.FieldByName(f.Name).Parts; parts[0].Kind == do.FieldEvent {
			return "do.Event[" + g.partsType(parts, name) + "]", words, ""
		}
		return "do.Molecular", words, ""
	case do.FieldEvent:
		typ = "do.Event[" + g.goType(f.Type, name) + "]"
	case do.FieldCall:
		typ = "do.Call[" + g.goType(f.Type, name) + ", " + g.goType(f.Reply, name+"Reply") + "]"
		if w, why := g.words(f.Reply); len(w) > 0 || why != "" {
			return "", nil, "its reply is constrained, which only the members of a struct can be"
		}
	default:
		typ = g.goType(f.Type, name)
	}
	constraints, bad := g.words(f.Type)
	words = append(words, constraints...)
	if f.Was[""] != "" {
		words = append(words, "was="+f.Was[""])
	}
	words = append(words, strings.Fields(f.Words.String())...)
	if f.Secret {
		words = append(words, "secret")
	}
	if f.Indexes.ThenBy != nil {
		words = append(words, "thenby="+strings.Join(f.Indexes.ThenBy, "|"))
	}
	if f.Rate != 0 {
		words = append(words, "rate="+strconv.FormatFloat(f.Rate, 'g', -1, 64))
	}
	if f.Save != 0 {
		words = append(words, "save="+f.Save.String())
	}
	if f.Timeout != 0 {
		words = append(words, "timeout="+f.Timeout.String())
	}
	if f.Default != nil {
		words = append(words, "default="+quoteWord(f.Type.Text(f.Default)))
	}
	if len(words) == 0 {
		words = []string{"ai"}
	}
	return typ, words, bad
}

// partsType declares a struct with the arguments of events that are sent together.
func (g *generator) partsType(parts []*do.Field, name string) string {
	name = g.taken.take(name)
	g.declare(name, "what events that are sent together carry", len(parts), func(i int) string {
		return parts[i].Name + " " + g.goType(parts[i].Type, parts[i].Class.Name()+parts[i].Name) + "\n"
	})
	return name
}

// declare declares a struct, before the types that the lines of its members declare.
func (g *generator) declare(name, what string, members int, line func(i int) string) {
	place, body := len(g.decls), ""
	g.decls = append(g.decls, "")
	for i := range members {
		body += line(i)
	}
	g.decls[place] = fmt.Sprintf("\n// %s is %s.\ntype %[1]s struct {\n%[3]s}\n", name, what, body)
}

// register writes the function that registers all classes in order.
func (g *generator) register(s *do.Schema) {
	fmt.Fprintf(&g.out, "\n// %s registers the classes in the order of the schema, and the UberDOGs.\nfunc %s(r *do.Registry) error {\n", g.function, g.function)
	g.out.WriteString("for _, class := range []any{\n")
	for _, c := range s.Classes() {
		g.out.WriteString(c.Name() + "{},\n")
	}
	g.out.WriteString("} {\nif err := r.Class(class); err != nil {\nreturn err\n}\n}\n")
	for _, u := range s.UberDOGs() {
		id := u.ID
		fmt.Fprintf(&g.out, "if err := r.UberDOG(do.WellKnown(%s), %s{}, %v); err != nil {\nreturn err\n}\n", strings.TrimPrefix(id.String(), "#"), u.Class, u.Anonymous)
	}
	g.out.WriteString("return nil\n}\n")
}

// goType returns the Go type for t, without its constraints. Structs get a name: that of the files, or hint.
func (g *generator) goType(t *fields.Type, hint string) string {
	switch k := t.Kind(); k {
	case fields.KindBytes:
		return "[]byte"
	case fields.KindTime:
		g.usesTime = true
		return "time.Time"
	case fields.KindDuration:
		g.usesTime = true
		return "time.Duration"
	case fields.KindID:
		return "do.ID"
	case fields.KindPacked:
		b, _, _, _ := t.Packing()
		return b.String()
	case fields.KindArray:
		return fmt.Sprintf("[%d]%s", t.Len(), g.goType(t.Elem(), hint+"Item"))
	case fields.KindSlice:
		return "[]" + g.goType(t.Elem(), hint+"Item")
	case fields.KindMap:
		return "map[string]" + g.goType(t.Elem(), hint+"Item")
	case fields.KindStruct:
		return g.structType(t, hint)
	default:
		return k.String()
	}
}

// structType declares the struct t once and returns its name.
func (g *generator) structType(t *fields.Type, hint string) string {
	if len(t.Members()) == 0 {
		return "struct{}"
	}
	if name := g.types[t.String()]; name != "" {
		return name
	}
	name := hint
	if wish := g.names[t.String()]; gotoken.IsExported(wish) && gotoken.IsIdentifier(wish) {
		name = wish
	}
	name = g.taken.take(name)
	g.types[t.String()] = name
	g.declare(name, "a value of fields", len(t.Members()), func(i int) string {
		m := t.Members()[i]
		typ := g.goType(m.Type, name+m.Name)
		switch words, bad := g.words(m.Type); {
		case !gotoken.IsExported(m.Name):
			return g.problem("type %s: member %s cannot be declared in Go: its name is not exported; rename it", name, m.Name)
		case bad != "":
			return g.problem("type %s: member %s cannot be declared in Go: %s", name, m.Name, bad)
		case len(words) > 0:
			typ += " " + goTag(words)
		}
		return m.Name + " " + typ + "\n"
	})
	return name
}

// words returns the words of a tag for the constraints of t. bad says what a tag cannot express.
func (g *generator) words(t *fields.Type) (words []string, bad string) {
	add := func(word, value string) { words = append(words, word+"="+quoteWord(value)) }
	switch k := t.Kind(); k {
	case fields.KindString, fields.KindBytes, fields.KindSlice, fields.KindMap:
		least, most := t.Lengths()
		if least > 0 {
			add("min", strconv.Itoa(least))
		}
		if most < fields.MaxValueLen {
			add("max", strconv.Itoa(most))
		}
	case fields.KindPacked:
		_, as, scale, mod := t.Packing()
		add("as", as.String())
		if scale != 1 {
			add("scale", strconv.FormatFloat(scale, 'f', -1, 64))
		}
		if mod != 0 {
			add("mod", strconv.FormatFloat(mod, 'g', -1, 64))
		}
		words = append(words, bounds(t)...)
	case fields.KindBool, fields.KindTime, fields.KindID, fields.KindStruct, fields.KindArray:
	default:
		words = append(words, bounds(t)...)
	}
	if p := t.Pattern(); p != "" {
		add("pattern", p)
	}
	if one := t.OneOf(); one != nil {
		if slices.ContainsFunc(one, func(v string) bool { return v == "" || strings.Contains(v, "|") }) {
			bad = "one of its allowed values is empty or has a | in it"
		}
		add("oneof", strings.Join(one, "|"))
	}
	for _, part := range []struct {
		word string
		typ  *fields.Type
	}{{"key", t.Key()}, {"elem", t.Elem()}} {
		if part.typ == nil {
			continue
		}
		inner, why := g.words(part.typ)
		if bad = cmp.Or(why, bad); len(inner) > 0 {
			add(part.word, strings.Join(inner, ","))
		}
	}
	return words, bad
}

// bounds returns min and max of a number.
func bounds(t *fields.Type) (words []string) {
	lo, hi := t.Range()
	if lo != "" {
		words = append(words, "min="+lo)
	}
	if hi != "" {
		words = append(words, "max="+hi)
	}
	return words
}

// quoteWord returns a value as a tag has it.
func quoteWord(v string) string {
	if v != "" && !strings.ContainsAny(v, ",' \"=") && strings.TrimSpace(v) == v {
		return v
	}
	return "'" + strings.ReplaceAll(v, "'", "''") + "'"
}

// goTag returns the literal of a struct tag.
func goTag(words []string) string {
	tag := "do:" + strconv.Quote(strings.Join(words, ","))
	if strings.ContainsAny(tag, "`\r") || !strconv.CanBackquote(tag) {
		return strconv.Quote(tag)
	}
	return "`" + tag + "`"
}

// scope is the set of names that generated code has used in one place.
type scope map[string]bool

// newScope returns a scope in which the names of a list, separated by spaces, are taken.
func newScope(reserved string) scope {
	s := scope{}
	for name := range strings.FieldsSeq(reserved) {
		s[name] = true
	}
	return s
}

// take returns a name that is still free.
func (s scope) take(name string) string {
	for s[name] {
		name += "_"
	}
	s[name] = true
	return name
}

// typeNames names the classes and structs of a generated client.
type typeNames struct {
	scope
	given   map[string]string // names of structs, by the text of their type
	structs map[string]string // names of the structs that are declared, by the name that they asked for and their type
}

// newTypeNames takes File.TypeNames or nil, and the names that the generated code needs for itself.
func newTypeNames(given map[string]string, reserved string) typeNames {
	return typeNames{scope: newScope(reserved), given: given, structs: map[string]string{}}
}

// ofStruct returns the name of a struct: the given one, or else that of its place. It is new if the caller has yet to declare it.
func (n typeNames) ofStruct(t *fields.Type, place string) (name string, isNew bool) {
	want := cmp.Or(n.given[t.String()], place)
	key := want + " " + t.String()
	if n.structs[key] == "" {
		n.structs[key], isNew = n.take(want), true
	}
	return n.structs[key], isNew
}
