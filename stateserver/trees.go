package stateserver

import (
	"bytes"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An instance can lie in several States. Each of them lists its parts, the trees, and the State that has the roles puts
// them together.

// idsInAnswer is about how many ids one message lists.
const idsInAnswer = 8192

// belongsTo reports whether a seat runs or owns the object. o may be nil.
func (o *object) belongsTo(seat do.Channel) bool {
	return o != nil && (o.ai == seat || o.owner() == seat)
}

// topsOf returns the tops of a seat's trees in this State, in the order of their ids.
func (w *world) topsOf(seat do.Channel) (tops []do.ID) {
	for id, o := range w.objects {
		if o.belongsTo(seat) && !w.objects[o.location().Parent].belongsTo(seat) {
			tops = append(tops, id)
		}
	}
	return distinct(tops)
}

// treeOf returns an object and its descendants, parents first, as far as they are members.
func (w *world) treeOf(top do.ID, isMember func(*object) bool) (tree []*object) {
	if o := w.objects[top]; o != nil && isMember(o) {
		tree = append(tree, o)
	}

	for i := 0; i < len(tree); i++ {
		if f := w.families[tree[i].id]; f != nil {
			tree = append(tree, slices.DeleteFunc(f.children(), func(c *object) bool { return !isMember(c) })...)
		}
	}
	return tree
}

// listTrees answers a survey.
func (s *State) listTrees(b *wire.ListTrees, out *wire.Outbox) {
	if !s.restoreSeat(b.AI, out) {
		return // the survey is repeated
	}

	var trees []wire.Tree
	send := func(last bool) {
		answer := &wire.Trees{Survey: b.Survey, AI: b.AI, Trees: trees, Partitions: s.cfg.Partitions, Last: last}
		s.post.send(answer, out, do.ObjectChannel(b.AI.ID))
	}

	ids := 0
	for _, top := range s.topsOf(b.AI) {
		if ids >= idsInAnswer {
			send(false)
			trees, ids = nil, 0
		}

		t := s.describeTree(top, b.AI)
		trees = append(trees, t)
		ids += 3 + len(t.Children) + len(t.Names)
	}
	send(true)
}

// restoreSeat brings back what a saved world has for a seat without a process, and reports whether all of it is there.
func (s *State) restoreSeat(seat do.Channel, out *wire.Outbox) bool {
	if s.isGone(seat) {
		s.restorer.restore(seat, math.MaxInt, out)
	}
	return s.restorer.late(seat) == nil
}

func (w *world) describeTree(id do.ID, seat do.Channel) wire.Tree {
	top := w.objects[id]
	t := wire.Tree{
		Top: id, Follows: top.follows(seat), Parent: top.location().Parent,
		Classes: []uint32{top.class.number}, Names: idsIn(top.values),
	}
	if parent := w.objects[t.Parent]; parent != nil {
		t.ParentAI = parent.ai
	}

	for _, o := range w.treeOf(id, func(o *object) bool { return o.belongsTo(seat) }) {
		if o.ai == seat {
			t.Objects++
			t.Classes = appendNew(t.Classes, o.class.number)
		}
		if f := w.families[o.id]; f != nil {
			for _, p := range f.places {
				for _, c := range p.away {
					t.Children = append(t.Children, c.id)
				}
			}
		}
	}
	t.Children = distinct(t.Children)
	return t
}

// follows reports whether the seat runs the object only because it runs its parent. o may be nil.
func (o *object) follows(seat do.Channel) bool { return o != nil && o.ai == seat && !o.explicit }

// idsIn returns whatever is encoded like an id in some values. Other bytes that look like one name no object.
func idsIn(values []byte) (ids []do.ID) {
	var zero do.ID
	header := bytes.TrimSuffix(fields.AppendBin(nil, zero[:]), zero[:])
	for {
		_, values, _ = bytes.Cut(values, header)
		if len(values) < len(zero) {
			return distinct(ids)
		}
		ids = append(ids, do.ID(values[:len(zero)]))
	}
}

// appendNew appends those values that a short list does not have yet.
func appendNew[T comparable](list []T, values ...T) []T {
	for _, v := range values {
		if !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

// instance is what passes from one seat to another as a whole.
type instance struct {
	roots   []*wire.Tree   // the trees that are below no other one; never empty
	tops    []do.ID        // of all trees, beginning with that of the first root
	shards  []do.Partition // the first partition of each State that has a tree
	classes []uint32
	objects uint32
}

func (in *instance) id() do.ID { return in.tops[0] }

func (in *instance) rootIDs() (ids []do.ID) {
	for _, t := range in.roots {
		ids = append(ids, t.Top)
	}
	return ids
}

// listedTree is a tree in a survey.
type listedTree struct {
	*wire.Tree
	shard  do.Partition
	below  bool          // its parent is in another tree
	joined []*listedTree // trees of the same instance
	taken  bool          // an instance has it
}

func (t *listedTree) isRoot() bool { return t != nil && !t.below && !t.Follows }

// assemble returns the instances that some trees make up. A tree belongs to the one that has its parent. Two roots
// belong together if one has the id of the other, as a portal in a town has that of its dungeon.
func assemble(trees map[do.ID]*listedTree) (all []*instance) {
	join := func(a, b *listedTree) {
		a.joined = append(a.joined, b)
		b.joined = append(b.joined, a)
	}

	tops := sortedIDs(trees)
	for _, top := range tops {
		for _, id := range trees[top].Children {
			if child := trees[id]; child != nil {
				child.below = true
				join(trees[top], child)
			}
		}
	}
	for _, top := range tops {
		for _, id := range trees[top].Names {
			if trees[top].isRoot() && trees[id].isRoot() {
				join(trees[top], trees[id])
			}
		}
	}

	for _, top := range tops {
		if t := trees[top]; t.isRoot() && !t.taken {
			all = append(all, instanceAround(t))
		}
	}
	return all
}

func instanceAround(root *listedTree) *instance {
	in := new(instance)
	for queue := []*listedTree{root}; len(queue) > 0; queue = queue[1:] {
		t := queue[0]
		if t.taken {
			continue
		}

		t.taken = true
		queue = append(queue, t.joined...)
		if t.isRoot() {
			in.roots = append(in.roots, t.Tree)
		}
		in.tops = append(in.tops, t.Top)
		in.shards = appendNew(in.shards, t.shard)
		in.classes = appendNew(in.classes, t.Classes...)
		in.objects += t.Objects
	}
	return in
}
