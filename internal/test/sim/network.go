package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// participant is an endpoint of the network: a State, an agent, the database role, an AI or the tool.
type participant struct {
	name    string
	index   int
	member  *messagedirector.Member
	gone    bool
	will    []wire.Message // post-removes of a dead participant that are not routed yet
	receive func(m wire.Message)
	links   []*link // to the others, by their index
	far     bool    // on a node of its own
	skew    int64   // how far its clock is ahead, in nanoseconds
	late    int64   // end of the last cut of its links
	latest  int64   // the latest time that it was told, since its time never goes back

	hosts map[do.Channel]do.ID // the newest host that it has heard of, by the first channel of the shard

	sent     uint64 // the number of its last message
	repeats  messagedirector.Repeats
	standsBy bool     // it is a standby, which the oracles do not see
	history  *history // of the shard that it owns
	pause    pause    // of that shard, if it has died with a standby
	estate   *estate  // of an agent whose sessions have heirs
}

// link carries messages from one participant to another, in order.
type link struct {
	last  int64 // when what was sent last arrives
	cut   int64 // until when nothing arrives
	down  int64 // until when messages are lost, because one end is dead and the other does not know yet
	queue []*event
}

// network carries messages between participants, by the real routing table.
type network struct {
	w     *world
	table *messagedirector.Table
	all   []*participant
	buf   []byte

	transits []*transit
	orphans  []*orphans

	lost map[*participant]*wire.LinkLost // the announcement of each participant that is gone; only looked up
}

func (n *network) join(name string, far bool, receive func(wire.Message)) *participant {
	p := &participant{name: name, index: len(n.all), member: n.table.Join(name), receive: receive, far: far}
	n.all = append(n.all, p)
	return p
}

func (n *network) link(from, to *participant) *link {
	for len(from.links) <= to.index {
		from.links = append(from.links, &link{})
	}
	return from.links[to.index]
}

// route sends the messages of a participant in order. Control messages take effect at their place in that order.
func (n *network) route(from *participant, messages []wire.Message) {
	if from.gone {
		return
	}
	for _, m := range messages {
		if len(m.To) == 1 && m.To[0] == do.Control(do.RoleDirector) {
			n.control(from, m)
			continue
		}
		n.send(from, m)
	}
}

// control applies a control message, and answers those that ask for it.
func (n *network) control(from *participant, m wire.Message) {
	n.w.record("control", from.name, "director", m)
	if b, ok := m.Body.(*wire.AddPostRemove); ok && b.Key.Kind == do.KindSession {
		n.supersede(from, b)
	}
	if _, err := n.table.Apply(from.member, m.Body); err != nil {
		n.w.problem("director: %v", err)
		return
	}
	var context uint32
	switch b := m.Body.(type) {
	case *wire.AddChannels:
		context = b.Context
		if len(b.Channels) > 0 && b.Channels[0].Kind == do.KindSession {
			n.hosts(from)
			n.adopted(from, b.Channels)
		}
	case *wire.AddRanges:
		context = b.Context
	}
	if context != 0 {
		answer := wire.Message{To: []do.Channel{m.From}, From: m.To[0], Body: &wire.ChannelsAdded{Context: context}}
		// It comes behind everything that was sent there before.
		own := n.link(from, from)
		for _, q := range n.all {
			own.last = max(own.last, n.link(q, from).last)
			if b, ok := m.Body.(*wire.AddChannels); ok && len(b.Channels) == 0 && len(b.Wills) == 0 {
				own.last = max(own.last, n.link(from, q).last)
			}
		}
		n.carry(from, from, answer, nil)
	}
}

// send carries a message to all participants that subscribed to one of its recipients.
func (n *network) send(from *participant, m wire.Message) {
	if len(m.To) == 0 {
		n.w.problem("%s sent a message to nobody: %v", from.name, m)
		return
	}
	if kept, ok := n.table.Unserved(&m); ok && n.w.town != nil { // only there does a role serve an UberDOG
		m = kept
	}
	fresh := true // else the last owner of a shard has sent it, and the oracles have seen it
	if _, shard := m.Stamp.Shard(); shard && from.history != nil {
		fresh = m.Stamp.Number > from.history.sent
		from.history.sent = max(from.history.sent, m.Stamp.Number)
	} else {
		n.stamp(from, &m)
	}
	if fresh {
		n.w.ledger.sent(m)
	}
	n.buf = wire.AppendMessage(n.buf[:0], &m)
	encoded := bytes.Clone(n.buf)
	n.w.hash.Write(encoded)
	found := slices.Clone(n.memberships(m, from))
	if fresh && n.w.town != nil {
		n.w.town.observe(from, m)
	} else if fresh {
		n.w.observeSent(from, m)
		n.w.asks.tellsMood(m, found)
	}
	if answer, ok := messagedirector.Nobody(&m); ok && len(found) == 0 { // the sender's own director answers at once
		n.w.at(n.w.now, func() { n.arrive(from, from, answer, nil) })
	}
	for _, to := range found {
		n.pass(from, to, waiting{from: from, message: m, encoded: encoded})
	}
}

// stamp numbers a message as a director does in a cluster.
func (n *network) stamp(from *participant, m *wire.Message) {
	if !n.w.single {
		from.sent++
		m.Stamp = wire.Stamp{Sender: uint64(from.index) + 1, Number: from.sent}
	}
}

func (n *network) memberships(m wire.Message, from *participant) []*participant {
	var out []*participant
	sender := from.member
	if from.gone { // another one may have its slot in the table
		sender = nil
	}
	for _, found := range n.table.Receivers(&m, sender) {
		for _, p := range n.all {
			if p.member == found {
				out = append(out, p)
			}
		}
	}
	return out
}

// carry schedules the arrival of a message. Between nodes the message is encoded and decoded. Within a node it is passed as it
// is, and must not be changed before it arrives.
func (n *network) carry(from, to *participant, m wire.Message, encoded []byte) {
	l := n.link(from, to)
	if n.w.now < l.down {
		n.w.count.MessagesLost++
		n.w.record("lost", from.name, to.name, m)
		return
	}
	received := to.estate.expect(from, m)
	n.book(l, n.w.now, func() {
		if !to.gone {
			received()
		}
		n.arrive(from, to, m, encoded)
	})
}

// book calls arrive at the other end of a link, after everything that was sent there before.
func (n *network) book(l *link, sent int64, arrive func()) {
	l.last = max(l.last, max(sent, l.cut)+n.w.delay())
	l.queue = append(l.queue, n.w.at(l.last, func() {
		l.queue = l.queue[1:]
		arrive()
	}))
}

// sync returns a function that reports whether everything that a participant has sent by now has arrived.
func (n *network) sync(p *participant) (arrived func() bool) {
	behind := map[*participant]bool{}
	for _, q := range n.all {
		if q != p && !q.gone {
			behind[q] = true
			n.book(n.link(p, q), n.w.now, func() { delete(behind, q) })
		}
	}
	return func() bool {
		maps.DeleteFunc(behind, func(q *participant, _ bool) bool { return q.gone })
		return len(behind) == 0
	}
}

// barrier is sync, and also waits for everything that the others have sent to the participant before they answer.
func (n *network) barrier(p *participant) (passed func() bool) {
	behind := map[*participant]bool{}
	for _, q := range n.all {
		if q != p && (!q.gone || len(n.link(q, p).queue) > 0) {
			behind[q] = true
			n.book(n.link(p, q), n.w.now, func() { n.book(n.link(q, p), n.w.now, func() { delete(behind, q) }) })
		}
	}
	return func() bool {
		maps.DeleteFunc(behind, func(q *participant, _ bool) bool { return q.gone && len(n.link(q, p).queue) == 0 })
		return len(behind) == 0
	}
}

func (n *network) arrive(from, to *participant, m wire.Message, encoded []byte) {
	if to.gone || to.repeats.Drops(&m) {
		return
	}
	if encoded != nil {
		if from.far || to.far {
			decoded, err := wire.DecodeMessage(encoded)
			if err != nil {
				n.w.problem("%v does not decode: %v", m, err)
				return
			}
			m = decoded
		} else if n.buf = wire.AppendMessage(n.buf[:0], &m); !bytes.Equal(n.buf, encoded) {
			n.w.problem("a message from %s was changed after it was sent: %v", from.name, m)
		}
	}
	if !to.standsBy {
		n.w.steps++
		n.w.stamp(to.index)
		n.w.record("", from.name, to.name, m)
	}
	if !to.standsBy && to.history == nil { // see stepShard
		n.w.ledger.arrived(to, m)
	}
	to.receive(m)
}

// leave removes a participant: it receives nothing more, and its post-removes are routed (rule 12).
func (n *network) leave(p *participant) {
	n.takeOut(p)
	n.orphan(p, p.will)
	n.strand(p)
	n.runWill(p)
	n.dead(p)
}

// kill removes a participant. The last messages that it sent may be lost.
func (n *network) kill(p *participant) {
	n.loseSome(p)
	n.leave(p)
}

func (n *network) loseSome(p *participant) {
	if n.w.chance(50) {
		for _, l := range p.links {
			n.lose(l)
		}
	}
}

// dies removes a participant of which others hear late: by then, what it has sent has arrived.
func (n *network) dies(p *participant, unnoticed int64) {
	n.loseSome(p)
	p.gone = true
	daemons := n.w.count.DaemonsDied
	n.w.at(max(n.arrived(p), n.w.now+unnoticed), func() {
		if daemons == n.w.count.DaemonsDied {
			n.leave(p)
		}
	})
}

// takeOut removes a participant but keeps its post-removes.
func (n *network) takeOut(p *participant) {
	n.w.record("leaves", p.name, "", wire.Message{})
	n.lost[p] = linkLost(p, n.table.Hosts(p.member))
	var silent messagedirector.Delta
	silent, p.will = n.table.Leave(p.member)
	if n.w.town != nil { // only there can an UberDOG have a successor before the death of its process is known
		p.will = append(p.will, n.table.Abandoned(p.member, n.w.now)...)
	}
	n.lost[p].Dead, n.lost[p].Alone = true, messagedirector.Services(silent.Remove)
	p.gone = true
}

// runWill routes the post-removes of a participant, once.
func (n *network) runWill(p *participant) {
	will := n.bequeath(p.will)
	p.will = nil
	for _, m := range will {
		if n.stamp(p, &m); m.Stamp.Sender != 0 {
			m.Stamp.Sender += 1 << 32 // another node runs it
		}
		n.w.ledger.sent(m)
		n.w.departed.observe(n.w.now, m)
		encoded := bytes.Clone(wire.AppendMessage(nil, &m))
		for _, to := range n.memberships(m, p) {
			n.link(p, to).down = 0 // the other nodes route the post-removes
			n.pass(p, to, waiting{from: p, message: m, encoded: encoded, will: true})
		}
	}
}

// silence drops the messages from and to a participant for a while, beginning at a random one of those under way. No participant
// is told.
func (n *network) silence(p *participant, lasts int64) {
	for _, q := range n.all {
		if q == p || q.gone {
			continue
		}
		for _, l := range []*link{n.link(p, q), n.link(q, p)} {
			n.lose(l)
			l.down = max(l.down, n.w.now+lasts)
			l.last = max(l.last, n.w.now+lasts)
		}
	}
}

// arrived returns when everything that a participant has sent will have arrived.
func (n *network) arrived(p *participant) int64 {
	at := n.w.now
	for _, l := range p.links {
		at = max(at, l.last)
	}
	return at
}

// came announces a new participant that hosts objects. Messages to its predecessor are lost.
func (n *network) came(p *participant) {
	for _, q := range n.all {
		if q == p || q.gone {
			continue
		}
		n.tell(n.link(p, q), q, linkLost(p, n.table.Hosts(p.member)))
	}
}

// dead tells all others that a participant has died, each after the last message that it got from there.
func (n *network) dead(p *participant) {
	for _, q := range n.all {
		if !q.gone {
			n.tell(n.link(p, q), q, n.lost[p])
		}
	}
}

// cut interrupts the links between a participant and some others for a while, in one or both directions. Nothing is lost:
// delayed messages arrive afterwards, in order.
func (n *network) cut(p *participant, others []*participant, lasts int64) {
	n.w.count.LinksCut++
	there, back := true, true
	switch n.w.rand.IntN(4) {
	case 0:
		there = false
	case 1:
		back = false
	}
	until := n.w.now + lasts
	p.late = max(p.late, until)
	names := ""
	for _, q := range others {
		if q == p || q.gone {
			continue
		}
		names += " " + q.name
		q.late = max(q.late, until)
		if there {
			n.hold(n.link(p, q), until)
		}
		if back {
			n.hold(n.link(q, p), until)
		}
	}
	n.w.record(fmt.Sprintf("cut for %d ms (there %t, back %t) from%s", lasts/ms, there, back, names), p.name, "", wire.Message{})
}

// hold delays the messages on a link, beginning at a random one.
func (n *network) hold(l *link, until int64) {
	l.cut = max(l.cut, until)
	if len(l.queue) == 0 {
		return
	}
	held := l.queue[n.w.rand.IntN(len(l.queue)+1):]
	for i, e := range held {
		e.lost = true
		l.last = max(l.last, l.cut+n.w.delay())
		held[i] = n.w.at(l.last, e.do)
		n.w.count.MessagesLate++
	}
}

// linkLost returns the message with which a director announces the loss of a participant, as if that were a node.
func linkLost(p *participant, hosts []do.Range) *wire.LinkLost {
	return &wire.LinkLost{Node: nodeOf(p.index), Epoch: 1, Hosts: hosts}
}

// nodeOf returns the node of the participant with an index.
func nodeOf(index int) do.ID { return do.NewID(0, epoch/ms, uint64(index)+1) }

// tell sends a participant a message of its own director, behind all that a link carries.
func (n *network) tell(l *link, to *participant, b *wire.LinkLost) {
	n.book(l, max(n.w.now, l.last), func() {
		for _, b := range to.news(b) {
			if m := (wire.Message{To: []do.Channel{do.Control(do.RoleDirector)}, From: do.Control(do.RoleDirector), Body: b}); !to.gone {
				n.w.stamp(to.index)
				n.w.record("", "director", to.name, m)
				to.receive(m)
			}
		}
	})
}

// news returns what the participant's director announces. If it knows a successor already, a death ends no objects.
func (p *participant) news(b *wire.LinkLost) []*wire.LinkLost {
	if len(b.Hosts) == 0 {
		return []*wire.LinkLost{b}
	}
	shard := b.Hosts[0].Lo
	if b.Dead && p.hosts[shard].Compare(b.Node) > 0 {
		return []*wire.LinkLost{{Node: b.Node, Epoch: b.Epoch, Dead: true, Alone: b.Alone}, {Node: b.Node, Epoch: b.Epoch, Hosts: b.Hosts}}
	}
	if p.hosts == nil {
		p.hosts = map[do.Channel]do.ID{}
	}
	if p.hosts[shard].Compare(b.Node) < 0 {
		p.hosts[shard] = b.Node
	}
	return []*wire.LinkLost{b}
}

// lose drops the messages on a link, beginning at a random one.
func (n *network) lose(l *link) {
	if len(l.queue) == 0 {
		return
	}
	from := n.w.rand.IntN(len(l.queue) + 1)
	for _, e := range l.queue[from:] {
		e.lost = true
		n.w.count.MessagesLost++
	}
	l.queue = slices.Clip(l.queue[:from])
}

// underWay returns the number of messages on links.
func (n *network) underWay() int {
	total := 0
	for _, p := range n.all {
		for _, l := range p.links {
			total += len(l.queue)
		}
	}
	return total
}
