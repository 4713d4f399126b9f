package watch

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	// MaxValue is the size of the largest value that a trace keeps.
	MaxValue = 4096
	maxParts = 100 // of one message
)

// Message is a copy of a message that a State has received or sent.
type Message struct {
	Unix    int64
	Cause   Cause
	Sent    bool
	Type    wire.Type
	From    do.Channel
	To      []do.Channel
	Parts   []Part
	Omitted int       // parts beyond maxParts
	Code    wire.Code // of a refusal. Its text may quote a secret, and is left out
	size    int
}

// Part is what a message says about one object.
type Part struct {
	Step   wire.OpKind // 0 outside of a bundle
	Dot                // only ID is set if the State does not know the object
	To     do.Location
	Values []Value
}

// Value is a field in a Part.
type Value struct {
	Field  *do.Field
	Result bool   // of a call
	Value  []byte // nil if it is secret or too large
	Size   int
}

// tap is the part of an observer that feeds traces.
type tap struct {
	traces   []*trace // as of the start of the Step
	out      *wire.Outbox
	seen     int    // messages in out
	followed uint32 // a bit for each trace that matches the current request, and so gets all of its effects
	gone     map[do.ID]Dot
	parts    []part // scratch
}

// part is a Part that shares the memory of its message.
type part struct {
	step   wire.OpKind
	id     do.ID
	class  *do.Class
	at, to do.Location
	values fields.Map
	// The field of a call or its reply, instead of values.
	call, result bool
	field        fields.Number
	value        []byte
}

// remember keeps the class and location of an object for the rest of the Step that removes it.
func (t *tap) remember(o stateserver.Object) {
	if t.gone == nil {
		t.gone = map[do.ID]Dot{}
	}
	t.gone[o.ID()] = Dot{Class: o.Class(), Location: o.Location()}
}

// received passes the input of a Step to the traces.
func (o *observer) received(m *wire.Message, out *wire.Outbox) {
	o.tap.out, o.tap.seen, o.tap.followed = out, len(out.Messages), 0
	if isPlumbing(m.Body) {
		return
	}
	o.follow(m)
	for _, t := range o.tap.traces {
		if o.matches(&t.filter, m) {
			t.offer(func() *Message { return o.copy(m, &t.filter, false) })
		}
	}
}

// follow notes which traces get the effects of a request. The sets of a tick have nothing to do with each other.
func (o *observer) follow(m *wire.Message) {
	o.tap.followed = 0
	o.split(m.Body)
	if _, tick := m.Body.(*wire.SetEach); tick {
		return
	}
	for i, t := range o.tap.traces {
		if o.matches(&t.filter, m) {
			o.tap.followed |= 1 << i
		}
	}
}

// sent passes the new messages in the outbox to the traces.
func (o *observer) sent() {
	out := o.tap.out.Messages
	if o.tap.seen > len(out) { // a Step that sends very much has emptied it
		o.tap.seen = 0
	}
	for j := o.tap.seen; j < len(out); j++ {
		m := &out[j]
		if isPlumbing(m.Body) {
			continue
		}
		o.split(m.Body)
		for i, t := range o.tap.traces {
			if o.tap.followed&(1<<i) != 0 || o.matches(&t.filter, m) {
				t.offer(func() *Message { return o.copy(m, &t.filter, true) })
			}
		}
	}
	o.tap.seen = len(out)
}

// isPlumbing reports whether a message says nothing about the world.
func isPlumbing(body wire.Body) bool {
	switch body.(type) {
	case nil, *wire.Tick, *wire.TickEnd, *wire.SlowSteps, *wire.AddChannels, *wire.RemoveChannels, *wire.Replica:
		return true
	case *wire.DBWriteAll: // an idle State sends it in the Step of a call, and a busy one in that of a Tick
		return true
	}
	return false
}

// split sets tap.parts to the parts of a message.
func (o *observer) split(body wire.Body) {
	o.tap.parts = o.tap.parts[:0]
	switch b := body.(type) {
	case nil:
	case *wire.SetFields:
		o.addPart(b.DO).values = b.Fields
	case *wire.Update:
		o.addPart(b.DO).values = b.Fields
	case *wire.SendFields:
		o.addPart(b.DO).values = b.Fields
	case *wire.ReviewFields:
		o.addPart(b.DO).values = b.Fields
	case *wire.GetFieldsResp:
		o.addPart(b.DO).values = b.Fields
	case *wire.SetEach:
		for i := range b.Sets {
			o.addPart(b.Sets[i].DO).values = b.Sets[i].Fields
		}
	case *wire.Call:
		p := o.addPart(b.DO)
		p.call, p.field, p.value = true, b.Field, b.Args
	case *wire.CallReply:
		o.addPart(b.DO).reply(b)
	case *wire.Bundle:
		o.splitBundle(b)
	case *wire.Prepare:
		o.splitBundle(&b.Bundle)
	case *wire.Create:
		o.addWhole(b.DO, b.Class, b.Location, b.Fields)
	case *wire.Activate:
		o.addWhole(b.DO, b.Class, b.Location, b.Fields)
	case *wire.EnterLocation:
		o.addWhole(b.Entry.DO, b.Entry.Class, b.Entry.Location, b.Entry.Fields)
	case *wire.EnterAI:
		o.addWhole(b.Entry.DO, b.Entry.Class, b.Entry.Location, b.Entry.Fields)
	case *wire.EnterOwner:
		o.addWhole(b.Entry.DO, b.Entry.Class, b.Entry.Location, b.Entry.Fields)
	case *wire.SetLocation:
		o.addPart(b.DO).to = b.Location
	case *wire.ChangingLocation:
		o.addWhole(b.DO, b.Class, b.New, nil).at = b.Old
	default:
		if id := body.Facts().DO; !id.IsZero() {
			o.addPart(id)
		}
	}
}

func (o *observer) splitBundle(b *wire.Bundle) {
	for i := range b.Ops {
		op := &b.Ops[i]
		if op.Kind == wire.OpReply && op.Caller.IsZero() { // it answers no call
			continue
		}

		p := o.addPart(op.DO)
		p.step, p.values, p.to = op.Kind, op.Fields, op.Location
		switch op.Kind {
		case wire.OpCreate:
			p.class = o.state.Class(op.Class)
		case wire.OpReply:
			p.reply(&op.Reply)
		}
	}
}

func (p *part) reply(r *wire.CallReply) {
	p.call, p.result, p.field = true, true, r.Field
	if r.Code == wire.CodeOK { // otherwise it may have the details of the error
		p.value = r.Result
	}
}

func (o *observer) addPart(id do.ID) *part {
	p := part{id: id}
	if object, ok := o.state.Object(id); ok {
		p.class, p.at = object.Class(), object.Location()
	} else {
		p.class, p.at = o.tap.gone[id].Class, o.tap.gone[id].Location
	}
	o.tap.parts = append(o.tap.parts, p)
	return &o.tap.parts[len(o.tap.parts)-1]
}

func (o *observer) addWhole(id do.ID, class uint32, to do.Location, values fields.Map) *part {
	p := o.addPart(id)
	if p.to, p.values = to, values; p.class == nil {
		p.class = o.state.Class(class)
	}
	return p
}

// each calls visit for the values of a part, with moleculars taken apart. The values of an input have not been checked.
func (p *part) each(visit func(f *do.Field, value []byte)) {
	if p.class == nil {
		return
	}
	if f := p.class.Field(p.field); p.call && f != nil && f.Kind == do.FieldCall {
		visit(f, p.value)
	}
	for it := p.values.Iter(); it.Next(); {
		switch f := p.class.Field(it.Number()); {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), visit) // the State refuses a malformed one
		default:
			visit(f, it.Value())
		}
	}
}

func (p *part) matches(f *Filter) bool {
	if !f.about(p.id, p.class, p.at, p.to) {
		return false
	}
	found := f.Field == ""
	if !found {
		p.each(func(field *do.Field, _ []byte) { found = found || field.Name == f.Field })
	}
	return found
}

// matches reports whether a filter selects the message that was last split.
func (o *observer) matches(f *Filter, m *wire.Message) bool {
	if !f.Party.IsZero() && !involves(m, f.Party) {
		return false
	}
	for i := range o.tap.parts {
		if o.tap.parts[i].matches(f) {
			return true
		}
	}
	return *f == Filter{Party: f.Party}
}

// involves reports whether a session or AI sends or receives a message, or has made the call that it is about.
func involves(m *wire.Message, party do.ID) bool {
	body := m.Body
	switch b := body.(type) {
	case *wire.Call:
		if b.Caller.ID == party {
			return true
		}
	case *wire.Prepare:
		body = &b.Bundle
	}
	caller, _ := callOf(body)
	isParty := func(c do.Channel) bool { return c.ID == party }
	return isParty(m.From) || isParty(caller) || slices.ContainsFunc(m.To, isParty)
}

// copy copies the message that was last split. Of a tick, it has only the sets that match the filter.
func (o *observer) copy(m *wire.Message, filter *Filter, sent bool) *Message {
	c := &Message{Unix: o.state.Now(), Cause: o.causeOfTraced(m, sent), Sent: sent, Type: m.Body.Type(), From: m.From, To: slices.Clone(m.To)}
	switch b := m.Body.(type) {
	case *wire.Failed:
		c.Code = b.Code
	case *wire.CallReply:
		c.Code = b.Code
	}
	_, tick := m.Body.(*wire.SetEach)
	for i := range o.tap.parts {
		switch p := &o.tap.parts[i]; {
		case tick && !p.matches(filter):
		case len(c.Parts) == maxParts:
			c.Omitted++
		default:
			c.Parts = append(c.Parts, o.copyPart(p, &c.size))
		}
	}
	return c
}

// causeOfTraced returns the Cause of a message. An answer that had to wait is sent in the Step of another message.
func (o *observer) causeOfTraced(m *wire.Message, sent bool) Cause {
	r := &o.request
	if f := m.Body.Facts(); sent && f.Kind == wire.Answer && len(m.To) == 1 && m.To[0] != r.sender {
		return CauseOf(m.To[0], f.Context)
	}
	if r.body == nil {
		return 0
	}
	return r.ownCause()
}

func (o *observer) copyPart(p *part, size *int) Part {
	c := Part{Step: p.step, Dot: Dot{ID: p.id, Class: p.class}, To: p.to}
	if object, ok := o.state.Object(p.id); ok {
		c.Dot = PresentDot(object)
	}
	*size += int(unsafe.Sizeof(c))
	p.each(func(f *do.Field, value []byte) {
		v := Value{Field: f, Result: p.result, Size: len(value)}
		if len(value) <= MaxValue && *size < maxBytes && !secret.Is(f) {
			v.Value = bytes.Clone(value)
		}
		c.Values, *size = append(c.Values, v), *size+int(unsafe.Sizeof(v))+len(v.Value)
	})
	return c
}
