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

// estate is what a node remembers of a dead daemon. Its wills may still be on their way to their heirs when the
// registry says that they have been run.
type estate struct {
	wills map[uint64]postRemoves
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
		return false
	}

	n.revision++
	will := *adoption(k.messages)
	will.Revision = n.revision
	k.messages[0].Body = &will
	k.revised = k.messages[0]

	old, _ := before.Body.(*wire.AdoptSession)
	if old == nil || !slices.Equal(before.To, k.revised.To) {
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

// remember keeps the wills of a daemon that was just buried, and drops those of the daemons that the registry has
// forgotten. Called under the director's mu.
func (n *Node) remember(p *peer) {
	maps.DeleteFunc(n.buried, func(id do.ID, _ *estate) bool {
		_, known := n.gone[id]
		return !known
	})

	if p.daemon && n.arbiter != nil {
		n.buried[p.id] = &estate{wills: p.wills}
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
