package repl

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/serials"
	"github.com/otpd/otpd/wire"
)

// object is what a session knows of an object.
type object struct {
	id, location          string
	alias                 uint32
	class                 *do.Class
	values                map[fields.Number][]byte   // as the server has sent them, which patches refer to
	written               map[string]json.RawMessage // what the script has set since; nobody is sent his own values
	serials               serials.List
	seen, owned, declared bool
	arrived               int // orders the objects
}

func newObject(id do.ID, c *do.Class) *object {
	return &object{id: id.String(), class: c, values: map[fields.Number][]byte{}, written: map[string]json.RawMessage{}}
}

// value returns nil for a field without a value.
func (o *object) value(f *do.Field) json.RawMessage {
	if o.written[f.Name] == nil && o.values[f.Number] != nil {
		return wire.AppendFieldJSON(nil, f, o.values[f.Number])
	}
	return o.written[f.Name]
}

// The callers of the methods in this file hold mu.

// hear takes in a frame.
func (s *session) hear(frame wire.Frame) {
	switch f := frame.(type) {
	case *wire.ClientLatestBatch:
		for r := f.Reader(); r.Next(); {
			s.hear(&r.Latest)
		}
	case *wire.ClientLatest:
		if o := s.aliases[f.Alias]; o != nil && o.serials.Accept(f.Field, f.Serial) {
			s.store(o, f.Field, f.Value, s.watches(o))
		}
	case *wire.ClientUpdate:
		s.update(f.Alias, fields.MapOf(fields.Pair{Number: f.Field, Value: f.Value}))
	case *wire.ClientUpdates:
		s.update(f.Alias, f.Fields)
	case *wire.ClientValues:
		if o := s.aliases[f.Alias]; o != nil {
			s.load(o, f.Serial, f.Fields, s.watches(o))
		}
	case *wire.ClientEnters:
		for enter := range f.All() {
			s.hear(enter)
		}
	case *wire.ClientEnter:
		s.json.Append(nil, &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class, Location: f.Location})
		s.enter("Enter", f)
	case *wire.ClientEnterOwner:
		s.json.Append(nil, f)
		s.enter("EnterOwner", &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class, Location: f.Location, Serial: f.Serial, Fields: f.Fields})
	case *wire.ClientDeclare:
		s.json.Append(nil, f)
		s.enter("Declare", &wire.ClientEnter{Alias: f.Alias, DO: f.DO, Class: f.Class})
	case *wire.ClientCalled:
		answer := wire.AppendFrame(nil, &wire.ClientAnswer{Call: f.Call, Code: wire.CodeHandler, Text: "a script answers no calls"})
		go func() { _ = s.carrier.send(answer) }() // the receiver learns why
	case *wire.ClientLatestDone:
		if o := s.aliases[f.Alias]; o != nil && s.inputs[o.id] != nil {
			s.inputs[o.id].answered = f.Serial
		}
	default:
		for line := range bytes.Lines(s.json.Append(nil, f)) {
			s.hearJSON(line)
		}
	}
}

// hearJSON takes in an answer, or where an object has gone.
func (s *session) hearJSON(text []byte) {
	var m message
	var b struct{ DO, Location string }
	if _ = json.Unmarshal(text, &m); m.ID > s.answer.ID { // package wire wrote it
		s.answer = m
	} else if m.ID == 0 && m.Error == nil && json.Unmarshal(m.Message, &b) == nil && s.objects[b.DO] != nil {
		s.note(s.objects[b.DO], m.Method, b.Location)
	}
}

// enter takes in an object, unless its class is newer than the session.
func (s *session) enter(method string, f *wire.ClientEnter) {
	o, c := s.objects[f.DO.String()], s.schema.ByNumber(f.Class)
	if c == nil {
		return
	} else if o == nil {
		o = newObject(f.DO, c)
		s.arrivals++
		s.objects[o.id], o.arrived = o, s.arrivals
	}
	if method == "Enter" && !o.owned || method == "EnterOwner" {
		clear(o.values)
		clear(o.written)
	}
	delete(s.aliases, o.alias)
	s.aliases[f.Alias], o.alias = o, f.Alias
	s.note(o, method, strings.TrimPrefix(f.Location.String(), "none"))
	if method != "Declare" {
		s.load(o, f.Serial, f.Fields, false)
	}
}

// note notes what has happened to an object, and where, if that is not empty.
func (s *session) note(o *object, method, location string) {
	switch method {
	case "Enter", "Leave":
		o.seen = method == "Enter"
	case "EnterOwner", "LeaveOwner":
		o.owned = method == "EnterOwner"
	case "Declare", "Undeclare":
		o.declared = method == "Declare"
	}
	if !o.seen && !o.owned && !o.declared {
		delete(s.objects, o.id)
		delete(s.aliases, o.alias)
	}
	if o.location = cmp.Or(location, o.location); s.watches(o) {
		s.shown = append(s.shown, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", strings.ToLower(method), o.class, s.nameOf(o), location)))
	}
}

func (s *session) watches(o *object) bool { return s.watch == "*" || s.watch == o.id }

// load stores all values of an object, as of a serial.
func (s *session) load(o *object, serial uint16, values fields.Map, show bool) {
	o.serials = o.serials[:0]
	for _, f := range o.class.Fields() {
		if f.Keywords.Has(fields.Latest) {
			o.serials.Accept(f.Number, serial)
		}
	}
	for it := values.Iter(); it.Next(); {
		s.store(o, it.Number(), it.Value(), show)
	}
}

// update stores values that were set together. A latest one comes again with its serial, which tells if a datagram has overtaken it.
func (s *session) update(alias uint32, values fields.Map) {
	o := s.aliases[alias]
	for it := values.Iter(); o != nil && it.Next(); {
		if !s.datagrams || !o.serials.Has(it.Number()) {
			s.store(o, it.Number(), it.Value(), s.watches(o))
		}
	}
}

// store takes in a value, a patch or an event.
func (s *session) store(o *object, n fields.Number, value []byte, show bool) {
	f := o.class.Field(n)
	if f == nil {
		return // it is newer than the session
	}
	var before json.RawMessage
	if show {
		before = o.value(f)
	}
	if f.Patchable() && f.Type.IsPatch(value) {
		var err error
		if value, err = f.Type.Patch(o.values[n], value); err != nil {
			s.err = fmt.Errorf("%w: a patch of %s: %w", errEnded, f, err)
			go s.carrier.close()
			return
		}
	}
	if f.Kind != do.FieldEvent {
		o.values[n] = append(o.values[n][:0], value...)
		delete(o.written, f.Name)
	}
	if o.owned && f.Keywords.Has(fields.Predicted) && s.inputs[o.id] != nil {
		s.inputs[o.id].confirm(o.used(), s.confirmed)
	}
	if show && !bytes.Equal(wire.AppendFieldJSON(nil, f, value), before) { // an owned object's values come again when it returns into view
		s.shown = append(s.shown, fmt.Sprintf("%s.%s %s", s.nameOf(o), f.Name, wire.AppendFieldJSON(nil, f, value)))
	}
}
