package messagedirector

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"sort"
	"sync/atomic"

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

// receivers returns the members that get a message, and notes which of them owes the answer to a call.
func (r *router) receivers(m *wire.Message, sender *Member) []*Member {
	found := r.choose(m, sender)
	r.table.calls.note(m, found)
	return found
}

// choose is find for a message. A call to an UberDOG has exactly one receiver (rule 171). It is always the same for one
// caller as long as the subscribers are the same, so that the calls stay in order. So has a message to the database
// role: a refusal must not come from one node while another one carries the request out.
func (r *router) choose(m *wire.Message, sender *Member) []*Member {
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

// segment is a range of channels of one kind, lo and hi included, that the same members cover.
type segment struct {
	lo, hi  do.Channel
	members []*Member // at least one, in order of joining; never changed
}

// segments are disjoint and ascending. A published slice is never changed.
type segments []segment

// find returns the members that cover c.
func (s segments) find(c do.Channel) []*Member {
	lo, hi := 0, len(s)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if s[mid].hi.Compare(c) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(s) && s[lo].lo.Compare(c) <= 0 {
		return s[lo].members
	}
	return nil
}

// change applies f to the members of every part of r, with nil for parts that nobody covers. It returns a new slice, in which
// equal neighbours are merged.
func (s segments) change(r do.Range, f func(part do.Range, members []*Member) []*Member) segments {
	first := sort.Search(len(s), func(i int) bool { return s[i].hi.Compare(r.Lo) >= 0 })
	last := first + sort.Search(len(s)-first, func(i int) bool { return s[first+i].lo.Compare(r.Hi) > 0 })
	out := append(make(segments, 0, len(s)+2*(last-first)+3), s[:first]...)
	next := r.Lo // the first channel of r that is not done
	done := false
	for _, seg := range s[first:last] {
		if seg.lo.Compare(r.Lo) < 0 {
			out = out.add(segment{lo: seg.lo, hi: before(r.Lo), members: seg.members})
			seg.lo = r.Lo
		}
		if seg.lo.Compare(next) > 0 {
			gap := do.Range{Lo: next, Hi: before(seg.lo)}
			out = out.add(segment{lo: gap.Lo, hi: gap.Hi, members: f(gap, nil)})
		}
		part := do.Range{Lo: seg.lo, Hi: seg.hi}
		if seg.hi.Compare(r.Hi) > 0 {
			part.Hi = r.Hi
		}
		out = out.add(segment{lo: part.Lo, hi: part.Hi, members: f(part, seg.members)})
		if seg.hi.Compare(r.Hi) > 0 {
			out = out.add(segment{lo: after(r.Hi), hi: seg.hi, members: seg.members})
		}
		if done = seg.hi.Compare(r.Hi) >= 0; !done {
			next = after(seg.hi)
		}
	}
	if !done {
		gap := do.Range{Lo: next, Hi: r.Hi}
		out = out.add(segment{lo: gap.Lo, hi: gap.Hi, members: f(gap, nil)})
	}
	for _, seg := range s[last:] {
		out = out.add(seg)
	}
	return out
}

// add appends a segment, or extends the last one if it has the same members and ends where the new one begins.
func (s segments) add(seg segment) segments {
	if len(seg.members) == 0 {
		return s
	}
	if n := len(s) - 1; n >= 0 && adjacent(s[n].hi, seg.lo) && slices.Equal(s[n].members, seg.members) {
		s[n].hi = seg.hi
		return s
	}
	return append(s, seg)
}

// adjacent reports whether no channel lies between a and b.
func adjacent(a, b do.Channel) bool { return a.Compare(b) < 0 && after(a) == b }

// after returns the next channel of the same kind, by zone and then by id. There must be one.
func after(c do.Channel) do.Channel {
	c.Zone++
	for i := len(c.ID) - 1; c.Zone == 0 && i >= 0; i-- {
		c.ID[i]++
		if c.ID[i] != 0 {
			break
		}
	}
	return c
}

// before is the inverse of after. There must be a channel before c.
func before(c do.Channel) do.Channel {
	c.Zone--
	for i := len(c.ID) - 1; c.Zone == ^do.Zone(0) && i >= 0; i-- {
		c.ID[i]--
		if c.ID[i] != 0xff {
			break
		}
	}
	return c
}

// appendRange appends r, or extends the last range if that ends where r begins.
func appendRange(rs []do.Range, r do.Range) []do.Range {
	if n := len(rs) - 1; n >= 0 && rs[n].Lo.Kind == r.Lo.Kind && adjacent(rs[n].Hi, r.Lo) {
		rs[n].Hi = r.Hi
		return rs
	}
	return append(rs, r)
}

// shards is the number of parts of the index. Each part grows on its own, so that growing an index of a million channels delays
// other changes only as long as copying one part takes.
const shards = 64

// index finds the members that subscribed to a channel. Readers need no lock: a bucket is a chain of immutable entries, which is
// replaced by one atomic store. There is one writer at a time.
type index struct {
	seed   uint64
	shards [shards]shard

	// ofKind counts the entries of each kind of channel. Objects are nearly always reached by ranges alone, and a
	// search in vain would cost each message a cache miss.
	ofKind [kinds]atomic.Int32
}

type shard struct {
	buckets atomic.Pointer[[]atomic.Pointer[entry]]
	entries int // Owned by the writer.
}

// entry is one channel with its subscribers, at least one, in order of joining. It is immutable.
type entry struct {
	channel do.Channel
	members []*Member
	next    *entry
}

// hash mixes the 24 bytes of a channel with the table's seed by two wide multiplications (the mixer of wyhash).
func (x *index) hash(c do.Channel) uint64 {
	a := binary.LittleEndian.Uint64(c.ID[:8])
	b := binary.LittleEndian.Uint64(c.ID[8:])
	k := uint64(c.Kind)<<32 | uint64(c.Zone)
	hi, lo := bits.Mul64(a^0xa0761d6478bd642f, b^x.seed)
	hi2, lo2 := bits.Mul64(hi^lo^k, 0xe7037ed1a0b428db^x.seed)
	return hi2 ^ lo2
}

// lookup returns the members of c, nil if there are none. Any goroutine may call it at any time.
func (x *index) lookup(c do.Channel) []*Member {
	if e := x.entry(c); e != nil {
		return e.members
	}
	return nil
}

func (x *index) entry(c do.Channel) *entry {
	if x.ofKind[c.Kind%kinds].Load() == 0 {
		return nil
	}

	h := x.hash(c)
	buckets := x.shards[h%shards].buckets.Load()
	if buckets == nil {
		return nil
	}
	e := (*buckets)[slot(h, len(*buckets))].Load()
	for e != nil && e.channel != c {
		e = e.next
	}
	return e
}

// slot returns the bucket of a hash in a shard of n buckets, a power of two. The low bits have selected the shard.
func slot(h uint64, n int) int { return int(h/shards) & (n - 1) }

// set sets the members of c, or removes c if there are none. Only the writer calls it.
func (x *index) set(c do.Channel, members []*Member) {
	h := x.hash(c)
	s := &x.shards[h%shards]
	buckets := x.room(s)
	b := &buckets[slot(h, len(buckets))]
	old := b.Load()
	rest, had := without(old, c)
	switch {
	case len(members) > 0:
		b.Store(&entry{channel: c, members: members, next: rest})
		if !had {
			s.entries++
			x.ofKind[c.Kind%kinds].Add(1)
		}
	case had:
		b.Store(rest)
		s.entries--
		x.ofKind[c.Kind%kinds].Add(-1)
	}
}

// without returns a chain without c. The part before c is copied and the part after it shared.
func without(e *entry, c do.Channel) (*entry, bool) {
	if e == nil {
		return nil, false
	}
	if e.channel == c {
		return e.next, true
	}
	rest, had := without(e.next, c)
	if !had {
		return e, false
	}
	return &entry{channel: e.channel, members: e.members, next: rest}, true
}

// room returns the shard's buckets, doubled if there are more entries than buckets. Readers of the old buckets see the old state.
func (x *index) room(s *shard) []atomic.Pointer[entry] {
	p := s.buckets.Load()
	if p == nil {
		grown := make([]atomic.Pointer[entry], 8)
		s.buckets.Store(&grown)
		return grown
	}
	if s.entries < len(*p) {
		return *p
	}
	grown := make([]atomic.Pointer[entry], 2*len(*p))
	for i := range *p {
		for e := (*p)[i].Load(); e != nil; e = e.next {
			b := &grown[slot(x.hash(e.channel), len(grown))]
			b.Store(&entry{channel: e.channel, members: e.members, next: b.Load()})
		}
	}
	s.buckets.Store(&grown)
	return grown
}

// each calls f for every entry, in undefined order.
func (x *index) each(f func(*entry)) {
	for i := range x.shards {
		p := x.shards[i].buckets.Load()
		if p == nil {
			continue
		}
		for j := range *p {
			for e := (*p)[j].Load(); e != nil; e = e.next {
				f(e)
			}
		}
	}
}

// Nobody returns the answer to a request that no participant receives, if the sender would otherwise wait for its deadline:
// requests to a session or to the sessions of an account, calls to the owner of an object, calls to an UberDOG, requests to the database
// role while it moves, and the question who has a role. An agent listens as long as the session lives, and a process as long
// as it serves. All other requests go to channels where somebody listens, or will again.
func Nobody(m *wire.Message) (answer wire.Message, ok bool) {
	if len(m.To) != 1 || m.From.IsZero() {
		return answer, false
	}
	switch m.To[0].Kind {
	case do.KindSession, do.KindAccount:
		if b, ok := m.Body.(*wire.Call); ok {
			return ownerGone(m.To[0], b), true
		}
		context := m.Body.Facts().Asked()
		if context == 0 {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: context, Of: m.Body.Type(), Code: wire.CodeGone, Text: "no such session"}
	case do.KindUberDOG:
		b, ok := m.Body.(*wire.Call)
		if !ok {
			return answer, false
		}
		answer.Body = &wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: wire.CodeNoAI, Text: "no process serves this UberDOG"}
	case do.KindAI:
		b, ok := m.Body.(*wire.TakeRole)
		if !ok {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: b.Context, Of: b.Type(), Code: wire.CodeNoAI}
	case do.KindControl:
		context := m.Body.Facts().Asked()
		if context == 0 || m.To[0] != databaseRole {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: context, Of: m.Body.Type(), Code: wire.CodeAway, Text: wire.NoDatabaseRole}
	default:
		return answer, false
	}
	answer.To, answer.From = []do.Channel{m.From}, do.Control(do.RoleDirector)
	return answer, true
}

// Unserved returns what becomes of an event or call to an UberDOG that nobody serves: a state server keeps it if another process is
// about to take the place of the one that did.
func (t *Table) Unserved(m *wire.Message) (kept wire.Message, ok bool) {
	if len(m.To) != 1 || m.To[0].Kind != do.KindUberDOG || m.From.IsZero() || len(t.exact.lookup(m.To[0])) > 0 {
		return kept, false
	}
	id := m.To[0].ID
	return wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: m.From, Body: &wire.Unserved{UberDOG: id, Message: *m}}, true
}

// keep gives a message to whoever keeps it, on this node or another one. False: nobody does.
func (s *sending) keep(m *wire.Message) bool {
	kept, ok := s.router.table.Unserved(m)
	if !ok {
		return false
	}
	local, stamped := s.router.local, s.stamped
	s.router.local, s.stamped = false, false
	defer func() { s.router.local, s.stamped = local, stamped }()
	return s.send(&kept, nil)
}

// nobody answers the sender of a message that no participant receives, if Nobody has an answer and nobody keeps the message.
func (s *sending) nobody(m *wire.Message, sender *Member) {
	if s.keep(m) {
		return
	}
	if answer, ok := Nobody(m); ok && sender.inbox.put(&answer, baseWeight, &s.clock, nil) {
		s.overflow = append(s.overflow, sender)
	}
}

// ownerGone is the owner's answer to a call. The State of the object passes it on.
func ownerGone(owner do.Channel, b *wire.Call) wire.Message {
	reply := wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: wire.CodeGone, Text: "the owner's session ended"}
	return wire.Message{To: []do.Channel{do.ObjectChannel(b.DO)}, From: owner, Body: &wire.Bundle{
		DO: b.DO, Ops: []wire.Op{{Kind: wire.OpReply, DO: b.DO, Reply: reply, Caller: b.Caller}},
	}}
}

// A request to the database role gets one answer, or its sender hears LinkLost, wherever the role moves meanwhile:
//
//   - It has one receiver, also while a node knows of two that have the role.
//   - The role answers all that it gets until it unsubscribes, and its director all that comes later.
//   - A node that has had the role owes these answers until it says goodbye, after it has confirmed that all requests have arrived. If it
//     ends in any other way, LinkLost names the role, even if that has a successor.

var databaseRole = do.Control(do.RoleDatabase)

// followDatabase notes that a peer has taken the database role, or asks one that has given it up to confirm the last requests. Called under
// the director's mu, after the table was changed: no more requests are routed there.
func (n *Node) followDatabase(p *peer, s *wire.BusSubscribe) {
	switch {
	case slices.Contains(s.AddChannels, databaseRole):
		p.owes = math.MaxUint64
	case slices.Contains(s.RemoveChannels, databaseRole):
		n.syncs++
		p.owes = n.syncs
		p.queue(&wire.BusSync{Number: n.syncs})
	}
}
