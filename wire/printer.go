package wire

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Printer prints messages and frames, one line each, the same in logs, traces and scenarios:
//
//	avatar1 -> location street/20: EnterLocation avatar1 Avatar street/20 {Name:"Flippy" HP:15}
//
// It remembers the class and the alias of each object that it prints, so that it can name its fields later. The zero value is
// ready to use. It has one owner.
type Printer struct {
	Schema   *do.Schema       // for names of classes and fields and for types of values; may be nil
	Names    map[do.ID]string // names of objects, sessions and processes, which must be unique; may be nil
	Versions bool             // also print versions

	learnt  map[do.ID]*do.Class
	aliases map[uint32]do.ID
}

// Message returns the line of m with sender and recipients.
func (p *Printer) Message(m Message) string {
	var b strings.Builder
	b.WriteString(p.who(m.From))
	b.WriteString(" -> ")
	for i, to := range m.To {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(p.Channel(to))
	}
	b.WriteString(": ")
	b.WriteString(p.Body(m.Body))
	return b.String()
}

// String returns the line of m without names.
func (m Message) String() string {
	p := Printer{Versions: true}
	return p.Message(m)
}

// Body returns the line of a body.
func (p *Printer) Body(b Body) string {
	if b == nil {
		return "nothing"
	}
	return p.line(b)
}

// Frame is the line of a frame.
func (p *Printer) Frame(f Frame) string {
	switch f := f.(type) {
	case *ClientEnter:
		delete(p.aliases, f.Alias)
		defer p.learnAlias(f.Alias, f.DO, f.Class)
	case *ClientEnters:
		for e := range f.All() {
			delete(p.aliases, e.Alias)
			defer p.learnAlias(e.Alias, e.DO, e.Class)
		}
	case *ClientEnterOwner:
		delete(p.aliases, f.Alias)
		defer p.learnAlias(f.Alias, f.DO, f.Class)
	case *ClientDeclare:
		delete(p.aliases, f.Alias)
		defer p.learnAlias(f.Alias, f.DO, f.Class)
	}
	return p.line(f)
}

// Packet is the line of a packet.
func (p *Printer) Packet(q Packet) string { return p.line(q) }

// Learn tells the printer the class of an object, by number.
func (p *Printer) Learn(id do.ID, class uint32) {
	if p.Schema == nil {
		return
	}
	c := p.Schema.ByNumber(class)
	if c == nil {
		return
	}
	if p.learnt == nil {
		p.learnt = make(map[do.ID]*do.Class)
	}
	p.learnt[id] = c
}

func (p *Printer) learnAlias(alias uint32, id do.ID, class uint32) {
	if p.aliases == nil {
		p.aliases = make(map[uint32]do.ID)
	}
	p.aliases[alias] = id
	p.Learn(id, class)
}

// id returns the name of id, or its text.
func (p *Printer) id(id do.ID) string {
	if n, ok := p.Names[id]; ok {
		return n
	}
	return id.String()
}

// location is l with the parent's name.
func (p *Printer) location(l do.Location) string {
	if l.IsZero() {
		return l.String()
	}
	return fmt.Sprintf("%s/%d", p.id(l.Parent), l.Zone)
}

// Channel returns the text of c like do.Channel.String, but with names. ParseChannel parses it.
func (p *Printer) Channel(c do.Channel) string {
	switch {
	case c.Kind == do.KindLocation:
		return c.Kind.String() + " " + p.location(c.Location())
	case c.Kind == do.KindControl && !c.ID.IsZero():
		return do.Control(c.Zone).String() + " " + p.id(c.ID)
	case c.ID.IsZero() || c.Kind == do.KindControl:
		return c.String()
	}
	return c.Kind.String() + " " + p.id(c.ID)
}

// who returns the text of the channel of a person or process: the name is enough.
func (p *Printer) who(c do.Channel) string {
	if n, ok := p.Names[c.ID]; ok && c.Kind != do.KindLocation && c.Kind != do.KindChildren {
		return n
	}
	return p.Channel(c)
}

// ParseID parses a name or the text of an id.
func (p *Printer) ParseID(s string) (do.ID, error) {
	for id, n := range p.Names {
		if n == s {
			return id, nil
		}
	}
	return do.ParseID(s)
}

// ParseLocation parses parent/zone, where the parent may be a name, or none.
func (p *Printer) ParseLocation(s string) (do.Location, error) {
	parent, zone, ok := strings.Cut(s, "/")
	if !ok {
		return do.ParseLocation(s)
	}
	id, err := p.ParseID(parent)
	if err != nil {
		return do.Location{}, err
	}
	return do.ParseLocation(id.String() + "/" + zone)
}

// ParseChannel parses the result of Channel.
func (p *Printer) ParseChannel(s string) (do.Channel, error) {
	kind, rest, ok := strings.Cut(s, " ")
	switch {
	case !ok:
		return do.ParseChannel(s)
	case kind == do.KindLocation.String():
		l, err := p.ParseLocation(rest)
		return do.At(l), err
	case kind == do.KindControl.String():
		role, instance, ok := strings.Cut(rest, " ")
		if !ok {
			return do.ParseChannel(s)
		}
		id, err := p.ParseID(instance)
		if err != nil {
			return do.Channel{}, err
		}
		return do.ParseChannel(kind + " " + role + " " + id.String())
	}
	id, err := p.ParseID(rest)
	if err != nil {
		return do.Channel{}, err
	}
	return do.ParseChannel(kind + " " + id.String())
}

// appendValue appends the text of an encoded value: by the type of its field, if that is known and fits, else by its msgpack
// type. name is that of the member, because the result of a call has a type of its own.
func appendValue(dst []byte, f *do.Field, name string, value []byte) []byte {
	switch {
	case f == nil:
	case f.Kind == do.FieldMolecular:
		if f.Check(value) == nil {
			return appendParts(dst, f, value)
		}
	case f.Kind == do.FieldCall && name == "result":
		if f.Reply != nil && f.Reply.Check(value) == nil {
			return f.Reply.AppendText(dst, value)
		}
	case f.Type != nil && f.Type.Check(value) == nil:
		return f.Type.AppendText(dst, value)
	case f.Type.IsPatch(value):
		if out, ok := appendPatch(dst, value); ok {
			return out
		}
	}
	dst, _, ok := appendAny(dst, value, 0)
	if !ok {
		dst = append(dst, "!0x"...)
		dst = hex.AppendEncode(dst, value)
	}
	return dst
}

// appendPatch appends the changes of a patch, without the checksum of its base: patch{"sword":2}.
func appendPatch(dst, patch []byte) (out []byte, ok bool) {
	body, _, _ := fields.ReadBin(patch)
	_, body, _ = fields.ReadUint(body)
	out, _, ok = appendAny(append(dst, "patch"...), body, 0)
	return out, ok
}

// appendParts appends the value of a molecular: [X:1 Y:2].
func appendParts(dst []byte, f *do.Field, value []byte) []byte {
	dst = append(dst, '[')
	first := true
	// Split cannot fail: the value was checked.
	_ = f.Split(value, func(part *do.Field, v []byte) {
		if !first {
			dst = append(dst, ' ')
		}
		first = false
		dst = append(append(dst, part.Name...), ':')
		dst = part.Type.AppendText(dst, v)
	})
	return append(dst, ']')
}

// appendAny appends the text of the msgpack value at the front of b. If ok is false, it is no msgpack, and the output is
// incomplete.
func appendAny(dst, b []byte, depth int) (out, rest []byte, ok bool) {
	if len(b) == 0 || depth > fields.MaxDepth {
		return dst, nil, false
	}
	if rest, err := fields.ReadNil(b); err == nil {
		return append(dst, "nil"...), rest, true
	}
	if v, rest, err := fields.ReadBool(b); err == nil {
		return strconv.AppendBool(dst, v), rest, true
	}
	if v, rest, err := fields.ReadInt(b); err == nil {
		return strconv.AppendInt(dst, v, 10), rest, true
	}
	if v, rest, err := fields.ReadUint(b); err == nil {
		return strconv.AppendUint(dst, v, 10), rest, true
	}
	if v, rest, err := fields.ReadFloat32(b); err == nil {
		return strconv.AppendFloat(dst, float64(v), 'g', -1, 32), rest, true
	}
	if v, rest, err := fields.ReadFloat64(b); err == nil {
		return strconv.AppendFloat(dst, v, 'g', -1, 64), rest, true
	}
	if v, rest, err := fields.ReadString(b); err == nil {
		return strconv.AppendQuote(dst, string(v)), rest, true
	}
	if v, rest, err := fields.ReadBin(b); err == nil {
		return hex.AppendEncode(append(dst, "0x"...), v), rest, true
	}
	if n, rest, err := fields.ReadArrayHeader(b); err == nil {
		return appendElements(append(dst, '['), rest, n, 1, ']', depth)
	}
	if n, rest, err := fields.ReadMapHeader(b); err == nil {
		return appendElements(append(dst, '{'), rest, n, 2, '}', depth)
	}
	return dst, nil, false
}

// appendElements appends n elements of one value, or of key and value, and the closing bracket.
func appendElements(dst, b []byte, n, each int, end byte, depth int) (out, rest []byte, ok bool) {
	for i := range n * each {
		switch {
		case i%each == 1:
			dst = append(dst, ':')
		case i > 0:
			dst = append(dst, ' ')
		}
		if dst, b, ok = appendAny(dst, b, depth+1); !ok {
			return dst, nil, false
		}
	}
	return append(dst, end), b, true
}
