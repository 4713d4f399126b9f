package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// What handlers do: bundles, calls and their answers.

// Op is one step of a Bundle. A move or deletion with Had is refused (NoObject) unless that is the low half of the object's incarnation.
//
// If the last step is a reply without an error, the State holds it until the database has the bundle's stored changes
// in that State. While the database takes no writes, it refuses such a bundle. A reply without Caller asks only for
// that refusal: its sender waits for the rows by AwaitRows. Its Owner and Reply.Context may name the call that is
// answered then.
//
// A reply with Final is that of a call which may have had an effect, so no other AI is asked, and no outage refuses it.
// A move with Final is a step to a cell in sight. Any other counts as a withdrawal, which viewers hear of first.
//
// An unset with Caller and without fields is an ejection. The State sends those sessions an Eject with the reason Class
// and the text of Reply, or with Final a Drop. That counts as a withdrawal, too.
//
// A deletion with Within spares the rows below the object that name an account, with their contents: they only lose
// their location. With Final, too, the objects in memory below it are announced as unloaded instead of deleted.
type Op struct {
	Kind     OpKind
	DO       do.ID
	Fields   fields.Map  // OpSet; OpUnset: the fields, their values nil; OpCreate: its values, as in Create
	Location do.Location // OpMove, OpCreate
	Reply    CallReply   // OpReply
	Caller   do.Channel  // OpReply: the sender of the call
	Had      uint32      // OpSet, OpUnset: as in SetFields; OpMove, OpDelete, OpLeave: see above. 0: not checked
	Class    uint32      // OpCreate
	AI       do.Channel  // OpCreate
	Owner    do.Channel  // OpCreate
	Within   bool        // OpMove: refused unless the object has the parent of Location already
	Final    bool        // see above
	Mark     do.ID       // OpZone: the id of the mark, if that is not DO

	Listeners []Listener // OpSet of one event: each gets a HoldEvent
	Secrecy   []Secrecy  // OpSet of one event: at most one, for the agents
}

func (m *Op) code(c *coder) {
	enum(c, "kind", &m.Kind, OpSet, OpLeave)
	c.id("do", &m.DO)
	c.fields("fields", &m.Fields)
	c.location("location", &m.Location)
	c.nested("reply", &m.Reply)
	c.channel("caller", &m.Caller)
	num(c, "had", &m.Had)
	num(c, "class", &m.Class)
	c.channel("ai", &m.AI)
	c.channel("owner", &m.Owner)

	plain := len(m.Listeners)+len(m.Secrecy) == 0
	ends := m.Mark.IsZero() && plain
	if c.optional(!m.Within && !m.Final && ends) {
		c.bool("within", &m.Within)
	}
	if c.optional(!m.Final && ends) {
		c.bool("final", &m.Final)
	}
	if c.optional(ends) {
		c.id("mark", &m.Mark)
	}
	if c.optional(plain) {
		list(c, "listeners", &m.Listeners, 6, nest[*Listener])
	}
	if c.optional(len(m.Secrecy) == 0) {
		list(c, "secrecy", &m.Secrecy, 5, nest[*Secrecy])
	}
}

// OpKind is what an Op does.
type OpKind uint8

// The kinds of steps in a Bundle.
const (
	OpSet    OpKind = 1 // state fields, or events
	OpMove   OpKind = 2
	OpReply  OpKind = 3 // the answer to a call, forwarded after the effects before it
	OpUnset  OpKind = 4 // fields lose their values, as with DeleteFields
	OpCreate OpKind = 5 // the object is created, as with Create
	OpDelete OpKind = 6 // the object is deleted with everything below it, as with DeleteRAM. A persistent one loses its row
	OpZone   OpKind = 7 // the hook of a ZoneState has run. Had is its Turn, Location its zone, and Class that of the mark if it has generated the zone
	OpReset  OpKind = 8 // Rows has rows of the sleeping zone Location, with Final its last. Had is its Ticket
	OpLeave  OpKind = 9 // the last step, in answer to AskLeave: the object leaves memory
)

// String is "set", "move", "reply", "unset", "create", "delete", "zone", "reset" or "leave".
func (k OpKind) String() string {
	return enumName(k, "op", []string{
		OpSet: "set", OpMove: "move", OpReply: "reply", OpUnset: "unset", OpCreate: "create", OpDelete: "delete",
		OpZone: "zone", OpReset: "reset", OpLeave: "leave",
	})
}

// Bundle is everything that one handler did. It is applied in order, as a whole or not at all, and the reply follows the effects.
// If it has objects of other States, the State of DO coordinates a two-phase commit. Failed names the object at fault.
//
// The bundle is handled after the writes in After, and is refused with EarlierRefused if one of them was. They and all of its own
// objects must be in one State, which has answered AskShard.
//
// A bundle with Rows is a two-phase commit that the database decides, even within one State. The objects of these rows must not be in
// memory, unless the bundle creates or deletes them, too. A row to delete that is gone, or has another version, is a CodeConflict. No bundle may name one with Rows in its After.
//
// Expect is compared with the objects as they are before the first step, and a difference is a CodeConflict. Its
// objects count as objects of the bundle. If the world has several States, no bundle may name one in its After that
// expects Children.
//
//	AI, agent for a client → the object
type Bundle struct {
	Context uint32
	DO      do.ID
	Durable bool // Done follows when the database has what is stored of it; DO must be stored (Commit)
	Ops     []Op
	After   []Earlier
	Rows    []DBWrite  // rows to create, delete or, with Row, set, each once; a deletion with Row may have AnyClass
	Expect  []Expected // what the sender has seen of the objects that the bundle deletes
	By      []Cause
}

// Expected is what the sender of a Bundle has seen of an object that the bundle deletes, by itself or with an ancestor.
// In the move of a client, Parent and Zones are the location from which its agent has allowed the move.
type Expected struct {
	Kind     ExpectKind
	DO       do.ID
	Parent   do.ID      // ExpectSame: the object's parent; zero: it has none
	Fields   fields.Map // ExpectSame: the fields that Had sums up, their values nil
	Had      uint32     // ExpectSame: as in SetFields
	Children bool       // the bundle names all children that the sender can see, and whose rows would go with it
	Zones    []do.Zone  // with Children: the sender sees the children in these zones, besides those it runs or owns
	AllZones bool       // with Children: the sender has read the rows of all children
}

func (m *Expected) code(c *coder) {
	enum(c, "kind", &m.Kind, ExpectSame, ExpectUnseen)
	c.id("do", &m.DO)
	c.id("parent", &m.Parent)
	c.fields("fields", &m.Fields)
	num(c, "had", &m.Had)
	c.bool("children", &m.Children)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("allzones", &m.AllZones)
}

// MaxExpected is how many expectations a sender puts into a Bundle, so that it stays within MaxFrame.
const MaxExpected = 100_000

// ExpectKind says what is expected of an object.
type ExpectKind uint8

// The kinds of expectations.
const (
	ExpectSame   ExpectKind = 1 // the object exists, with the same parent and values
	ExpectAny    ExpectKind = 2 // the sender knows of the object, and does not mind what has become of it
	ExpectUnseen ExpectKind = 3 // a child that the sender has not named. The coordinator adds it to ask its State
)

// String is "same", "any" or "unseen".
func (k ExpectKind) String() string {
	return enumName(k, "expect", []string{ExpectSame: "same", ExpectAny: "any", ExpectUnseen: "unseen"})
}

// Earlier names a write that the sender of a Bundle has sent before it, and has no answer to yet.
type Earlier struct {
	DO      do.ID  // the object to which it was sent
	Context uint32 // 0: the bundle only keeps its place behind it, whatever becomes of it
}

func (m *Earlier) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "context", &m.Context)
}

// EarlierRefused is the text of a CodeConflict for a Bundle that was built on a refused write.
const EarlierRefused = "it was built on an earlier write that was refused"

func (*Bundle) Type() Type       { return 5010 }
func (m *Bundle) String() string { return text(m) }
func (m *Bundle) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *Bundle) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.bool("durable", &m.Durable)
	list(c, "ops", &m.Ops, 7, nest[*Op])
	if c.optional(len(m.After)+len(m.Rows)+len(m.Expect) == 0 && len(m.By) == 0) {
		list(c, "after", &m.After, 3, nest[*Earlier])
	}
	if c.optional(len(m.Rows)+len(m.Expect) == 0 && len(m.By) == 0) {
		list(c, "rows", &m.Rows, 7, nest[*DBWrite])
	}
	if c.optional(len(m.Expect) == 0 && len(m.By) == 0) {
		list(c, "expect", &m.Expect, 7, nest[*Expected])
	}
	causedBy(c, &m.By)
}

// Call asks an object's AI, its owner, or an UberDOG. The field says whether it is the AI or the owner (do.Field.OwnerAnswers). A
// State forwards the call and keeps it until it is answered.
//
//	agent, AI; state server → the object; its AI or owner
type Call struct {
	Context  uint32     // unique for Caller
	Caller   do.Channel // receives the CallReply
	Account  do.ID      // identity of the caller's session, none for a process
	DO       do.ID
	Field    fields.Number
	Args     []byte // one msgpack value
	Deadline int64  // unix nanoseconds of the cluster's clock
}

func (*Call) Type() Type       { return 5011 }
func (m *Call) String() string { return text(m) }
func (m *Call) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *Call) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("caller", &m.Caller)
	c.id("account", &m.Account)
	c.id("do", &m.DO)
	c.field(&m.Field)
	c.value("args", &m.Args)
	c.int("deadline", &m.Deadline)
}

// CallReply is the one answer to a Call.
//
//	state server, or an UberDOG's process → the caller
type CallReply struct {
	Context uint32
	DO      do.ID
	Field   fields.Number
	Code    Code   // 0: Result is the answer
	Text    string // with a Code
	Result  []byte // one msgpack value
}

func (*CallReply) Type() Type       { return 5012 }
func (m *CallReply) String() string { return text(m) }
func (m *CallReply) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *CallReply) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.field(&m.Field)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.value("result", &m.Result)
}
