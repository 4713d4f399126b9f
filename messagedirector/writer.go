package messagedirector

import (
	"log/slog"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// bus sends packets of this node to the subjects of others.
type bus struct {
	id      do.ID
	epoch   uint64
	cluster string
	log     *slog.Logger
	start   time.Time
	conn    *nats.Conn
}

// now reads this process's monotonic clock.
func (b *bus) now() time.Duration { return time.Since(b.start) }

// subject is where a node receives packets.
func (b *bus) subject(node do.ID) string { return "otp." + b.cluster + ".node." + node.String() }

// say sends a beat. If it is lost, another one follows.
func (b *bus) say(subject string, beat *wire.BusBeat) {
	beat.Source.Node, beat.Source.Epoch = b.id, b.epoch
	_ = b.conn.Publish(subject, wire.AppendPacket(nil, beat))
}

// release acknowledges everything to a node that said goodbye, so that it can end.
func (b *bus) release(src *wire.Source) {
	b.say(b.subject(src.Node), &wire.BusBeat{Source: wire.Source{Taken: src.Seq}})
}

// batchWeight is about how many bytes of messages go into one packet. A larger message has a packet of its own.
const batchWeight = 256 << 10

// outgoing is what was taken from the queue of a peer and is not in packets yet.
type outgoing struct {
	messages []wire.Message
	packets  []placed
	at, sent int // how many messages and packets are done
	scale    wire.Scale
}

// take takes what has accumulated. Everything taken before must be done.
func (o *outgoing) take(in *Inbox) (ok bool, err error) {
	o.at, o.sent = 0, 0
	ok, o.packets, err = in.take(&o.messages, o.packets)
	return ok, err
}

// next returns the next packet, nil if all is done. Messages are batched; packets keep their places between them.
func (o *outgoing) next() wire.Packet {
	end := len(o.messages)
	if o.sent < len(o.packets) {
		if end = o.packets[o.sent].at; end == o.at {
			o.sent++
			return o.packets[o.sent-1].packet
		}
	}
	if o.at == end {
		return nil
	}
	from, size := o.at, 0
	for o.at < end && (o.at == from || size < batchWeight) {
		size += weight(&o.scale, &o.messages[o.at])
		o.at++
	}
	return &wire.BusBatch{Messages: o.messages[from:o.at]}
}

// write is the peer's writer: it sends what is queued, in order, and repeats what is not acknowledged.
func (p *peer) write() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var out outgoing
	for {
		room := p.publish()
		if room {
			packet := out.next()
			if packet == nil {
				ok, err := out.take(p.member.inbox)
				if err != nil {
					return
				}
				if ok {
					packet = out.next()
				}
			}
			if packet != nil {
				p.add(packet)
				continue
			}
		}
		var queued <-chan struct{}
		if room {
			queued = p.member.inbox.wake
		}
		timer.Reset(p.beat())
		select {
		case <-queued:
		case <-p.wake:
		case <-timer.C:
		case <-p.stop:
			return
		}
	}
}

// publish gives the connection every packet that is to be sent or repeated now. It reports whether the line has room for more. Without
// a connection nothing changes.
func (p *peer) publish() (room bool) {
	for {
		p.mu.Lock()
		number, b := p.line.next, p.line.pending()
		room = p.line.room()
		p.mu.Unlock()
		if b == nil {
			return room
		}
		err := p.bus.conn.Publish(p.subject, b)
		if err != nil && p.bus.conn.IsConnected() {
			p.bus.log.Error("packet not sent", "node", p.id, "name", p.name, "bytes", len(b), "err", err)
		}
		p.mu.Lock()
		p.line.handed(number, err == nil, p.bus.now())
		p.mu.Unlock()
		if err != nil {
			return false
		}
	}
}

// beat sends a beat if one is due, and returns when to look again.
func (p *peer) beat() time.Duration {
	now := p.bus.now()
	p.mu.Lock()
	b := p.line.beat(now)
	if b != nil {
		b.Source.Taken = p.line.says()
	}
	wait := p.line.due(now)
	p.mu.Unlock()
	if b != nil {
		p.bus.say(p.subject, b)
	}
	if wait < 0 {
		return time.Hour
	}
	return wait
}

// largest is the most bytes of a packet that is not sent in parts: the default limit of NATS (1 MiB), minus the envelope of a part.
const largest = 1<<20 - 1<<10

// add numbers a packet and keeps it until it is acknowledged. A large one is split into parts.
func (p *peer) add(packet wire.Packet) {
	_, last := packet.(*wire.BusGoodbye)
	b := p.encode(packet)
	if len(b) <= largest {
		p.keepSent(b, last)
		return
	}
	for len(b) > 0 {
		size := min(len(b), largest)
		part := &wire.BusPart{Last: size == len(b), Bytes: b[:size]}
		b = b[size:]
		p.keepSent(p.encode(part), last && part.Last)
	}
}

// encode numbers and encodes a packet.
func (p *peer) encode(packet wire.Packet) []byte {
	src := packet.Origin()
	*src = wire.Source{Node: p.bus.id, Epoch: p.bus.epoch}
	p.mu.Lock()
	src.Seq, src.Taken = p.line.last()+1, p.line.says()
	p.mu.Unlock()
	b := wire.AppendPacket(p.scratch[:0], packet)
	if len(b) > largest { // it is cut into parts, and too large to be kept
		p.scratch = nil
		return b
	}
	p.scratch = b
	return slices.Clone(b)
}

// keepSent appends an encoded packet to the line. After a goodbye there are no more.
func (p *peer) keepSent(b []byte, goodbye bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.line.add(b)
	if goodbye {
		p.parting, p.line.asks = true, true
	}
}

// ringAll wakes all writers after the connection is back: packets may have been lost with it.
func (n *Node) ringAll() {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	for _, p := range n.peers {
		p.mu.Lock()
		p.line.asks = p.line.acked < p.line.last()
		p.mu.Unlock()
		p.ring()
	}
}
