package wire

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// printing writes one line. It is the sink of a describing coder. Zero and empty members are left out. Object, class, location
// and values stand alone, and the rest is name=value.
type printing struct {
	p       *Printer
	out     []byte
	do      do.ID     // the last object
	class   *do.Class // of that object
	field   *do.Field // the last field
	context uint32    // the last output
	bare    bool      // in a list, whose elements have no names
}

// printed is a message that prints its members itself, in another order than that of the layout.
type printed interface{ print(w *printing) }

// text returns the line of a message, frame or packet without names.
func text(m coded) string {
	p := Printer{Versions: true}
	return p.line(m)
}

// line is the name of m and its members.
func (p *Printer) line(m coded) string {
	w := printing{p: p}
	w.body(m)
	return string(w.out)
}

// body writes the name of m and its members.
func (w *printing) body(m coded) {
	switch m := m.(type) {
	case Body:
		w.word(m.Type().String())
	case Frame:
		w.word(m.FrameType().String())
	case Packet:
		w.word(m.PacketType().String())
	}
	w.members(m)
	if w.context != 0 {
		w.named("context", strconv.FormatUint(uint64(w.context), 10))
	}
}

// members writes the members of m.
func (w *printing) members(m coded) {
	if m, ok := m.(printed); ok {
		m.print(w)
		return
	}
	m.code(&coder{mode: describing, sink: w})
}

// word writes s, with a space before it if necessary.
func (w *printing) word(s string) {
	if n := len(w.out); n > 0 && w.out[n-1] != '[' && w.out[n-1] != '(' {
		w.out = append(w.out, ' ')
	}
	w.out = append(w.out, s...)
}

// named writes name=s, or s alone in a list.
func (w *printing) named(name, s string) {
	if !w.bare {
		s = name + "=" + s
	}
	w.word(s)
}

// nested writes the members of an inner struct. In a list they are separated by commas.
func (w *printing) nested(name string, v coded) {
	if name == "" && w.out[len(w.out)-1] != '[' {
		w.out = append(w.out, ',')
	}
	bare := w.bare
	w.bare = false
	w.members(v)
	w.bare = bare
}

func (w *printing) openList(name string, _ any) {
	w.word(name + "=[")
	w.bare = true
}

// closeList ends a list. An empty one is removed.
func (w *printing) closeList() {
	w.bare = false
	if w.out[len(w.out)-1] != '[' {
		w.out = append(w.out, ']')
		return
	}
	i := len(w.out) - 1
	for i > 0 && w.out[i] != ' ' {
		i--
	}
	w.out = w.out[:i]
}

// member writes one member.
func (w *printing) member(name string, value any) {
	switch v := value.(type) {
	case classNumber:
		w.setClass(v)
	case do.ID:
		w.id(name, v)
	case do.Location:
		w.location(name, v)
	case do.Channel:
		if !v.IsZero() {
			w.named(name, w.p.who(v))
		}
	case do.Range:
		w.named(name, v.String())
	case do.Version:
		if w.p.Versions && !v.IsZero() {
			w.word("@" + v.String())
		}
	case fields.Number:
		w.setField(v)
	case fields.Map:
		w.fields(name, v)
	case rawValue:
		if len(v) > 0 {
			w.word(string(appendValue(nil, w.field, name, v)))
		}
	case []byte:
		if len(v) > 0 {
			w.named(name, shortHex(v))
		}
	case Message:
		w.word("(" + w.p.Message(v) + ")")
	default:
		w.plain(name, value)
	}
}

// plain writes words, numbers, texts and bools.
func (w *printing) plain(name string, value any) {
	switch v := value.(type) {
	case Code:
		if v != CodeOK {
			w.word(v.Name())
		}
	case Reason:
		w.word(v.Name())
	case Type:
		if v != 0 {
			w.word(v.String())
		}
	case SessionState, LeaveReason, OpKind, ExpectKind, Comparison:
		w.word(fmt.Sprint(v))
	case WakeReasons:
		if v != 0 {
			w.named(name, strings.ReplaceAll(v.String(), " ", ","))
		}
	case Ref:
		w.ref(v)
	case string:
		if v != "" {
			w.named(name, strconv.Quote(v))
		}
	case bool:
		if v {
			w.word(name)
		}
	case uint32:
		w.number(name, v)
	default:
		if s := fmt.Sprint(value); s != "0" || w.bare {
			w.named(name, s)
		}
	}
}

// number writes a number, which may be a context or an alias.
func (w *printing) number(name string, v uint32) {
	switch {
	case name == "context":
		if v != 0 { // an inner message must not replace the outer object
			w.context = v
		}
	case name == "had": // a sum means nothing to a reader
	case name == "alias" && v != 0:
		w.alias(v)
	case v != 0:
		w.named(name, strconv.FormatUint(uint64(v), 10))
	}
}

// id writes a DoID. The object of the message stands alone and tells the class.
func (w *printing) id(name string, v do.ID) {
	switch {
	case v.IsZero():
	case name == "do":
		w.do, w.class = v, w.p.learnt[v]
		w.word(w.p.id(v))
	default:
		w.named(name, w.p.id(v))
	}
}

func (w *printing) location(name string, v do.Location) {
	switch {
	case v.IsZero():
	case name == "location":
		w.word(w.p.location(v))
	default:
		w.named(name, w.p.location(v))
	}
}

// ref writes a client's name for an object.
func (w *printing) ref(r Ref) {
	if id, ok := r.UberDOG(); ok {
		w.class = w.p.learnt[id]
		w.word(w.p.id(id))
		return
	}
	alias, _ := r.Alias()
	w.alias(alias)
}

// alias writes the object of an alias, if the printer knows it.
func (w *printing) alias(alias uint32) {
	id, ok := w.p.aliases[alias]
	if !ok {
		w.word("alias=" + strconv.FormatUint(uint64(alias), 10))
		return
	}
	w.class = w.p.learnt[id]
	w.word(w.p.id(id))
}

// setClass writes the class of the last object, and remembers it for its values and for later lines.
func (w *printing) setClass(n classNumber) {
	w.p.Learn(w.do, uint32(n))
	w.class = nil
	if w.p.Schema != nil {
		w.class = w.p.Schema.ByNumber(uint32(n))
	}
	switch {
	case w.class != nil:
		w.word(w.class.Name())
	case uint32(n) == AnyClass:
		w.word("any")
	default:
		w.word("class=" + strconv.FormatUint(uint64(n), 10))
	}
}

// setField writes the field and remembers it for the value that follows.
func (w *printing) setField(n fields.Number) {
	w.field = nil
	if w.class != nil {
		w.field = w.class.Field(n)
	}
	w.word(fieldName(w.field, n))
}

// fieldName returns the name of f, or its number if that is unknown.
func fieldName(f *do.Field, n fields.Number) string {
	if f != nil {
		return f.Name
	}
	return n.String()
}

// fields writes the entries of a map: {Name:"Flippy" HP:15}.
func (w *printing) fields(name string, m fields.Map) {
	var b []byte
	it := m.Iter()
	for it.Next() {
		var f *do.Field
		if w.class != nil {
			f = w.class.Field(it.Number())
		}
		if len(b) > 0 {
			b = append(b, ' ')
		}
		b = append(append(b, fieldName(f, it.Number())...), ':')
		b = appendValue(b, f, "", it.Value())
	}
	if it.Err() != nil {
		b = append(b, " invalid"...)
	}
	if len(b) == 0 {
		return
	}
	s := "{" + string(b) + "}"
	if name != "fields" {
		s = name + "=" + s
	}
	w.word(s)
}

// shortHex is the beginning of b in hex.
func shortHex(b []byte) string {
	const most = 16
	if len(b) <= most {
		return "0x" + hex.EncodeToString(b)
	}
	return fmt.Sprintf("0x%x...(%d bytes)", b[:most], len(b))
}

// Messages that are printed in another order than that of the layout.

// print is "avatar1 street/20 -> street/21".
func (m *ChangingLocation) print(w *printing) {
	w.p.Learn(m.DO, m.Class)
	w.member("do", m.DO)
	w.member("version", m.Version)
	w.word(w.p.location(m.Old) + " -> " + w.p.location(m.New))
}

// print is "avatar1 ai1 -> none".
func (m *ChangingAI) print(w *printing) {
	w.member("do", m.DO)
	w.member("version", m.Version)
	w.word(w.p.who(m.Old) + " -> " + w.p.who(m.New))
}

// print is "avatar1 client1 -> none".
func (m *ChangingOwner) print(w *printing) {
	w.member("do", m.DO)
	w.member("version", m.Version)
	w.word(w.p.who(m.Old) + " -> " + w.p.who(m.New))
}

// print is "set avatar1 {HP:15}", "move avatar1 street/20" or "reply avatar1 Buy {Item:1 Paid:3} caller=client1 call=7".
func (m *Op) print(w *printing) {
	if m.IsEjection() {
		w.word("eject")
		w.member("do", m.DO)
		w.member("sessions", m.Caller)
		return
	}

	w.word(m.Kind.String())
	w.member("do", m.DO)
	switch m.Kind {
	case OpSet:
		w.fields("fields", m.Fields)
	case OpMove:
		w.word(w.p.location(m.Location))
	case OpReply:
		w.member("field", m.Reply.Field)
		w.member("code", m.Reply.Code)
		w.member("text", m.Reply.Text)
		w.member("result", rawValue(m.Reply.Result))
		w.member("caller", m.Caller)
		w.member("call", m.Reply.Context)
		w.member("final", m.Final)
	}
}

// print is "same chest parent=boat children".
func (m *Expected) print(w *printing) {
	w.word(m.Kind.String())
	w.member("do", m.DO)
	w.member("parent", m.Parent)
	w.member("children", m.Children)
}

// print is "Avatar [alias=7 avatar1 street/20 {Name:"Flippy"}, alias=8 avatar2 street/20 {Name:"Clarabelle"}]".
func (m *ClientEnters) print(w *printing) {
	w.setClass(classNumber(m.Class))
	class := w.class
	w.word("[")
	for i := range m.Entered {
		f := ClientEnter{Location: m.Location}
		f.enter(&m.Entered[i], m.Location.Zone, m.Alias, m.Inc)
		if i > 0 {
			w.out = append(w.out, ',')
		}
		w.member("alias", f.Alias)
		w.member("do", f.DO)
		w.class = class
		w.member("location", f.Location)
		w.member("serial", f.Serial)
		w.member("version", f.Version)
		w.member("fields", f.Fields)
	}
	w.out = append(w.out, ']')
}
