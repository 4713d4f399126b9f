package stateserver

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// TestRule131WaitingInOrder gives a State random requests of a few senders about a few objects, while everything that an
// object can wait for is answered late, in any order, wrongly or never: loads, unique values, deletions of rows, the
// schema, probes of moves, transactions, last words. What it must do is said by a plain model: each object has one queue of
// what was sent about it, and a request takes place when it is first in the queues of all its objects. So each answer must be
// that of the first in its queues, and say what the model says; see plain.
//
// It is the test of park.go: rules 4, 63 and 131. A bundle waits whole, and a transaction freezes its objects.
func TestRule131WaitingInOrder(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	for _, v := range []struct {
		name string
		set  func(*Config)
	}{
		{"usual", func(*Config) {}},
		{"schema late", func(c *Config) { c.Schema = nil }},
		{"short lines", func(c *Config) { c.MaxParked = 2 }},
		{"last words", func(c *Config) { c.LastWord = 6 * time.Second }},
	} {
		for round := range 3 {
			sound := t.Run(fmt.Sprint(v.name, round), func(t *testing.T) {
				rapid.Check(t, func(t *rapid.T) {
					cfg := Config{
						Instance: do.WellKnown(1), Partitions: []do.Partition{1, 2}, Epoch: 1, Schema: schema, LastWord: -1,
					}
					v.set(&cfg)
					c := newCrowd(t, schema, cfg)
					for range rapid.IntRange(1, 127).Draw(t, "steps") {
						c.act()
					}
					c.settle()
				})
			})
			if !sound {
				return // one world is enough to look at
			}
		}
	}
}

// crowd is everybody around a State: clients, the database, the States of parents elsewhere, coordinators of transactions, and
// AIs. Their requests and answers come in random order.
type crowd struct {
	t      *rapid.T
	schema *do.Schema
	state  *State
	now    time.Duration
	tag    int64 // the last value that was set anywhere: each set has its own
	calm   bool  // nothing fails any more
	// The coordinators of transactions say nothing of those that are not decided.
	objects []*plain
	root    do.ID   // a parent that is always there
	far     []do.ID // parents in other States

	asks    map[uint32]*errand
	context uint32

	rows    map[do.ID]*plainRow
	answers map[do.ID][]wire.Body // of the database, by object, in order
	schemas []wire.Body
	erasing map[do.ID]bool // a deletion was lost: the next is not refused
	probes  []*wire.Probe
	visits  map[uint32]bool // walks of moves in other States that are to go on, or to be answered
	trades  []*trade
	calls   []*wire.Call // that an AI has to answer
	words   []*wire.AskLastWord
	asksAI  []do.Channel // AIs whose last words are awaited

	updates []*wire.Update // since the last answer of this step
	gone    []do.ID        // objects that were deleted in this step
	doomed  []do.ID        // that were below them then
	dead    do.ID          // a parent elsewhere that dies in this step
	deadAI  do.Channel     // an AI that does
}

// errand is a request that was sent.
type errand struct {
	context uint32
	from    do.Channel
	body    wire.Body
	ids     []do.ID // in whose queues it stands
	done    bool    // it took place
	late    bool    // it has taken place and is answered later: an Unload, a Call
	said    bool    // it was answered
	begun   bool    // the database may have been asked to delete the row when the object went
}

func (a *errand) String() string { return fmt.Sprintf("%v from %v", a.body, a.from) }

var askers = []do.Channel{testerAI, do.AI(do.WellKnown(901)), do.Session(do.WellKnown(902))}

func newCrowd(t *rapid.T, schema *do.Schema, cfg Config) *crowd {
	s, err := New(cfg)
	require.NoError(t, err)
	c := &crowd{
		t: t, schema: schema, state: s, asks: make(map[uint32]*errand), context: 1000, rows: make(map[do.ID]*plainRow),
		answers: make(map[do.ID][]wire.Body), erasing: make(map[do.ID]bool), visits: make(map[uint32]bool),
		far: []do.ID{do.NewID(3, 1, 1), do.NewID(4, 1, 2)}, root: do.NewID(1, 500, 500),
	}
	var out wire.Outbox
	s.Start(&out)
	c.hear(&out)
	if cfg.Schema == nil { // the place at which all is has its class from the first schema; the rest waits for the second
		c.step(wire.Message{Body: &wire.SchemaRecord{Version: 1, Text: rootSchema(t)}})
	}
	c.step(wire.Message{From: testerAI, Body: &wire.Create{DO: c.root, Class: 0, Fields: c.text("Place", "Title", "root")}})
	for i := range rapid.IntRange(3, 6).Draw(t, "objects") {
		o := &plain{crowd: c, id: do.NewID(do.Partition(i%2+1), int64(100-i), uint64(i+1)), class: "Avatar"}
		switch i {
		case 1:
			o.class = "Place"
		case 3: // an avatar that has no row
		default:
			name := c.text("Avatar", "Name", "Flippy")
			c.rows[o.id] = &plainRow{version: 1, fields: valuesOf(name)}
		}
		o.stored = make(values)
		c.objects = append(c.objects, o)
	}
	c.calm = true
	for _, o := range c.objects { // some are alive from the beginning
		if rapid.Bool().Draw(t, "alive") {
			c.send(&errand{from: testerAI, ids: []do.ID{o.id}}, o, rapid.SampledFrom([]int{10, 15}).Draw(t, "how"))
		}
		for cfg.Schema != nil && len(c.answers) > 0 {
			c.databaseAnswers()
		}
	}
	c.calm = false
	return c
}

func (c *crowd) text(class, field, v string) fields.Map {
	return fieldsOf(c.schema.Class(class).FieldByName(field), strconv.Quote(v))
}

func (c *crowd) plain(id do.ID) *plain {
	i := slices.IndexFunc(c.objects, func(o *plain) bool { return o.id == id })
	if i < 0 {
		return nil
	}
	return c.objects[i]
}

// chance is true once in n.
func (c *crowd) chance(n int, what string) bool {
	return !c.calm && rapid.IntRange(1, n).Draw(c.t, what) == n
}

// act draws what somebody does.
func (c *crowd) act() {
	switch rapid.IntRange(0, 19).Draw(c.t, "who") {
	case 0, 1, 2, 3:
		c.databaseAnswers()
	case 4:
		c.schemaAnswers()
	case 5, 6:
		c.probeAnswers()
		if c.chance(8, "visit") {
			c.visit()
		}
	case 7, 8:
		c.tradeGoesOn()
	case 9:
		c.lastWord()
	case 10:
		if rapid.IntRange(0, 3).Draw(c.t, "trouble") == 0 {
			c.trouble()
			break
		}
		c.tick(rapid.SampledFrom([]time.Duration{10 * time.Millisecond, 10 * time.Millisecond, time.Second, 6 * time.Second}).Draw(c.t, "time"))
	case 11:
		if rapid.IntRange(0, 7).Draw(c.t, "hurry") == 0 {
			c.hurry()
			break
		}
		c.ask()
	default:
		c.ask()
	}
}

// hurry sets two objects, of which one has more to write when a unique value of it is set together with the other.
func (c *crowd) hurry() {
	var able []*plain
	for _, o := range c.objects {
		if o.written {
			able = append(able, o)
		}
	}
	if len(able) < 2 {
		return
	}
	i := rapid.IntRange(0, len(able)-1).Draw(c.t, "one")
	o, other := able[i], able[(i+1)%len(able)]
	set := func(p *plain) { c.send(&errand{from: testerAI, ids: []do.ID{p.id}}, p, 0) }
	set(o)
	set(other)
	c.tick(10 * time.Millisecond)
	set(o)
	c.tag++
	c.context++
	a := &errand{context: c.context, from: testerAI, ids: []do.ID{o.id, other.id}}
	both := fields.Merge(c.set(o, false), c.text("Avatar", "Handle", "flap"))
	a.body = &wire.Bundle{Context: a.context, DO: o.id, Ops: []wire.Op{
		{Kind: wire.OpSet, DO: o.id, Fields: both}, {Kind: wire.OpSet, DO: other.id, Fields: c.unstored(other)},
	}}
	c.give(a)
}

// trouble is a lost link, the death of a State with parents of ours, or that of an AI.
func (c *crowd) trouble() {
	lost := &wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, c.far[0].Partition())}}
	switch rapid.IntRange(0, 3).Draw(c.t, "which") {
	case 0:
		lost.Dead, c.dead = true, c.far[0]
		c.step(wire.Message{Body: lost})
		c.dead = do.ID{}
	case 1:
		c.step(wire.Message{Body: lost})
	default:
		c.context++
		a := &errand{context: c.context, from: testerAI, body: &wire.DeleteAIObjects{Context: c.context, AI: c.someAI()}}
		c.asks[c.context] = a
		c.deadAI = a.body.(*wire.DeleteAIObjects).AI
		c.wordsEnd(c.deadAI, do.ID{})
		c.step(wire.Message{From: a.from, To: []do.Channel{do.Control(do.RoleStateServer)}, Body: a.body})
		c.deadAI = do.Channel{}
		require.True(c.t, a.said)
	}
}

func (c *crowd) tick(d time.Duration) {
	c.now += d
	c.step(wire.Message{Body: &wire.Tick{Unix: int64(c.now)}})
}

// step gives the State a message and listens.
func (c *crowd) step(m wire.Message) {
	var out wire.Outbox
	c.t.Logf("> %v: %v", m.From, m.Body)
	_ = c.state.Step(m, &out)
	for _, sent := range out.Messages {
		c.t.Logf("        %v: %v", sent.To, sent.Body)
	}
	waiting := make(map[*waiting]bool)
	for _, l := range c.state.waits.lines {
		for _, m := range l.queue {
			waiting[m] = true
		}
	}
	require.Len(c.t, waiting, c.state.waits.count)
	c.hear(&out)
}

// ask sends a request.
func (c *crowd) ask() {
	t := c.t
	o := rapid.SampledFrom(c.objects).Draw(t, "object")
	a := &errand{from: rapid.SampledFrom(askers).Draw(t, "asker"), ids: []do.ID{o.id}}
	c.send(a, o, rapid.IntRange(0, 21).Draw(t, "request"))
}

// send sends one of the requests about an object.
func (c *crowd) send(a *errand, o *plain, which int) {
	t := c.t
	c.context++
	c.tag++
	ctx := c.context
	a.context = ctx
	switch which {
	case 0, 1, 2:
		a.body = &wire.SetFields{Context: ctx, DO: o.id, Fields: c.set(o, true)}
	case 3:
		a.body = &wire.GetField{Context: ctx, DO: o.id, Field: o.field(rapid.SampledFrom(o.watched()).Draw(t, "field")).Number}
	case 4, 5:
		a.body = &wire.GetAll{Context: ctx, DO: o.id}
	case 6, 7, 8, 9:
		c.bundle(a, o)
	case 10, 11:
		a.body = &wire.Activate{Context: ctx, DO: o.id, Class: wire.AnyClass, Location: c.place(), AI: c.someAI(), Owner: askers[2]}
	case 12:
		a.body = &wire.Unload{Context: ctx, DO: o.id}
	case 13:
		a.body = &wire.DeleteRAM{Context: ctx, DO: o.id}
	case 14:
		a.body = &wire.DeleteDisk{Context: ctx, DO: o.id}
		if rapid.Bool().Draw(t, "ask only") {
			a.body = &wire.GetActivated{Context: ctx, DO: o.id}
		}
	case 15:
		if c.rows[o.id] != nil || o.hadRow { // a DoID names an object for ever
			a.body = &wire.GetClass{Context: ctx, DO: o.id}
			break
		}
		b := &wire.Create{Context: ctx, DO: o.id, Class: o.schemaClass().Number(), Location: c.place(), AI: c.someAI(), Owner: askers[2]}
		if b.Fields = c.set(o, false); o.class == "Avatar" {
			b.Fields = fields.Merge(c.text("Avatar", "Name", "Dot"), b.Fields)
		}
		if c.chance(8, "class") {
			b.Class = 9
		}
		a.body = b
	case 16, 17:
		a.body = &wire.SetLocation{Context: ctx, DO: o.id, Location: c.place()}
	case 18:
		c.beginTrade(o)
		return
	case 19:
		if o.class == "Avatar" {
			buy := c.schema.Class("Avatar").FieldByName("Buy")
			args, err := buy.Type.ParseText(`{Item:"hat"}`)
			require.NoError(t, err)
			a.from = askers[2]
			a.body = &wire.Call{Context: ctx, Caller: a.from, DO: o.id, Field: buy.Number, Args: args}
			break
		}
		a.body = &wire.GetLocation{Context: ctx, DO: o.id}
	case 20:
		a.body = &wire.DeleteChildren{Context: ctx, Parent: o.id} // it waits only if the object is not there
	default:
		a.body = &wire.DeleteFields{Context: ctx, DO: o.id, Fields: []fields.Number{o.field(rapid.SampledFrom(o.watched()).Draw(t, "field")).Number}}
	}
	c.give(a)
}

// give puts a request into the queues of the model and gives it to the State.
func (c *crowd) give(a *errand) {
	c.asks[a.context] = a
	for _, id := range a.ids {
		p := c.plain(id)
		p.queue = append(p.queue, a)
	}
	c.step(wire.Message{From: a.from, To: []do.Channel{do.ObjectChannel(a.ids[0])}, Body: a.body})
}

// set is a set of an object with a value that nothing else has.
func (c *crowd) set(o *plain, unique bool) fields.Map {
	n := strconv.FormatInt(c.tag, 10)
	if o.class == "Place" {
		return c.text("Place", "Title", n)
	}
	m := fieldsOf(o.field("Gold"), n)
	if rapid.Bool().Draw(c.t, "nick") {
		m = fields.Merge(m, c.text("Avatar", "Nick", n))
	}
	if unique && rapid.IntRange(0, 3).Draw(c.t, "unique") == 0 {
		m = fields.Merge(m, c.text("Avatar", "Handle", rapid.SampledFrom([]string{"flip", "flop", "flup"}).Draw(c.t, "handle")))
	}
	return m
}

// unstored is a set that changes no row. A bundle with a unique value that changed a second row would be a transaction
// which this State leads, and the model knows only those that others lead.
func (c *crowd) unstored(o *plain) fields.Map {
	if o.class == "Place" {
		return c.set(o, false)
	}
	return fieldsOf(o.field("Hat"), strconv.FormatInt(c.tag%100, 10))
}

// bundle sets and moves one to three objects, and may answer a call.
func (c *crowd) bundle(a *errand, o *plain) {
	b := &wire.Bundle{Context: a.context, DO: o.id}
	on := []*plain{o}
	for range rapid.IntRange(0, 2).Draw(c.t, "others") {
		if other := rapid.SampledFrom(c.objects).Draw(c.t, "other"); !slices.Contains(on, other) {
			on = append(on, other)
			a.ids = append(a.ids, other.id)
		}
	}
	unique := false
	for i, p := range on {
		switch {
		case rapid.IntRange(0, 4).Draw(c.t, "step") == 0:
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: p.id, Location: c.place()})
		case unique:
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpSet, DO: p.id, Fields: c.unstored(p)})
		default:
			set := c.set(p, i == 0)
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpSet, DO: p.id, Fields: set})
			if p.class == "Avatar" {
				_, unique = set.Get(p.field("Handle").Number)
			}
		}
	}
	if len(c.calls) > 0 && rapid.Bool().Draw(c.t, "reply") {
		call := c.calls[0]
		c.calls = c.calls[1:]
		paid, err := c.schema.Class("Avatar").FieldByName("Buy").Reply.ParseText("{Paid:3}")
		require.NoError(c.t, err)
		b.Ops = append(b.Ops, wire.Op{Kind: wire.OpReply, Caller: call.Caller, Reply: wire.CallReply{Context: call.Context, Result: paid}})
	}
	a.body = b
}

// place is nowhere, below the root, below a parent in another State, or below another of the objects.
func (c *crowd) place() do.Location {
	at := do.Location{Zone: do.Zone(rapid.IntRange(1, 2).Draw(c.t, "zone"))}
	switch rapid.IntRange(0, 6).Draw(c.t, "parent") {
	case 0:
		return do.Location{}
	case 1, 2:
		at.Parent = c.root
	case 3:
		at.Parent = rapid.SampledFrom(c.objects).Draw(c.t, "above").id
	default:
		at.Parent = rapid.SampledFrom(c.far).Draw(c.t, "elsewhere")
	}
	return at
}

func (c *crowd) someAI() do.Channel { return rapid.SampledFrom(askers[:2]).Draw(c.t, "ai") }

// settle answers all that is asked until nothing is, and looks at what is left.
func (c *crowd) settle() {
	c.calm = true
	quiet := 0
	for rounds := 0; quiet < 4; rounds++ {
		require.Less(c.t, rounds, 300, "it goes on for ever")
		quiet++
		if c.answerAll() {
			quiet = 0
		}
		for i := 0; i < len(c.trades); i++ {
			for tr := c.trades[i]; !tr.told; c.tradeGoesOn() {
				quiet = 0
			}
		}
		c.tick(7 * time.Second)
	}
	c.tick(40 * time.Second) // calls that nobody answers
	c.ended()
}

// answerAll answers all that is asked of others, until nothing is.
func (c *crowd) answerAll() (some bool) {
	for len(c.answers)+len(c.schemas)+len(c.probes)+len(c.words) > 0 {
		some = true
		c.databaseAnswers()
		c.schemaAnswers()
		c.probeAnswers()
		c.lastWord()
	}
	return some
}

// ended is what must hold when nothing is under way.
func (c *crowd) ended() {
	t, s := c.t, c.state
	for _, o := range c.objects {
		require.Empty(t, o.queue, "what waits for %v", o.id)
	}
	for _, a := range c.asks {
		require.True(t, a.said, "no answer to %v", a)
	}
	require.Empty(t, c.visits)
	require.Empty(t, s.waits.lines)
	require.Empty(t, s.moves.pending)
	require.Empty(t, s.moves.order)
	require.Empty(t, s.forSchema)
	require.Empty(t, s.participant.open)
	require.Empty(t, s.requests.open)
	require.Zero(t, s.rows.unsaved)
	require.Zero(t, s.waits.words.Len())
	require.Empty(t, s.calls.open)
	require.Empty(t, s.waits.moved)
	require.Empty(t, s.moves.resumed)
	require.Zero(t, s.Counters().Parked)
	require.Equal(t, int64(0), s.Counters().WriteLag)
	for _, o := range c.objects {
		o.ended()
	}
}
