package sheet

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/otpd/otpd/fields"
)

// Layout has the columns of a table. The first column is the key. A Layout is immutable.
type Layout struct {
	Columns []Column
	// Codec encodes and decodes the Go struct. Its encoding is that of Row.Data.
	Codec *fields.Codec
	// Shown has the memory layout of the Go struct, and leaves out the members that clients do not get.
	Shown reflect.Type

	byName map[string]int // indexes of Columns, by the results of simplify
}

// Column is a member of a table's struct.
type Column struct {
	Name    string
	Type    *fields.Type
	Default []byte // encoded; nil if the tag has none
	Shown   bool   // clients get the column
}

// LayoutOf returns the layout that a struct declares.
func LayoutOf(rt reflect.Type) (*Layout, error) {
	if rt.Kind() != reflect.Struct {
		return nil, fmt.Errorf("%v is no struct", rt)
	}

	l := &Layout{byName: map[string]int{}}
	var all, shown []reflect.StructField
	for member := range rt.Fields() {
		skipped := reflect.StructField{Name: fmt.Sprint("Skipped_", len(all)), Type: member.Type, Tag: `do:"-"`}
		kept, visible := skipped, skipped

		if tag := member.Tag.Get("do"); tag != "-" {
			if err := l.add(member); err != nil {
				return nil, fmt.Errorf("column %s: %w", member.Name, err)
			}

			kept.Name, kept.Tag = member.Name, onlyLimits(tag)
			if l.Columns[len(l.Columns)-1].Shown {
				visible = kept
			}
		}
		all, shown = append(all, kept), append(shown, visible)
	}
	if err := l.check(); err != nil {
		return nil, err
	}

	plain := reflect.StructOf(all)
	row, err := fields.TypeOf(plain, fields.Tag{})
	if err != nil {
		return nil, errors.Unwrap(err) // the prefix would spell out a type that the game has not declared
	}

	l.Shown = reflect.StructOf(shown)
	l.Codec, err = fields.CodecOf(plain, row.Bare())
	return l, err
}

// add appends the column that a member declares.
func (l *Layout) add(member reflect.StructField) error {
	text, tagged := member.Tag.Lookup("do")
	switch {
	case member.Anonymous:
		return errors.New("it is embedded: declare each column in the struct itself")
	case !member.IsExported():
		return errors.New(`it is not exported: export it, or leave it out by do:"-"`)
	case !tagged && strings.Contains(string(member.Tag), "do:"):
		return errors.New(`its tag is malformed: write do:"..."`)
	}

	var tag fields.Tag
	var err error
	if text != "" {
		if tag, err = fields.ParseTag(text); err != nil {
			return err
		}
	}
	if tag.Keywords&^fields.ClRecv != 0 {
		return fmt.Errorf("%s: a column takes clrecv, default=, was= and limits", tag.Keywords&^fields.ClRecv)
	}

	c := Column{Name: member.Name, Shown: tag.Keywords.Has(fields.ClRecv)}
	if c.Type, err = fields.TypeOf(member.Type, tag); err != nil {
		return err
	}
	if tag.HasDefault {
		if c.Default, err = c.Type.ParseText(tag.Default); err != nil {
			return fmt.Errorf("default=: %w", err)
		}
	}

	for _, name := range []string{c.Name, tag.Was} {
		if other, taken := l.find(name); taken && other < len(l.Columns) {
			return fmt.Errorf("a heading could not tell %s from %s", name, l.Columns[other].Name)
		}
		if name != "" {
			l.byName[simplify(name)] = len(l.Columns)
		}
	}
	l.Columns = append(l.Columns, c)
	return nil
}

// check refuses columns that do not make a table together.
func (l *Layout) check() error {
	if n := len(l.Columns); n == 0 || n > MaxColumns {
		return fmt.Errorf("it has %d columns, and needs 1 to %d", n, MaxColumns)
	}

	key := l.Columns[0]
	switch {
	case key.Type.Kind() != fields.KindString && !isInteger(key.Type):
		return fmt.Errorf("the first column, %s, is the key, and has to be a string or an integer", key.Name)
	case key.Default != nil:
		return fmt.Errorf("the first column, %s, is the key, and cannot have a default", key.Name)
	case !key.Shown && slices.ContainsFunc(l.Columns, func(c Column) bool { return c.Shown }):
		return fmt.Errorf("clients get some columns, so the key %s needs clrecv, too", key.Name)
	}
	return nil
}

// find returns the index of the column that a heading names.
func (l *Layout) find(heading string) (column int, ok bool) {
	column, ok = l.byName[simplify(heading)]
	return column, ok
}

// names returns the names of the columns.
func (l *Layout) names() []string {
	names := make([]string, len(l.Columns))
	for i, c := range l.Columns {
		names[i] = c.Name
	}
	return names
}

// simplify makes "Max HP", "max_hp" and "MaxHP" equal.
func simplify(heading string) string {
	return strings.Map(func(r rune) rune {
		if isBlank(r) || r == '_' || r == '-' {
			return -1
		}
		return unicode.ToLower(r)
	}, heading)
}

// tagWord matches a word of a tag, whose value may have commas between single quotes.
var tagWord = regexp.MustCompile(`(?:[^,']|'[^']*')+`)

// onlyLimits returns a column's tag without the words that the member of an ordinary struct cannot have.
func onlyLimits(tag string) reflect.StructTag {
	words := slices.DeleteFunc(tagWord.FindAllString(tag, -1), func(word string) bool {
		name, _, _ := strings.Cut(strings.TrimSpace(word), "=")
		return name == "clrecv" || name == "default"
	})
	if len(words) == 0 {
		return ""
	}
	return reflect.StructTag("do:" + strconv.Quote(strings.Join(words, ",")))
}

func isInteger(t *fields.Type) bool {
	return fields.KindInt8 <= t.Kind() && t.Kind() <= fields.KindUint64
}

// hasParts reports whether a type is a list, a map or a struct.
func hasParts(t *fields.Type) bool { return t.HasEntries() || t.Kind() == fields.KindStruct }

// isPlainList reports whether a type is a list of values without parts.
func isPlainList(t *fields.Type) bool {
	return t.HasEntries() && t.Kind() != fields.KindMap && !hasParts(t.Elem())
}

// IsFlat reports whether a copy of the Go struct shares no memory that could be changed.
func (l *Layout) IsFlat() bool {
	return !slices.ContainsFunc(l.Columns, func(c Column) bool {
		return hasParts(c.Type) || c.Type.Kind() == fields.KindBytes
	})
}
