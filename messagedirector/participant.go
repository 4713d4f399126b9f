package messagedirector

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Participant is one State, one agent or one repository. It subscribes, sends and receives as a unit.
type Participant struct {
	// Set by Join, then read-only.
	director *Director
	member   *Member
	inbox    *Inbox

	sending // Owned by the goroutine that calls Route.

	gone    atomic.Bool // its messages are not routed any more
	routing sync.Mutex  // held while a batch is routed, so that the post-removes come after it

	blocked atomic.Int64 // see ReportBlocked
}

// Name is what Join was given.
func (p *Participant) Name() string { return p.member.name }

// Inbox returns the inbox with the messages for the participant.
func (p *Participant) Inbox() *Inbox { return p.inbox }

// Director returns the director that the participant joined.
func (p *Participant) Director() *Director { return p.director }

// Credit returns a channel that is closed when the participant may send, or should ask again. A participant has to wait while a
// receiver of its messages is overloaded. Messages that it sends for others are not counted: see Director.CreditFor.
func (p *Participant) Credit() <-chan struct{} { return p.director.gate.credit(p.member) }

// WaitCredit returns when the participant may send, or with the error of ctx.
func (p *Participant) WaitCredit(ctx context.Context) error {
	return p.director.gate.wait(ctx, p.member)
}

// Route sends messages in order. Control messages take effect at their place. Route never waits for a receiver. When it returns,
// the caller may reuse the slice, but must not change the messages or their bytes. Only one goroutine at a time may call it.
func (p *Participant) Route(messages []wire.Message) {
	p.routeAll(messages)
	p.endOverflowed(p.director) // which may wait for the caller of remove
}

func (p *Participant) routeAll(messages []wire.Message) {
	p.routing.Lock()
	defer p.routing.Unlock()
	if p.gone.Load() {
		p.director.gone.refused.Add(uint64(len(messages)))
		return
	}
	p.clock.later = true
	defer p.clock.ring()
	for i := range messages {
		m := &messages[i]
		if toDirector(m) {
			p.clock.ring() // it may have to wait for a lock
			p.director.control(p, m)
			continue
		}
		if kick, ok := m.Body.(*wire.Eject); ok {
			p.director.spreadKick(m, *kick)
		}
		p.deliver(m, p.member)
	}
	p.publish()
}

// Leave ends the participant: it is unsubscribed, and its post-removes are routed. Its Wait returns ErrLeft.
func (p *Participant) Leave() { p.director.remove(p, ErrLeft) }

// answer puts the director's answer to a control message into the participant's own inbox.
func (p *Participant) answer(to do.Channel, body wire.Body) {
	m := wire.Message{To: []do.Channel{to}, From: do.Control(do.RoleDirector), Body: body}
	p.inbox.put(&m, baseWeight, new(clock), nil)
}

// sending is what one sender needs for routing, and is owned by it.
type sending struct {
	router   router
	clock    clock
	scale    wire.Scale
	overflow []*Member // receivers whose limit the last batch has exceeded
	routed   uint64    // since the last flush, as are the next two
	copies   uint64
	silent   uint64
	count    counters

	needs  needs
	unsure []*Member // the peers that get the present message whether or not they have subscribed

	stamp   wire.Stamp   // of the last message that was numbered
	stamped bool         // the messages have their stamps: they are a shard's, or come from a peer
	scratch wire.Message // a message with another stamp
}

// deliver sends m, and handles the case that it has no receiver.
func (s *sending) deliver(m *wire.Message, sender *Member) {
	if len(m.To) == 1 && passesOn(m.To[0]) {
		s.router.table.serving.RLock()
		defer s.router.table.serving.RUnlock()
	}
	if !s.send(m, sender) {
		s.nobody(m, sender)
	}
}

// send puts m into the inbox of each receiver, once (rules 1, 171). It returns false if there is no receiver.
func (s *sending) send(m *wire.Message, sender *Member) bool {
	found := s.receivers(m, sender)
	s.routed++
	if len(found) == 0 {
		s.silent++
		return false
	}
	s.copies += uint64(len(found))
	w := weight(&s.scale, m)
	if !s.stamped && (m.Stamp.Sender != 0 || s.router.table.standbys.Load() > 0) {
		m = s.number(m)
	}
	unhurried := s.unhurried(m, found)
	for _, r := range found {
		if b, ok := m.Body.(*wire.Steps); ok {
			if full := s.putSteps(r, m, b, sender); full {
				s.overflow = append(s.overflow, r)
			}
			continue
		}
		if b, ok := m.Body.(*wire.TickEnd); ok && r.peer && m.To[0] == do.Control(do.RoleClientAgent) {
			if full := s.putTickEnd(r, m, b, sender); full {
				s.overflow = append(s.overflow, r)
			}
			continue
		}
		if b, ok := m.Body.(*wire.SlowSteps); ok && r.peer {
			if full := s.putSlowSteps(r, m, b, sender); full {
				s.overflow = append(s.overflow, r)
			}
			continue
		}
		if s.clock.unhurried = r == unhurried; r.inbox.put(m, w, &s.clock, sender) {
			s.overflow = append(s.overflow, r)
		}
	}
	s.clock.unhurried = false
	return true
}

// flush ends a batch: it publishes the counts and ends the receivers that exceeded their limit.
func (s *sending) flush(d *Director) {
	s.publish()
	s.endOverflowed(d)
}

func (s *sending) publish() {
	s.clock.at = 0
	s.count.routed.Add(s.routed)
	s.count.delivered.Add(s.copies)
	s.count.silent.Add(s.silent)
	s.routed, s.copies, s.silent = 0, 0, 0
}

func (s *sending) endOverflowed(d *Director) {
	for len(s.overflow) > 0 {
		m := s.overflow[len(s.overflow)-1]
		s.overflow = s.overflow[:len(s.overflow)-1]
		d.overflowed(m)
	}
}

// overflowed ends a participant or a peer that has exceeded its limit.
func (d *Director) overflowed(m *Member) {
	d.config.Log.Error("inbox over its hard limit: this process is too slow for what is sent to it, so give it less to do or more processors", "participant", m.name, "err", ErrOverflow)
	if m.owner != nil {
		d.remove(m.owner, ErrOverflow)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.node != nil {
		d.node.overflowed(m)
	}
}

// postRemoves are the messages that are routed when a member goes, by key (rule 10). The zero value has none.
type postRemoves struct {
	keys map[do.Channel]*keyed
	next uint64
}

// keyed has the messages under one key, in the order in which they were added; since is when the first of them was added.
type keyed struct {
	since    uint64
	messages []wire.Message

	// For a session of this node. See heirs.go.
	revised    wire.Message // its will as the peers were last told it; zero for other messages
	everywhere uint64       // a daemon that has acknowledged this change of subscriptions knows the present heirs
}

func (p *postRemoves) add(key do.Channel, m wire.Message) {
	if p.keys == nil {
		p.keys = map[do.Channel]*keyed{}
	}
	k := p.keys[key]
	if k == nil {
		p.next++
		k = &keyed{since: p.next}
		p.keys[key] = k
	}
	if _, whole := m.Body.(*wire.AdoptSession); whole {
		k.messages = nil
	}
	k.messages = append(k.messages, m)
}

func (p *postRemoves) clear(key do.Channel) { delete(p.keys, key) }

// supersede removes the messages under a key for those of a session's next agent, unless they are of a later epoch.
func (p *postRemoves) supersede(w *wire.BusWill) {
	if k := p.keys[w.Key]; k != nil {
		if own, next := adoption(k.messages), adoption(w.Messages); own == nil || next == nil || own.Session.Stream.Epoch <= next.Session.Stream.Epoch {
			p.clear(w.Key)
		}
	}
}

// replace sets the messages under a key, or removes the key if there are none.
func (p *postRemoves) replace(key do.Channel, messages []wire.Message) {
	if len(messages) == 0 {
		p.clear(key)
		return
	}
	if k := p.keys[key]; k != nil {
		k.messages = nil
	}
	for _, m := range messages {
		p.add(key, m)
	}
}

// sorted returns the keys in the order in which their first messages were added.
func (p *postRemoves) sorted() []do.Channel {
	keys := slices.Collect(maps.Keys(p.keys))
	slices.SortFunc(keys, func(a, b do.Channel) int {
		if p.keys[a].since < p.keys[b].since {
			return -1
		}
		return 1
	})
	return keys
}

// all returns the messages in the order of sorted, and each key's in the order in which they were added.
func (p *postRemoves) all() []wire.Message {
	var out []wire.Message
	for _, key := range p.sorted() {
		out = append(out, p.keys[key].messages...)
	}
	return out
}

// take empties p and returns its messages.
func (p *postRemoves) take() []wire.Message {
	out := p.all()
	p.keys = nil
	return out
}
