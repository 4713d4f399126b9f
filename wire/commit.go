package wire

import (
	"github.com/otpd/otpd/do"
)

// The two-phase commit of a Bundle over several States, and of a DBTransact. docs/development/consistency.md has its steps. An attempt is named by
// the channel of its coordinator and by Context.

// Prepare asks a participant to check its part of a transaction and to hold its objects until the decision. Vote answers it.
//
//	coordinator → one object of the participant
type Prepare struct {
	Context  uint32
	Writer   do.Channel // the sender of the Bundle or DBTransact
	Bundle   Bundle     // its DO is in the coordinator's State. For a DBTransact it has only Rows besides
	Unused   []Image    // world files of the previous release end with this member
	Parts    []DBPart   // of a DBTransact
	Tx       do.ID      // names the outcome record
	After    uint32     // 1 + the highest rank of those that hold objects already. A participant of a lower rank must not wait
	Recorded bool       // the outcome record is the decision: the participant writes what its rows lack before it votes
	Held     bool       // the participant has prepared already
	Writes   []DBWrite  // only from a participant to its successor: what the bundle sets in its rows
}

func (*Prepare) Type() Type       { return 5050 }
func (m *Prepare) String() string { return text(m) }
func (m *Prepare) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *Prepare) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("writer", &m.Writer)
	c.nested("bundle", &m.Bundle)
	list(c, "unused", &m.Unused, 1, nest[*Image])
	if c.optional(false) {
		list(c, "parts", &m.Parts, 6, nest[*DBPart])
		c.id("tx", &m.Tx)
		num(c, "after", &m.After)
		c.bool("recorded", &m.Recorded)
		c.bool("held", &m.Held)
		list(c, "writes", &m.Writes, 7, nest[*DBWrite])
	}
}

// Vote says that a participant is prepared, or why not. A prepared participant does its part if that is the decision.
//
// With CodeNotReady, Unseen has the children in other States that the next attempt has to expect. Without a refusal,
// it has the objects whose steps withdraw rights.
//
//	participant → coordinator
type Vote struct {
	Context    uint32
	Partitions []do.Partition // of the participant. The lowest is its rank
	Epoch      uint32         // of these
	Recorded   bool           // as in Prepare
	Refusal    []Failed       // one, if it is not prepared. CodeNotReady: another attempt may succeed
	Stores     bool           // the bundle changes its rows
	Unique     bool           // one of these values is unique, so the database has to accept it
	Unwritable Code           // why the database does not take these rows now
	Moves      []uint32       // steps that give an object another parent, whose ancestors have to be checked
	Classes    []uint32       // of the objects in Moves
	Writes     []DBWrite      // with Recorded: what the bundle sets in its rows
	Unseen     []do.ID        // see above
	Notes      []Note         // for the ledger
}

func (*Vote) Type() Type       { return 5056 }
func (m *Vote) String() string { return text(m) }
func (m *Vote) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *Vote) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	num(c, "epoch", &m.Epoch)
	c.bool("recorded", &m.Recorded)
	list(c, "refusal", &m.Refusal, 1, nest[*Failed])
	c.bool("stores", &m.Stores)
	c.bool("unique", &m.Unique)
	num(c, "unwritable", &m.Unwritable)
	list(c, "moves", &m.Moves, 1, plainStep)
	list(c, "classes", &m.Classes, 1, plainStep)
	list(c, "writes", &m.Writes, 7, nest[*DBWrite])
	if c.optional(len(m.Unseen) == 0 && len(m.Notes) == 0) {
		list(c, "unseen", &m.Unseen, 1, plainID)
	}
	notes(c, &m.Notes)
}

func plainStep(c *coder, v *uint32) { num(c, "step", v) }

// Decision tells the participants to do their parts, or only to release their objects. It also answers AskDecision. A commit is
// repeated until DecisionDone answers it.
//
// The answer has to wait until the rows of the objects in Await are written. Behind a zero id, Await has the objects
// that withdraw rights, whose States get the decision first. If none follows that id, any object may withdraw rights.
//
//	coordinator → as Prepare, or the participant
type Decision struct {
	Context   uint32
	DO        do.ID // as in the Bundle
	Committed bool
	Unused    uint32  // world files of the previous release have a number here, and end with an empty list
	Rows      []DBRow // the versions of the rows that the database has written with the outcome record, if they are known
	Await     []do.ID // see above
}

func (*Decision) Type() Type       { return 5052 }
func (m *Decision) String() string { return text(m) }
func (m *Decision) Facts() Facts   { return Facts{Part, m.Context, m.DO, Never} }

func (m *Decision) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.bool("committed", &m.Committed)
	num(c, "unused", &m.Unused)
	list(c, "rows", &m.Rows, 3, nest[*DBRow])
	if c.optional(len(m.Await) == 0) {
		list(c, "await", &m.Await, 1, plainID)
	}
}

// DecisionDone says that a participant has done its part.
//
//	participant → coordinator
type DecisionDone struct {
	Context uint32
	DOs     []do.ID // the objects to which Prepare or Decision was sent
	Code    Code    // with Await: why the changes are only in memory
	Text    string
	Changed []Applied // the objects of which it has set fields
	More    bool      // another one follows when the rows of Await are written
}

func (*DecisionDone) Type() Type       { return 5053 }
func (m *DecisionDone) String() string { return text(m) }
func (m *DecisionDone) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *DecisionDone) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	list(c, "changed", &m.Changed, 1, nest[*Applied])
	if c.optional(!m.More) {
		c.bool("more", &m.More)
	}
}

// AskDecision is the question of a participant in doubt about a transaction without an outcome record. The coordinator answers with
// Decision. If it is dead the other participants are asked. They answer with DecisionHeard, and ignore the coordinator from then on.
//
//	participant → the coordinator's object; an object of each other partition
type AskDecision struct {
	Coordinator do.Channel
	Context     uint32
	DO          do.ID // as in the Bundle
}

func (*AskDecision) Type() Type       { return 5054 }
func (m *AskDecision) String() string { return text(m) }
func (m *AskDecision) Facts() Facts   { return Facts{Part, m.Context, m.DO, Never} }

func (m *AskDecision) code(c *coder) {
	c.channel("coordinator", &m.Coordinator)
	c.about(&m.Context, &m.DO)
}

// DecisionHeard says whether a State has committed a transaction. If none has, it is aborted.
//
//	state server → asker
type DecisionHeard struct {
	Coordinator do.Channel
	Context     uint32
	DOs         []do.ID // the objects to which the question was sent
	Committed   bool
}

func (*DecisionHeard) Type() Type       { return 5055 }
func (m *DecisionHeard) String() string { return text(m) }
func (m *DecisionHeard) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *DecisionHeard) code(c *coder) {
	c.channel("coordinator", &m.Coordinator)
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("committed", &m.Committed)
}

// DBCommit writes all rows of a transaction and its outcome record in one transaction of the database. DBCommitted answers it. Failed
// with CodeUnknown says that it may be committed: see DBOutcome. After any other code it is not, and Failed names the object at fault.
//
//	coordinator → control database
type DBCommit struct {
	Context uint32
	Tx      do.ID
	Writer  do.Channel // as in Prepare
	Writes  []DBWrite  // of a Bundle, or the Rows of a DBTransact
	Parts   []DBPart   // of a DBTransact
	Epochs  []uint32   // of the objects in Parts
	Notes   []Note     // for the ledger
}

func (*DBCommit) Type() Type       { return TypeDBCommit }
func (m *DBCommit) String() string { return text(m) }
func (m *DBCommit) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBCommit) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
	c.channel("writer", &m.Writer)
	list(c, "writes", &m.Writes, 7, nest[*DBWrite])
	list(c, "parts", &m.Parts, 6, nest[*DBPart])
	list(c, "epochs", &m.Epochs, 1, func(c *coder, v *uint32) { num(c, "epoch", v) })
	notes(c, &m.Notes)
}

// DBCommitted says that a transaction is committed.
//
//	database → coordinator
type DBCommitted struct {
	Context uint32
	Rows    []DBRow // with their new versions; none if it was committed before
}

func (*DBCommitted) Type() Type       { return 5058 }
func (m *DBCommitted) String() string { return text(m) }
func (m *DBCommitted) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBCommitted) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "rows", &m.Rows, 3, nest[*DBRow])
}

// OpenTransaction is what a coordinator knows about a transaction that it has not answered. It occurs only in images.
//
//	coordinator → its successor
type OpenTransaction struct {
	Prepare   Prepare // of the present attempt
	Asked     uint32  // the context of the Bundle or DBTransact
	Voters    []Voter
	Submitted bool // DBCommit was sent, and the outcome is not known yet
	Committed bool
	Changed   []Applied // from DecisionDone
	Code      Code      // the same
	Text      string
	Died      []do.Channel // AIs that have died since DBCommit was sent
}

func (*OpenTransaction) Type() Type       { return 5059 }
func (m *OpenTransaction) String() string { return text(m) }
func (*OpenTransaction) Facts() Facts     { return Facts{} }

func (m *OpenTransaction) code(c *coder) {
	c.nested("prepare", &m.Prepare)
	num(c, "asked", &m.Asked)
	list(c, "voters", &m.Voters, 3, nest[*Voter])
	c.bool("submitted", &m.Submitted)
	c.bool("committed", &m.Committed)
	list(c, "changed", &m.Changed, 1, nest[*Applied])
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	list(c, "died", &m.Died, 1, plainChannel)
}

// Voter is a participant that was sent Prepare.
type Voter struct {
	DO       do.ID      // the object to which it was sent
	State    do.Channel // the sender of the Vote
	Answered bool       // it has answered the coordinator's last message
}

func (m *Voter) code(c *coder) {
	c.id("do", &m.DO)
	c.channel("state", &m.State)
	c.bool("answered", &m.Answered)
}
