package wire

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// Control messages are for the message director itself: their only recipient is its control channel (rule 5). They take effect at
// their place in the sender's order.

// AddChannels subscribes the sender. With Context, ChannelsAdded answers when every node that hosts partitions knows of it.
// Without Channels it answers when all daemons have the sender's post-removes.
//
//	any participant → control director
type AddChannels struct {
	Context  uint32
	Channels []do.Channel
}

func (*AddChannels) Type() Type       { return TypeAddChannels }
func (m *AddChannels) String() string { return text(m) }
func (m *AddChannels) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *AddChannels) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "channels", &m.Channels, 1, plainChannel)
}

// ChannelsAdded answers AddChannels and AddRanges.
//
//	director → subscriber
type ChannelsAdded struct{ Context uint32 }

func (*ChannelsAdded) Type() Type       { return 5200 }
func (m *ChannelsAdded) String() string { return text(m) }
func (m *ChannelsAdded) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }
func (m *ChannelsAdded) code(c *coder)  { num(c, "context", &m.Context) }

// RemoveChannels ends subscriptions. Channels and ranges are independent.
//
//	any participant → control director
type RemoveChannels struct{ Channels []do.Channel }

func (*RemoveChannels) Type() Type       { return 9001 }
func (m *RemoveChannels) String() string { return text(m) }
func (*RemoveChannels) Facts() Facts     { return Facts{} }
func (m *RemoveChannels) code(c *coder)  { list(c, "channels", &m.Channels, 1, plainChannel) }

// AddRanges subscribes the sender to ranges.
//
//	any participant → control director
type AddRanges struct {
	Context uint32
	Ranges  []do.Range
}

func (*AddRanges) Type() Type       { return 9002 }
func (m *AddRanges) String() string { return text(m) }
func (m *AddRanges) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *AddRanges) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "ranges", &m.Ranges, 3, plainRange)
}

// RemoveRanges ends range subscriptions.
//
//	any participant → control director
type RemoveRanges struct{ Ranges []do.Range }

func (*RemoveRanges) Type() Type       { return 9003 }
func (m *RemoveRanges) String() string { return text(m) }
func (*RemoveRanges) Facts() Facts     { return Facts{} }
func (m *RemoveRanges) code(c *coder)  { list(c, "ranges", &m.Ranges, 3, plainRange) }

// AddPostRemove stores a message that is routed when the sender is gone. It must be idempotent.
//
//	any participant → control director
type AddPostRemove struct {
	Key     do.Channel
	Message Message
}

func (*AddPostRemove) Type() Type       { return 9010 }
func (m *AddPostRemove) String() string { return text(m) }
func (*AddPostRemove) Facts() Facts     { return Facts{} }

func (m *AddPostRemove) code(c *coder) {
	c.channel("key", &m.Key)
	c.message("message", &m.Message)
}

// ClearPostRemoves removes the messages stored under Key.
//
//	any participant → control director
type ClearPostRemoves struct{ Key do.Channel }

func (*ClearPostRemoves) Type() Type       { return 9011 }
func (m *ClearPostRemoves) String() string { return text(m) }
func (*ClearPostRemoves) Facts() Facts     { return Facts{} }
func (m *ClearPostRemoves) code(c *coder)  { c.channel("key", &m.Key) }

// LinkLost tells the participants of a process that a node is gone with its objects, or that partitions of a dead node have a new
// owner. Requests that only the old owner could answer fail, and messages that were sent meanwhile are lost, so everybody
// compares with the new owner. All other requests go on.
//
//	director → all participants of the process
type LinkLost struct {
	Node  do.ID
	Epoch uint64       // of the node
	Dead  bool         // the node is gone for good: its will was run, and its epoch is refused
	Hosts []do.Range   // object channels of the partitions that it hosts
	Alone []do.Channel // roles and UberDOGs that only a dead node served
}

// Holds reports whether the State of an object is behind the link.
func (m *LinkLost) Holds(id do.ID) bool {
	c := do.ObjectChannel(id)
	return slices.ContainsFunc(m.Hosts, func(r do.Range) bool { return r.Contains(c) })
}

// Ends reports whether nobody will answer a request to a channel any more. A request to an object is answered by its State,
// regardless of its AI.
func (m *LinkLost) Ends(c do.Channel) bool {
	return slices.ContainsFunc(m.Hosts, func(r do.Range) bool { return r.Contains(c) }) || slices.Contains(m.Alone, c)
}

func (*LinkLost) Type() Type       { return 5201 }
func (m *LinkLost) String() string { return text(m) }
func (*LinkLost) Facts() Facts     { return Facts{} }

func (m *LinkLost) code(c *coder) {
	c.id("node", &m.Node)
	num(c, "epoch", &m.Epoch)
	c.bool("dead", &m.Dead)
	list(c, "hosts", &m.Hosts, 3, plainRange)
	list(c, "alone", &m.Alone, 1, plainChannel)
}
