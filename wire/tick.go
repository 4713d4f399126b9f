package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How a tick of a game loop travels: as one message to its State, which has one answer and lets agents flush at once.

// SetEach has the sets of a tick. Each is handled as a SetFields with its own context, in order, so one may be refused or wait while the
// others are applied. Those that are applied at once share a DoneEach. All objects must be in one State, which has answered AskShard.
//
//	AI → the first object
type SetEach struct {
	Sets  []Set
	Phase Phase
}

// Phase says which part of a tick that is spread over its period a message belongs to. Parts is 0 for any other
// tick. Part 1 of 0 marks steps of inputs, which no TickEnd follows.
type Phase struct {
	Part, Parts uint8  // Part counts from 0
	Step        uint32 // nanoseconds between two parts
	// Due is when this part was due, in Unix nanoseconds, if the tick takes inputs. Step is then set for any tick, and
	// busy agents read their clients just before the next part. The member may be missing.
	Due int64
}

func (p *Phase) code(c *coder) {
	num(c, "part", &p.Part)
	num(c, "parts", &p.Parts)
	num(c, "step", &p.Step)
	if c.optional(p.Due == 0) {
		c.int("due", &p.Due)
	}
}

// visit codes a phase as the last member of a message.
func (p *Phase) visit(c *coder) {
	if c.optional(*p == Phase{}) {
		c.nested("phase", p)
	}
}

func (*SetEach) Type() Type       { return 5113 }
func (m *SetEach) String() string { return text(m) }
func (*SetEach) Facts() Facts     { return Facts{} }

func (m *SetEach) code(c *coder) {
	list(c, "sets", &m.Sets, 5, nest[*Set])
	m.Phase.visit(c)
}

// Set is one object's part of a SetEach.
type Set struct {
	Context uint32
	DO      do.ID
	Fields  fields.Map
	Had     uint32 // as in SetFields
	After   uint32 // the context of an earlier set of the object, as in Bundle; 0: none
	Serial  uint16 // not 0: the set reports the step with this serial, under a loan
	Borrow  uint32 // not 0: the AI asks for a loan of the field, and gives it this number
	Paced   bool   // with Borrow: the AI reads ReportEvery, and ends loans below what it moves
}

func (m *Set) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.fields("fields", &m.Fields)
	num(c, "had", &m.Had)

	borrows := m.Borrow != 0 || m.Paced
	if c.optional(m.After == 0 && m.Serial == 0 && !borrows) {
		num(c, "after", &m.After)
	}
	if c.optional(m.Serial == 0 && !borrows) {
		num(c, "serial", &m.Serial)
	}
	if c.optional(!borrows) {
		num(c, "borrow", &m.Borrow)
	}
	if c.optional(!m.Paced) {
		c.bool("paced", &m.Paced)
	}
}

func (m *Set) print(w *printing) {
	w.member("do", m.DO)
	w.fields("fields", m.Fields)
	w.plain("context", uint64(m.Context))
	w.member("after", m.After)
	w.member("serial", m.Serial)
	w.member("borrow", m.Borrow)
	w.member("paced", m.Paced)
}

// Alone returns the message that the set stands for: a SetFields, or a Bundle if it depends on an earlier set.
func (m *Set) Alone(from do.Channel) Message {
	alone := Message{To: []do.Channel{do.ObjectChannel(m.DO)}, From: from}
	if m.After == 0 {
		alone.Body = &SetFields{Context: m.Context, DO: m.DO, Fields: m.Fields, Had: m.Had, Serial: m.Serial}
		return alone
	}

	alone.Body = &Bundle{
		Context: m.Context, DO: m.DO, After: []Earlier{{DO: m.DO, Context: m.After}},
		Ops: []Op{{Kind: OpSet, DO: m.DO, Fields: m.Fields, Had: m.Had}},
	}
	return alone
}

// DoneEach is the Done of several sets of a SetEach.
//
//	state server → AI
type DoneEach struct {
	Sets []SetDone
}

func (*DoneEach) Type() Type       { return 5114 }
func (m *DoneEach) String() string { return text(m) }
func (*DoneEach) Facts() Facts     { return Facts{} }
func (m *DoneEach) code(c *coder)  { list(c, "sets", &m.Sets, 4, nest[*SetDone]) }

// SetDone is one set's part of a DoneEach.
type SetDone struct {
	Context uint32
	Version do.Version
	Now     uint16 // as in Done
	Lent    bool   // the loan that the set has asked for is granted

	ReportEvery uint16 // with Lent: the milliseconds between two reports; 0: 100. Only for a set that is Paced
}

func (m *SetDone) code(c *coder) {
	num(c, "context", &m.Context)
	c.version(&m.Version)
	num(c, "now", &m.Now)
	if c.optional(!m.Lent && m.ReportEvery == 0) {
		c.bool("lent", &m.Lent)
	}
	if c.optional(m.ReportEvery == 0) {
		num(c, "reportevery", &m.ReportEvery)
	}
}

func (m *SetDone) print(w *printing) {
	w.plain("context", uint64(m.Context))
	w.member("version", m.Version)
	w.member("now", m.Now)
	w.member("lent", m.Lent)
	w.member("reportevery", m.ReportEvery)
}

// TickEnd follows the updates of a SetEach. The tick has gathered them already, so agents write to the sessions that watch these
// locations at once, or, if it is spread, after the last part that a session sees. A State also
// passes on that of an AI, whose Steps belong together with its writes.
//
//	state server → all agents
type TickEnd struct {
	Locations []do.Location
	Phase     Phase
}

func (*TickEnd) Type() Type       { return 5115 }
func (m *TickEnd) String() string { return text(m) }
func (*TickEnd) Facts() Facts     { return Facts{} }

func (m *TickEnd) code(c *coder) {
	list(c, "locations", &m.Locations, 1, func(c *coder, v *do.Location) { c.location("location", v) })
	m.Phase.visit(c)
}
