package sqldb

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"
)

// The oracle of TestValuesSurviveReleases. It shares nothing with package migration: each field and member has a number that no edit
// changes, and values are kept by these numbers.

// form is a type. A class is a struct.
type form struct {
	kind    string // a key of numbers, or string, duration, list, array, map, struct
	limit   int    // the largest number, the most bytes or entries, or the length of an array; 0 for none
	elem    *form
	members []*part
}

type part struct {
	uid       int
	name, was string
	words     string // of a field
	form      *form
}

// numbers has the range of each type of numbers, and how many of them there are from 0 to 1. The values are quarters.
var numbers = map[string]struct{ lo, hi, steps float64 }{
	"int8": {-128, 127, 1}, "uint16": {0, 65535, 1}, "int32": {-1e9, 1e9, 1}, "int64": {-1e9, 1e9, 1}, "uint64": {0, 1e9, 1},
	"float32": {-1e9, 1e9, 4}, "float64": {-1e9, 1e9, 4},
	"float32 as int16/4": {-8192, 8191, 4}, "float64 as int32/100": {-2e7, 2e7, 4}, "float64 as uint8/10": {0, 25.5, 2},
}

// The values: float64, string, stretch, []any, map[string]any, and for a struct map[int]any.
type stretch int

func (f *form) String() string {
	limit := ""
	if _, isNumber := numbers[f.kind]; isNumber && f.limit > 0 {
		limit = fmt.Sprintf("(..%d)", f.limit)
	} else if f.limit > 0 {
		limit = fmt.Sprintf("(max %d)", f.limit)
	}
	switch f.kind {
	case "list":
		return "[]" + limit + " " + f.elem.String()
	case "array":
		return fmt.Sprintf("[%d]%s", f.limit, f.elem)
	case "map":
		return "map" + limit + " " + f.elem.String()
	case "struct":
		var list []string
		for _, m := range f.members {
			list = append(list, m.name+" "+m.form.String())
		}
		return "{" + strings.Join(list, ", ") + "}"
	}
	base, packing, _ := strings.Cut(f.kind, " ")
	return base + limit + " " + packing
}

// marks returns the was= of the members, as a schema has them.
func (f *form) marks(path string) (text string) {
	if f.elem != nil {
		return f.elem.marks(path)
	}
	for _, m := range f.members {
		if m.was != "" {
			text += fmt.Sprintf(" was=%q", path+m.name+":"+m.was)
		}
		text += m.form.marks(path + m.name + ".")
	}
	return text
}

// classText returns the schema of one class.
func (p *part) classText() string {
	was := func(p *part, members string) string {
		if p.was != "" {
			members = fmt.Sprintf(" was=%q", p.was) + members
		}
		return "/*3" + members + " */"
	}
	text := fmt.Sprintf("dclass %s %s {\n", p.name, was(p, ""))
	for _, f := range p.form.members {
		text += fmt.Sprintf("  blob %s %s %s; //! type=%q\n", f.name, f.words, was(f, f.form.marks("")), f.form)
	}
	return text + "};\n"
}

// text returns a value as one of the type f, and reports whether that has all of it. Members that it lacks are zero.
func (f *form) text(value any) (text string, complete bool) {
	switch v := value.(type) {
	case float64:
		n, isNumber := numbers[f.kind]
		return strconv.FormatFloat(v, 'f', -1, 64), isNumber && v >= n.lo && v <= n.hi && (f.limit == 0 || v <= float64(f.limit)) && math.Mod(v*n.steps, 1) == 0
	case stretch:
		return fmt.Sprint(int(v), "ns"), f.kind == "duration"
	case string:
		return strconv.Quote(v), f.kind == "string" && (f.limit == 0 || len(v) <= f.limit)
	}
	complete = true
	add := func(prefix string, f *form, value any) {
		part, ok := f.text(value)
		text, complete = text+" "+prefix+part, complete && ok
	}
	switch v := value.(type) {
	case []any:
		if f.kind != "list" && f.kind != "array" || f.limit > 0 && len(v) > f.limit {
			return "", false
		}
		for _, e := range v {
			add("", f.elem, e)
		}
		for i := len(v); f.kind == "array" && i < f.limit; i++ {
			add("", f.elem, f.elem.zero())
		}
		return "[" + text + "]", complete
	case map[string]any:
		if f.kind != "map" || f.limit > 0 && len(v) > f.limit {
			return "", false
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			add(strconv.Quote(key)+":", f.elem, v[key])
		}
	case map[int]any:
		found := 0
		for _, m := range f.members {
			if e, ok := v[m.uid]; ok {
				add(m.name+":", m.form, e)
				found++
			}
		}
		complete = complete && f.kind == "struct" && found == len(v)
	}
	return "{" + text + "}", complete
}

func (f *form) zero() any {
	switch f.kind {
	case "string":
		return ""
	case "duration":
		return stretch(0)
	case "list", "array":
		return []any{}
	case "map":
		return map[string]any{}
	case "struct":
		return map[int]any{}
	}
	return 0.0
}

// author makes up classes, values and releases.
type author struct {
	*rapid.T
	uids int
}

func (a *author) n(n int) int { return rapid.IntRange(0, n-1).Draw(a.T, "") }

func (a *author) form(depth int) *form {
	switch k := a.n(6 + 5*min(depth, 1)); k {
	case 0:
		return &form{kind: "string", limit: 3 * a.n(2)}
	case 1:
		return &form{kind: "duration"}
	case 6, 7:
		return &form{kind: []string{"list", "map"}[k-6], elem: a.form(depth - 1)}
	case 8:
		return &form{kind: "array", limit: 1 + a.n(3), elem: a.form(depth - 1)}
	case 9, 10:
		f := &form{kind: "struct"}
		for range 1 + a.n(3) {
			f.members = append(f.members, a.part(depth-1))
		}
		return f
	}
	return &form{kind: slices.Sorted(maps.Keys(numbers))[a.n(len(numbers))], limit: 20 * (a.n(4) / 3)}
}

func (a *author) part(depth int) *part {
	a.uids++
	return &part{uid: a.uids, name: fmt.Sprint("N", a.uids), words: []string{"required db", "ram db", "ram"}[a.n(3)], form: a.form(depth)}
}

// value is never zero or empty, which a migration may drop with its member.
func (a *author) value(f *form) any {
	switch f.kind {
	case "string":
		return []string{"x", "';", "\"\\", "é", "\x1b[2J", "a long text"}[a.n(6-f.limit*2/3)]
	case "duration":
		return stretch(1 + a.n(500))
	case "list", "array":
		list := make([]any, f.limit)
		if f.kind == "list" {
			list = make([]any, 1+a.n(3))
		}
		for i := range list {
			list[i] = a.value(f.elem)
		}
		return list
	case "map":
		entries := map[string]any{}
		for i := range 1 + a.n(3) {
			entries[fmt.Sprint("k ", i)] = a.value(f.elem)
		}
		return entries
	case "struct":
		members := map[int]any{}
		for _, m := range f.members {
			members[m.uid] = a.value(m.form)
		}
		return members
	}
	candidates := slices.DeleteFunc([]float64{1, 7, 2.5, -3, 0.25, 60, 500, -70000}, func(v float64) bool {
		_, fits := f.text(v)
		return !fits
	})
	return candidates[a.n(len(candidates))]
}

// edited returns the next release of a type.
func (a *author) edited(f *form, isClass bool) *form {
	next := *f
	switch edit := a.n(8); {
	case f.kind == "struct":
		next.members = a.editedMembers(f.members, isClass)
	case f.elem != nil:
		if next.elem = a.edited(f.elem, false); edit > 5 {
			next.limit = 1 + a.n(3)
		}
	case f.kind == "string" && edit > 4:
		next.limit = 3 - f.limit
	case f.kind != "string" && edit > 2:
		if other := a.form(a.n(2)); other.kind != "string" { // a number's text is tested by examples
			return other
		}
	}
	return &next
}

func (a *author) editedMembers(members []*part, isClass bool) (next []*part) {
	var plain []*part // with their old names
	for i, m := range members {
		p := *m
		p.form = a.edited(m.form, false)
		switch edit := a.n(8); {
		case edit == 7 && i > 0:
			continue
		case edit == 6:
			a.uids++
			p.name, p.was = fmt.Sprint("R", a.uids), m.name
		case edit == 5 && len(plain) > 0:
			other := plain[len(plain)-1]
			p.name, p.was, other.name, other.was, plain = other.name, p.name, p.name, other.name, plain[:len(plain)-1]
		default:
			plain = append(plain, &p)
		}
		if isClass && i > 0 && a.n(8) == 7 {
			p.words = a.part(0).words
		}
		if next = append(next, &p); a.n(5) == 4 {
			next = append(next, a.part(1))
		}
	}
	if a.n(2) == 1 {
		return rapid.Permutation(next).Draw(a.T, "order")
	}
	return next
}
