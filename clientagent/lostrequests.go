package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/serials"
	"github.com/otpd/otpd/wire"
)

// linkLost answers the requests that a lost process will not answer.
func (rq *requests) linkLost(b *wire.LinkLost) {
	for _, t := range rq.sessions.order {
		rq.giveUp(t, func(q *request) bool { return b.Ends(q.to) })
	}
}

// agentEnded settles the moves to and from an agent that has ended. Answers for their sessions may have gone there, or have been dropped
// while they waited for it. The clients are told now, and not at their deadlines.
func (s *State) agentEnded(agent do.Channel) {
	m := &s.moving
	var doubtful []do.ID
	if m.sent && m.order.To == agent {
		for _, h := range m.handed {
			doubtful = append(doubtful, h.channel.ID)
		}
	}
	for _, t := range m.unconfirmed {
		if t.will.first == agent {
			doubtful = append(doubtful, t.id)
		}
	}
	m.agentEnded(agent)
	for _, id := range doubtful {
		if t := s.sessions.byID[id]; t != nil {
			s.requests.giveUp(t, func(*request) bool { return true })
		}
	}
}

// linkLostLatest refuses the unacknowledged latest values of objects whose State was lost, each field by its newest
// serial.
func (rq *requests) linkLostLatest(b *wire.LinkLost) {
	for _, t := range rq.sessions.order {
		for _, k := range t.known.sorted() {
			if !b.Holds(k.o.id) {
				continue
			}
			for i := range k.in {
				in := &k.in[i]
				if !in.hasSerial || in.acked {
					continue
				}
				in.acked = true
				t.unknownUntil = rq.now + int64(rq.cfg.RequestTimeout)
				t.conn.send(&wire.ClientRefused{Alias: k.o.alias, Serial: in.serial, Code: wire.CodeUnknown, Text: "the link was lost"})
			}
		}
	}
}

// refuseFormer passes on the refusal of a latest value after the object has left, because the client still waits for
// it.
func (rq *requests) refuseFormer(t *session, b *wire.Failed) {
	k := rq.objects.known(t, b.DO)
	if k == nil {
		if alias, ok := t.formerAlias(b.DO); ok {
			t.conn.send(&wire.ClientRefused{Alias: alias, Serial: b.Serial, Code: b.Code, Text: b.Text})
		}
		return
	}
	for i := range k.in {
		if in := &k.in[i]; in.hasSerial && in.serial == b.Serial {
			in.acked = true
		}
	}
}

// doneLate handles the success of a write whose client was told that the outcome is unknown. The client did not get the
// values that only owners see, so they are asked for.
func (rq *requests) doneLate(t *session, b *wire.Done) {
	if t.unknownUntil <= rq.now {
		return
	}
	if k := rq.objects.known(t, b.DO); k != nil && k.owned {
		rq.out.SendTo(do.ObjectChannel(b.DO), rq.self, &wire.AskHeld{Owners: []do.Channel{t.channel}, DOs: []do.ID{b.DO}})
	}
}

// acknowledge notes that the object's State has answered all latest values up to a serial.
func (k *knownObject) acknowledge(serial uint16) {
	for i := range k.in {
		if in := &k.in[i]; in.hasSerial && !serials.Newer(in.serial, serial) {
			in.acked = true
		}
	}
}
