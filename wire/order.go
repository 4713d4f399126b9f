package wire

import "github.com/otpd/otpd/do"

// Daemons place shards and the database role by orders. Each order gets an answer, unless its receiver dies.

// Order is an order of the leader, an answer to one, or a step between a shard's owner and its standby.
//
//	daemon → daemon
type Order struct {
	Kind    OrderKind // 1 claim a shard, 2 take the database role, 3 give a shard, 4 one of these is done, 5 be the standby, 6 ready for it, 7 it is complete, 8 take over, 9 it has, 10 resign, 11 it has
	Shard   uint32
	Term    uint64 // of the leader
	Epoch   uint32 // of a claim: in the shard's row. From 5 on: of the owner
	Version uint32 // the same
	Daemon  do.ID  // of a claim: the owner in that row. Else the daemon that gets the shard
	Error   string // of an answer: why it has failed
}

// OrderKind says what an Order means.
type OrderKind uint8

// The kinds of orders.
const (
	OrderClaim    OrderKind = 1
	OrderDatabase OrderKind = 2
	OrderGive     OrderKind = 3
	OrderDone     OrderKind = 4

	OrderFollow    OrderKind = 5
	OrderFollowing OrderKind = 6
	OrderComplete  OrderKind = 7
	OrderPromote   OrderKind = 8
	OrderPromoted  OrderKind = 9
	OrderDismiss   OrderKind = 10
	OrderResigned  OrderKind = 11
)

func (*Order) Type() Type       { return 5063 }
func (m *Order) String() string { return text(m) }
func (*Order) Facts() Facts     { return Facts{} }

func (m *Order) code(c *coder) {
	num(c, "kind", &m.Kind)
	num(c, "shard", &m.Shard)
	num(c, "term", &m.Term)
	num(c, "epoch", &m.Epoch)
	num(c, "version", &m.Version)
	c.id("daemon", &m.Daemon)
	c.string("error", &m.Error)
}
