package messagedirector

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// partitionsOf returns the partitions whose object channels are in ranges, ascending.
func partitionsOf(ranges []do.Range) []do.Partition {
	var out []do.Partition
	for _, r := range ranges {
		if r.Lo.Kind != do.KindObject {
			continue
		}
		for p := r.Lo.ID.Partition(); ; p++ {
			out = append(out, p)
			if p == r.Hi.ID.Partition() {
				break
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// rangesOf returns the object channels of partitions.
func rangesOf(partitions []do.Partition) []do.Range {
	var out []do.Range
	for _, p := range slices.Sorted(slices.Values(partitions)) {
		r := do.PartitionRange(do.KindObject, p)
		if n := len(out) - 1; n >= 0 && out[n].Hi.ID.Partition()+1 == p {
			out[n].Hi = r.Hi
			continue
		}
		out = append(out, r)
	}
	return out
}

// minus returns the elements of a list that are not in another one.
func minus[T comparable](list, others []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool { return slices.Contains(others, x) })
}

// withoutHost returns those of some partitions that no live node hosts. The news of a death can come after the successor's subscription,
// and must not end the objects that the successor has made since. Called under the director's mu.
func (n *Node) withoutHost(partitions []do.Partition) []do.Partition {
	for _, p := range n.peers {
		partitions = minus(partitions, partitionsOf(n.director.table.Hosts(p.member)))
	}
	for _, p := range n.director.participants {
		partitions = minus(partitions, partitionsOf(n.director.table.Hosts(p.member)))
	}
	return partitions
}

// replaced announces that a node hosts partitions of one that is gone: messages that were sent to these in between are lost. Called under
// the director's mu.
func (n *Node) replaced(node do.ID, epoch uint64, fresh []do.Partition) {
	back := minus(fresh, minus(fresh, n.vacant))
	if len(back) > 0 {
		n.vacant = minus(n.vacant, back)
		n.announce(&wire.LinkLost{Node: node, Epoch: epoch, Hosts: rangesOf(back)})
	}
}

// announce tells all participants what became of partitions.
func (n *Node) announce(b *wire.LinkLost) {
	for _, q := range n.director.participants {
		q.answer(do.Control(do.RoleDirector), b)
	}
}
