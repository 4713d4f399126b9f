package wire

import "github.com/otpd/otpd/do"

// How one AI process takes the place of another (ai.Config.Role). A role is an AI that several processes can be, one at a time: its
// channel is made of its name. So objects and sessions need not know which process that is. The State of partition 0 says who it is, and
// numbers their turns, because what one process says, or what is said of it, can arrive behind what the next one says.
// Between two processes the States keep what is for the AI.

// TakeRole asks to be the process of a role. Done answers when the sender is, which may be much later, with the turn as Version.Inc. It may
// be repeated.
//
// A state server that took its partitions over from a dead one does not know who has the role. It asks so, too: who has it takes it again,
// and if nobody hears the question, a director answers that.
//
//	AI process, on a channel of its own → the role's state server
//	the role's state server → the role's AI
type TakeRole struct {
	Context uint32
	Role    do.Channel // the channel of the AI
	Again   bool       // the sender was it before: it is refused (Exists) if another process is by now
	Turn    uint64     // of the sender, if it has the role; only between State and State
	Joins   uint32     // how often the process has joined the cluster again
	Back    bool       // with Again: it was cut off since, so a State that does not know the role asks who has it
	Rank    string     // see Program: the waiting process with the greatest is next
}

func (*TakeRole) Type() Type       { return 5030 }
func (m *TakeRole) String() string { return text(m) }
func (m *TakeRole) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *TakeRole) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("role", &m.Role)
	c.bool("again", &m.Again)
	num(c, "turn", &m.Turn)
	num(c, "joins", &m.Joins)
	c.bool("back", &m.Back)
	if c.optional(m.Rank == "") {
		c.string("rank", &m.Rank)
	}
}

// LeaveRole says that the sender is gone, and that the next process may have the role. If none comes in time, the objects of the AI
// are deleted. It can arrive when the sender has joined the cluster again, and counts for nothing then.
//
//	AI process, as its post-remove → the role's state server
type LeaveRole struct {
	Role  do.Channel
	Grace int64  // nanoseconds; below 0: the objects stay for good
	Joins uint32 // of the last TakeRole before
}

func (*LeaveRole) Type() Type       { return 5031 }
func (m *LeaveRole) String() string { return text(m) }
func (*LeaveRole) Facts() Facts     { return Facts{} }

func (m *LeaveRole) code(c *coder) {
	c.channel("role", &m.Role)
	c.int("grace", &m.Grace)
	num(c, "joins", &m.Joins)
}

// RestAI has the States keep the calls and events that are for an AI, until WakeAI. Each answers with StateDone.
// If a process repeats it, that first gets what was kept from other leaving processes.
//
//	AI process that is about to go; the role's state server → control stateserver
type RestAI struct {
	Context uint32
	AI      do.Channel
	Gone    bool // what it was asked and has not answered it will not answer
	Turn    uint64
}

func (*RestAI) Type() Type       { return 5032 }
func (m *RestAI) String() string { return text(m) }
func (m *RestAI) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *RestAI) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("ai", &m.AI)
	c.bool("gone", &m.Gone)
	num(c, "turn", &m.Turn)
}

// WakeAI asks the States for all that an AI runs and owns: EnterAI and EnterOwner, as AskHeld does. Behind these come the calls and
// events that were kept for it, then StateDone. With Page, a State sends them in pages, without EnterOwner for what the AI runs. Then the question
// may be repeated with the same context without anything being sent twice.
//
//	AI process that has just taken a role → control stateserver
type WakeAI struct {
	Context uint32
	AI      do.Channel
	Turn    uint64
	Page    uint32 // FirstPage, or StateDone.Next; 0: all at once
	Inherit bool   // asks for StateDone.Unanswered
	Hold    bool   // the calls and events stay kept until BeginAI
}

// FirstPage is the Page with which WakeAI and AskHeld begin.
const FirstPage = 1

func (*WakeAI) Type() Type       { return 5033 }
func (m *WakeAI) String() string { return text(m) }
func (m *WakeAI) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *WakeAI) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("ai", &m.AI)
	num(c, "turn", &m.Turn)
	if c.optional(m.Page == 0 && !m.Inherit && !m.Hold) {
		num(c, "page", &m.Page)
	}
	if c.optional(!m.Inherit && !m.Hold) {
		c.bool("inherit", &m.Inherit)
	}
	if c.optional(!m.Hold) {
		c.bool("hold", &m.Hold)
	}
}

// StateDone answers what all state servers are asked: one of them has done it, for these partitions. The last one is the answer that
// completes them.
//
//	state server → who asked
type StateDone struct {
	Context    uint32
	Partitions []do.Partition
	Next       uint32            // not 0: a page of entries follows, and the State is to be asked for this next one
	Unanswered []UnansweredWrite // with WakeAI.Inherit: what the role's earlier processes have left in this State
}

// UnansweredWrite is a write that a State has neither applied nor refused yet. Its answer will go to the role.
type UnansweredWrite struct {
	Context uint32
	DOs     []do.ID // its objects. The first belongs to the State that answers
}

func (m *UnansweredWrite) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
}

func (*StateDone) Type() Type       { return 5034 }
func (m *StateDone) String() string { return text(m) }
func (m *StateDone) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *StateDone) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	if c.optional(m.Next == 0 && len(m.Unanswered) == 0) {
		num(c, "next", &m.Next)
	}
	if c.optional(len(m.Unanswered) == 0) {
		list(c, "unanswered", &m.Unanswered, 3, nest[*UnansweredWrite])
	}
}

// ServeUberDOG says that the sender, which has a role, serves an UberDOG from now on. What came for the UberDOG since the process before
// it has left comes as Unserved, one by one. Behind the last, Done answers.
//
//	AI process with a role → the role's state server
type ServeUberDOG struct {
	Context uint32
	Role    do.Channel
	UberDOG do.ID
}

func (*ServeUberDOG) Type() Type       { return 5035 }
func (m *ServeUberDOG) String() string { return text(m) }
func (m *ServeUberDOG) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *ServeUberDOG) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("role", &m.Role)
	c.id("uberdog", &m.UberDOG)
}

// Unserved has an event or call for an UberDOG that nobody serves. The state server keeps it if the UberDOG's process has a role, and
// gives it to the next one. Else it answers that nobody does.
//
//	director, state server → the role's state server; the AI process that serves the UberDOG now
type Unserved struct {
	UberDOG do.ID
	Message Message
}

func (*Unserved) Type() Type       { return 5036 }
func (m *Unserved) String() string { return text(m) }
func (*Unserved) Facts() Facts     { return Facts{} }

func (m *Unserved) code(c *coder) {
	c.id("uberdog", &m.UberDOG)
	c.message("message", &m.Message)
}

// Program says which release of a game a process runs. It is zero for a process that does not say.
type Program struct {
	Of     string // the role of the process, or else its name: only releases of the same program are compared
	Build  string // for people
	Schema string // the beginning of its fingerprint, in hex
	Rank   string // of two releases of a game, the newer one has the greater text
}

// NewestAmong reports whether the schema is that of the newest release of the program among some processes, or one that is as new.
func (m Program) NewestAmong(all []Program) bool {
	newest := m
	for _, p := range all {
		if p.Of == m.Of && p.Rank > newest.Rank {
			newest = p
		}
	}
	return m.Schema != "" && m.Schema == newest.Schema
}

func (m *Program) code(c *coder) {
	c.string("of", &m.Of)
	c.string("build", &m.Build)
	c.string("schema", &m.Schema)
	c.string("rank", &m.Rank)
}

// SchemaChannel returns the channel on which AI processes hear the SchemaRecord when it has changed. Older ones do not subscribe to it.
func SchemaChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5112)) }

// StandbyOffer stands before the text of a SchemaSet from a process that does not have its role yet. Such an offer adds to the cluster's
// schema, but does not change which fields are in use. It is a comment, so daemons that do not know it read the schema all the same.
const StandbyOffer = "// standby\n"

// How operators learn which handlers of an AI process are slow, or have panicked.

// HealthChannel returns the channel on which AI processes hear AskHealth. Older ones do not subscribe to it, so the question never
// reaches a process that could not decode it.
func HealthChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5185)) }

// AskHealth asks every AI process for its Health.
//
//	daemon → HealthChannel
type AskHealth struct{}

func (*AskHealth) Type() Type       { return 5185 }
func (m *AskHealth) String() string { return text(m) }
func (*AskHealth) Facts() Facts     { return Facts{} }
func (*AskHealth) code(*coder)      {}

// Health is what an AI process says about itself. Counts are since its start. The sender is the AI of its objects.
//
//	AI → sender of AskHealth
type Health struct {
	Name      string
	Ticks     uint64
	LateTicks uint64
	Panics    uint64
	Slow      []Incident // the slowest run of each slow handler
	Panicked  []Incident // the last ones, oldest first
	Program   Program    // the release of the game
	Retries   []Retries  // of the causes that have occurred
}

func (*Health) Type() Type       { return 5186 }
func (m *Health) String() string { return text(m) }
func (*Health) Facts() Facts     { return Facts{} }

func (m *Health) code(c *coder) {
	c.string("name", &m.Name)
	num(c, "ticks", &m.Ticks)
	num(c, "late", &m.LateTicks)
	num(c, "panics", &m.Panics)
	list(c, "slow", &m.Slow, 7, nest[*Incident])
	list(c, "panicked", &m.Panicked, 7, nest[*Incident])
	if c.optional(m.Program == Program{} && len(m.Retries) == 0) {
		c.nested("program", &m.Program)
	}
	if c.optional(len(m.Retries) == 0) {
		list(c, "retries", &m.Retries, 2, nest[*Retries])
	}
}

// Retries says how often the handlers of an AI process have run again for one cause.
type Retries struct {
	Cause string
	Count uint64
}

func (m *Retries) code(c *coder) {
	c.string("cause", &m.Cause)
	num(c, "count", &m.Count)
}

// Incident is a run of a handler that was slow, or has panicked.
type Incident struct {
	Handler string
	Class   string // of DO
	DO      do.ID  // zero if the handler is not that of an object
	Unix    int64  // nanoseconds; of the last slow run
	Count   uint64 // of slow runs
	Took    int64  // nanoseconds
	Text    string // of the panic, with its stack
}

func (m *Incident) code(c *coder) {
	c.string("handler", &m.Handler)
	c.string("class", &m.Class)
	c.id("do", &m.DO)
	c.int("unix", &m.Unix)
	num(c, "count", &m.Count)
	c.int("took", &m.Took)
	c.string("text", &m.Text)
}
