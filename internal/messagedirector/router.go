package messagedirector

import (
	"encoding/binary"
	"math/bits"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// router finds the receivers of one sender's messages, and is owned by the sender. It marks each receiver by slot, so that it
// needs neither a map nor a search, regardless of the number of recipients.
type router struct {
	table *Table
	local bool // no peers: for messages that came from one (rule 9)
	found []*Member
	marks []uint32 // by slot: the turn in which the member was last found
	turn  uint32
}

// find returns the receivers of a message, as Table.Lookup does. The result is valid until the next find.
func (r *router) find(to []do.Channel, sender *Member) []*Member {
	r.found = r.found[:0]
	r.turn++
	if r.turn == 0 {
		clear(r.marks)
		r.turn = 1
	}
	if sender != nil {
		r.mark(sender) // a sender never gets its own message (rule 2)
	}
	for _, c := range to {
		if c.IsZero() {
			continue // rule 15
		}
		// A standby that is promoted subscribes to the range before it gives up its own channel, so that channel has to be read first.
		var standbys []*Member
		if c.Kind == do.KindObject && r.table.standbys.Load() > 0 {
			standbys = r.table.exact.lookup(wire.StandbyChannel(c.ID.Partition()))
		}
		r.take(r.table.exact.lookup(c))
		if c.Kind < kinds {
			if s := r.table.ranges[c.Kind].Load(); s != nil {
				r.take(s.find(c))
			}
		}
		if len(standbys) > 0 {
			r.take(standbys)
		}
	}
	return r.found
}

// receivers is find for a message. A call to an UberDOG has exactly one receiver (rule 171). It is always the same for one caller
// as long as the subscribers are the same, so that the calls stay in order. So has a message to the database role: a refusal must not
// come from one node while another one carries the request out.
func (r *router) receivers(m *wire.Message, sender *Member) []*Member {
	found := r.find(m.To, sender)
	if len(found) < 2 || len(m.To) != 1 || !passesOn(m.To[0]) {
		return found
	}
	if m.To[0] == databaseRole {
		return found[:1]
	}
	call, ok := m.Body.(*wire.Call)
	if !ok {
		return found
	}
	i := choice(call.Caller, m.To[0], r.local, len(found))
	return found[i : i+1]
}

// choice distributes callers evenly over n receivers. A node is chosen first, then a member in it. The second choice needs a new
// hash, or half of the members would never be chosen.
func choice(caller, to do.Channel, local bool, n int) int {
	h := uint64(0x9e3779b97f4a7c15)
	if local {
		h = 0xc2b2ae3d27d4eb4f
	}
	for _, id := range [2]do.ID{caller.ID, to.ID} {
		for _, part := range [2]uint64{binary.LittleEndian.Uint64(id[:8]), binary.LittleEndian.Uint64(id[8:])} {
			hi, lo := bits.Mul64(h^part, 0xa0761d6478bd642f)
			h = hi ^ lo ^ 0xe7037ed1a0b428db
		}
	}
	hi, _ := bits.Mul64(h, uint64(n))
	return int(hi)
}

func (r *router) take(members []*Member) {
	for _, m := range members {
		if r.local && m.peer {
			continue
		}
		if r.mark(m) {
			r.found = append(r.found, m)
		}
	}
}

// mark marks m as found. It reports whether m was not marked yet.
func (r *router) mark(m *Member) bool {
	if int(m.slot) >= len(r.marks) {
		grown := make([]uint32, max(int(r.table.slots.Load()), int(m.slot)+1))
		copy(grown, r.marks)
		r.marks = grown
	}
	if r.marks[m.slot] == r.turn {
		return false
	}
	r.marks[m.slot] = r.turn
	return true
}
