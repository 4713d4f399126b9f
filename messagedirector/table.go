package messagedirector

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Errors of control messages. A refused message changes nothing.
var (
	ErrControl = errors.New("not a control message")
	ErrChannel = errors.New("invalid channel")
	ErrRange   = errors.New("not a range of one kind")
	ErrLeft    = errors.New("participant has left")
)

// kinds is the number of kinds of channels that can have ranges.
const kinds = 16

// Table is the pure routing core: the subscriptions of all members. It does no I/O and starts no goroutine. Changes (Join, Apply,
// Leave) have one owner at a time. Routing reads immutable snapshots and may run on any goroutine meanwhile.
//
// Channels and ranges are independent: removing a range does not end the subscription of a single channel in it. The
// ranges of a member form a set: covering a part twice has no effect, and any part can be removed.
type Table struct {
	exact  index
	ranges [kinds]atomic.Pointer[segments]
	slots  atomic.Uint32 // the number of slots ever used

	standbys atomic.Int32 // subscriptions of wire.StandbyChannel. Without any, nothing is copied or numbered

	// serving is read-locked while a message to a channel that passesOn is routed, and locked while its subscribers change. Without it a
	// sender could look up a process that is leaving, and deliver after that process has read its inbox for the last time.
	serving sync.RWMutex

	calls openCalls // to UberDOGs; it has a lock of its own

	// Owned by the goroutine that changes the table.
	joined uint64
	backed []do.Partition // that have or had a standby, ascending
	free   []uint32
	own    *router
}

// Member is a participant or a peer in the table.
type Member struct {
	// Set by Join, then read-only.
	name   string
	order  uint64       // order of joining, which is the order of receivers
	slot   uint32       // small number, reused after Leave; the router marks receivers by it
	peer   bool         // another node: its subscriptions are not passed on (rule 9)
	moving bool         // keeps messages for what is on the move: see transit
	inbox  *Inbox       // nil in a table without a director
	owner  *Participant // nil for a peer, and in a table without a director

	readsSteps bool // a participant that understands wire.Steps. Set before its first subscription

	// Owned by the goroutine that changes the table.
	channels map[do.Channel]struct{}
	posts    postRemoves
	left     bool
}

// Name is what Join was given.
func (m *Member) Name() string { return m.name }

// Delta is a change of what this node's members cover together: what other nodes have to be told.
type Delta struct {
	Add          []do.Channel
	Remove       []do.Channel
	AddRanges    []do.Range
	RemoveRanges []do.Range
}

// IsEmpty reports whether there is nothing to tell.
func (d *Delta) IsEmpty() bool {
	return len(d.Add)+len(d.Remove)+len(d.AddRanges)+len(d.RemoveRanges) == 0
}

// NewTable returns an empty table. The seed protects against chosen channels whose hashes collide. It does not influence results.
func NewTable(seed uint64) *Table {
	t := &Table{exact: index{seed: seed}}
	t.own = &router{table: t}
	return t
}

// Join adds a member without subscriptions.
func (t *Table) Join(name string) *Member { return t.join(&Member{name: name}) }

func (t *Table) join(m *Member) *Member {
	t.joined++
	m.order = t.joined
	m.channels = map[do.Channel]struct{}{}
	if n := len(t.free); n > 0 {
		m.slot, t.free = t.free[n-1], t.free[:n-1]
	} else {
		m.slot = t.slots.Add(1) - 1
	}
	return m
}

// Apply applies a control message of m: AddChannels, RemoveChannels, AddRanges, RemoveRanges, AddPostRemove or ClearPostRemoves.
// An error means that nothing changed.
func (t *Table) Apply(m *Member, body wire.Body) (Delta, error) {
	var d Delta
	if m.left {
		return d, fmt.Errorf("messagedirector: %s: %w", m.name, ErrLeft)
	}
	if err := check(body); err != nil {
		return d, fmt.Errorf("messagedirector: %s: %w", m.name, err)
	}
	switch b := body.(type) {
	case *wire.AddChannels:
		for _, c := range b.Channels {
			t.add(m, c, &d)
		}
	case *wire.RemoveChannels:
		for _, c := range b.Channels {
			t.remove(m, c, &d)
		}
	case *wire.AddRanges:
		for _, r := range b.Ranges {
			t.cover(m, r, &d)
		}
	case *wire.RemoveRanges:
		for _, r := range b.Ranges {
			t.uncover(m, r, &d)
		}
	case *wire.AddPostRemove:
		m.posts.add(b.Key, b.Message)
	case *wire.ClearPostRemoves:
		m.posts.clear(b.Key)
	}
	return d, nil
}

// check validates a control message.
func check(body wire.Body) error {
	switch b := body.(type) {
	case *wire.AddChannels:
		return checkChannels(b.Channels)
	case *wire.RemoveChannels:
		return checkChannels(b.Channels)
	case *wire.AddRanges:
		return checkRanges(b.Ranges)
	case *wire.RemoveRanges:
		return checkRanges(b.Ranges)
	case *wire.AddPostRemove, *wire.ClearPostRemoves:
		return nil
	}
	return ErrControl
}

func checkChannels(cs []do.Channel) error {
	for _, c := range cs {
		if c.IsZero() || c == do.Control(do.RoleDirector) {
			return fmt.Errorf("%s: %w", c, ErrChannel)
		}
	}
	return nil
}

func checkRanges(rs []do.Range) error {
	for _, r := range rs {
		if r.Lo.IsZero() || r.Lo.Kind != r.Hi.Kind || r.Lo.Kind >= kinds || r.Lo.Compare(r.Hi) > 0 {
			return fmt.Errorf("%s: %w", r, ErrRange)
		}
	}
	return nil
}

func (t *Table) add(m *Member, c do.Channel, d *Delta) {
	if _, ok := m.channels[c]; ok {
		return
	}
	m.channels[c] = struct{}{}
	old := t.exact.lookup(c)
	if i := slices.IndexFunc(old, func(o *Member) bool { return o.moving }); i >= 0 {
		delete(old[i].channels, c)
		old = drop(old, old[i])
	}
	t.set(c, insert(old, m))
	if !m.peer && !anyLocal(old) {
		d.Add = append(d.Add, c)
	}
}

func (t *Table) remove(m *Member, c do.Channel, d *Delta) {
	if _, ok := m.channels[c]; !ok {
		return
	}
	delete(m.channels, c)
	left := drop(t.exact.lookup(c), m)
	t.set(c, left)
	if !m.peer && !anyLocal(left) {
		d.Remove = append(d.Remove, c)
	}
}

// passesOn reports whether a channel is that of a service which one process gives up, and another one continues.
func passesOn(c do.Channel) bool {
	return c.Kind == do.KindUberDOG || c.Kind == do.KindControl && c == databaseRole
}

// set replaces the subscribers of a channel.
func (t *Table) set(c do.Channel, members []*Member) {
	if passesOn(c) {
		t.serving.Lock()
		defer t.serving.Unlock()
	}
	if p, ok := wire.StandbyOf(c); ok {
		if i, found := slices.BinarySearch(t.backed, p); !found {
			t.backed = slices.Insert(t.backed, i, p)
		}
		t.standbys.Add(int32(len(members) - len(t.exact.lookup(c))))
	}
	t.exact.set(c, members)
}

func (t *Table) cover(m *Member, r do.Range, d *Delta) {
	t.change(r, func(part do.Range, members []*Member) []*Member {
		if slices.Contains(members, m) {
			return members
		}
		if !m.peer && !anyLocal(members) {
			d.AddRanges = appendRange(d.AddRanges, part)
		}
		return insert(members, m)
	})
}

// handOverChannel puts one member in the place of another, or of nobody. Whoever looks the channel up finds one of them, and not both.
func (t *Table) handOverChannel(from, to *Member, c do.Channel) {
	members := t.exact.lookup(c)
	if len(members) > 0 && !slices.Contains(members, from) {
		return
	}
	delete(from.channels, c)
	to.channels[c] = struct{}{}
	t.exact.set(c, insert(drop(members, from), to))
}

func (t *Table) uncover(m *Member, r do.Range, d *Delta) {
	t.change(r, func(part do.Range, members []*Member) []*Member {
		if !slices.Contains(members, m) {
			return members
		}
		left := drop(members, m)
		if !m.peer && !anyLocal(left) {
			d.RemoveRanges = appendRange(d.RemoveRanges, part)
		}
		return left
	})
}

func (t *Table) change(r do.Range, f func(do.Range, []*Member) []*Member) {
	p := &t.ranges[r.Lo.Kind]
	var old segments
	if s := p.Load(); s != nil {
		old = *s
	}
	changed := old.change(r, f)
	if len(changed) == 0 {
		p.Store(nil)
		return
	}
	p.Store(&changed)
}

// Leave unsubscribes m from everything and returns its post-removes, in the order in which the caller has to route them after
// Leave. So m does not receive them itself.
func (t *Table) Leave(m *Member) (Delta, []wire.Message) {
	var d Delta
	if m.left {
		return d, nil
	}
	t.clear(m, &d)
	m.left = true
	t.free = append(t.free, m.slot)
	return d, m.posts.take()
}

// clear removes all subscriptions of m, in the order of channels.
func (t *Table) clear(m *Member, d *Delta) {
	for _, c := range m.sorted() {
		t.remove(m, c, d)
	}
	for _, r := range t.covers(m) {
		t.uncover(m, r, d)
	}
}

// sorted returns the channels that m subscribed to, ascending.
func (m *Member) sorted() []do.Channel {
	return slices.SortedFunc(maps.Keys(m.channels), do.Channel.Compare)
}

// covers returns the ranges of m, ascending.
func (t *Table) covers(m *Member) []do.Range {
	return t.coveredBy(func(members []*Member) bool { return slices.Contains(members, m) })
}

// coveredBy returns the ranges of the members for which wanted is true, ascending.
func (t *Table) coveredBy(wanted func([]*Member) bool) []do.Range {
	var out []do.Range
	for k := range t.ranges {
		s := t.ranges[k].Load()
		if s == nil {
			continue
		}
		for _, seg := range *s {
			if wanted(seg.members) {
				out = appendRange(out, do.Range{Lo: seg.lo, Hi: seg.hi})
			}
		}
	}
	return out
}

// Hosts returns the ranges of object channels that m covers, ascending: the partitions of its States.
func (t *Table) Hosts(m *Member) []do.Range {
	var out []do.Range
	if s := t.ranges[do.KindObject].Load(); s != nil {
		for _, seg := range *s {
			if slices.Contains(seg.members, m) {
				out = appendRange(out, do.Range{Lo: seg.lo, Hi: seg.hi})
			}
		}
	}
	return out
}

// Services returns the channels that address a process itself and not an object: roles and UberDOGs.
func Services(channels []do.Channel) []do.Channel {
	var out []do.Channel
	for _, c := range channels {
		if c.Kind == do.KindControl || c.Kind == do.KindUberDOG {
			out = append(out, c)
		}
	}
	return out
}

// Covered returns all subscriptions of this node's members, ascending, for a new peer.
func (t *Table) Covered() Delta {
	var d Delta
	t.exact.each(func(e *entry) {
		if anyLocal(e.members) {
			d.Add = append(d.Add, e.channel)
		}
	})
	slices.SortFunc(d.Add, do.Channel.Compare)
	d.AddRanges = t.coveredBy(anyLocal)
	return d
}

// Lookup returns the receivers of a message from sender to these recipients: each once, never the sender, by recipient and then
// in order of joining. The result is valid until the next Lookup. Only the owner of the table may call it.
func (t *Table) Lookup(to []do.Channel, sender *Member) []*Member {
	return t.own.find(to, sender)
}

// Receivers is Lookup for a message. A call to an UberDOG has one receiver.
func (t *Table) Receivers(m *wire.Message, sender *Member) []*Member {
	return t.own.receivers(m, sender)
}

// anyLocal reports whether a member is a participant of this node.
func anyLocal(members []*Member) bool {
	return slices.ContainsFunc(members, func(m *Member) bool { return !m.peer })
}

// insert returns a copy of members with m, in order of joining.
func insert(members []*Member, m *Member) []*Member {
	i := len(members)
	for i > 0 && members[i-1].order > m.order {
		i--
	}
	out := make([]*Member, 0, len(members)+1)
	out = append(out, members[:i]...)
	out = append(out, m)
	return append(out, members[i:]...)
}

// drop returns a copy of members without m.
func drop(members []*Member, m *Member) []*Member {
	if len(members) <= 1 {
		return nil
	}
	out := make([]*Member, 0, len(members)-1)
	for _, o := range members {
		if o != m {
			out = append(out, o)
		}
	}
	return out
}
