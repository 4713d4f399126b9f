package dc

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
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
				lines[f.at.Line-1] = pandaLine(lines[f.at.Line-1], f, &evolve.Own(s.Classes()[i])[j],
					slices.Contains(parts, f))
			}
		}
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// pandaLine rewrites the canonical line of a field with a value or an argument.
func pandaLine(line string, f *field, d *decl.Field, isPart bool) string {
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

// PandaHash returns the 32-bit result of Panda3D's DCFile.get_hash for the same files in the same order, with Panda3D's own
// settings (dc-multiple-inheritance, dc-virtual-inheritance and dc-sort-inheritance-by-file on). The error says what Panda3D
// would refuse.
//
// The hash covers names, parents, types, ranges, divisors, keywords and order. It does not cover defaults, the names of arguments
// and of parameter fields, imports and typedef names.
func (f *File) PandaHash() (uint32, error) {
	h := &hasher{primes: firstPrimes(hashPrimes)}
	h.file(f)
	return h.sum, h.err
}

// AstronHash returns Astron's hash, which is PandaHash for most files:
// https://github.com/otpd/otpd/blob/main/docs/games/dc-files.md lists the differences. The error says what Astron would
// refuse, or has no definite hash for: it hashes keywords beyond the nine historical ones by reading past the end of a
// table.
func (f *File) AstronHash() (uint32, error) {
	h := &hasher{primes: firstPrimes(hashPrimes), astron: true}
	for _, d := range f.typedefs {
		if d.typ.base == baseString || d.typ.base == baseBlob {
			h.refuse(d.at, "a typedef of %s changes what Astron hashes for every other %s", baseWords[d.typ.base], baseWords[d.typ.base])
		}
	}
	h.file(f)
	return h.sum, h.err
}

// hashPrimes is how many primes are used in turn.
const hashPrimes = 10000

// firstPrimes returns the first n primes.
func firstPrimes(n int) []uint32 {
	primes := make([]uint32, 0, n)
	for c := uint32(2); len(primes) < n; c++ {
		i := 0
		for i < len(primes) && primes[i]*primes[i] <= c && c%primes[i] != 0 {
			i++
		}
		if i == len(primes) || primes[i]*primes[i] > c {
			primes = append(primes, c)
		}
	}
	return primes
}

// hasher adds up numbers, each multiplied by the next prime.
type hasher struct {
	primes []uint32
	next   int
	sum    uint32
	astron bool
	err    error // the first
}

func (h *hasher) int(n int32) {
	h.sum += h.primes[h.next] * uint32(n)
	h.next = (h.next + 1) % len(h.primes)
}

func (h *hasher) string(s string) {
	h.int(int32(len(s)))
	for i := range len(s) {
		h.int(int32(s[i]))
	}
}

func (h *hasher) refuse(at decl.Position, format string, args ...any) {
	if h.err == nil {
		h.err = fmt.Errorf("dc: %s"+format, append([]any{at}, args...)...)
	}
}

// inheritanceByFile is hashed before the files: it says how inherited fields are found.
const inheritanceByFile = 1

func (h *hasher) file(f *File) {
	h.int(inheritanceByFile)
	h.int(int32(len(f.classes)))
	for _, c := range f.classes {
		h.class(c)
	}
}

func (h *hasher) class(c *class) {
	if h.astron && c.isStruct && (c.name == "" || len(c.parents) > 0) {
		h.refuse(c.at, "Astron has neither structs within parameters nor structs with parents")
	}
	h.string(c.name)
	if c.isStruct {
		h.int(1)
	}
	h.int(int32(len(c.parents)))
	for _, p := range c.parents {
		h.int(int32(p.number))
	}
	if c.constructor != nil {
		if !h.astron {
			h.refuse(c.constructor.at, "Panda3D stores no constructor on a dclass")
		}
		h.field(c.constructor)
	}
	fields := slices.DeleteFunc(slices.Clone(c.fields), func(f *field) bool { return f.form == gone })
	h.int(int32(len(fields)))
	for _, f := range fields {
		h.field(f)
	}
}

func (h *hasher) field(f *field) {
	if f.form == parameter {
		if ks := f.legacyKeywords(); len(ks) > 0 {
			h.keywords(ks)
		}
		h.typ(f.params[0].typ)
		return
	}
	h.string(f.name)
	h.int(int32(f.number))
	if f.form == molecular {
		h.int(int32(len(f.parts)))
		for _, p := range f.parts {
			if p.form == parameter && !h.astron {
				h.refuse(f.at, "in Panda3D the parts of a molecular field are atomic fields, and %s is none", p.name)
			}
			h.field(p)
		}
		return
	}
	h.int(int32(len(f.params)))
	for i := range f.params {
		h.typ(f.params[i].typ)
	}
	h.keywords(f.legacyKeywords())
}

// legacyKeywords leaves out the guarded keywords. They stand in comments, which Panda3D and Astron skip.
func (f *field) legacyKeywords() []keyword {
	return slices.DeleteFunc(slices.Clone(f.keywords), func(k keyword) bool {
		return !k.declared && fields.WordOf(k.name).Guarded() != 0
	})
}

// keywords hashes a set of bits if all keywords are historical, else their names in alphabetical order.
func (h *hasher) keywords(ks []keyword) {
	var bits uint32
	named := false
	names := make([]string, 0, len(ks))
	for _, k := range ks {
		flag := k.flag
		if h.astron {
			if flag = historical[k.name]; flag == 0 {
				h.refuse(k.at, "Astron has no definite hash for the keyword %s", k.name)
			}
		}
		bits |= flag
		named = named || flag == 0
		names = append(names, k.name)
	}
	if !named {
		h.int(int32(bits))
		return
	}
	slices.Sort(names)
	h.int(int32(len(names)))
	for _, n := range names {
		h.string(n)
	}
}

func (h *hasher) typ(t *typ) {
	switch {
	case t.base == baseClass && t.class.choice != nil:
		h.choice(t.class)
		return
	case t.base == baseClass:
		h.class(t.class)
		return
	case t.base == baseArray:
		h.array(t)
		return
	case t.base == baseFloat32 && h.astron:
		return // nothing at all
	case t.base == baseFloat32:
		h.refuse(t.at, "Panda3D has no float32")
		return
	case h.astron && t.base > baseBlob && t.base != baseChar:
		h.refuse(t.at, "Astron has no %s", baseWords[t.base])
	}
	if !h.astron && t.base != baseFloat64 && !pandaHolds(t) {
		h.refuse(t.at, "Panda3D cannot hold this range: otpd schema export --panda3d writes a file without it")
	}
	if h.astron && len(t.ranges) > 1 {
		h.refuse(t.at, "Astron has one range for a type, not %d", len(t.ranges))
	}
	h.int(int32(t.base))
	h.int(int32(t.divisor))
	if t.modulus > 0 {
		modulus := t.modulus * float64(t.divisor)
		if h.astron && t.base != baseFloat64 {
			modulus = math.Floor(modulus + 0.5)
		}
		h.int(truncated(modulus))
	}
	if len(t.ranges) == 0 {
		return
	}
	h.int(int32(len(t.ranges)))
	for _, s := range t.ranges {
		h.int(h.bound(t, s.lo))
		h.int(h.bound(t, s.hi))
	}
}

// choice hashes a switch. The key is also a member of each case.
func (h *hasher) choice(c *class) {
	if h.astron {
		h.refuse(c.at, "Astron has no switch")
	}
	s := c.choice
	members := func(m *caseMembers) {
		h.int(int32(1 + len(m.fields)))
		h.typ(s.key.typ)
		for _, f := range m.fields {
			h.field(f)
		}
	}
	h.string(c.name)
	h.typ(s.key.typ)
	h.int(int32(len(s.cases)))
	for _, one := range s.cases {
		h.string(one.packed)
		members(one.members)
	}
	if s.fallback != nil {
		members(s.fallback)
	}
}

// bound returns a bound in its encoded unit. If it has more than 32 bits, Panda3D uses the lower ones.
func (h *hasher) bound(t *typ, n number) int32 {
	v := n.real * float64(t.divisor)
	switch {
	case t.base == baseFloat64:
		return truncated(v)
	case h.astron:
		return truncated(math.Floor(v + 0.5))
	case n.negative:
		return int32(int64(math.Floor(v + 0.5)))
	}
	return int32(uint32(uint64(math.Floor(v + 0.5))))
}

// truncated returns v without its fraction. A value that does not fit becomes the smallest int, as on the machines of that time.
func truncated(v float64) int32 {
	if v >= 1<<31 || v <= -1<<31-1 || v != v {
		return math.MinInt32
	}
	return int32(v)
}

// array hashes consecutive brackets from the inside out. Astron nests them the other way round, and treats an array of uint8 or
// char as a blob or string, whose elements have no range, divisor or modulus.
func (h *hasher) array(t *typ) {
	sizes := [][]span{t.ranges}
	e := t.elem
	for ; e.base == baseArray && e.alias == nil; e = e.elem {
		sizes = append(sizes, e.ranges)
	}
	if h.astron && (e.base == baseUint8 || e.base == baseChar) {
		e = &typ{at: e.at, base: e.base, divisor: 1}
	}
	h.typ(e)
	if !h.astron {
		slices.Reverse(sizes)
	}
	for _, size := range sizes {
		if h.astron && len(size) > 1 {
			h.refuse(t.at, "Astron has one range for a type, not %d", len(size))
		}
		if len(size) == 0 {
			continue
		}
		h.int(int32(len(size)))
		for _, s := range size {
			h.int(int32(uint32(s.lo.abs)))
			h.int(int32(uint32(s.hi.abs)))
		}
	}
}
