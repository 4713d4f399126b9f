package dc

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
)

// What the client for browsers reads of a schema, as clients/typescript/src/schema.ts declares it.
type (
	tsSchema struct {
		Hash      string            `json:"hash"`
		Classes   []tsClass         `json:"classes"`
		UberDOGs  map[string]string `json:"uberdogs"`
		Anonymous []string          `json:"anonymous"` // ids of the UberDOGs that can be reached before login
		Strict    bool              `json:"strict,omitempty"`
	}
	tsClass struct {
		Name    string    `json:"name"`
		Is      []string  `json:"is"`
		Parents []string  `json:"parents,omitempty"`
		Fields  []tsField `json:"fields"`
	}
	tsField struct {
		Number    fields.Number   `json:"n"`
		Name      string          `json:"name"`
		Kind      string          `json:"kind,omitempty"`
		Type      *tsType         `json:"type,omitempty"`
		Reply     *tsType         `json:"reply,omitempty"`
		Parts     []fields.Number `json:"parts,omitempty"`
		Zero      string          `json:"zero,omitempty"`
		Send      string          `json:"send,omitempty"` // who may set or send it: "all" who see the object, or its "owner"
		Latest    bool            `json:"latest,omitempty"`
		Position  bool            `json:"position,omitempty"`
		Input     float64         `json:"input,omitempty"` // it has the owner's inputs, so many per second
		Predicted bool            `json:"predicted,omitempty"`
		Timeout   int64           `json:"timeout,omitempty"` // of a call, in milliseconds
		Hidden    string          `json:"hidden,omitempty"`  // from whom the value may be hidden: "others" than the owner, or "all"
		Keywords  string          `json:"keywords,omitempty"`
		Line      string          `json:"line,omitempty"` // of the canonical text; only in the class that declares the field
	}
	tsType struct {
		Is      string   `json:"is"`
		Min     *float64 `json:"min,omitempty"`
		Max     *float64 `json:"max,omitempty"`
		One     []any    `json:"one,omitempty"`
		Pattern string   `json:"pattern,omitempty"`
		Of      any      `json:"of,omitempty"` // a *tsType, or tsMembers
		As      string   `json:"as,omitempty"`
		Scale   float64  `json:"scale,omitempty"`
		Mod     float64  `json:"mod,omitempty"`
		Row     bool     `json:"row,omitempty"`

		// The first client reads only the members above, and needs Pattern in JavaScript's syntax.
		Kind    string     `json:"kind,omitempty"` // the exact one, where Is stands for several
		Lo      string     `json:"lo,omitempty"`   // of an int of 64 bits or a duration: the exact limits of what is sent
		Hi      string     `json:"hi,omitempty"`
		Ints    []string   `json:"ints,omitempty"` // One, exactly
		Key     *tsType    `json:"key,omitempty"`
		Source  string     `json:"source,omitempty"` // the pattern as declared
		Program *tsProgram `json:"program,omitempty"`
	}
	// tsMembers are the members of a struct, in order.
	tsMembers []tsMember
	tsMember  struct {
		name string
		t    *tsType
	}
)

// MarshalJSON writes an object whose order is that of the members.
func (m tsMembers) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	for i, x := range m {
		if i > 0 {
			out = append(out, ',')
		}
		b, err := json.Marshal(x.t)
		if err != nil {
			return nil, err
		}
		out = append(append(strconv.AppendQuote(out, x.name), ':'), b...)
	}
	return append(out, '}'), nil
}

// BrowserSchema is s as JSON, for the client of browsers.
func BrowserSchema(s *do.Schema) ([]byte, error) {
	b, err := json.Marshal(describe(s))
	if err != nil {
		return nil, fmt.Errorf("dc: schema for browsers: %w", err)
	}
	return b, nil
}

func describe(s *do.Schema) tsSchema {
	sum := s.Fingerprint()
	out := tsSchema{Hash: hex.EncodeToString(sum[:]), Classes: []tsClass{}, UberDOGs: map[string]string{}, Anonymous: []string{}}
	for _, u := range s.UberDOGs() {
		out.UberDOGs[u.ID.String()] = u.Class
		if u.Anonymous {
			out.Anonymous = append(out.Anonymous, u.ID.String())
		}
	}
	lines := strings.Split(string(s.Text()), "\n") // of each class: its head, a line for each declaration, and its end
	for _, c := range s.Classes() {
		class := tsClass{Name: c.Name(), Fields: []tsField{}}
		for _, a := range c.Ancestors() {
			class.Is = append(class.Is, a.Name())
		}
		for _, p := range c.Parents() {
			class.Parents = append(class.Parents, p.Name())
		}
		for _, f := range c.Fields() {
			field := tsFieldOf(f)
			if f.Class == c {
				field.Line = strings.TrimSpace(lines[1+f.Number.Index()])
				if len(f.Was) > 0 { // clients compare these lines
					field.Line = wasComment.ReplaceAllString(field.Line, "")
				}
				field.Line = strings.Replace(field.Line, " "+lex.RetiredMark, "", 1)
				field.Line = indexComment.ReplaceAllString(field.Line, "")
				if f.Secret {
					field.Line = strings.Replace(field.Line, " "+lex.SecretMark+";", ";", 1)
				}
			}
			class.Fields = append(class.Fields, field)
		}
		lines = lines[len(evolve.Own(c))+2:]
		out.Classes = append(out.Classes, class)
	}
	return out
}

// alwaysShown reports whether a client with the relation r knows the value of a state field, in whatever party it is.
func alwaysShown(f *do.Field, r fields.Relation) bool {
	return f.Stored() && f.Keywords.ShownTo(r|fields.Outside)
}

func tsFieldOf(f *do.Field) tsField {
	out := tsField{
		Number: f.Number, Name: f.Name, Zero: hex.EncodeToString(f.Initial()),
		Latest: f.Keywords.Has(fields.Latest), Position: f.Keywords.Has(fields.Position),
		Predicted: f.Keywords.Has(fields.Predicted), Timeout: f.Timeout.Milliseconds(),
	}
	if f.Keywords.Has(fields.Input) {
		out.Input = f.Rate
	}
	if f.Kind != do.FieldState {
		out.Kind = f.Kind.String()
	}
	// Clients compare keywords, and a field may get these while they play.
	words := f.Keywords &^ (fields.Awake | fields.Watched)
	if f.Kind != do.FieldMolecular {
		out.Keywords = words.String()
	}
	if persist.Indexes(f).Added { // a client would take it for an incompatible change
		out.Keywords = (words &^ fields.Index).String()
	}
	switch {
	case f.Kind != do.FieldState || alwaysShown(f, fields.Views):
	case alwaysShown(f, fields.Owns):
		out.Hidden = "others"
	default:
		out.Hidden = "all"
	}
	switch {
	case f.OwnerAnswers(): // AIs call it
	case f.Keywords.SettableBy(fields.Views):
		out.Send = "all"
	case f.Keywords.SettableBy(fields.Owns):
		out.Send = "owner"
	}
	for _, p := range f.Parts {
		out.Parts = append(out.Parts, p.Number)
	}
	if f.Type != nil {
		out.Type = tsTypeOf(f.Type)
	}
	if f.Reply != nil {
		out.Reply = tsTypeOf(f.Reply)
	}
	return out
}

// exact is the largest int up to which JavaScript's numbers are exact.
const exact = 1<<53 - 1

func tsTypeOf(t *fields.Type) *tsType {
	out := &tsType{Is: t.Kind().String(), Source: t.Pattern()}
	if out.Source != "" {
		out.Pattern, out.Program = translatePattern(out.Source)
	}
	switch k := t.Kind(); k {
	case fields.KindInt8, fields.KindInt16, fields.KindInt32, fields.KindUint8, fields.KindUint16, fields.KindUint32:
		bits, _ := strconv.Atoi(strings.TrimLeft(out.Is, "uint"))
		least, most := 0.0, float64(uint64(1)<<bits-1)
		if k <= fields.KindInt32 {
			least, most = -float64(uint64(1)<<(bits-1)), float64(uint64(1)<<(bits-1)-1)
		}
		out.Is, out.Min, out.Max = "int", &least, &most
		out.bound(t)
	case fields.KindInt64, fields.KindUint64:
		if out.bound(t); out.Max != nil && *out.Max <= exact {
			out.Is = "int"
		} else {
			out.Is = "bigint"
		}
		out.exactly(t)
	case fields.KindDuration:
		out.exactly(t)
	case fields.KindFloat32, fields.KindFloat64:
		out.bound(t)
	case fields.KindPacked:
		base, as, scale, mod := t.Packing()
		out.Kind = base.String()
		out.As, out.Scale, out.Mod = as.String(), scale, mod
		out.bound(t)
	case fields.KindString, fields.KindBytes:
		out.lengths(t)
	case fields.KindSlice, fields.KindArray:
		out.Is, out.Of = "list", tsTypeOf(t.Elem())
		out.lengths(t)
	case fields.KindMap:
		out.Of = tsTypeOf(t.Elem())
		if t.Key().Bare() != t.Key() {
			out.Key = tsTypeOf(t.Key())
		}
		out.lengths(t)
	case fields.KindStruct:
		members := tsMembers{}
		out.Row = len(t.Members()) > 0
		for _, m := range t.Members() {
			members = append(members, tsMember{m.Name, tsTypeOf(m.Type)})
			out.Row = out.Row && m.Type.Kind() == fields.KindPacked
		}
		out.Of = members
	}
	if kind := t.Kind().String(); kind != out.Is {
		out.Kind = kind
	}
	for _, v := range t.OneOf() {
		if n, err := strconv.ParseFloat(v, 64); err == nil && t.Kind() != fields.KindString {
			out.One = append(out.One, n)
		} else {
			out.One = append(out.One, v)
		}
	}
	return out
}

// bound takes over the declared bounds of a number.
func (t *tsType) bound(of *fields.Type) {
	lo, hi := of.Range()
	if v, err := strconv.ParseFloat(lo, 64); err == nil {
		t.Min = &v
	}
	if v, err := strconv.ParseFloat(hi, 64); err == nil {
		t.Max = &v
	}
}

// exactly takes over the limits of a type that is sent as an int of 64 bits. JSON's numbers would lose digits.
func (t *tsType) exactly(of *fields.Type) {
	lo, hi := of.Range()
	least, most := "0", strconv.FormatUint(math.MaxUint64, 10)
	if of.Kind() != fields.KindUint64 {
		least, most = strconv.FormatInt(math.MinInt64, 10), strconv.FormatInt(math.MaxInt64, 10)
	}
	if of.Kind() == fields.KindDuration {
		lo, hi = nanoseconds(lo), nanoseconds(hi)
	}
	t.Lo, t.Hi, t.Ints = cmp.Or(lo, least), cmp.Or(hi, most), of.OneOf()
}

// nanoseconds converts the bound of a duration, which may be "".
func nanoseconds(bound string) string {
	d, err := time.ParseDuration(bound)
	if err != nil {
		return ""
	}
	return strconv.FormatInt(int64(d), 10)
}

// lengths takes over the bounds of a length.
func (t *tsType) lengths(of *fields.Type) {
	lo, hi := of.Lengths()
	if of.Kind() == fields.KindArray {
		lo, hi = of.Len(), of.Len()
	}
	if lo > 0 {
		v := float64(lo)
		t.Min = &v
	}
	if hi < fields.MaxValueLen {
		v := float64(hi)
		t.Max = &v
	}
}

// TypeScript is a module with the classes of s as types, and s itself as the client of browsers reads it.
func TypeScript(s *do.Schema) ([]byte, error) {
	data, err := BrowserSchema(s)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	b.WriteString("// Code generated by otpd schema ts; DO NOT EDIT.\n\nimport type { Schema, Thing } from '@otpd/client'\n")
	for _, c := range s.Classes() {
		fmt.Fprintf(&b, "\nexport interface %s extends Thing {\n", c.Name())
		for _, f := range c.Fields() {
			switch f.Kind {
			case do.FieldState:
				fmt.Fprintf(&b, "  %s: %s\n", f.Name, tsText(tsTypeOf(f.Type)))
			case do.FieldEvent:
				fmt.Fprintf(&b, "  %s(%s): Promise<void>\n", f.Name, tsArgument(f))
			case do.FieldCall:
				fmt.Fprintf(&b, "  %s(%s): Promise<%s>\n", f.Name, tsWithOptions(tsArgument(f)), tsText(tsTypeOf(f.Reply)))
			}
		}
		b.WriteString("}\n")
	}
	return tsGame(&b, s, s.UberDOGs(), func(class string) string { return class }, data), nil
}

// tsGame ends a module with the type of the game and the schema. name returns the type of a class.
func tsGame(b *strings.Builder, s *do.Schema, uberdogs []do.Binding, name func(class string) string, data []byte) []byte {
	b.WriteString("\nexport interface Game {\n  classes: {\n")
	for _, c := range s.Classes() {
		fmt.Fprintf(b, "    %s: %s\n", c.Name(), name(c.Name()))
	}
	b.WriteString("  }\n  uberdogs: {\n")
	for _, u := range uberdogs {
		fmt.Fprintf(b, "    %s: %s\n", u.Class, name(u.Class))
	}
	return fmt.Appendf(nil, "%s  }\n}\n\nexport const schema = %s as Schema<Game>\n", b, data)
}

// tsArgument is the parameter of an event or a call; nothing if there is nothing to say.
func tsArgument(f *do.Field) string {
	if f.Type == nil || isEmpty(f.Type) {
		return ""
	}
	return "arg: " + tsText(tsTypeOf(f.Type))
}

// tsWithOptions adds the options of a call to its parameter, which may be empty.
func tsWithOptions(arg string) string {
	return strings.TrimPrefix(arg+", options?: { signal?: AbortSignal; timeout?: number }", ", ")
}

// tsText is a type as TypeScript writes it.
func tsText(t *tsType) string {
	switch t.Is {
	case "bool":
		return "boolean"
	case "bigint", "string":
		return t.Is
	case "id":
		return "string"
	case "bytes":
		return "Uint8Array"
	case "time":
		return "Date"
	case "list":
		return "Array<" + tsText(t.Of.(*tsType)) + ">"
	case "map":
		return "Record<string, " + tsText(t.Of.(*tsType)) + ">"
	case "struct":
		var members []string
		for _, m := range t.Of.(tsMembers) {
			members = append(members, m.name+": "+tsText(m.t))
		}
		return "{ " + strings.Join(members, "; ") + " }"
	}
	return "number"
}

var indexComment = regexp.MustCompile(` /\*3 (addedindex|thenby=)[^*]*\*/`)

var wasComment = regexp.MustCompile(` /\*3( was="[^"]*")+ \*/`)

// StrictTypeScript is like TypeScript, with types that say what a client may do: fields are read-only, only what it may set or send
// compiles, and a field that it may not see is undefined. The module imports no value and leaves the names Code and Reason free.
//
// A struct is named by names, which is File.TypeNames or nil, or else after its place: AvatarPos, AvatarBuyRequest, AvatarBagItem.
func StrictTypeScript(s *do.Schema, names map[string]string) ([]byte, error) {
	described := describe(s)
	described.Strict = true
	data, err := json.Marshal(described)
	if err != nil {
		return nil, fmt.Errorf("dc: schema for browsers: %w", err)
	}
	m := strictModule{typeNames: newTypeNames(names, "Schema Thing Game Code Reason AbortSignal Date Promise Record Partial Readonly ReadonlyArray Uint8Array")}
	classes := map[string]string{}
	for _, c := range s.Classes() {
		classes[c.Name()] = m.take(c.Name())
	}
	m.out.WriteString("// Code generated by otpd schema ts --strict; DO NOT EDIT.\n\nimport type { Schema, Thing } from '@otpd/client'\n")
	for _, c := range s.Classes() {
		m.class(c, classes[c.Name()])
	}
	all := s.UberDOGs() // of several with one class, the first
	once := slices.DeleteFunc(slices.Clone(all), func(u do.Binding) bool {
		return u.ID != all[slices.IndexFunc(all, func(first do.Binding) bool { return first.Class == u.Class })].ID
	})
	return tsGame(&m.out, s, once, func(class string) string { return classes[class] }, data), nil
}

// strictModule is the output of StrictTypeScript while it is written.
type strictModule struct {
	typeNames
	out strings.Builder
}

// class declares the type of a class. If its owner may do or see more than others, it is a union that the member owned tells apart.
func (m *strictModule) class(c *do.Class, name string) {
	others, own := m.members(c, fields.Views), m.members(c, fields.Views|fields.Owns)
	all := m.take(name + "Fields")
	fmt.Fprintf(&m.out, "\ninterface %s {\n", all)
	for _, f := range c.Fields() {
		if f.Kind != do.FieldMolecular {
			m.out.WriteString("  " + m.member(f, fields.Views) + "\n")
		}
	}
	m.out.WriteString("}\n")
	declare := func(name, owned, members string, r fields.Relation) {
		set := fieldNames(c, func(f *do.Field) bool { return f.Kind == do.FieldState && f.Keywords.SettableBy(r) })
		hear := fieldNames(c, heard)
		fmt.Fprintf(&m.out, "\nexport interface %s extends Thing {\n%s%s", name, owned, members)
		fmt.Fprintf(&m.out, "  readonly '~rights'?: { fields: %s; set: { %s }; hear: { %s } }\n}\n", all, set, hear)
	}
	if others == own && fieldNames(c, ownerOnly) == "" {
		declare(name, "", others, fields.Views)
		return
	}
	ownName, otherName := m.take("Own"+name), m.take("Other"+name)
	declare(ownName, "  readonly owned: true\n", own, fields.Views|fields.Owns)
	declare(otherName, "  readonly owned: false\n", others, fields.Views)
	fmt.Fprintf(&m.out, "\nexport type %s = %s | %s\n", name, ownName, otherName)
}

// ownerOnly reports whether only the owner may set or send f.
func ownerOnly(f *do.Field) bool { return f.Settable() && !f.Keywords.SettableBy(fields.Views) }

// heard reports whether a client's handler for f can ever run.
func heard(f *do.Field) bool {
	switch f.Kind {
	case do.FieldCall:
		return f.OwnerAnswers()
	case do.FieldEvent:
		return f.Keywords.ToldTo(fields.Views | fields.Owns)
	}
	// A handler also runs when a refusal or an entry brings another value.
	return f.Kind == do.FieldState && (f.Settable() || f.Keywords.ShownTo(fields.Views|fields.Owns))
}

// fieldNames returns the members of a type that has a key for each selected field.
func fieldNames(c *do.Class, selects func(*do.Field) bool) string {
	var names []string
	for _, f := range c.Fields() {
		if selects(f) {
			names = append(names, f.Name+": true")
		}
	}
	return strings.Join(names, "; ")
}

// members returns the lines for the state fields of a class, and for the events and calls that a client with the relation r may send.
// It declares their structs, and those of all other fields.
func (m *strictModule) members(c *do.Class, r fields.Relation) (lines string) {
	for _, f := range c.Fields() {
		if f.Kind == do.FieldMolecular {
			continue
		}
		if line := m.member(f, r); f.Kind == do.FieldState || f.Keywords.SettableBy(r) && !f.OwnerAnswers() {
			lines += "  " + line + "\n"
		}
	}
	return lines
}

// member returns the declaration of a field for a client with the relation r.
func (m *strictModule) member(f *do.Field, r fields.Relation) string {
	place := f.Class.Name() + f.Name
	if f.Kind == do.FieldState {
		text := "readonly " + f.Name + ": " + m.text(f.Type, place)
		if !alwaysShown(f, r) {
			text += " | undefined"
		}
		return text
	}
	arg, reply := "", "void"
	if f.Kind == do.FieldCall {
		if !isEmpty(f.Reply) {
			reply = m.text(f.Reply, place+"Reply")
		}
		place += "Request"
	}
	if !isEmpty(f.Type) {
		arg = "arg: " + m.text(f.Type, place)
	}
	if f.Kind == do.FieldCall {
		arg = tsWithOptions(arg)
	}
	return fmt.Sprintf("%s(%s): Promise<%s>", f.Name, arg, reply)
}

// isEmpty reports whether t is a struct without members.
func isEmpty(t *fields.Type) bool { return t.Kind() == fields.KindStruct && len(t.Members()) == 0 }

// text returns a type as TypeScript writes it. A struct in it is named after place.
func (m *strictModule) text(t *fields.Type, place string) string {
	switch t.Kind() {
	case fields.KindSlice, fields.KindArray:
		return "ReadonlyArray<" + m.text(t.Elem(), place+"Item") + ">"
	case fields.KindMap:
		record := "Record<" + m.text(t.Key(), place) + ", " + m.text(t.Elem(), place+"Item") + ">"
		if t.Key().OneOf() != nil {
			record = "Partial<" + record + ">"
		}
		return "Readonly<" + record + ">"
	case fields.KindStruct:
		return m.structName(t, place)
	}
	plain, one := tsText(tsTypeOf(t)), t.OneOf()
	for i, v := range one {
		switch plain {
		case "string":
			quoted, _ := json.Marshal(v) // a string always marshals
			one[i] = string(quoted)
		case "bigint":
			one[i] += "n"
		}
	}
	return cmp.Or(strings.Join(one, " | "), plain)
}

// structName returns the name of a struct, and declares it the first time.
func (m *strictModule) structName(t *fields.Type, place string) string {
	name, isNew := m.ofStruct(t, place)
	if isNew {
		lines := ""
		for _, member := range t.Members() {
			lines += "  readonly " + member.Name + ": " + m.text(member.Type, name+member.Name) + "\n"
		}
		fmt.Fprintf(&m.out, "\nexport interface %s {\n%s}\n", name, lines)
	}
	return name
}
