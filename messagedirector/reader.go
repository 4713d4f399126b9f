package messagedirector

import (
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// listen receives the packets for this node on one goroutine, so that those of each peer stay in order. The subscription has no limit:
// the line of each peer has one.
func (n *Node) listen() error {
	in := &sending{router: router{table: n.director.table, local: true}, stamped: true}
	sub, err := n.conn.Subscribe(n.subject(n.id), func(m *nats.Msg) { n.receive(m.Data, in) })
	if err != nil {
		return err
	}
	n.inbound, n.deaf = sub, make(chan struct{})
	sub.SetClosedHandler(func(string) { close(n.deaf) })
	return sub.SetPendingLimits(-1, -1)
}

// receive handles one packet.
func (n *Node) receive(data []byte, in *sending) {
	packet, err := wire.DecodePacket(data)
	if err != nil {
		n.undecodable(data, err)
		return
	}
	p := n.sender(packet.Origin())
	if p == nil || p.broken || !p.hears(packet, len(data), n.now()) {
		return
	}
	if part, ok := packet.(*wire.BusPart); ok {
		if packet, err = p.collect(part); err != nil {
			n.breakLink(p, err)
		}
		if packet == nil {
			return
		}
	}
	if batch, ok := packet.(*wire.BusBatch); ok {
		n.deliver(p, batch.Messages, in)
		return
	}
	if answer, ok := packet.(*wire.BusEstate); ok && len(answer.Wills) > 0 {
		n.executeLate(answer)
		return
	}
	carryOut := func() {
		if n.find(p.id, p.epoch) == p {
			n.carryOut(p, packet)
		}
	}
	if q, ok := packet.(*wire.BusSync); ok && !q.Answer && q.Next.IsZero() {
		n.director.still(carryOut)
		return
	}
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	carryOut()
}

// collect takes a part of a packet, and returns the packet after the last one.
func (p *peer) collect(part *wire.BusPart) (wire.Packet, error) {
	p.pieces = append(p.pieces, part.Bytes...)
	if !part.Last {
		return nil, nil
	}

	whole := p.pieces
	p.pieces = nil
	return wire.DecodePacket(whole)
}

// undecodable ends the link on which a packet has come that cannot be decoded.
func (n *Node) undecodable(data []byte, err error) {
	src, ok := wire.SourceOf(data)
	if !ok {
		n.log.Error("something that is no packet has come on the bus", "err", err)
		return
	}

	if p := n.sender(&src); p != nil && !p.broken {
		n.breakLink(p, err)
	}
}

// breakLink ends the link to a peer after a packet that cannot be decoded. To skip the packet would lose its messages,
// and to wait would hold up all later ones. A link lasts as long as both epochs, so one of them has to end. That is the
// sender's, which may be sending the same to all others. Only a game does not get to end a daemon.
func (n *Node) breakLink(p *peer, err error) {
	p.broken = true
	n.log.Error("cannot decode a packet, so the link to its sender ends: check the releases of both processes",
		"node", p.id, "name", p.name, "err", err)

	n.locked(func() {
		switch {
		case n.find(p.id, p.epoch) != p:
		case p.daemon && n.serves == nil:
			n.end(fmt.Errorf("messagedirector: node %s: %w: cannot decode a packet of %s: %w",
				label(n.config.Name, n.id), ErrCut, p.name, err))
		default:
			n.bury(p, "it has sent a packet that cannot be decoded")
		}
	})
}

// maxStrangers is how many nodes are remembered that sent packets before the registry listed them.
const maxStrangers = 1024

// sender returns the peer that sent a packet, nil if the packet is refused. A node that is not known yet sends it again.
func (n *Node) sender(src *wire.Source) *peer {
	d := n.director
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := n.find(src.Node, src.Epoch); p != nil {
		return p
	}
	n.refused++
	switch left, gone := n.gone[src.Node]; {
	case gone && left:
		n.release(src)
	case !gone && len(n.strangers) < maxStrangers:
		n.strangers[src.Node] = struct{}{}
	}
	return nil
}

// deliver routes messages of a peer to the participants of this node, never to other nodes (rule 9).
func (n *Node) deliver(p *peer, messages []wire.Message, in *sending) {
	for i := range messages {
		if will, ok := messages[i].Body.(*wire.AdoptSession); ok {
			n.locked(func() { messages[i].Body = n.newest(will) })
		}
		in.deliver(&messages[i], p.member)
	}
	in.flush(n.director)
}

// carryOut handles a packet that is about the peer itself. Called under the director's mu.
func (n *Node) carryOut(p *peer, packet wire.Packet) {
	switch q := packet.(type) {
	case *wire.BusHello:
		n.greeted(p, q)
	case *wire.BusWill:
		n.succeeded(nil, q)
		p.keep(q)
		if will := adoption(q.Messages); will != nil {
			p.revision = max(p.revision, will.Revision)
		}
	case *wire.BusEstate:
		n.handInWills(p, q)
	case *wire.BusSubscribe:
		n.subscribed(p, q)
	case *wire.BusFollow:
		n.followed(p, q)
	case *wire.BusAck:
		p.acked, p.told = max(p.acked, q.Number), true
		n.settle()
	case *wire.BusSync:
		n.asked(p, q)
	case *wire.BusCredit:
		n.director.gate.hear(&p.holds, q)
	case *wire.BusGoodbye:
		n.release(&q.Source)
		if p.replaceable { // it has answered what it was asked, or left it to the next process
			p.services = nil
		}
		if p.answered >= p.owes {
			p.owes = 0
		}
		p.saved = p.daemon && n.serves == nil && len(p.hosted) > 0 && n.elsewhere.known()
		n.part(p, "goodbye: "+q.Reason)
		if p.daemon && n.serves == nil {
			n.orphaned.Store(!n.hasDaemon())
		}
		n.gone[p.id] = true
		n.estates[p.id] = nil // it has run its will itself
	}
}

// subscribed applies a peer's change of subscriptions and acknowledges it.
func (n *Node) subscribed(p *peer, s *wire.BusSubscribe) {
	if err := p.subscribe(n.director, s); err != nil {
		n.log.Error("subscription refused", "node", p.id, "name", p.name, "err", err)
	}
	p.services = join(p.services, Services(s.AddChannels))
	n.followDatabase(p, s)
	p.synced = p.synced || s.Whole
	p.hosts = len(n.director.table.Hosts(p.member))+len(n.director.table.standsBy(func(m *Member) bool { return m == p.member })) > 0
	p.hosted = join(p.hosted, partitionsOf(s.AddRanges))
	n.replaced(p.id, p.epoch, partitionsOf(s.AddRanges))
	n.loseUnprotected()
	if !p.executed {
		p.queue(&wire.BusAck{Number: s.Number})
	}
	n.settle()
}

// subscribe applies a change of subscriptions to the table.
func (p *peer) subscribe(d *Director, s *wire.BusSubscribe) error {
	for _, body := range []wire.Body{
		&wire.RemoveChannels{Channels: s.RemoveChannels}, &wire.RemoveRanges{Ranges: s.RemoveRanges},
		&wire.AddRanges{Ranges: s.AddRanges}, &wire.AddChannels{Channels: s.AddChannels}, // a host first gets what was kept for it
	} {
		if _, err := d.change(p.member, body); err != nil {
			return err
		}
	}
	return nil
}

// find returns the peer of a node in an epoch, nil if there is none. Called under the director's mu.
func (n *Node) find(node do.ID, epoch uint64) *peer {
	for _, p := range n.peers {
		if p.id == node && p.epoch == epoch {
			return p
		}
	}
	return nil
}
