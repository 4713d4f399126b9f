package do

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Earlier names are for migrations alone. Like secret, they are in the text of a schema, and in no fingerprint:
//
//	dclass Chest /*3 was="Box" */ {
//	  blob Stock required db /*3 was="Items" was="Stats.Level:Lvl" */; //! type="[]{Stats {Level int8}}"

// Was returns the name that the class had before a rename (was= in the tag of its Object), or "".
func (c *Class) Was() string { return c.was }

// wasText returns the earlier names of a class or field, as they are written in a schema.
func wasText(was map[string]string) string {
	var words []string
	for _, path := range slices.Sorted(maps.Keys(was)) {
		if was[path] != "" {
			words = append(words, "was="+strconv.Quote(strings.TrimPrefix(path+":"+was[path], ":")))
		}
	}
	return comment(fourthOpen, words)
}

// hasMarks reports whether the text of c in a schema has more than its fingerprint covers.
func (c *Class) hasMarks() bool {
	return c.was != "" || slices.ContainsFunc(c.own, func(f decl.Field) bool {
		return f.Secret || f.Retired || f.Tightened || len(f.Was) > 0
	})
}

// cutWas takes was= out of the tag of an embedded Object.
func cutWas(tag string) (was, rest string, err error) {
	words := strings.Split(tag, ",")
	i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(strings.TrimSpace(w), "was=") })
	if i < 0 {
		return "", tag, nil
	}
	if was = strings.TrimPrefix(strings.TrimSpace(words[i]), "was="); was == "" {
		err = fmt.Errorf("was= has no value: write the earlier name of the class")
	}
	return was, strings.Join(slices.Delete(words, i, i+1), ","), err
}

// wasOf returns Field.Was for a Go type that fields.TypeOf has accepted. Only stored values are carried over, so the members of an
// argument have no earlier names.
func wasOf(kind FieldKind, tag fields.Tag, rt reflect.Type, t *fields.Type) map[string]string {
	was := map[string]string{}
	if tag.Was != "" {
		was[""] = tag.Was
	}
	if kind == FieldState && inputTypeOf(rt) == nil {
		membersWere(fields.PlainType(rt), t, "", was)
	}
	if len(was) == 0 {
		return nil
	}
	return was
}

func membersWere(rt reflect.Type, t *fields.Type, prefix string, was map[string]string) {
	if t.Elem() != nil {
		membersWere(rt.Elem(), t.Elem(), prefix, was)
	}
	for _, m := range t.Members() {
		f, _ := rt.FieldByName(m.Name)
		if tag, _ := fields.ParseTag(f.Tag.Get("do")); tag.Was != "" {
			was[prefix+m.Name] = tag.Was
		}
		membersWere(f.Type, m.Type, prefix+m.Name+".", was)
	}
}

// checkWas refuses earlier names that are no names, or that two fields or members claim.
func (c *Class) checkWas() error {
	if err := checkName(c.was); c.was != "" && err != nil {
		return fmt.Errorf("was=%s: %w", c.was, err)
	}
	if c.was == c.name {
		return fmt.Errorf("%w: was=%s is the present name: write the earlier one", ErrSchema, c.was)
	}
	if i := slices.IndexFunc(c.schema.classes, func(o *Class) bool { return c.was != "" && o.was == c.was }); i >= 0 {
		return fmt.Errorf("%w: %s has was=%s, too: only one class gets the objects", ErrSchema, c.schema.classes[i], c.was)
	}
	claimed := map[string]string{}
	for _, f := range c.own {
		for _, path := range slices.Sorted(maps.Keys(f.Was)) {
			old, full := f.Was[path], strings.TrimSuffix(f.Name+"."+path, ".")
			within := full[:strings.LastIndexByte(full, '.')+1]
			var why string
			switch {
			case f.Kind != FieldState:
				why = "only state fields have stored values"
			case !isIdentifier(old):
				why = "that is no name"
			case path != "" && !hasMember(f.Type, strings.Split(path, ".")):
				why = "there is no member " + path
			case within+old == full:
				why = "that is the present name: write the earlier one"
			case claimed[within+old] != "":
				why = claimed[within+old] + " has that, too: only one gets the values"
			default:
				claimed[within+old] = full
				continue
			}
			return &fieldError{f.At, f.Name, fmt.Errorf("%w: was=%s: %s", ErrSchema, old, why)}
		}
	}
	return nil
}

func isIdentifier(s string) bool {
	t, err := fields.ParseType("{" + s + " bool}")
	return err == nil && len(t.Members()) == 1 && t.Members()[0].Name == s
}

func hasMember(t *fields.Type, path []string) bool {
	for t.Elem() != nil {
		t = t.Elem()
	}
	return slices.ContainsFunc(t.Members(), func(m fields.Member) bool {
		return m.Name == path[0] && (len(path) == 1 || hasMember(m.Type, path[1:]))
	})
}

// A field that a game has replaced by Gone stays in the cluster's schema, with its values, so that the release before can run again. It is
// only marked as retired. Programs that do not know the mark take the field for one that is in use, which is what a rollback needs.

// idleWords are the keywords that have no effect on a retired field.
const idleWords = fields.Required | clients | fields.Hearers&^fields.AIRecv | fields.Marks | fields.Watch |
	fields.Awake | fields.Hidden

// enforced returns s as servers apply it: its retired fields keep their values, but clients can neither see nor set
// them, and they mark nothing. Text and Fingerprint are those of s.
func (s *Schema) enforced() *Schema {
	if !slices.ContainsFunc(s.classes, func(c *Class) bool { return slices.ContainsFunc(c.own, isRetired) }) {
		return s
	}
	e, err := ParseSchema(s.text)
	if err != nil {
		panic(err) // it is the text of a schema
	}
	e.marks = 0
	for _, c := range e.classes {
		c.marks = 0
		for _, f := range c.fields {
			if f.retired() {
				if f.Keywords &^= idleWords; f.Stored() {
					f.Keywords |= fields.RAM
				}
			}
			c.marks |= f.Keywords & (fields.Marks | fields.Watch | fields.Awake | secretWords)
		}
		e.marks |= c.marks
	}
	return e
}

// retired reports whether the game has replaced the field by Gone, and the cluster only keeps it for a rollback. A
// molecular field is retired if a part is.
func (f *Field) retired() bool {
	return f.Class.own[f.Number.Index()].Retired || slices.ContainsFunc(f.Parts, (*Field).retired)
}

func isRetired(f decl.Field) bool { return f.Retired }
