package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// The answers that any request may have.

// Done is the answer to a request that has no other result.
//
//	recipient → asker
type Done struct {
	Context uint32
	Of      Type // of the request
	DO      do.ID
	Version do.Version // the object's after the request
	Row     uint64     // database: the row's version after the request
	Serial  uint16     // of a latest set: the writer's serial, cumulative
	Latest  bool
	Now     uint16    // the object's counter of latest values after the request: updates with a lower serial are older
	Others  []Applied // of a bundle: the other objects that it changed
}

func (*Done) Type() Type       { return 5300 }
func (m *Done) String() string { return text(m) }
func (m *Done) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *Done) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "of", &m.Of)
	c.id("do", &m.DO)
	c.version(&m.Version)
	num(c, "row", &m.Row)
	num(c, "serial", &m.Serial)
	c.bool("latest", &m.Latest)
	num(c, "now", &m.Now)
	list(c, "others", &m.Others, 1, nest[*Applied])
}

// Applied is the version that an object has after a bundle.
type Applied struct {
	DO      do.ID
	Version do.Version
}

func (m *Applied) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}

// Failed is the one error answer to any request. Nothing was changed.
//
//	recipient → asker
type Failed struct {
	Context uint32
	Of      Type
	DO      do.ID
	Code    Code
	Text    string
	Version do.Version // if there is one
	Fields  fields.Map // of a refused set: the present values of its fields
	Serial  uint16
	Latest  bool
	Now     uint16 // as in Done: that of Fields
}

func (*Failed) Type() Type       { return 5301 }
func (m *Failed) String() string { return text(m) }
func (m *Failed) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *Failed) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "of", &m.Of)
	c.id("do", &m.DO)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
	num(c, "serial", &m.Serial)
	c.bool("latest", &m.Latest)
	num(c, "now", &m.Now)
}

// Asker is what the answer to a request needs to know of it, for a role that answers later.
type Asker struct {
	From    do.Channel
	Context uint32 // 0: nobody waits for an answer, but a refusal is told all the same
	Of      Type
	DO      do.ID
	Serial  uint16 // of a latest set
	Latest  bool
}

// AskerOf returns the Asker of a message.
func AskerOf(m *Message) Asker {
	f := m.Body.Facts()
	a := Asker{From: m.From, Context: f.Asked(), Of: m.Body.Type(), DO: f.DO}
	if b, ok := m.Body.(*SetFields); ok {
		a.Serial, a.Latest = b.Serial, b.Latest
	}
	return a
}

// Refuse answers with f, of which the code and the like are set, and returns the error for the log of the role. If f names no
// object it gets that of the request.
func (a *Asker) Refuse(f *Failed, role string, from do.Channel, out *Outbox) error {
	f.Context, f.Of = a.Context, a.Of
	if f.DO.IsZero() {
		f.DO = a.DO
	}
	if a.Latest {
		f.Serial, f.Latest = a.Serial, true // by this the writer knows what was refused
	}
	if a.From != do.Control(do.RoleDirector) { // which asks nothing, and would take it for a control message (rule 5)
		out.SendTo(a.From, from, f)
	}
	return f.Refusal(role)
}

// Done answers that the request was done, if somebody waits for the answer. The caller adds what else there is to say.
func (a *Asker) Done(from do.Channel, out *Outbox) *Done {
	if a.Context == 0 {
		return &out.unsent
	}
	d := out.Done()
	d.Context, d.Of, d.DO, d.Serial, d.Latest = a.Context, a.Of, a.DO, a.Serial, a.Latest
	out.SendTo(a.From, from, d)
	return d
}
