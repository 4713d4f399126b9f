package wire

import "github.com/otpd/otpd/do"

// How the processes of a pool share instances. Each process has a role of its own, its seat. The ids of a pool's seats
// differ only in their last two bytes.

// PoolLoad says how much a process of a pool runs, and that it can take more. It is repeated each second.
//
//	AI, on the channel of its seat → the seat's state server
type PoolLoad struct {
	Objects   uint32
	Instances uint32 // those of the objects whose parents it does not run
}

func (*PoolLoad) Type() Type       { return 5870 }
func (m *PoolLoad) String() string { return text(m) }
func (m *PoolLoad) Facts() Facts   { return Facts{} }

func (m *PoolLoad) code(c *coder) {
	num(c, "objects", &m.Objects)
	num(c, "instances", &m.Instances)
}

// PickAI asks for the seat with the least load, and counts one more instance there. GetAIResp answers it.
//
//	AI → the state server of the pool's seats
type PickAI struct {
	Context uint32
	Pool    do.Channel // any of its seats
}

func (*PickAI) Type() Type       { return 5871 }
func (m *PickAI) String() string { return text(m) }
func (m *PickAI) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *PickAI) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("pool", &m.Pool)
}

// PassAI gives Heir all that a seat without a process runs and owns, with the calls and events that were kept for it.
// It is sent when the seat's grace ends, for what PassTrees has missed. A State ignores it if the seat has a process.
//
//	the seat's state server → control stateserver
type PassAI struct {
	AI   do.Channel
	Heir do.Channel
}

func (*PassAI) Type() Type       { return 5872 }
func (m *PassAI) String() string { return text(m) }
func (m *PassAI) Facts() Facts   { return Facts{} }

func (m *PassAI) code(c *coder) {
	c.channel("ai", &m.AI)
	c.channel("heir", &m.Heir)
}

// Passing comes before and after the entries that a pass causes, so that no handler sees only a part of them.
//
//	state server → the heir
type Passing struct {
	Done   bool
	Pass   uint32 // as in PassTrees. If it is not 0, the entries come in pages
	States uint32 // as in PassTrees
}

func (*Passing) Type() Type       { return 5873 }
func (m *Passing) String() string { return text(m) }
func (m *Passing) Facts() Facts   { return Facts{} }

func (m *Passing) code(c *coder) {
	c.bool("done", &m.Done)
	if c.optional(m.Pass == 0 && m.States == 0) {
		num(c, "pass", &m.Pass)
		num(c, "states", &m.States)
	}
}

// SeatSaved says that objects of a saved world wait for a seat. It is sent when another seat of the pool is taken.
//
//	state server → the seat's state server
type SeatSaved struct {
	AI do.Channel
}

func (*SeatSaved) Type() Type       { return 5874 }
func (m *SeatSaved) String() string { return text(m) }
func (m *SeatSaved) Facts() Facts   { return Facts{} }
func (m *SeatSaved) code(c *coder)  { c.channel("ai", &m.AI) }
