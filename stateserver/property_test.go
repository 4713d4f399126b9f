package stateserver

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// cluster is two States with two partitions each on a net, with a record of all messages.
type cluster struct {
	t      *rapid.T
	schema *do.Schema
	net    *scenario.Net
	states []*follower
	ids    []do.ID
	sent   []wire.Message
	inView map[do.ID]bool // entered and not moved or deleted since
}

var (
	testerAI = do.AI(do.WellKnown(900))
	testers  = []do.Channel{{}, testerAI, do.AI(do.WellKnown(901)), do.Session(do.WellKnown(902))}
)

func newCluster(t *rapid.T, schema *do.Schema) *cluster {
	c := &cluster{t: t, schema: schema, net: &scenario.Net{}, inView: make(map[do.ID]bool)}
	c.net.Print = c.observe
	for i, parts := range [][]do.Partition{{1, 2}, {3, 4}} {
		s, err := New(Config{Instance: do.WellKnown(uint64(i + 1)), Partitions: parts, Epoch: 1, Schema: schema, NoDatabase: true})
		require.NoError(t, err)
		f := follow(t, s)
		c.states = append(c.states, f)
		c.net.Add(fmt.Sprint("state", i), f, s.Start)
	}
	for i := range 12 {
		c.ids = append(c.ids, do.NewID(do.Partition(i%4+1), int64(i+1), uint64(i+1)))
	}
	return c
}

// observe checks what may be seen of any message: an object enters once for each arrival.
func (c *cluster) observe(m wire.Message) {
	c.sent = append(c.sent, m)
	switch b := m.Body.(type) {
	case *wire.EnterLocation:
		if c.inView[b.Entry.DO] {
			c.t.Fatalf("%v entered twice: %v", b.Entry.DO, m)
		}
		c.inView[b.Entry.DO] = true
		c.listed(b.Entry)
	case *wire.ChangingLocation:
		if !b.Old.IsZero() {
			c.inView[b.DO] = false
		}
	case *wire.Deleted:
		c.inView[b.DO] = false
	}
}

// listed checks that an object that enters is in the list of its parent, with the arrival that it enters for (rule 35),
// unless the parent has struck it off since.
func (c *cluster) listed(e wire.Entry) {
	known := c.stateOf(e.Location.Parent).away[e.DO]
	if known == nil || known.version.Inc != e.Version.Inc {
		return
	}
	require.Equal(c.t, e.Location, known.place.loc, "%v enters", e.DO)
	require.GreaterOrEqual(c.t, known.version.N, c.stateOf(e.DO).objects[e.DO].arrived, "%v enters for an earlier arrival", e.DO)
}

func (c *cluster) stateOf(id do.ID) *State { return c.states[(id.Partition()-1)/2].first }

// succeed has another State go on in the place of one.
func (c *cluster) succeed() {
	if rapid.IntRange(0, 9).Draw(c.t, "succeeds") > 0 {
		return
	}
	s := rapid.SampledFrom(c.states).Draw(c.t, "successor of")
	s.succeeds = true
	c.net.Give(wire.Message{Body: &wire.Tick{Unix: s.first.now}})
	lost := &wire.LinkLost{}
	for _, p := range s.first.cfg.Partitions {
		lost.Hosts = append(lost.Hosts, do.PartitionRange(do.KindObject, p))
	}
	c.net.Give(wire.Message{Body: lost})
}

// dump is all that the States hold, versions included.
func (c *cluster) dump() string {
	var lines []string
	for _, f := range c.states {
		s := f.first
		s.Scan(func(o Scanned) { lines = append(lines, fmt.Sprintf("%+v", o)) })
		for id, ch := range s.away {
			lines = append(lines, fmt.Sprint("away ", id, ch.version, ch.place.loc))
		}
		for l, p := range s.places {
			lines = append(lines, fmt.Sprint("place ", l, len(p.members), len(p.away)))
		}
		lines = append(lines, fmt.Sprint(len(s.calls.open), len(s.waits.lines)))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// draw makes a random request, right or wrong.
func (c *cluster) draw() wire.Message {
	t := c.t
	id := rapid.SampledFrom(c.ids).Draw(t, "id")
	m := wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: testerAI}
	context := uint32(1)
	switch rapid.IntRange(0, 12).Draw(t, "kind") {
	case 0, 1, 2:
		b := &wire.Create{Context: context, DO: id, Class: rapid.Uint32Range(0, 2).Draw(t, "class"), Location: c.location()}
		b.AI, b.Owner = c.channel(), c.channel()
		if k := c.schema.ByNumber(b.Class); k != nil {
			b.Fields = c.fields(k, true)
		}
		m.Body = b
	case 3, 4:
		m.Body = &wire.SetFields{Context: context, DO: id, Fields: c.fields(c.classOf(id), false)}
	case 5:
		k := c.classOf(id)
		m.Body = &wire.DeleteFields{Context: context, DO: id, Fields: []fields.Number{rapid.SampledFrom(k.Fields()).Draw(t, "field").Number}}
	case 6, 7, 8:
		m.Body = &wire.SetLocation{Context: context, DO: id, Location: c.location()}
	case 9:
		m.Body = &wire.DeleteRAM{Context: context, DO: id}
	case 10:
		m.Body = &wire.SetAI{Context: context, DO: id, AI: c.channel(), Inherit: rapid.Bool().Draw(t, "inherit")}
	case 11:
		switch rapid.IntRange(0, 4).Draw(t, "rare") {
		case 0:
			if rapid.Bool().Draw(t, "zones") {
				m.Body = &wire.DeleteZones{Context: context, Parent: id, Zones: []do.Zone{2, 0, 2}}
				break
			}
			m.Body = &wire.DeleteChildren{Context: context, Parent: id}
		case 1:
			m.To = []do.Channel{do.Control(do.RoleStateServer)}
			m.Body = &wire.DeleteAIObjects{Context: context, AI: testers[2]}
		default:
			m.Body = &wire.SetOwner{Context: context, DO: id, Owner: c.channel()}
		}
	default:
		m.Body = c.bundle(id, context)
	}
	return m
}

func (c *cluster) bundle(id do.ID, context uint32) *wire.Bundle {
	b := &wire.Bundle{Context: context, DO: id}
	for range rapid.IntRange(1, 4).Draw(c.t, "steps") {
		on := rapid.SampledFrom(c.ids).Draw(c.t, "on")
		if c.stateOf(on) != c.stateOf(id) {
			on = id
		}
		if rapid.Bool().Draw(c.t, "move") {
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: on, Location: c.location()})
		} else {
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpSet, DO: on, Fields: c.fields(c.classOf(on), false)})
		}
	}
	return b
}

func (c *cluster) location() do.Location {
	if rapid.IntRange(0, 5).Draw(c.t, "nowhere") == 0 {
		return do.Location{}
	}
	return do.Location{
		Parent: rapid.SampledFrom(c.ids[:6]).Draw(c.t, "parent"),
		Zone:   do.Zone(rapid.IntRange(0, 2).Draw(c.t, "zone")),
	}
}

func (c *cluster) channel() do.Channel { return rapid.SampledFrom(testers).Draw(c.t, "channel") }

func (c *cluster) classOf(id do.ID) *do.Class {
	if o := c.stateOf(id).objects[id]; o != nil {
		return o.class.Class
	}
	return c.schema.Class("Avatar")
}

// fields are some of the class, now and then with a wrong value.
func (c *cluster) fields(k *do.Class, create bool) fields.Map {
	var pairs []fields.Pair
	for _, f := range k.Fields() {
		if !create && f.Keywords.Has(fields.Review) {
			continue // is set by way of the AI, which the twin does not play: testdata/review.txt
		}
		if !create && rapid.IntRange(0, 3).Draw(c.t, "take") > 0 || create && rapid.IntRange(0, 9).Draw(c.t, "leave") == 0 {
			continue
		}
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: c.value(f)})
	}
	return fields.MapOf(pairs...)
}

func (c *cluster) value(f *do.Field) []byte {
	if rapid.IntRange(0, 40).Draw(c.t, "wrong") == 0 {
		return fields.AppendBool(nil, true)
	}
	n := int64(rapid.IntRange(0, 100).Draw(c.t, "value"))
	switch {
	case f.Kind == do.FieldMolecular:
		return fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(nil, 2), n), 100-n)
	case f.Type.Kind() == fields.KindString:
		return fields.AppendString(nil, strings.Repeat("x", int(n%25)))
	case f.Type.Kind() == fields.KindStruct:
		v := fields.AppendArrayHeader(nil, 3)
		for range 3 {
			v = fields.AppendFloat32(v, float32(n))
		}
		return v
	}
	return fields.AppendInt(nil, n)
}

// answers are the messages to the tester that answer a request.
func (c *cluster) answers() (list []wire.Body) {
	for _, m := range c.sent {
		if m.To[0] != testerAI || len(m.To) > 1 {
			continue
		}
		switch m.Body.(type) {
		case *wire.Done, *wire.Failed:
			list = append(list, m.Body)
		}
	}
	return list
}

// said is what was sent except what States ask each other about a move.
func (c *cluster) said() (list []wire.Message) {
	for _, m := range c.sent {
		switch m.Body.(type) {
		case *wire.Probe, *wire.Probed:
		default:
			list = append(list, m)
		}
	}
	return list
}

// sound checks what must be true when nothing is in flight: each parent's list agrees with a scan, each object with a parent has
// entered, and inherited AIs are those of the parents.
func (c *cluster) sound() {
	type seen struct {
		Scanned
		below []do.ID
	}
	all := make(map[do.ID]*seen)
	for _, f := range c.states {
		s := f.first
		s.Scan(func(o Scanned) { all[o.ID] = &seen{Scanned: o} })
	}
	for id, o := range all {
		steps := 0
		for up := o; up != nil; up = all[up.Location.Parent] {
			steps++
			require.LessOrEqual(c.t, steps, len(all), "%v is its own ancestor", id)
		}
		if p := all[o.Location.Parent]; p != nil {
			p.below = append(p.below, id)
			require.True(c.t, o.Entered, "%v has a parent and has not entered", id)
			require.True(c.t, c.inView[id], "%v is in no view", id)
			if !o.Explicit {
				require.Equal(c.t, p.AI, o.AI, "%v inherits", id)
			}
		} else {
			require.False(c.t, o.Entered)
		}
	}
	for id, o := range all {
		var out wire.Outbox
		require.NoError(c.t, c.stateOf(id).Step(wire.Message{From: testerAI, Body: &wire.GetChildren{DO: id}}, &out))
		var listed []do.ID
		for _, l := range out.Messages[0].Body.(*wire.Children).List {
			require.Equal(c.t, all[l.DO].Location, do.Location{Parent: id, Zone: l.Zone}, "%v is listed", l.DO)
			listed = append(listed, l.DO)
		}
		require.ElementsMatch(c.t, o.below, listed, "the list of %v", id)
	}
	for _, f := range c.states {
		s := f.first
		for l, p := range s.places {
			for i, o := range p.members {
				require.Equal(c.t, i, int(o.at))
			}
			require.Positive(c.t, len(p.members)+len(p.away), "place %v is empty", l)
		}
		require.Empty(c.t, s.waits.lines)
		require.Empty(c.t, s.moves.pending)
		require.Empty(c.t, s.moves.order)
	}
}

// TestTwin gives random requests, right and wrong, to two States, and the same to the dumb twin: each request has one
// answer, the same code; a refused one changes nothing; and what they hold is the same after each.
func TestTwin(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(t, schema)
		w := &twin{schema: schema, objects: make(map[do.ID]*twinObject)}
		for range rapid.IntRange(1, 80).Draw(t, "requests") {
			c.succeed()
			m := c.draw()
			before := c.dump()
			c.sent = nil
			c.net.Send(m)
			want := w.apply(m)
			got := wire.CodeOK
			answers := c.answers()
			if m.To[0].Kind == do.KindObject {
				require.Len(t, answers, 1, "answers to %v", m)
			}
			if f, ok := answers[0].(*wire.Failed); ok {
				got = f.Code
				require.Len(t, c.said(), 1, "a refusal says one thing")
				require.Equal(t, before, c.dump(), "a refused message changes nothing: %v", m)
			}
			require.Equal(t, want.Name(), got.Name(), "%v", m)
			c.equal(w, m)
			c.sound()
		}
	})
}

// equal compares the States with the twin.
func (c *cluster) equal(w *twin, m wire.Message) {
	n := 0
	for _, f := range c.states {
		s := f.first
		s.Scan(func(o Scanned) {
			n++
			x := w.objects[o.ID]
			require.NotNil(c.t, x, "%v lives after %v", o.ID, m)
			require.Equal(c.t, x.at, o.Location, "%v after %v", o.ID, m)
			require.Equal(c.t, x.ai, o.AI, "AI of %v after %v", o.ID, m)
			require.Equal(c.t, x.explicit, o.Explicit)
			require.Equal(c.t, x.owner, o.Owner)
			require.Equal(c.t, x.all(), o.Fields, "fields of %v after %v", o.ID, m)
		})
	}
	require.Len(c.t, w.objects, n)
}

// TestQuiet holds back what is sent to one State or the other, so that moves, deaths and acknowledgements cross, and
// checks that all is sound when everything has arrived.
func TestQuiet(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(t, schema)
		for range rapid.IntRange(1, 60).Draw(t, "requests") {
			i := rapid.IntRange(0, 1).Draw(t, "state")
			switch s := c.net.Member(fmt.Sprint("state", i)); rapid.IntRange(0, 9).Draw(t, "hold") {
			case 0:
				c.net.Release(s)
				c.net.Hold(s)
			case 1:
				c.net.Release(s)
				c.net.HoldFrom(s, c.net.Member(fmt.Sprint("state", 1-i)))
			case 2, 3:
				c.net.Release(s)
			}
			c.succeed()
			c.net.Send(c.draw())
			if rapid.IntRange(0, 7).Draw(t, "clear") == 0 {
				parent := rapid.SampledFrom(c.ids[:4]).Draw(t, "parent")
				c.net.Send(wire.Message{To: []do.Channel{do.ObjectChannel(parent)}, From: testerAI, Body: &wire.DeleteChildren{Parent: parent}})
			}
		}
		for range 2 {
			for i := range c.states {
				c.net.Release(c.net.Member(fmt.Sprint("state", i)))
			}
		}
		c.sound()
	})
}
