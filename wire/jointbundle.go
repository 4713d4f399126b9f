package wire

import (
	"github.com/otpd/otpd/do"
)

// A bundle over objects of several States is decided by the State of its DO. That State holds its own objects and has the others
// check and hold theirs (PrepareBundle, answered by BundlePrepared or Failed). Then it applies its part and tells the others to
// apply theirs (DecideBundle, BundleApplied). The answer to the bundle follows. No State waits for another bundle while it holds
// objects. If it would have to, it answers CodeNotReady, all States release their objects, and the bundle is tried again a moment
// later.

// PrepareBundle asks a State to check its steps of a bundle and to hold the objects. It is sent once, to one object of each
// partition. Context identifies the attempt for its sender.
//
//	state server that decides → one object of each other partition
type PrepareBundle struct {
	Context uint32
	Writer  do.Channel // the sender of the bundle
	Bundle  Bundle
	Lost    []Image // only from a State to its successor: id, class and row of the objects that have gone since it promised its steps
}

func (*PrepareBundle) Type() Type       { return TypePrepareBundle }
func (m *PrepareBundle) String() string { return text(m) }
func (m *PrepareBundle) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *PrepareBundle) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("writer", &m.Writer)
	c.nested("bundle", &m.Bundle)
	list(c, "lost", &m.Lost, 1, nest[*Image])
}

// BundlePrepared promises to do the steps if the bundle is decided. DOs are those recipients of PrepareBundle for which the State
// answers.
//
//	state server → the one that decides
type BundlePrepared struct {
	Context uint32
	DOs     []do.ID
	Stores  bool     // it sets fields that are stored
	Moves   []uint32 // steps that give an object another parent, whose ancestors have to be checked (rule 29)
	Classes []uint32 // of the objects in Moves
}

func (*BundlePrepared) Type() Type       { return 5051 }
func (m *BundlePrepared) String() string { return text(m) }
func (m *BundlePrepared) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *BundlePrepared) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("stores", &m.Stores)
	list(c, "moves", &m.Moves, 1, plainStep)
	list(c, "classes", &m.Classes, 1, plainStep)
}

func plainStep(c *coder, v *uint32) { num(c, "step", v) }

// DecideBundle tells the States that were asked by PrepareBundle to do their steps or to release their objects. It also answers
// AskBundle.
//
//	state server that decides → as PrepareBundle, or asker
type DecideBundle struct {
	Context   uint32
	DO        do.ID // of the bundle
	Committed bool
}

func (*DecideBundle) Type() Type       { return 5052 }
func (m *DecideBundle) String() string { return text(m) }
func (m *DecideBundle) Facts() Facts   { return Facts{Part, m.Context, m.DO, Never} }

func (m *DecideBundle) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.bool("committed", &m.Committed)
}

// BundleApplied says that a State has done its steps. For a durable bundle, it says that they are in the database.
//
//	state server → the one that decides
type BundleApplied struct {
	Context uint32
	DOs     []do.ID // as in BundlePrepared
	Code    Code    // of a durable one: why its changes are only in memory
	Text    string
	Changed []Applied // the changed objects of this State
}

func (*BundleApplied) Type() Type       { return 5053 }
func (m *BundleApplied) String() string { return text(m) }
func (m *BundleApplied) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *BundleApplied) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	list(c, "changed", &m.Changed, 1, nest[*Applied])
}

// AskBundle asks for the outcome of a bundle: the State that decides, or if that is dead, the others that hold objects of it.
// These answer with BundleHeard, and from then on ignore messages of the dead State about the bundle. So does the database role, which
// may have the part of the dead State.
//
//	state server → the one that decides; as PrepareBundle; control database
type AskBundle struct {
	Decides do.Channel // the State that sent PrepareBundle
	Context uint32
	DO      do.ID // of the bundle
}

func (*AskBundle) Type() Type       { return 5054 }
func (m *AskBundle) String() string { return text(m) }
func (m *AskBundle) Facts() Facts   { return Facts{Part, m.Context, m.DO, Never} }

func (m *AskBundle) code(c *coder) {
	c.channel("decides", &m.Decides)
	c.about(&m.Context, &m.DO)
}

// BundleHeard says whether a State was told that a bundle is to be done. If none was, it is not done.
//
//	state server, database → asker
type BundleHeard struct {
	Decides   do.Channel
	Context   uint32
	DOs       []do.ID // as in BundlePrepared
	Committed bool
}

func (*BundleHeard) Type() Type       { return 5055 }
func (m *BundleHeard) String() string { return text(m) }
func (m *BundleHeard) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *BundleHeard) code(c *coder) {
	c.channel("decides", &m.Decides)
	num(c, "context", &m.Context)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("committed", &m.Committed)
}
