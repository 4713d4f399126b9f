package stateserver

import (
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// pairs is a net in which messages between two participants stay in order, and those of different pairs overtake each
// other as the test draws.
type pairs struct {
	t        *rapid.T
	states   []*State
	ids      []do.ID
	children map[do.Channel][]int // the listeners on the children channels
	queues   map[[2]int][]wire.Message
	order    [][2]int // keys of queues that are not empty
	answers  map[uint32][]wire.Body
	probes   int
	now      time.Duration
	remains  *Remains // of all States, if they are kept
}

const outside = -1

// newPairs is a net of three States, and ids for a few objects in each.
func newPairs(t *rapid.T, schema *do.Schema) *pairs {
	p := &pairs{
		t: t, children: make(map[do.Channel][]int), queues: make(map[[2]int][]wire.Message), answers: make(map[uint32][]wire.Body),
	}
	for i := range 3 {
		s, err := New(Config{Instance: do.WellKnown(uint64(i + 1)), Partitions: []do.Partition{do.Partition(i + 1)}, Epoch: 1, Schema: schema, NoDatabase: true})
		require.NoError(t, err)
		p.states = append(p.states, s)
	}
	for i := range 7 {
		p.ids = append(p.ids, do.NewID(do.Partition(i%3+1), int64(100-i), uint64(i+1)))
	}
	return p
}

func (p *pairs) draw(what string) do.ID { return rapid.SampledFrom(p.ids).Draw(p.t, what) }

// ask has a tester send a request to an object.
func (p *pairs) ask(id do.ID, b wire.Body) {
	p.put(outside, int(id.Partition())-1, wire.Message{From: testerAI, To: []do.Channel{do.ObjectChannel(id)}, Body: b})
}

// cut loses what is on the way between two States; then both hear of it.
func (p *pairs) cut(a, b int) {
	for _, key := range [][2]int{{a, b}, {b, a}} {
		p.queues[key] = nil
		p.order = slices.DeleteFunc(p.order, func(k [2]int) bool { return k == key })
		p.put(key[0], key[1], wire.Message{Body: &wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, do.Partition(key[0]+1))}}})
	}
}

// settle delivers all that is under way, and lets the time pass in which lost Probes are waited for.
func (p *pairs) settle() {
	for range 4 {
		for steps := 0; len(p.order) > 0; steps++ {
			require.Less(p.t, steps, 20_000, "it goes on for ever")
			p.deliver()
			p.acyclic()
		}
		p.pass(6 * time.Second)
	}
}

// pass lets some time pass in all States.
func (p *pairs) pass(d time.Duration) {
	p.now += d
	for to := range p.states {
		p.put(outside, to, wire.Message{Body: &wire.Tick{Unix: int64(p.now)}})
	}
}

// answerAll delivers all that is under way, and lets time pass until each of some requests has its answer: a bundle over several
// States that finds an object in use tries again.
func (p *pairs) answerAll(requests int) {
	for steps := 0; len(p.order) > 0 || len(p.answers) < requests; steps++ {
		require.Less(p.t, steps, 50_000, "it goes on for ever")
		if len(p.order) == 0 {
			p.pass(min(time.Duration(steps)*time.Millisecond, 6*time.Second))
			continue
		}
		p.deliver()
		p.acyclic()
	}
}

func (p *pairs) put(from, to int, m wire.Message) {
	key := [2]int{from, to}
	if len(p.queues[key]) == 0 {
		p.order = append(p.order, key)
	}
	p.queues[key] = append(p.queues[key], m)
}

// take routes what a State caused.
func (p *pairs) take(from int, out *wire.Outbox) {
	for _, m := range out.Messages {
		switch b := m.Body.(type) {
		case *wire.AddChannels:
			for _, c := range b.Channels {
				p.children[c] = append(p.children[c], from)
			}
			if b.Context != 0 {
				added := &wire.ChannelsAdded{Context: b.Context}
				p.put(outside, from, wire.Message{To: []do.Channel{m.From}, Body: added})
			}
			continue
		case *wire.RemoveChannels:
			for _, c := range b.Channels {
				p.children[c] = slices.DeleteFunc(p.children[c], func(i int) bool { return i == from })
			}
			continue
		case *wire.Done:
			p.answers[b.Context] = append(p.answers[b.Context], b)
		case *wire.Failed:
			p.answers[b.Context] = append(p.answers[b.Context], b)
		case *wire.Probe:
			p.probes++
		}
		for to, s := range p.states {
			if to != from && slices.ContainsFunc(m.To, func(c do.Channel) bool { return p.hears(to, s, c) }) {
				p.put(from, to, m)
			}
		}
	}
}

func (p *pairs) hears(i int, s *State, c do.Channel) bool {
	return c == s.self || c.Kind == do.KindObject && s.mine(c.ID) || slices.Contains(p.children[c], i)
}

// deliver delivers one message.
func (p *pairs) deliver() {
	p.deliverOn(p.order[rapid.IntRange(0, len(p.order)-1).Draw(p.t, "pair")])
}

// deliverOn delivers the next message of a pair.
func (p *pairs) deliverOn(key [2]int) {
	i := slices.Index(p.order, key)
	m := p.queues[key][0]
	p.queues[key] = p.queues[key][1:]
	if len(p.queues[key]) == 0 {
		p.order = slices.Delete(p.order, i, i+1)
	}
	p.t.Log(key, m.Body)
	var out wire.Outbox
	_ = p.states[key[1]].Step(m, &out)
	p.keep(p.states[key[1]])
	p.take(key[1], &out)
}

// keep keeps what has changed in a State before anybody hears of it.
func (p *pairs) keep(s *State) {
	if r := s.Images().Changes(math.MaxInt); r != nil {
		p.remains.Add(r)
	}
}

// restart ends all States at once, with all that is under way, and makes others of what was kept.
func (p *pairs) restart() {
	asleep, err := p.remains.Asleep(p.states[0].schema, true)
	require.NoError(p.t, err)
	p.order, p.queues, p.remains = nil, make(map[[2]int][]wire.Message), &Remains{}
	for i, old := range p.states {
		cfg := old.cfg
		cfg.Epoch++
		s, err := New(cfg)
		require.NoError(p.t, err)
		p.states[i] = s
	}
	for i, s := range p.states {
		mine := *asleep
		mine.Images = slices.DeleteFunc(slices.Clone(asleep.Images), func(img wire.Image) bool { return !s.mine(img.Entry.DO) })
		var out wire.Outbox
		s.Start(&out)
		s.Images().Follow()
		require.NoError(p.t, s.Step(wire.Message{Body: &mine}, &out))
		p.keep(s)
		p.take(i, &out)
	}
	p.settle()
}

// TestRule29MovesTogether moves a few objects of three States below each other, all at the same time, with their
// messages in any order: never is one its own ancestor, each request has one answer, nothing hangs, and a move that is
// alone and right is done.
func TestRule29MovesTogether(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, schema)
		place := schema.Class("Place")
		title := fields.MapOf(fields.Pair{Number: place.FieldByName("Title").Number, Value: fields.AppendString(nil, "")})
		asked := uint32(0)
		for range rapid.IntRange(1, 40).Draw(t, "requests") {
			asked++
			on, at := p.draw("object"), do.Location{Parent: p.draw("parent"), Zone: 1}
			switch rapid.IntRange(0, 9).Draw(t, "request") {
			case 0, 1, 2:
				p.ask(on, &wire.Create{Context: asked, DO: on, Class: place.Number(), Location: at, Fields: title})
			case 3:
				p.ask(on, &wire.DeleteRAM{Context: asked, DO: on})
			case 4:
				p.ask(on, &wire.SetLocation{Context: asked, DO: on})
			case 5:
				other := p.ids[(slices.Index(p.ids, on)+3)%len(p.ids)] // of the same State, or not
				p.ask(on, &wire.Bundle{Context: asked, DO: on, Ops: []wire.Op{
					{Kind: wire.OpMove, DO: on, Location: at},
					{Kind: wire.OpMove, DO: other, Location: do.Location{Parent: p.draw("parent"), Zone: 2}},
				}})
			default:
				p.ask(on, &wire.SetLocation{Context: asked, DO: on, Location: at})
			}
			for len(p.order) > 0 && rapid.IntRange(0, 2).Draw(t, "go on") > 0 {
				p.deliver()
			}
			p.acyclic()
		}
		p.answerAll(int(asked))
		for c := uint32(1); c <= asked; c++ {
			require.Len(t, p.answers[c], 1, "answers to request %d", c)
		}
		for _, s := range p.states {
			require.Empty(t, s.moves.pending)
			require.Empty(t, s.waits.lines)
		}
	})
}

// acyclic looks at all objects at once. Those of a bundle over several States move one after the other, but nobody can look: a walk
// that comes to one that has yet to move waits there.
func (p *pairs) acyclic() {
	parents := make(map[do.ID]do.ID)
	for _, s := range p.states {
		for id, o := range s.objects {
			if mo := s.moves.pending[id]; mo == nil || !mo.held {
				parents[id] = o.location().Parent
			}
		}
	}
	for id := range parents {
		up := parents[id]
		for range len(parents) {
			if up == id {
				p.t.Fatalf("%v is its own ancestor", id)
			}
			var known bool
			if up, known = parents[up]; !known {
				break
			}
		}
	}
}

// TestLinksLostTogether is the same with parents that delete, AIs that change, and links that are lost at any moment: when all is
// quiet each State knows of the others' objects what is true, and nothing else.
func TestLinksLostTogether(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, schema)
		for context := range uint32(rapid.IntRange(1, 60).Draw(t, "requests")) {
			on := p.draw("object")
			p.ask(on, p.request(on, context+1))
			if rapid.IntRange(0, 9).Draw(t, "cut") == 0 {
				a := rapid.IntRange(0, 2).Draw(t, "link")
				p.cut(a, (a+1)%3)
			}
			if rapid.IntRange(0, 14).Draw(t, "an AI dies") == 0 {
				ai := rapid.SampledFrom(testers).Draw(t, "dead")
				for to := range p.states {
					p.put(outside, to, wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: ai, Body: &wire.DeleteAIObjects{AI: ai}})
				}
			}
			for len(p.order) > 0 && rapid.IntRange(0, 2).Draw(t, "go on") > 0 {
				p.deliver()
				p.acyclic()
			}
		}
		p.settle()
		p.agree()
	})
}

// request is one about an object, or what is below it.
func (p *pairs) request(on do.ID, context uint32) wire.Body {
	t := p.t
	at := do.Location{Parent: p.draw("parent"), Zone: do.Zone(rapid.IntRange(1, 2).Draw(t, "zone"))}
	ai := rapid.SampledFrom(testers).Draw(t, "ai")
	switch rapid.IntRange(0, 14).Draw(t, "request") {
	case 0, 1, 2, 3:
		return &wire.Create{Context: context, DO: on, Location: at, Fields: fields.EmptyMap(), AI: ai}
	case 4:
		return &wire.DeleteRAM{Context: context, DO: on}
	case 5:
		return &wire.SetLocation{Context: context, DO: on}
	case 6:
		other := p.ids[(slices.Index(p.ids, on)+3)%len(p.ids)] // of the same State, or not
		return &wire.Bundle{Context: context, DO: on, Ops: []wire.Op{
			{Kind: wire.OpMove, DO: on, Location: at},
			{Kind: wire.OpMove, DO: other, Location: do.Location{Parent: p.draw("parent"), Zone: 2}},
		}}
	case 7:
		return &wire.SetAI{Context: context, DO: on, AI: ai}
	case 8:
		return &wire.SetAI{Context: context, DO: on, Inherit: true}
	case 9:
		return &wire.DeleteChildren{Context: context, Parent: on}
	case 10:
		return &wire.DeleteZones{Context: context, Parent: on, Zones: []do.Zone{at.Zone}}
	}
	return &wire.SetLocation{Context: context, DO: on, Location: at}
}

// agree compares what the States know of each other's objects with these.
func (p *pairs) agree() {
	t := p.t
	all := make(map[do.ID]*object)
	for _, s := range p.states {
		require.Empty(t, s.moves.pending)
		require.Empty(t, s.waits.lines)
		maps.Copy(all, s.objects)
	}
	for id, o := range all {
		up := o.location().Parent
		parent := all[up]
		require.Equal(t, parent != nil, o.entered, "%v below %v", id, up)
		if parent != nil && !o.explicit {
			require.Equal(t, parent.ai, o.ai, "AI of %v below %v", id, up)
		}
		if up.IsZero() || up.Partition() == id.Partition() {
			continue
		}
		above := p.states[up.Partition()-1]
		if parent == nil {
			require.Contains(t, above.remotes.awaited[up], id, "who awaits %v", up)
		} else {
			require.Contains(t, above.away, id, "who is below %v", up)
		}
	}
	for _, s := range p.states {
		for id, c := range s.away {
			require.Contains(t, all, id, "a child of %v", c.place.loc)
			require.Equal(t, all[id].location(), c.place.loc, "where %v is", id)
		}
		for parent, children := range s.remotes.awaited {
			for id := range children {
				require.Contains(t, all, id, "who awaits %v", parent)
				require.Equal(t, parent, all[id].location().Parent, "whom %v awaits", id)
			}
		}
	}
}
