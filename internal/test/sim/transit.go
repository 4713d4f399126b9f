package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	core "github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// transit stands in the routing table for the host of sessions that move. The old host still gets what was sent before its
// sender heard that it leaves. Everything after that waits at the sender for the next host.
type transit struct {
	*participant
	old      *participant
	sessions []do.Channel
	left     map[*participant]bool // these have heard that the old host leaves
	answered map[*participant]bool // everything that they had sent before has arrived there
	kept     []waiting
}

// waiting is a message that waits at its sender.
type waiting struct {
	from    *participant
	message wire.Message
	encoded []byte
	will    bool // the post-remove of a dead participant, which others keep
}

// departFrom begins to keep what is sent to some channels of a participant.
func (n *network) departFrom(old *participant, channels []do.Channel) *transit {
	t := &transit{participant: n.join("moving", true, nil), old: old, sessions: channels, left: map[*participant]bool{}, answered: map[*participant]bool{}}
	t.gone = true // nobody talks to it
	n.subscribe(old, &wire.RemoveChannels{Channels: channels})
	n.subscribe(t.participant, &wire.AddChannels{Channels: channels})
	n.transits = append(n.transits, t)
	for _, q := range n.all {
		if q == old || q.gone {
			continue
		}
		n.book(n.link(old, q), n.w.now, func() {
			t.left[q] = true
			n.book(n.link(q, old), n.w.now, func() { t.answered[q] = true })
		})
	}
	return t
}

func (n *network) subscribe(p *participant, changes ...wire.Body) {
	for _, change := range changes {
		if _, err := n.table.Apply(p.member, change); err != nil {
			n.w.problem("director: %v", err)
		}
	}
}

// departed reports whether everything that was not kept is with the old host.
func (n *network) departed(t *transit) bool {
	return !slices.ContainsFunc(n.all[:t.index], func(q *participant) bool {
		return q != t.old && !t.answered[q] && (!q.gone || len(n.link(q, t.old).queue) > 0)
	})
}

// pass carries a message to a receiver, or keeps it if that is on its way to another node.
func (n *network) pass(from, to *participant, w waiting) {
	i := slices.IndexFunc(n.transits, func(t *transit) bool { return t.participant == to })
	if i < 0 {
		n.carry(from, to, w.message, w.encoded)
		return
	}
	t := n.transits[i]
	if from != t.old && !from.gone && !t.left[from] && from.index < t.index {
		n.carry(from, t.old, w.message, w.encoded)
		return
	}
	n.w.count.Kept++
	if !core.LeftToSession(&w.message) {
		w.message.Stamp = wire.Stamp{} // later messages of its sender overtake it
		w.encoded = wire.AppendMessage(nil, &w.message)
	}
	t.kept = append(t.kept, w)
}

// here reports whether a participant has what moves.
func (n *network) here(t *transit, p *participant) bool {
	return slices.ContainsFunc(t.sessions, func(c do.Channel) bool {
		return c.Kind == do.KindSession && slices.Contains(n.table.Lookup([]do.Channel{c}, nil), p.member)
	})
}

// strand forgets the sessions of a dead participant that were on their way, and what was kept for them.
func (n *network) strand(p *participant) {
	n.transits = slices.DeleteFunc(n.transits, func(t *transit) bool {
		if t.old == p {
			n.table.Leave(t.member)
		}
		return t.old == p
	})
}

// hosts gives a new host of sessions what was kept for them. Each sender hears of it at another time, and sends everything
// newer behind that.
func (n *network) hosts(p *participant) {
	n.transits = slices.DeleteFunc(n.transits, func(t *transit) bool {
		if !n.here(t, p) {
			return false
		}
		n.table.Leave(t.member)
		t.spareLogins()
		for _, q := range n.all {
			if !q.gone && q != p {
				l := n.link(q, p)
				l.cut = n.w.now + n.w.delay()
				l.down = max(l.down, n.link(q, t.old).down)
			}
		}
		for _, k := range t.kept {
			lost := n.lost[k.from]
			dead := lost != nil && (k.from.far || len(lost.Hosts) > 0) && !k.will // and what it kept, too; who ends in order waits
			if !dead && slices.Contains(n.table.Receivers(&k.message, nil), p.member) {
				n.carry(k.from, p, k.message, k.encoded)
			}
		}
		return true
	})
}

// spareLogins addresses the kicks of an account to the session that has moved, so that they miss a later login.
func (t *transit) spareLogins() {
	for i := range t.kept {
		k := &t.kept[i]
		if _, kick := k.message.Body.(*wire.Eject); kick && k.message.To[0].Kind == do.KindAccount {
			k.message.To = []do.Channel{t.sessions[slices.Index(t.sessions, k.message.To[0])-1]}
			k.encoded = wire.AppendMessage(nil, &k.message)
		}
	}
}

// keeps reports whether something that a participant has sent waits for sessions that move.
func (n *network) keeps(p *participant) bool {
	return slices.ContainsFunc(n.transits, func(t *transit) bool {
		return slices.ContainsFunc(t.kept, func(k waiting) bool { return k.from == p })
	})
}

// delivered is sync, but first waits up to 200 ms until nothing of the participant is kept.
func (n *network) delivered(p *participant) (arrived func() bool) {
	var synced func() bool
	until := n.w.now + 200*ms
	return func() bool {
		if synced == nil && (!n.keeps(p) || n.w.now > until) {
			synced = n.sync(p)
		}
		return synced != nil && synced()
	}
}

// keepsWillOf reports whether something that is on the move has yet to get the will of a participant.
func (n *network) keepsWillOf(p *participant) bool {
	return slices.ContainsFunc(n.transits, func(t *transit) bool {
		return slices.ContainsFunc(t.kept, func(k waiting) bool { return k.will && k.from == p })
	})
}

// retire ends a participant that has handed everything over.
func (n *network) retire(p *participant) {
	_, p.will = n.table.Leave(p.member)
	p.gone = true
	n.runWill(p)
}
