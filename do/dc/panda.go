package dc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
)

const (
	// pandaLength is the longest string or blob that Panda3D's reader takes as a limit: it packs their lengths in 16 bits.
	pandaLength = 1<<16 - 1
	// pandaExact is the largest number that its reader keeps exactly: it stores ranges as float64.
	pandaExact = 1 << 53
)

// PandaText returns a schema as a .dc file that Panda3D's own reader accepts. It differs from [do.Schema.Text] only where that reader would
// refuse the text or change a number: float32 is written as float64, a range or default that Panda3D cannot hold is left out, and the parts of
// molecular fields are written as methods. Structured comments keep the exact declarations, so [Read] returns the same schema, with the same
// fingerprint. The error says what cannot be written for Panda3D.
func PandaText(s *do.Schema) ([]byte, error) {
	file, err := Read(Source{Name: "schema", Text: s.Text()})
	if err != nil {
		return nil, err
	}
	var parts []*field
	for _, c := range file.classes {
		for _, f := range c.fields {
			parts = append(parts, f.parts...)
		}
	}
	lines := strings.Split(string(s.Text()), "\n")
	for i, c := range file.classes {
		for j, f := range c.fields {
			if f.name == c.name {
				return nil, fmt.Errorf("dc: %s.%s: Panda3D takes a field with the name of its class for a constructor: rename it", c.name, f.name)
			}
			if len(f.params) > 0 {
				lines[f.at.Line-1] = pandaLine(lines[f.at.Line-1], f, &s.Classes()[i].Own()[j], slices.Contains(parts, f))
			}
		}
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// pandaLine rewrites the canonical line of a field with a value or an argument.
func pandaLine(line string, f *field, d *do.FieldDecl, isPart bool) string {
	var dcType, value, rest string
	if line = strings.TrimSpace(line); f.form == parameter {
		dcType, rest, _ = strings.Cut(line, " "+f.name)
		if f.params[0].def != nil {
			value = " = " + string(d.Type.AppendText(nil, d.Default))
		}
		rest = rest[len(value):]
	} else {
		end := strings.IndexAny(line, " ;")
		dcType, rest = line[len(f.name)+1:end-1], line[end:]
	}
	note := func(key, text string) {
		if !strings.Contains(rest, "; //! ") {
			rest += " //!"
		}
		rest += " " + key + "=" + strconv.Quote(text)
	}
	t, arrays := f.params[0].typ, ""
	for ; t.base == baseArray; t = t.elem {
		arrays += "[]"
	}
	if t.base == baseFloat32 || !pandaHolds(t) {
		dcType = strings.Replace(baseWords[t.base], "float32", "float64", 1) + arrays
		if f.note == nil || !strings.Contains(f.note.Text, "type=") {
			note("type", d.Type.String())
		}
	}
	if def := f.params[0].def; def != nil && def.num.abs > pandaExact {
		note("default", strings.TrimPrefix(value, " = "))
		value = ""
	}
	if f.form == parameter && !isPart {
		return "  " + dcType + " " + f.name + value + rest
	}
	return "  " + f.name + "(" + dcType + value + ")" + rest
}

// pandaHolds reports whether Panda3D's reader keeps the ranges of a type as they are.
func pandaHolds(t *typ) bool {
	most := uint64(pandaExact)
	if t.base == baseString || t.base == baseBlob {
		most = pandaLength
	}
	return !slices.ContainsFunc(t.ranges, func(s span) bool { return s.lo.abs > most || s.hi.abs > most })
}
