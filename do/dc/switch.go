package dc

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/otpd/otpd/do/internal/lex"
)

// switchDecl is a switch: a value that starts with a key, and has other members for each value of the key. Neither Go nor a
// database column has such a type. So it becomes a struct of the key and the members of all cases. Those that do not belong to
// the case of the key are zero.
type switchDecl struct {
	key      param
	cases    []switchCase
	fallback *caseMembers   // of default:, nil if there is none
	places   map[*field]int // index in class.members of each member of a case
}

// switchCase is the case for one value of the key.
type switchCase struct {
	value   value
	packed  string
	number  *number // nil for a string
	members *caseMembers
}

// caseMembers may be shared by several cases.
type caseMembers struct{ fields []*field }

// switchType parses switch [NAME] (KEY) { case VALUE: ... default: ... }.
func (p *parser) switchType(listed bool) *class {
	c := &class{number: -1, weight: 1, isStruct: true, choice: &switchDecl{places: make(map[*field]int)}}
	p.Advance()
	c.at = p.Tok.At
	if listed || p.Tok.Kind == lex.Word {
		c.name = p.name("the name of the switch")
	}
	p.enter()
	defer p.leave()
	p.Expect("(")
	key := p.param()
	if t := key.typ; t.base == baseFloat64 || t.base > baseBlob32 && t.base != baseChar || t.divisor != 1 || t.modulus != 0 || key.def != nil {
		p.FailAt(key.at, "the key of a switch is a whole number, a char or a string, without a divisor, modulus or default")
	}
	c.choice.key = key
	p.Expect(")")
	p.Expect("{")
	p.cases(c)
	if p.Err != nil {
		return c
	}
	c.choice.setMembers(c)
	if listed {
		p.declare(c.at, c.name, c)
		p.file.switches = append(p.file.switches, c)
	}
	p.Advance()
	return c
}

// cases parses the contents of the braces. As in C, members belong to all cases since the last break.
func (p *parser) cases(c *class) {
	var open []*caseMembers
	added := true // since the last case or break
	begin := func() *caseMembers {
		if added {
			open, added = append(open, new(caseMembers)), false
		}
		return open[len(open)-1]
	}
	for p.Before("}") {
		switch {
		case p.Accept(";"):
		case p.Is("case"), p.Is("default"):
			p.caseLabel(c.choice, begin)
		case p.Accept("break"):
			open, added = nil, true
			p.Expect(";")
		case len(open) == 0:
			p.Fail("want a case before %q", p.Tok.Text)
		default:
			f := p.caseMember(c)
			for _, m := range open {
				if f.name != "" && (f.name == c.choice.key.name || slices.ContainsFunc(m.fields, func(o *field) bool { return o.name == f.name })) {
					p.FailAt(f.at, "the member %s is in one case twice", f.name)
				}
				m.fields = append(m.fields, f)
			}
			added = true
		}
	}
}

// caseLabel parses case VALUE: or default:, and sets the members for it.
func (p *parser) caseLabel(s *switchDecl, begin func() *caseMembers) {
	at := p.Tok.At
	if p.Accept("default") {
		if s.fallback != nil {
			p.FailAt(at, "a switch has one default")
		}
		s.fallback = begin()
		p.Expect(":")
		return
	}
	p.Expect("case")
	v := p.value()
	packed, n, err := s.pack(&v)
	p.Stop(err)
	if s.of(packed) != nil {
		p.FailAt(v.at, "two cases have this value")
	}
	s.cases = append(s.cases, switchCase{value: v, packed: packed, number: n, members: begin()})
	p.Expect(":")
}

// caseMember parses TYPE [NAME] [= DEFAULT];
func (p *parser) caseMember(c *class) *field {
	par := p.param()
	c.weight += 1 + par.typ.weight
	p.weigh(par.at, 1+par.typ.weight)
	p.Expect(";")
	return &field{at: par.at, name: par.name, class: c, form: parameter, params: []param{par}, number: -1}
}

// of returns the case for a key, nil if there is none.
func (s *switchDecl) of(key string) *caseMembers {
	for _, c := range s.cases {
		if c.packed == key {
			return c.members
		}
	}
	return nil
}

// pack returns the little-endian encoding of a key in Panda3D, which its hash covers. number is nil for a string.
func (s *switchDecl) pack(v *value) (packed string, n *number, err error) {
	t := s.key.typ
	n = &v.num
	switch {
	case v.kind == lex.Hex:
		return v.text, nil, nil
	case v.kind == lex.String && t.base.lengthy():
		size := uint64(len(v.text))
		length := binary.LittleEndian.AppendUint64(nil, size)[:2]
		if t.base == baseBlob32 {
			length = length[:4]
		}
		if within(t.ranges, number{whole: true, abs: size, real: float64(size)}) {
			return string(length) + v.text, nil, nil
		}
	case v.kind == lex.String && len(v.text) == 1:
		n = &number{whole: true, abs: uint64(v.text[0]), real: float64(v.text[0])}
		fallthrough
	case v.kind == lex.Number && !t.base.lengthy():
		size := keySizes[t.base]
		bits, unused := n.bits(), 64-8*size
		signed := t.base <= baseInt64
		fits := signed && int64(bits<<unused)>>unused == int64(bits) || !signed && bits<<unused>>unused == bits && !n.negative
		if n.whole && fits && within(t.ranges, *n) {
			return string(binary.LittleEndian.AppendUint64(nil, bits)[:size]), n, nil
		}
	}
	return "", nil, failAt(v.at, "the key of the switch cannot have this value")
}

// keySizes are the sizes of whole numbers in bytes.
var keySizes = map[base]int{
	baseInt8: 1, baseInt16: 2, baseInt32: 4, baseInt64: 8, baseUint8: 1, baseUint16: 2, baseUint32: 4, baseUint64: 8, baseChar: 1,
}

// within reports whether n is in one of the ranges, or there are none.
func within(ranges []span, n number) bool {
	return len(ranges) == 0 || slices.ContainsFunc(ranges, func(s span) bool { return s.lo.real <= n.real && n.real <= s.hi.real })
}

// setMembers makes the struct. Members of several cases with the same name and kind become one.
func (s *switchDecl) setMembers(c *class) {
	add := func(par param) {
		c.members = append(c.members, &field{at: par.at, name: par.name, class: c, form: parameter, params: []param{par}, number: -1})
	}
	key := s.key
	key.typ = s.keyType()
	add(key)
	sets := make([]*caseMembers, 0, len(s.cases)+1)
	for _, one := range s.cases {
		sets = append(sets, one.members)
	}
	if s.fallback != nil {
		sets = append(sets, s.fallback)
	}
	for _, set := range sets {
		for _, f := range set.fields {
			if _, known := s.places[f]; known {
				continue
			}
			par := param{at: f.at, name: f.name, typ: orZero(f.params[0].typ)}
			s.places[f] = len(c.members)
			for i, m := range c.members[1:] {
				if t := either(m.params[0].typ, par.typ); t != nil && f.name != "" && m.name == f.name {
					m.params[0].typ = t
					s.places[f] = i + 1
				}
			}
			if s.places[f] == len(c.members) {
				add(par)
			}
		}
	}
	taken := make(map[string]bool)
	for i, m := range c.members {
		c.memberNames = append(c.memberNames, uniqueName(m.name, "Member", i, taken))
	}
}

// open reports whether a key may have a value without a case. Our types cannot have a list of allowed strings for that.
func (s *switchDecl) open() bool {
	return s.fallback != nil || slices.ContainsFunc(s.cases, func(c switchCase) bool { return c.number == nil })
}

// keyType allows only the values of the cases, if others have no meaning.
func (s *switchDecl) keyType() *typ {
	t := *s.key.typ
	if s.open() || len(s.cases) == 0 {
		return &t
	}
	t.ranges = nil
	for _, c := range s.cases {
		t.ranges = append(t.ranges, span{*c.number, *c.number})
	}
	return &t
}

// orZero returns t extended by its zero value, which a member has in other cases.
func orZero(t *typ) *typ {
	n := *t
	none := []span{{number{whole: true}, number{whole: true}}}
	switch {
	case t.base == baseClass:
		c := *t.class
		c.members = slices.Clone(c.members)
		for i, m := range c.members {
			f := *m
			f.params = slices.Clone(f.params)
			for j := range f.params {
				f.params[j].typ = orZero(f.params[j].typ)
			}
			c.members[i] = &f
		}
		n.class = &c
	case t.base == baseArray && len(t.ranges) == 1 && t.ranges[0].lo.abs == t.ranges[0].hi.abs:
		n.elem = orZero(t.elem)
	case len(t.ranges) > 0:
		n.ranges = joined(none, t.ranges)
	}
	return &n
}

// either returns a type with the values of both, nil if their kinds differ.
func either(a, b *typ) *typ {
	n := *a
	if a.base != b.base || a.divisor != b.divisor || a.modulus != b.modulus ||
		a.base == baseClass && (a.class.at != b.class.at || a.class.name != b.class.name) {
		return nil
	}
	if a.elem != nil {
		if n.elem = either(a.elem, b.elem); n.elem == nil {
			return nil
		}
	}
	if n.ranges = nil; len(a.ranges) > 0 && len(b.ranges) > 0 {
		n.ranges = joined(a.ranges, b.ranges)
	}
	return &n
}

// joined returns the union of both ranges, in order and as short as possible.
func joined(a, b []span) []span {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(a, b span) int { return cmp.Compare(a.lo.real, b.lo.real) })
	out := all[:1]
	for _, s := range all[1:] {
		last := &out[len(out)-1]
		next := last.hi.real
		if last.hi.whole && s.lo.whole {
			next++
		}
		switch {
		case s.lo.real > next:
			out = append(out, s)
		case s.hi.real > last.hi.real:
			last.hi = s.hi
		}
	}
	return out
}

// named converts a value of the switch, which is its key and the members of the key's case, to one of the struct, with the names
// and the order of its members.
func (s *switchDecl) named(c *class, v *value) (*value, error) {
	if len(v.list) == 0 || v.list[0].repeat != 1 {
		return nil, failAt(v.at, "the value of a switch begins with its key")
	}
	key := v.list[0]
	packed, _, err := s.pack(&key)
	if err != nil {
		return nil, err
	}
	set := s.of(packed)
	set = cmp.Or(set, s.fallback)
	if set == nil {
		return nil, failAt(key.at, "the switch has no case for this value")
	}
	members := make([]*value, len(c.members))
	members[0] = &key
	next, sparse := 0, false
	for i := range v.list[1:] {
		e := &v.list[i+1]
		sparse = e.name != ""
		for range e.repeat {
			for sparse && next < len(set.fields) && set.fields[next].name != e.name && c.memberNames[s.places[set.fields[next]]] != e.name {
				next++
			}
			if next == len(set.fields) {
				return nil, failAt(e.at, "this case has no member for this value")
			}
			members[s.places[set.fields[next]]] = e
			next++
		}
	}
	if next < len(set.fields) && !sparse {
		return nil, failAt(v.at, "%d values for the %d members of this case", next, len(set.fields))
	}
	out := &value{at: v.at, kind: lex.Punct, repeat: 1}
	for i, e := range members {
		if e != nil {
			one := *e
			one.name, one.repeat = c.memberNames[i], 1
			out.list = append(out.list, one)
		}
	}
	return out, nil
}

// initial returns the first case with the defaults of its members, as Panda3D does. explicit is false if none has one.
func (s *switchDecl) initial(c *class) (v value, explicit bool) {
	if len(s.cases) == 0 {
		return v, false
	}
	first := s.cases[0]
	v = value{at: c.at, kind: lex.Punct, repeat: 1, list: []value{first.value}}
	for _, f := range first.members.fields {
		if d, ok := fieldDefault(f); ok {
			d.name, d.repeat = c.memberNames[s.places[f]], 1
			v.list = append(v.list, d)
		}
	}
	return v, len(v.list) > 1
}
