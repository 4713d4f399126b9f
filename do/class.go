package do

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// FieldKind says whether a field is a value, an event, a call or a molecular field. Its String method names the kind.
type FieldKind = decl.Kind

// The kinds of fields.
const (
	FieldState     FieldKind = decl.State     // a value that objects have
	FieldEvent     FieldKind = decl.Event     // sent, never stored
	FieldCall      FieldKind = decl.Call      // sent to one process, which answers
	FieldMolecular FieldKind = decl.Molecular // several fields set together
)

// Field is a field of one class. It is immutable. An inherited field is a separate Field in each class, because its number and
// slot may differ.
type Field struct {
	Number   fields.Number
	Name     string
	Class    *Class // the class that declares it
	Kind     FieldKind
	Keywords fields.Keyword // of a molecular field: the common ones of its parts; latest only if all parts are
	Type     *fields.Type   // type of the value, event argument or call request; nil for a molecular field: see Check
	Reply    *fields.Type   // of a call
	Parts    []*Field       // of a molecular, fields of the same class
	Default  []byte         // the encoded default, nil if none is declared
	Rate     float64        // most updates per second from one client, 0 for no limit; of an input field, inputs per second
	Timeout  time.Duration  // of a call, 0 if none is declared
	Save     time.Duration  // how long a change of it alone may stay unwritten; 0: it is written at once
	Slot     int            // index in Class.Stored of its class, -1 if it is not stored
	// Secret hides values, arguments and results from operators. It is no part of any fingerprint. A molecular field is secret if a part is.
	Secret bool
	// Was has the names before a rename (was=): that of the field under "", and those of its members under their paths, such as
	// "Stats.Level". It is no part of any fingerprint. The caller must not change it.
	Was map[string]string

	words   fields.Words // the keywords that do not fit into Keywords; of a molecular field, those of all its parts
	initial []byte
}

// Has reports whether the field has a keyword. It takes any keyword of package fields, including the later ones that
// Keywords has no room for: f.Has(fields.DB), f.Has(fields.Ledger). Given several, as in fields.DB|fields.Latest, it
// requires all.
func (f *Field) Has(keyword interface{ In(fields.Words) bool }) bool {
	return keyword.In(fields.Words(f.Keywords) | f.words)
}

// Initial returns the encoding of the declared default, else of the type's zero value. It is nil for events, calls and
// molecular fields. The caller must not change it.
func (f *Field) Initial() []byte { return f.initial }

// Stored reports whether the field's value is kept in memory: required or ram.
func (f *Field) Stored() bool { return f.Slot >= 0 }

// HasValue reports whether the field has a value: it is a state field, or a molecular field of these.
func (f *Field) HasValue() bool {
	return f.Kind == FieldState || f.Kind == FieldMolecular && f.Parts[0].Kind == FieldState
}

// Settable reports whether clients may set or send the field, either all that know the object or only its owner.
func (f *Field) Settable() bool { return f.Keywords.SettableBy(fields.Views | fields.Owns) }

// OwnerAnswers reports whether the field is a call to the object's owner. Other calls go to its AI.
func (f *Field) OwnerAnswers() bool { return f.Kind == FieldCall && f.Keywords.Has(fields.OwnRecv) }

// Check returns an error unless value is exactly one value of the field and satisfies all constraints. The value of a molecular
// field is an array of its parts' values. It allocates nothing unless it fails, or has to decode a grid or edges.
func (f *Field) Check(value []byte) error {
	return f.check(value, f.Class.schema, func(t *fields.Type) *fields.Type { return t })
}

// CheckForm is Check without the limits of the type, for receivers: the schema of the one who checked the value may be newer and
// have looser limits.
func (f *Field) CheckForm(value []byte) error { return f.check(value, nil, (*fields.Type).Bare) }

func (f *Field) check(value []byte, s *Schema, limits func(*fields.Type) *fields.Type) error {
	if f.Kind != FieldMolecular {
		err := limits(f.Type).Check(value)
		if m := markOf(f.Keywords); m != nil && m.check != nil && err == nil {
			err = m.check(s, value)
		}
		// A retired field is not broadcast.
		if f.words.Has(fields.Detail) && f.Keywords.Has(fields.Broadcast) && err == nil {
			err = checkDetailValue(value)
		}
		return err
	}
	rest, err := f.partsOf(value)
	for _, p := range f.Parts {
		if err != nil {
			return err
		}
		if rest, err = limits(p.Type).CheckPrefix(rest); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	if err == nil && len(rest) > 0 {
		err = fields.ErrTrailing
	}
	return err
}

// Split calls each for every part of a molecular field with its value, in the order of Parts. It checks only the form, because
// the value has been checked before.
func (f *Field) Split(value []byte, each func(part *Field, value []byte)) error {
	rest, err := f.partsOf(value)
	if err != nil {
		return err
	}
	for _, p := range f.Parts {
		n, err := fields.Skip(rest)
		if err != nil {
			return fmt.Errorf("do: split %s: %s: %w", f.Name, p.Name, err)
		}
		each(p, rest[:n])
		rest = rest[n:]
	}
	return nil
}

// partsOf reads the array header of a molecular's value.
func (f *Field) partsOf(value []byte) ([]byte, error) {
	n, rest, err := fields.ReadArrayHeader(value)
	if err != nil {
		return nil, err
	}
	if n != len(f.Parts) {
		return nil, fmt.Errorf("%d values for %d parts: %w", n, len(f.Parts), fields.ErrLength)
	}
	return rest, nil
}

func (f *Field) String() string { return f.Class.name + "." + f.Name }

// Class describes one class. It is immutable once its schema is made. It needs no Go type.
type Class struct {
	schema  *Schema
	name    string
	was     string
	number  uint32
	parents []*Class
	linear  []*Class // itself and all ancestors, the root first: its C3 linearisation reversed
	own     []decl.Field
	rights  []decl.Right // of its own members

	levels    [][]*Field // by level, then index; nil if a field is removed or hidden
	fields    []*Field
	rowFields []*Field // fields, and the place fields of a persistent class
	stored    []*Field
	ledger    []*Field
	byName    map[string]*Field
	marks     fields.Keyword // see Marks
	text      string
	summary   [32]byte

	traits, ownTraits Traits

	input, predicted *Field
	patchable        bool // one of its fields is
}

// Name is the class's name.
func (c *Class) Name() string { return c.name }

// Number returns the index of the class in its schema.
func (c *Class) Number() uint32 { return c.number }

// Parents returns the declared parents in order. The caller must not change the slice.
func (c *Class) Parents() []*Class { return c.parents }

// Ancestors returns the class itself and everything that it inherits from, the root first. The index here is the level of the
// class's fields. The caller must not change the slice.
func (c *Class) Ancestors() []*Class { return c.linear }

// Field returns the field with a number, nil if there is none or it was removed.
func (c *Class) Field(n fields.Number) *Field {
	switch {
	case c.Declares(n):
		return c.levels[n.Level()][n.Index()]
	case c.traits.Persistent && (n == decl.PlaceField || n == decl.ParentField):
		return c.rowFields[len(c.fields)+int(n-decl.PlaceField)]
	}
	return nil
}

// Declares reports whether there is a field with that number, or was one. If not, the number is from a newer schema.
func (c *Class) Declares(n fields.Number) bool {
	l, i := n.Level(), n.Index()
	return l < len(c.levels) && i < len(c.levels[l]) && n.Valid()
}

// FieldByName returns the field with a name, own or inherited, nil if there is none. If several ancestors have one, the child's
// field hides the parent's, and the first parent's the second's.
func (c *Class) FieldByName(name string) *Field { return c.byName[name] }

// Fields returns all fields, including inherited ones, ascending by number. The caller must not change the slice.
func (c *Class) Fields() []*Field { return c.fields }

// Stored returns the fields whose values are kept in memory (required or ram), ascending by number. Field.Slot is the index here.
// The caller must not change the slice.
func (c *Class) Stored() []*Field { return c.stored }

// Fingerprint returns the SHA-256 of the canonical text of the class and everything that it inherits from, the root first.
func (c *Class) Fingerprint() [32]byte { return c.summary }

// IsA reports whether c is o, or inherits from it.
func (c *Class) IsA(o *Class) bool {
	return slices.Contains(c.linear, o)
}

// Marked returns the field of the class with one of fields.Marks or fields.Hidden, or nil.
func (c *Class) Marked(k fields.Keyword) *Field {
	if !c.marks.Has(k) {
		return nil
	}
	for _, f := range c.stored {
		if f.Keywords.Has(k) {
			return f
		}
	}
	return nil
}

// Marks returns which of fields.Marks, Watch, Awake, Hidden and Watched the fields of the class have.
func (c *Class) Marks() fields.Keyword { return c.marks }

func (c *Class) String() string { return c.name }

// mark is one of fields.Marks. Servers and libraries read the value of its field, so they need to know its type.
type mark struct {
	word  fields.Keyword
	needs fields.Keyword // of these keywords the field has one, or all if clients read it, too
	takes string         // what the type is, for errors
	fits  func(*fields.Type) bool
	check func(s *Schema, value []byte) error // refuses wrong values; nil: the type says it all. s is nil for receivers: see CheckForm
}

const (
	inMemory = fields.Required | fields.RAM
	seen     = fields.Required | fields.Broadcast
)

var marks = [...]mark{
	{fields.Position, inMemory, "a struct with the numbers X and Y", isPosition, nil},
	{fields.Grid, seen, "the type do.Grid", func(t *fields.Type) bool { return gridShape().Type.Equal(t) }, checkGrid},
	{fields.Edges, seen, "the type []do.Edge", sliceOf(edgesShape), checkEdges},
	{fields.Auto, seen, "the type []do.Zone", sliceOf(zonesShape), nil},
	{fields.Open, seen, "the type []do.Zone", sliceOf(zonesShape), nil},
	{fields.Limit, inMemory, "the type map[string]uint32", isLimit, checkLimit},
	{fields.PartyID, seen, "the type uint32 or uint64", isPartyID, nil},
}

// markOf returns the mark among some keywords, or nil.
func markOf(k fields.Keyword) *mark {
	if k.Any(fields.Marks) {
		for i := range marks {
			if k.Has(marks[i].word) {
				return &marks[i]
			}
		}
	}
	return nil
}

// checkMark refuses a field that servers could not read.
func checkMark(f *decl.Field) error {
	m := markOf(f.Keywords)
	switch {
	case m == nil:
	case f.Kind != FieldState || f.Keywords&fields.Marks != m.word:
		return fmt.Errorf("%w: %s is about the value of a state field, one word to a field", ErrSchema, f.Keywords&fields.Marks)
	case m.needs == inMemory && !f.Keywords.Any(inMemory):
		return fmt.Errorf("%w: %s needs required or ram: state servers read it", ErrSchema, m.word)
	case m.needs == seen && !f.Keywords.Has(seen):
		return fmt.Errorf("%w: %s needs required and broadcast: agents and clients read it", ErrSchema, m.word)
	case m.needs == seen && f.Keywords.Any(fields.Latest):
		return fmt.Errorf("%w: %s cannot be latest: each of its values counts", ErrSchema, m.word)
	case !m.fits(f.Type):
		return fmt.Errorf("%w: %s needs %s", ErrSchema, m.word, m.takes)
	}
	return nil
}

// sliceOf is for slices with the elements of a shape, however long they may be.
func sliceOf(s func() decl.Shape) func(*fields.Type) bool {
	return func(t *fields.Type) bool { return t.Kind() == fields.KindSlice && s().Type.Elem().Equal(t.Elem()) }
}

func isLimit(t *fields.Type) bool {
	return t.Kind() == fields.KindMap && t.Elem().Kind() == fields.KindUint32
}

func isPartyID(t *fields.Type) bool {
	return t.Kind() == fields.KindUint32 || t.Kind() == fields.KindUint64
}

// checkLimit refuses limits for classes that do not exist.
func checkLimit(s *Schema, value []byte) error {
	n, rest, err := fields.ReadMapHeader(value)
	for i := 0; i < n && err == nil && s != nil; i++ {
		var name []byte
		if name, rest, err = fields.ReadString(rest); err != nil {
			break
		}
		if s.byName[string(name)] == nil {
			return fmt.Errorf("%w: it limits objects of the class %s, which does not exist", fields.ErrRange, name)
		}
		_, rest, err = fields.ReadUint(rest)
	}
	return err
}

// Traits are the words in the tag of a class's embedded Object, except for manualrow and nosubclasses, which are in no
// schema. Subclasses inherit them, and servers enforce them. See
// https://github.com/otpd/otpd/blob/main/docs/games/access.md.
//
//	type Dungeon struct {
//		do.Object `do:"private,autodelete=5s"`
//	}
type Traits struct {
	// AIMove (aimove): only AIs move the object. An owner that may set its position can still cross the cells of the grid that it is on.
	AIMove bool

	// Private (private): a client sees and enters the zones below the object only while it owns an object there, or if the game has
	// permitted or opened them. Objects that are further down are not covered.
	Private bool

	// AutoDelete (autodelete=), from 1s to 1h: the state server deletes the object and everything below it when clients have owned none
	// of these for that long. Rows stay in the database. Zero: never.
	AutoDelete time.Duration

	// Subclasses (subclasses): lists and queries of the class include the objects of its subclasses. Unlike the others it is not inherited,
	// and each program follows its own declaration, so adding or removing it is a compatible change.
	// A class with subclasses can only be listed or queried if it has this word or nosubclasses.
	Subclasses bool

	// Persistent (persistent): the object has a row from its Create to its Delete, and the row knows its location. It is loaded with its
	// parent or its zone. See docs/games/storage.md.
	Persistent bool

	// Paged (paged=), from 1s to 1h: each zone below the object is in memory only while it is needed, and for that long afterwards.
	// Zero: all of them are, while the object is.
	Paged time.Duration

	// OnMap (onmap): a persistent object is loaded and deleted with its parent or its zone even if it has a field
	// Account, as a player's building is. It is still exported and deleted with that account.
	OnMap bool
}

// String returns the traits as they are written in a tag.
func (t Traits) String() string {
	format := time.Duration.String
	words := slices.Concat(t.words(format), t.fourthWords(format), strings.Fields(t.guarded().String()))
	return strings.Join(words, ",")
}

// text returns the traits as they are written in a schema, behind the head of a class.
func (t Traits) text() string {
	quoted := func(d time.Duration) string { return strconv.Quote(d.String()) }
	return comment(thirdOpen, t.words(quoted)) + comment(fourthOpen, t.fourthWords(quoted)) +
		strings.Join(guardedComments(fields.Words(t.guarded())), "")
}

// fourthWords returns the words that stand in /*3 */.
func (t Traits) fourthWords(format func(time.Duration) string) (words []string) {
	if t.Subclasses {
		words = append(words, "subclasses")
	}
	if t.Persistent {
		words = append(words, "persistent")
	}
	if t.Paged != 0 {
		words = append(words, "paged="+format(t.Paged))
	}
	return words
}

func (t Traits) words(format func(time.Duration) string) (words []string) {
	if t.AIMove {
		words = append(words, "aimove")
	}
	if t.Private {
		words = append(words, "private")
	}
	if t.AutoDelete != 0 {
		words = append(words, "autodelete="+format(t.AutoDelete))
	}
	return words
}

// with adds those traits of o that are inherited. If both have a time, that of t counts.
func (t Traits) with(o Traits) Traits {
	t.AIMove, t.Private, t.AutoDelete = t.AIMove || o.AIMove, t.Private || o.Private, cmp.Or(t.AutoDelete, o.AutoDelete)
	t.Persistent, t.Paged = t.Persistent || o.Persistent, cmp.Or(t.Paged, o.Paged)
	t.OnMap = t.OnMap || o.OnMap
	return t
}

func (t Traits) check() error {
	return cmp.Or(checkPeriod("autodelete", t.AutoDelete), checkPeriod("paged", t.Paged))
}

// parseTraits parses the tag of an embedded Object.
func parseTraits(tag string) (t Traits, err error) {
	for word := range strings.SplitSeq(tag, ",") {
		word = strings.TrimSpace(word)
		switch name, value, _ := strings.Cut(word, "="); {
		case word == "aimove":
			t.AIMove = true
		case word == "private":
			t.Private = true
		case word == "subclasses":
			t.Subclasses = true
		case word == "persistent":
			t.Persistent = true
		case word == "onmap":
			t.OnMap = true
		case name == "paged":
			if t.Paged, err = time.ParseDuration(value); err != nil || t.Paged == 0 {
				return t, fmt.Errorf("%s: write a time from 1s to 1h, as in paged=30s", word)
			}
		case name == "autodelete":
			if t.AutoDelete, err = time.ParseDuration(value); err != nil || t.AutoDelete == 0 {
				return t, fmt.Errorf("%s: write a time from 1s to 1h, as in autodelete=5s", word)
			}
		default:
			return t, fmt.Errorf("unknown word %q: allowed are aimove, private, subclasses, persistent, paged=, "+
				"autodelete= and was=, and onmap, manualrow and nosubclasses", word)
		}
	}
	return t, nil
}

// Traits returns the traits of the class, including inherited ones.
func (c *Class) Traits() Traits { return c.traits }

// OwnTraits returns the traits that the class declares itself.
func (c *Class) OwnTraits() Traits { return c.ownTraits }

// Traits returns the traits that any of the classes has, except for Subclasses.
func (s *Schema) Traits() Traits { return s.traits }

// indexed are the keywords of the fields that queries can use.
const indexed = fields.Index | fields.Unique

// hiddenWords returns the keywords that only indexText has.
func hiddenWords(x decl.Indexes) fields.Keyword {
	if x.Added {
		return fields.Index
	}
	return 0
}

// indexText returns the comment in a field's line, or "".
func indexText(x decl.Indexes) string {
	var words []string
	if x.Added {
		words = append(words, "addedindex")
	}
	if len(x.ThenBy) > 0 {
		words = append(words, `thenby="`+strings.Join(x.ThenBy, "|")+`"`)
	}
	return comment(fourthOpen, words)
}

// checkThenBy refuses names in thenby= that are no other indexed field. A name that no field has may be that of a removed one, in a
// cluster that has kept the index of an earlier release.
func (c *Class) checkThenBy() error {
	removed := slices.ContainsFunc(c.Ancestors(),
		func(a *Class) bool { return slices.ContainsFunc(a.own, func(f decl.Field) bool { return f.Gone }) })
	for _, f := range c.own {
		if f.Indexes.Added && !f.Keywords.Has(fields.Index) {
			return &fieldError{f.At, f.Name, fmt.Errorf("%w: an added index needs the keyword index", ErrSchema)}
		}
		for i, name := range f.Indexes.ThenBy {
			second := c.byName[name]
			ok := second == nil && removed && checkName(name) == nil || second != nil && second.Keywords.Any(indexed)
			if !ok || name == f.Name || slices.Index(f.Indexes.ThenBy, name) < i {
				return &fieldError{f.At, f.Name, fmt.Errorf("%w: thenby=%s: allowed are the other index and unique fields of %s, each once", ErrSchema, name, c.name)}
			}
		}
	}
	return nil
}
