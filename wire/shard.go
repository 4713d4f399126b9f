package wire

import "github.com/otpd/otpd/do"

// How an AI process learns what the States are and what they understand.

// ShardsChannel returns the channel on which States hear AskShard. Those of BusProtocol 1 do not subscribe to it, so the question
// never reaches a daemon that could not decode it.
func ShardsChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16)) }

// AskShard asks every State for its Shard. An AI process sends a State nothing that is newer than BusProtocol 1 until that State has
// answered. A State sends an AI something newer only in answer to a message that is as new.
//
//	AI → ShardsChannel
type AskShard struct {
	Protocol uint64 // the asker's BusProtocol
}

func (*AskShard) Type() Type       { return 5061 }
func (m *AskShard) String() string { return text(m) }
func (m *AskShard) Facts() Facts   { return Facts{} }

func (m *AskShard) code(c *coder) { num(c, "protocol", &m.Protocol) }

// Shard says which partitions share a State. That stays true until all daemons have ended.
//
//	state server → sender of AskShard
type Shard struct {
	Protocol   uint64 // the State's BusProtocol
	Partitions []do.Partition
}

func (*Shard) Type() Type       { return 5062 }
func (m *Shard) String() string { return text(m) }
func (m *Shard) Facts() Facts   { return Facts{} }

func (m *Shard) code(c *coder) {
	num(c, "protocol", &m.Protocol)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
}
