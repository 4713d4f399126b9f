package wire

import "github.com/otpd/otpd/do"

// How single instances pass between the seats of a pool.

// PoolClasses says which instances a process of a pool can run. It comes before each PoolLoad.
//
//	AI, on the channel of its seat → the seat's state server
type PoolClasses struct {
	Sizes   []uint32 // by the number of a class: one more than the declarations that it knows, or 0
	Hooked  []uint32 // the classes that have OnRunHere
	Movable bool     // it runs an instance of one of these
	Unknown bool     // it has an instance whose class it does not know
}

func (*PoolClasses) Type() Type       { return 5875 }
func (m *PoolClasses) String() string { return text(m) }
func (m *PoolClasses) Facts() Facts   { return Facts{} }

func (m *PoolClasses) code(c *coder) {
	list(c, "sizes", &m.Sizes, 1, plainNumber)
	list(c, "hooked", &m.Hooked, 1, plainNumber)
	c.bool("movable", &m.Movable)
	c.bool("unknown", &m.Unknown)
}

func plainNumber(c *coder, v *uint32) { num(c, "number", v) }

// PickSeats is PickAI for an AI that then chooses by the class of its instance. SeatsPicked answers it.
//
//	AI → the state server of the pool's seats
type PickSeats struct {
	Context  uint32
	Pool     do.Channel // any of its seats
	Visitors []uint32   // the classes of objects that are likely to enter the instance
}

func (*PickSeats) Type() Type       { return 5876 }
func (m *PickSeats) String() string { return text(m) }
func (m *PickSeats) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *PickSeats) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("pool", &m.Pool)
	list(c, "visitors", &m.Visitors, 1, plainNumber)
}

// SeatsPicked answers PickSeats.
//
//	state server → who asked
type SeatsPicked struct {
	Context uint32
	AI      do.Channel
	Others  []ClassSeat // for the classes of which another process knows more
}

// ClassSeat is the seat for an instance of one class.
type ClassSeat struct {
	Class uint32
	AI    do.Channel
}

func (m *ClassSeat) code(c *coder) {
	num(c, "class", &m.Class)
	c.channel("ai", &m.AI)
}

func (*SeatsPicked) Type() Type       { return 5877 }
func (m *SeatsPicked) String() string { return text(m) }
func (m *SeatsPicked) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *SeatsPicked) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("ai", &m.AI)
	list(c, "others", &m.Others, 3, nest[*ClassSeat])
}

// ListTrees asks what a seat runs and owns. Each State answers with Trees, unless it is still restoring those objects.
//
//	the seat's state server → control stateserver
type ListTrees struct {
	Survey uint32
	AI     do.Channel
}

func (*ListTrees) Type() Type       { return 5878 }
func (m *ListTrees) String() string { return text(m) }
func (m *ListTrees) Facts() Facts   { return Facts{} }

func (m *ListTrees) code(c *coder) {
	num(c, "survey", &m.Survey)
	c.channel("ai", &m.AI)
}

// Trees is a part of the answer to ListTrees.
//
//	state server → the seat's state server
type Trees struct {
	Survey     uint32
	AI         do.Channel
	Trees      []Tree
	Partitions []do.Partition // of the sender
	Last       bool
}

// Tree is an object of a seat, with those of its descendants that belong to the same seat and the same State.
type Tree struct {
	Top      do.ID
	Follows  bool // the top inherits its AI
	Parent   do.ID
	ParentAI do.Channel // zero if the parent is in another State
	Objects  uint32     // that the seat runs
	Classes  []uint32   // of the top, and then of the other objects that the seat runs
	Children []do.ID    // in other States
	Names    []do.ID    // the ids in the fields of the top
}

func (m *Tree) code(c *coder) {
	c.id("top", &m.Top)
	c.bool("follows", &m.Follows)
	c.id("parent", &m.Parent)
	c.channel("parent_ai", &m.ParentAI)
	num(c, "objects", &m.Objects)
	list(c, "classes", &m.Classes, 1, plainNumber)
	list(c, "children", &m.Children, 1, plainID)
	list(c, "names", &m.Names, 1, plainID)
}

func (*Trees) Type() Type       { return 5879 }
func (m *Trees) String() string { return text(m) }
func (m *Trees) Facts() Facts   { return Facts{} }

func (m *Trees) code(c *coder) {
	num(c, "survey", &m.Survey)
	c.channel("ai", &m.AI)
	list(c, "trees", &m.Trees, 9, nest[*Tree])
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	c.bool("last", &m.Last)
}

// ReleaseTrees asks a living process to give up one instance. The process sends it back once it has stopped running
// that, and does not answer if it keeps it.
//
//	the seat's state server → AI
//	AI → the seat's state server
type ReleaseTrees struct {
	Tops   []do.ID // of the trees that are below no other one. The answer adds those below them, as they are by then
	States uint32  // in the answer: as in PassTrees
}

func (*ReleaseTrees) Type() Type       { return 5903 }
func (m *ReleaseTrees) String() string { return text(m) }
func (m *ReleaseTrees) Facts() Facts   { return Facts{} }

func (m *ReleaseTrees) code(c *coder) {
	list(c, "tops", &m.Tops, 1, plainID)
	num(c, "states", &m.States)
}

// PassTrees gives some instances of a seat to Heir, with the calls and events that were kept for them.
//
//	the seat's state server → control stateserver
type PassTrees struct {
	AI     do.Channel
	Heir   do.Channel
	Tops   []do.ID
	Pass   uint32 // for Passing; 0: the heir has not sent PoolClasses yet, and gets all entries at once
	States uint32 // how many have some of the tops
}

func (*PassTrees) Type() Type       { return 5904 }
func (m *PassTrees) String() string { return text(m) }
func (m *PassTrees) Facts() Facts   { return Facts{} }

func (m *PassTrees) code(c *coder) {
	c.channel("ai", &m.AI)
	c.channel("heir", &m.Heir)
	list(c, "tops", &m.Tops, 1, plainID)
	num(c, "pass", &m.Pass)
	num(c, "states", &m.States)
}
