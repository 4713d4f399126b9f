package migration

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/otpd/otpd/fields"
)

// Why a value is set aside.
const (
	lossUnreadable = "unreadable"
	lossRemoved    = "the field is removed"
	lossDuplicate  = "a duplicate in a unique field"
	lossStep       = "replaced by a step"
	lossMisfit     = "does not fit"
	lossRounded    = "rounded"
	lossLength     = "has another length"
)

// converter converts the values of a field.
type converter struct {
	root     *node
	initial  []byte            // new members take their values from it
	was      map[string]string // of the members, as the stored schema keeps them
	renames  []string          // of members, for people
	hints    []string
	from, to Column
	rollback bool
	keeps    bool // every value stays as it is
}

// node converts a value or one of its parts.
type node struct {
	from, to *fields.Type
	path     string // of members, with dots; empty for the field itself
	same     bool   // the encoding has the same meaning in both types
	zeroSafe bool   // a removed member that is zero would come back as it was
	elem     *node
	members  []*node // as those of to; nil for a new one
	source   []int   // as members
	removed  []int   // members of from
}

func newConverter(from, to Column, rollback bool) *converter {
	c := &converter{from: from, to: to, rollback: rollback, was: map[string]string{}, initial: to.initial()}
	if to.Type.Check(c.initial) != nil {
		c.initial = nil
	}
	c.root = c.node(from.Type, to.Type, "", "")
	c.keeps = c.root.same && to.Type.Includes(from.Type)
	return c
}

func join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

func (c *converter) node(from, to *fields.Type, fromPath, path string) *node {
	n := &node{from: from, to: to, path: path, same: from.Bare().Equal(to.Bare()), zeroSafe: c.from.Default == nil}
	switch {
	case !related(from.Kind(), to.Kind()):
	case to.Elem() != nil:
		n.elem = c.node(from.Elem(), to.Elem(), fromPath, path)
		n.same = n.same && n.elem.same
	case to.Kind() == fields.KindStruct:
		c.members(n, fromPath)
	}
	return n
}

func (c *converter) members(n *node, fromPath string) {
	names := func(t *fields.Type, was map[string]string, path string) (list []named) {
		for _, m := range t.Members() {
			list = append(list, named{name: m.Name, was: was[join(path, m.Name)]})
		}
		return list
	}
	old, next := n.from.Members(), n.to.Members()
	m := match(names(n.from, c.from.Was, fromPath), names(n.to, c.to.Was, n.path), c.rollback)
	n.source, n.members = m.source, make([]*node, len(next))
	for i, j := range m.source {
		path := join(n.path, next[i].Name)
		if m.was[i] != "" {
			c.was[path] = m.was[i]
		}
		if j >= 0 {
			n.members[i] = c.node(old[j].Type, next[i].Type, join(fromPath, old[j].Name), path)
		}
		if j >= 0 && old[j].Name != next[i].Name {
			c.renames = append(c.renames, path+" was "+old[j].Name)
		}
		n.same = n.same && i == j && n.members[i].same
	}
	for j, taken := range m.taken {
		if taken {
			continue
		}
		n.removed = append(n.removed, j)
		for i, source := range m.source {
			if source < 0 && next[i].Type.Bare().Equal(old[j].Type.Bare()) {
				c.hints = append(c.hints, hint("the member "+join(n.path, next[i].Name), old[j].Name))
				break
			}
		}
	}
}

func hint(what, old string) string {
	return "if " + what + " is " + old + " with a new name, add was=" + old + " to its tag"
}

// convert is Convert for a value with the form of its type.
func (c *converter) convert(value []byte) (out []byte, loss string) {
	out = c.root.convert(value, c.initial, &loss)
	if out == nil || c.to.Type.Check(out) != nil { // it may have become too large
		return nil, lossMisfit
	}
	return out, loss
}

// lose notes the first loss.
func (n *node) lose(loss *string, why string) {
	if *loss == "" && n.path != "" {
		why = "the member " + n.path + ": " + why
	}
	*loss = cmp.Or(*loss, why)
}

// convert returns a valid value, or nil. initial is this part of the field's default; within lists and maps there is none.
func (n *node) convert(b, initial []byte, loss *string) (out []byte) {
	switch {
	case n.same && n.to.Check(b) == nil:
		return b
	case !related(n.from.Kind(), n.to.Kind()):
	case n.to.Kind() == fields.KindStruct:
		out = n.convertStruct(b, initial, loss)
	case n.to.Kind() == fields.KindArray:
		out = n.convertArray(b, initial, loss)
	case n.elem != nil:
		out = n.convertEntries(b, loss)
	default:
		var exact bool
		if out, exact = scalar(n.from, n.to, b); out == nil || n.to.Check(out) != nil {
			out = nil
		} else if !exact {
			n.lose(loss, lossRounded)
		}
	}
	if out == nil {
		n.lose(loss, lossMisfit)
	}
	return out
}

// filler returns what a part has without a value: its default, or else its zero, or nil if that is not allowed.
func filler(t *fields.Type, initial []byte) []byte {
	if initial != nil {
		return initial
	}
	if zero := t.Zero(); t.Check(zero) == nil {
		return zero
	}
	return nil
}

func (n *node) convertStruct(b, initial []byte, loss *string) []byte {
	old, defaults := parts(n.from, b), parts(n.to, initial)
	list := make([][]byte, len(n.members))
	for i, m := range n.members {
		t := n.to.Members()[i].Type
		if m != nil {
			list[i] = m.convert(old[n.source[i]], at(defaults, i), loss)
			// Better no item than another one: the zero of oneof=sword|axe would turn each bow into a sword.
			if list[i] == nil && initial == nil && related(m.from.Kind(), t.Kind()) && !bytes.Equal(t.Zero(), t.Bare().Zero()) {
				return nil
			}
		}
		if list[i] == nil {
			list[i] = filler(t, at(defaults, i))
		}
		if list[i] == nil {
			return nil
		}
	}
	for _, j := range n.removed {
		if m := n.from.Members()[j]; *loss == "" && !(n.zeroSafe && bytes.Equal(old[j], m.Type.Zero())) {
			*loss = "the member " + join(n.path, m.Name) + " is removed"
		}
	}
	return whole(n.to, list)
}

// convertArray leaves each element in its place.
func (n *node) convertArray(b, initial []byte, loss *string) []byte {
	old, defaults := parts(n.from, b), parts(n.to, initial)
	list := make([][]byte, n.to.Len())
	if len(old) > len(list) || len(old) < len(list) && n.from.Kind() == fields.KindSlice {
		n.lose(loss, lossLength)
	}
	for i := range list {
		if i < len(old) {
			list[i] = n.elem.convert(old[i], at(defaults, i), loss)
		}
		if list[i] == nil {
			list[i] = filler(n.to.Elem(), at(defaults, i))
		}
		if list[i] == nil {
			return nil
		}
	}
	return whole(n.to, list)
}

// convertEntries makes a slice or a map of the entries that fit.
func (n *node) convertEntries(b []byte, loss *string) []byte {
	old, step := parts(n.from, b), 1
	if n.to.Key() != nil {
		step = 2
	}
	least, most := n.to.Lengths()
	list := make([][]byte, 0, len(old))
	for ; len(old) > 0; old = old[step:] {
		if len(list) == most*step {
			n.lose(loss, lossLength)
			break
		}
		if step == 2 && n.to.Key().Check(old[0]) != nil {
			n.lose(loss, "a key "+lossMisfit)
		} else if v := n.elem.convert(old[step-1], nil, loss); v != nil {
			list = append(append(list, old[:step-1]...), v)
		}
	}
	if len(list) < least*step {
		return nil
	}
	return whole(n.to, list)
}

func isInteger(k fields.Kind) bool { return k >= fields.KindInt8 && k <= fields.KindUint64 }

func isNumber(k fields.Kind) bool {
	return isInteger(k) || k == fields.KindFloat32 || k == fields.KindFloat64 || k == fields.KindPacked
}

func isList(k fields.Kind) bool { return k == fields.KindArray || k == fields.KindSlice }

func isScalar(k fields.Kind) bool { return !isList(k) && k != fields.KindMap && k != fields.KindStruct }

// related reports whether any value of one kind can be one of the other.
func related(a, b fields.Kind) bool {
	return a == b || isNumber(a) && isNumber(b) || isList(a) && isList(b) ||
		isScalar(a) && isScalar(b) && (a == fields.KindString || b == fields.KindString)
}

// scalar converts a value without parts between related types. It returns nil if there is no such value; limits are not checked.
func scalar(from, to *fields.Type, b []byte) (out []byte, exact bool) {
	switch f, t := from.Kind(), to.Kind(); {
	case isNumber(f) && isNumber(t):
		out = number(from, to, b)
		if out == nil {
			return nil, false
		}
		// The way back alone is no proof: 0.25 is 0.3 in tenths, which is 0.25 in quarters. A float32 is 0.1 only to its last bit.
		v := float(from, b)
		differs := math.Abs(float(to, out)-v) > math.Abs(v)*0x1p-23
		return out, !differs && sameNumber(from, b, number(to, from, out))
	case f == t:
		return b, true
	case f == fields.KindBytes:
		if v, _, _ := fields.ReadBin(b); utf8.Valid(v) && bytes.IndexByte(v, 0) < 0 {
			return fields.AppendString(nil, string(v)), true
		}
		return nil, false
	case t == fields.KindString:
		return fields.AppendString(nil, from.Text(b)), true
	}
	text, _, _ := fields.ReadString(b)
	if to.Kind() == fields.KindBytes {
		return fields.AppendBin(nil, text), true
	}
	out, err := to.Bare().ParseText(string(text))
	if err != nil || to.Text(out) != string(text) { // "007" is not 7
		return nil, false
	}
	return out, true
}

func sameNumber(t *fields.Type, a, b []byte) bool {
	return b != nil && (bytes.Equal(a, b) || t.Text(a) == t.Text(b) || a != nil && float(t, a) == 0 && float(t, b) == 0)
}

// number returns the nearest number of the type to, or nil if that is beyond any integer or float of its kind.
func number(from, to *fields.Type, b []byte) []byte {
	if isInteger(from.Kind()) && isInteger(to.Kind()) {
		return b // an integer has one encoding, whatever its size
	}
	v := float(from, b)
	switch to.Kind() {
	case fields.KindFloat64:
		return fields.AppendFloat64(nil, v)
	case fields.KindFloat32:
		if math.IsInf(float64(float32(v)), 0) && !math.IsInf(v, 0) {
			return nil
		}
		return fields.AppendFloat32(nil, float32(v))
	case fields.KindPacked:
		_, _, scale, mod := to.Packing()
		if v = math.Round(v * scale); mod > 0 {
			turn := math.Round(mod * scale)
			v = math.Mod(math.Mod(v, turn)+turn, turn)
		}
	}
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	switch n, _ := big.NewFloat(math.Round(v)).Int(nil); {
	case n.IsInt64():
		return fields.AppendInt(nil, n.Int64())
	case n.IsUint64():
		return fields.AppendUint(nil, n.Uint64())
	}
	return nil
}

// float returns a number in the unit that the game sees.
func float(t *fields.Type, b []byte) float64 {
	switch t.Kind() {
	case fields.KindFloat32:
		v, _, _ := fields.ReadFloat32(b)
		return float64(v)
	case fields.KindFloat64:
		v, _, _ := fields.ReadFloat64(b)
		return v
	}
	n, _, err := fields.ReadInt(b)
	if err != nil {
		u, _, _ := fields.ReadUint(b)
		return float64(u)
	}
	if _, _, scale, _ := t.Packing(); t.Kind() == fields.KindPacked {
		return float64(n) / scale
	}
	return float64(n)
}

// parts returns the members of a valid struct, the elements of a list, or the keys and values of a map in turns. nil has none.
func parts(t *fields.Type, b []byte) [][]byte {
	if b == nil {
		return nil
	}
	if isPacked(t) {
		return unpack(t, b)
	}
	n, rest, _ := fields.ReadArrayHeader(b)
	if t.Kind() == fields.KindMap {
		n, rest, _ = fields.ReadMapHeader(b)
		n *= 2
	}
	list := make([][]byte, n)
	for i := range list {
		size, _ := fields.Skip(rest)
		list[i], rest = rest[:size], rest[size:]
	}
	return list
}

// whole is the inverse of parts.
func whole(t *fields.Type, list [][]byte) []byte {
	var b []byte
	switch {
	case isPacked(t):
		return pack(t, list)
	case t.Kind() == fields.KindMap:
		b = fields.AppendMapHeader(nil, len(list)/2)
	default:
		b = fields.AppendArrayHeader(nil, len(list))
	}
	for _, part := range list {
		b = append(b, part...)
	}
	return b
}

// isPacked reports whether t is a struct that is encoded as one bin of little-endian integers.
func isPacked(t *fields.Type) bool {
	return len(t.Members()) > 0 && !slices.ContainsFunc(t.Members(), func(m fields.Member) bool { return m.Type.Kind() != fields.KindPacked })
}

// width returns the bytes that a member has in a packed struct.
func width(t *fields.Type) (size int, signed bool) {
	_, as, _, _ := t.Packing()
	if as >= fields.KindUint8 {
		return 1 << (as - fields.KindUint8), false
	}
	return 1 << (as - fields.KindInt8), true
}

func unpack(t *fields.Type, b []byte) (list [][]byte) {
	b, _, _ = fields.ReadBin(b)
	for _, m := range t.Members() {
		size, signed := width(m.Type)
		var n int64
		for i := range size {
			n |= int64(b[i]) << (8 * i)
		}
		if spare := 64 - 8*size; signed {
			n = n << spare >> spare
		}
		list, b = append(list, fields.AppendInt(nil, n)), b[size:]
	}
	return list
}

func pack(t *fields.Type, list [][]byte) []byte {
	var b []byte
	for i, m := range t.Members() {
		n, _, _ := fields.ReadInt(list[i])
		size, _ := width(m.Type)
		for j := range size {
			b = append(b, byte(n>>(8*j)))
		}
	}
	return fields.AppendBin(nil, b)
}

func at(list [][]byte, i int) []byte {
	if i < len(list) {
		return list[i]
	}
	return nil
}
