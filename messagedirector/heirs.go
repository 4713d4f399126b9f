package messagedirector

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Any daemon may have to run the will of a session, so all have a copy. But most revisions only follow the player into
// another cell, and these go to the heirs alone. An heir that is sent a will uses its own copy if that is newer.
//
// So an order can be acknowledged when the heirs have its revision, provided that the will reaches one of them:
//
//   - All daemons have to confirm a change of heirs, and the end of a session.
//   - The daemon that runs the will asks the others for the sessions of which it has not heard yet.

// estate is what a node remembers of a dead daemon. Its wills may still be on their way to their heirs when the
// registry says that they have been run.
type estate struct {
	wills map[uint64]postRemoves
	heard uint64         // see peer.revision
	late  map[do.ID]bool // the sessions whose wills this node got from other daemons, and has run
}

// revise numbers the will of a session that was just stored under a key. It reports whether only the heirs need this
// revision. Called under the director's mu.
func (n *Node) revise(k *keyed) (heirsOnly bool) {
	if k == nil || n.arbiter == nil {
		return false
	}
	before := k.revised
	k.revised = wire.Message{}
	if len(k.messages) != 1 || adoption(k.messages) == nil {
		k.everywhere = n.number + 1
		return false
	}

	n.revision++
	will := *adoption(k.messages)
	will.Revision = n.revision
	k.messages[0].Body = &will
	k.revised = k.messages[0]

	old, _ := before.Body.(*wire.AdoptSession)
	if old != nil {
		will.First = old.First
	} else if will.Session.Stream.Epoch == 0 && k.everywhere == 0 {
		will.First = will.Revision
		return false
	}

	if old == nil || !slices.Equal(before.To, k.revised.To) {
		k.everywhere = n.number + 1
		return false
	}
	return reflect.DeepEqual(withoutView(*old), withoutView(will))
}

// withoutView returns a will without its interests and counters.
func withoutView(will wire.AdoptSession) *wire.AdoptSession {
	will.Revision = 0
	will.Session.Interests = nil
	will.Session.Missed = 0
	will.Session.LastCall = 0
	will.Session.Stream.LastAsked = 0
	return &will
}

// inherits reports whether a peer has one of the heirs that a will names.
func (n *Node) inherits(p *peer, will *wire.Message) bool {
	return slices.ContainsFunc(will.To, func(c do.Channel) bool { return n.director.table.subscribes(p.member, c) })
}

// witnesses returns the daemons that have to confirm a member's post-removes under some keys, or under all if none are
// given. Called under the director's mu.
func (n *Node) witnesses(m *Member, keys []do.Channel) []*peer {
	daemons := slices.DeleteFunc(slices.Clone(n.peers), func(p *peer) bool { return !p.daemon })
	if len(keys) == 0 {
		return daemons
	}

	var some []*peer
	for _, key := range keys {
		k := m.posts.keys[key]
		inherits := func(p *peer) bool { return !p.closed && n.inherits(p, &k.revised) }
		if k == nil || !slices.ContainsFunc(daemons, inherits) {
			return daemons
		}

		for _, p := range daemons {
			if n.inherits(p, &k.revised) || p.acked < k.everywhere {
				some = append(some, p)
			}
		}
	}
	return some
}

// remember keeps the wills of a daemon that was just buried, and drops those of the daemons that the registry has
// forgotten. Called under the director's mu.
func (n *Node) remember(p *peer) {
	maps.DeleteFunc(n.buried, func(id do.ID, _ *estate) bool {
		_, known := n.gone[id]
		return !known
	})

	if p.daemon && n.arbiter != nil {
		n.buried[p.id] = &estate{wills: p.wills, heard: p.revision, late: map[do.ID]bool{}}
	}
}

// copies yields the post-removes of the participants of other nodes, living or dead. Called under the director's mu.
func (n *Node) copies(yield func(postRemoves) bool) {
	all := slices.Collect(maps.Values(n.estates))
	for _, e := range n.buried {
		all = append(all, e.wills)
	}
	for _, p := range n.peers {
		all = append(all, p.wills)
	}

	for _, wills := range all {
		for _, posts := range wills {
			if !yield(posts) {
				return
			}
		}
	}
}

// newest returns a will, or this node's copy if that is newer. Called under the director's mu.
func (n *Node) newest(will *wire.AdoptSession) *wire.AdoptSession {
	key := do.Session(will.Session.Session)
	for posts := range n.copies {
		k := posts.keys[key]
		if k == nil {
			continue
		}
		if own := adoption(k.messages); own != nil && compareWills(own, will) > 0 {
			will = own
		}
	}
	return will
}

// compareWills orders two wills of one session, the older first.
func compareWills(a, b *wire.AdoptSession) int {
	return cmp.Or(cmp.Compare(a.Session.Stream.Epoch, b.Session.Stream.Epoch), cmp.Compare(a.Revision, b.Revision))
}

// askForWills is called before this node runs the will of a dead one, under the director's mu.
func (n *Node) askForWills(dead do.ID) {
	e := n.buried[dead]
	if e == nil {
		return
	}

	for _, p := range n.peers {
		if p.daemon {
			p.queue(&wire.BusEstate{Dead: dead, Heard: e.heard})
		}
	}
}

// handInWills answers askForWills. Called under the director's mu.
func (n *Node) handInWills(executor *peer, q *wire.BusEstate) {
	var wills map[uint64]postRemoves
	if p := n.named(q.Dead); p != nil { // the registry's news is still to come
		p.executed = true
		wills = p.wills
	} else if e := n.buried[q.Dead]; e != nil {
		wills = e.wills
	}

	answer := &wire.BusEstate{Dead: q.Dead}
	for participant, posts := range wills {
		for _, k := range posts.keys {
			if will := adoption(k.messages); participant != inherited && will != nil && will.First > q.Heard {
				answer.Wills = append(answer.Wills, k.messages[0])
			}
		}
	}
	if len(answer.Wills) > 0 {
		executor.queue(answer)
	}
}

// executeLate runs the wills that another daemon has handed in, once for each session.
func (n *Node) executeLate(answer *wire.BusEstate) {
	d := n.director
	var messages []wire.Message

	d.mu.Lock()
	e := n.buried[answer.Dead]
	for one := range slices.Chunk(answer.Wills, 1) {
		will := adoption(one)
		if e == nil || will == nil || e.late[will.Session.Session] || n.newest(will) != will {
			continue // a newer will is that of an agent to which the session has moved
		}

		e.late[will.Session.Session] = true
		n.entail(nil, do.Session(will.Session.Session), one)
		messages = append(messages, d.bequeath(one)...)
	}
	d.mu.Unlock()

	d.gone.merge(&d.route(nil, messages).count)
}

// spreadKick gives a copy of a kick to the daemons that are not known to have its session or account. A login does not
// wait until this node has heard of it, and must not escape a ban for that. The kick that each login sends to its own
// account is left out: the account's row names the session that it has to end.
func (d *Director) spreadKick(m *wire.Message, kick wire.Eject) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.node == nil || d.node.arbiter == nil || len(m.To) != 1 {
		return
	}

	known := d.table.exact.lookup(m.To[0])
	unknownSession := m.To[0].Kind == do.KindSession && len(known) == 0
	wholeAccount := m.To[0].Kind == do.KindAccount && kick.Reason != wire.ReasonLoggedInElsewhere
	if (!unknownSession && !wholeAccount) || slices.ContainsFunc(known, func(m *Member) bool { return m.moving }) {
		return
	}

	kick.Context = 0
	for _, p := range d.node.peers {
		if p.daemon && !slices.Contains(known, p.member) {
			p.queue(&wire.BusBatch{Messages: []wire.Message{{To: m.To, From: m.From, Body: &kick}}})
		}
	}
}
