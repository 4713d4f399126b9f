package clientagent

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// watcher is a simple model of a client: the newest value of each latest field that it sees.
type watcher struct {
	id     do.ID
	grams  bool
	behind bool
	sees   map[uint32]*watched // by alias
	owns   map[uint32]bool     // by alias
	serial uint16              // serial of its last set
}

type watched struct {
	id     do.ID
	serial map[fields.Number]uint16
	value  map[fields.Number]string
}

// told is what the agent was last told about a latest field.
type told struct {
	value  string
	writer do.Channel
}

type fieldOf struct {
	id     do.ID
	number fields.Number
}

// latestPlay is a cluster in which latest fields are set, and a record of what its agent was told.
type latestPlay struct {
	*cluster
	t        *rapid.T
	class    *do.Class
	latest   []fields.Number
	objects  []do.ID
	watchers []*watcher
	newest   map[fieldOf]told
	mixed    map[do.ID]map[uint16]bool // serials of sets that also had other fields, and are sent to the streams at once
	count    int64
}

// Latest fields are set by owners and others, alone and with other fields, while objects move, come and go, interests
// open and close, and sessions are behind. After a flush, a session that is not behind has the newest value of each
// field that it sees, if it was its turn or it got other output. No session gets a field twice in a flush, an older
// value, its own value, or an object that it does not see. Sessions that are behind wait.
func TestLatestValuesAgainstAPlainModel(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		p := newLatestPlay(t, schema)
		for range rapid.IntRange(10, 120).Draw(t, "steps") {
			p.act()
			for range rapid.IntRange(0, 5).Draw(t, "deliveries") {
				p.deliver()
				p.checkFeeds()
			}
			if slots := rapid.IntRange(0, 3).Draw(t, "slots"); slots > 0 {
				turns := rapid.IntRange(1, 2).Draw(t, "turns")
				p.flushPart(rapid.IntRange(0, slots-1).Draw(t, "slot"), slots, rapid.IntRange(0, turns-1).Draw(t, "turn"), turns)
			}
		}
		for p.deliver() {
		}
		for _, w := range p.watchers {
			w.behind = false
		}
		p.flushPart(0, 1, 0, 1)
		require.False(t, p.agent.Dirty(), "all was told")
		for _, pl := range p.agent.views.places {
			require.Empty(t, pl.feed.values, "and nothing is kept of it")
		}
	})
}

func newLatestPlay(t *rapid.T, schema *do.Schema) *latestPlay {
	p := &latestPlay{cluster: newCluster(t, schema), t: t, class: schema.Class("Avatar"), newest: map[fieldOf]told{}, mixed: map[do.ID]map[uint16]bool{}}
	var err error
	p.agent, err = New(Config{Instance: do.NewID(0, 9, 9), Interests: InterestAny, Repeat: 1 << 60})
	require.NoError(t, err)
	p.agent.output.feedLeast = rapid.IntRange(0, 4).Draw(t, "feed")
	p.add(p.agentStep, p.agent.Start)
	p.input(2, &wire.SchemaRecord{Version: 1, Text: schema.Text()})
	p.latest = []fields.Number{p.class.FieldByName("Pos").Number, p.class.FieldByName("Turn").Number}
	street := do.NewID(1, 1, 1)
	p.request(street, &wire.Create{DO: street, Class: schema.Class("Place").Number(), Fields: fields.EmptyMap()})
	sum := schema.Fingerprint()
	for i := range 4 {
		w := &watcher{id: do.NewID(0, 5, uint64(i+1)), grams: i%2 == 0, sees: map[uint32]*watched{}, owns: map[uint32]bool{}}
		p.watchers = append(p.watchers, w)
		p.input(2, &wire.SessionOpened{Session: w.id, Datagrams: w.grams})
		p.say(w, &wire.ClientHello{Schema: sum[:], Enters: i > 1, Reads: rapid.SampledFrom([]wire.Reads{0, wire.ReadsLatestBatch}).Draw(t, "reads")})
		var out wire.Outbox
		_ = p.agent.Step(wire.Message{To: []do.Channel{do.Session(w.id)}, Body: &wire.SetState{State: wire.StateEstablished}}, &out)
		if i < 3 { // most objects exist from the beginning
			p.say(w, &wire.ClientAddInterest{Context: 1, Handle: 1, Parent: street, Zones: []do.Zone{1, 2}})
		}
	}
	for i := range 3 {
		p.create(do.Zone(1 + i%2))
	}
	for p.deliver() {
	}
	p.flushPart(0, 1, 0, 1)
	return p
}

// agentStep records a message to the agent, and passes it on.
func (p *latestPlay) agentStep(m wire.Message, out *wire.Outbox) error {
	switch b := m.Body.(type) {
	case *wire.Update:
		for it := b.Fields.Iter(); it.Next(); {
			p.newest[fieldOf{b.DO, it.Number()}] = told{string(it.Value()), m.From}
			if !b.Latest {
				p.mixed[b.DO][b.Serial] = true
			}
		}
	case *wire.EnterLocation:
		p.entry(&b.Entry)
	case *wire.ZonesObjects:
		for i := range b.Entries {
			p.entry(&b.Entries[i])
		}
	case *wire.ZoneEntries:
		for i := range b.Entries {
			p.entry(&b.Entries[i])
		}
	}
	return p.agent.Step(m, out)
}

// entry records the values of an entry.
func (p *latestPlay) entry(e *wire.Entry) {
	for it := e.Fields.Iter(); it.Next(); {
		if k := (fieldOf{e.DO, it.Number()}); p.newest[k].value != string(it.Value()) {
			p.newest[k] = told{value: string(it.Value())}
		}
	}
}

func (p *latestPlay) say(w *watcher, f wire.Frame) {
	p.input(2, &wire.SessionFrames{Session: w.id, Bytes: wire.AppendFrame(nil, f)})
}

func (p *latestPlay) create(zone do.Zone) {
	id := do.NewID(do.Partition(1+len(p.objects)%4), 2, uint64(100+len(p.objects)))
	p.objects = append(p.objects, id)
	p.mixed[id] = map[uint16]bool{}
	p.request(id, &wire.Create{DO: id, Class: p.class.Number(), Location: do.Location{Parent: do.NewID(1, 1, 1), Zone: zone}, Fields: name("new")})
}

// value returns a value that no field had before.
func (p *latestPlay) value(n fields.Number) []byte {
	p.count++
	if n == p.latest[1] {
		return fields.AppendInt(nil, p.count)
	}
	b := fields.AppendArrayHeader(nil, 3)
	for range 3 {
		b = fields.AppendFloat32(b, float32(p.count))
	}
	return b
}

// act does something random.
func (p *latestPlay) act() {
	id := rapid.SampledFrom(p.objects).Draw(p.t, "object")
	w := p.watchers[rapid.IntRange(0, len(p.watchers)-1).Draw(p.t, "watcher")]
	field := rapid.SampledFrom(p.latest).Draw(p.t, "field")
	zone := do.Zone(rapid.IntRange(1, 3).Draw(p.t, "zone"))
	street := do.NewID(1, 1, 1)
	switch rapid.IntRange(0, 19).Draw(p.t, "what") {
	case 0:
		p.create(zone)
	case 1, 2:
		p.request(id, &wire.SetLocation{DO: id, Location: do.Location{Parent: street, Zone: zone}})
	case 3:
		p.request(id, &wire.DeleteRAM{DO: id})
	case 4:
		p.request(id, &wire.SetOwner{DO: id, Owner: do.Session(w.id)})
	case 5:
		p.say(w, &wire.ClientAddInterest{Context: 1, Handle: uint16(zone), Parent: street, Zones: []do.Zone{zone}})
	case 6:
		p.say(w, &wire.ClientRemoveInterest{Context: 1, Handle: uint16(rapid.IntRange(1, 3).Draw(p.t, "handle"))})
	case 7, 8:
		w.behind = !w.behind
	case 9:
		p.request(id, &wire.SetFields{DO: id, Fields: fields.Merge(name("mixed"), fields.MapOf(fields.Pair{Number: field, Value: p.value(field)}))})
	case 10, 11, 12, 13:
		if len(w.owns) > 0 {
			alias := rapid.SampledFrom(slices.Sorted(maps.Keys(w.owns))).Draw(p.t, "alias")
			w.serial++
			p.say(w, &wire.ClientSetLatest{Ref: wire.AliasRef(alias), Serial: w.serial, Field: field, Value: p.value(field)})
		}
	default:
		p.request(id, &wire.SetFields{DO: id, Fields: fields.MapOf(fields.Pair{Number: field, Value: p.value(field)})})
	}
}

// flushPart flushes a part of the sessions, and checks what they get.
func (p *latestPlay) flushPart(slot, slots, turn, turns int) {
	for _, w := range p.watchers {
		left := uint32(0)
		if w.behind {
			left = uint32(p.agent.cfg.Behind + 1)
		}
		p.input(2, &wire.SessionDrained{Session: w.id, Pending: left})
	}
	due := make([]bool, len(p.watchers))
	for i, w := range p.watchers {
		due[i] = i%slots == slot && i/slots%turns == turn && !w.behind
	}
	p.agent.FlushPart(&wire.Flush{Slot: uint16(slot), Slots: uint16(slots), Turn: uint16(turn), Turns: uint16(turns)}, func(o *Out) {
		i := slices.IndexFunc(p.watchers, func(w *watcher) bool { return w.id == o.Session })
		w, heard := p.watchers[i], map[fieldOf]bool{}
		require.False(p.t, o.Close, "ejected: %d %s", o.Reason, o.Text)
		require.True(p.t, due[i] || len(o.Stream) > 0, "not its turn, and nothing else to tell it")
		due[i] = !w.behind
		p.read(w, o.Stream, heard)
		require.LessOrEqual(p.t, len(o.Ends), 1)
		require.LessOrEqual(p.t, len(o.Datagrams), transport.MaxDatagram)
		require.True(p.t, w.grams || len(o.Datagrams) == 0)
		p.read(w, o.Datagrams, heard)
	})
	p.checkFeeds()
	for i, w := range p.watchers {
		if due[i] {
			p.checkNewest(w)
		}
	}
}

// read decodes the output for a client.
func (p *latestPlay) read(w *watcher, b []byte, heard map[fieldOf]bool) {
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		require.NoError(p.t, err)
		b = b[n:]
		p.hear(w, f, heard)
	}
}

// hear checks one frame.
func (p *latestPlay) hear(w *watcher, f wire.Frame, heard map[fieldOf]bool) {
	switch f := f.(type) {
	case *wire.ClientEnters:
		for e := range f.All() {
			p.hear(w, e, heard)
		}
	case *wire.ClientEnter:
		o := &watched{id: f.DO, serial: map[fields.Number]uint16{}, value: map[fields.Number]string{}}
		for _, n := range p.latest {
			o.serial[n] = f.Serial
			if v, ok := f.Fields.Get(n); ok {
				o.value[n] = string(v)
			}
		}
		w.sees[f.Alias] = o
	case *wire.ClientLeave:
		require.Contains(p.t, w.sees, f.Alias)
		delete(w.sees, f.Alias)
	case *wire.ClientEnterOwner:
		w.owns[f.Alias] = true
	case *wire.ClientLeaveOwner:
		delete(w.owns, f.Alias)
	case *wire.ClientLatest:
		p.hears(w, f, heard)
	case *wire.ClientLatestBatch:
		for r := f.Reader(); r.Next(); {
			p.hears(w, &r.Latest, heard)
		}
	}
}

// hears checks one latest value.
func (p *latestPlay) hears(w *watcher, f *wire.ClientLatest, heard map[fieldOf]bool) {
	o := w.sees[f.Alias]
	if o == nil && w.owns[f.Alias] {
		return // the value was scheduled while the client owned the object, so it may see it
	}
	require.NotNil(p.t, o, "a value of what it does not have")
	k := fieldOf{o.id, f.Field}
	if !p.mixed[o.id][f.Serial] {
		require.False(p.t, w.behind, "who is behind waits")
		require.False(p.t, heard[k], "one value of a field in a flush")
		heard[k] = true
		require.NotEqual(p.t, do.Session(w.id), p.newest[k].writer, "its own value")
	}
	require.True(p.t, serials.Newer(f.Serial, o.serial[f.Field]), "serial %d after %d", f.Serial, o.serial[f.Field])
	o.serial[f.Field], o.value[f.Field] = f.Serial, string(f.Value)
}

// checkNewest checks that a client has all newest values.
func (p *latestPlay) checkNewest(w *watcher) {
	for _, o := range w.sees {
		for _, n := range p.latest {
			if want := p.newest[fieldOf{o.id, n}]; want.writer != do.Session(w.id) {
				require.Equal(p.t, want.value, o.value[n], "field %v of %s at %s", n, o.id, w.id)
			}
		}
	}
}

// checkFeeds checks the invariants of feeds.
func (p *latestPlay) checkFeeds() {
	for _, pl := range p.agent.views.places {
		alive := 0
		for _, w := range pl.watches {
			require.LessOrEqual(p.t, w.told, len(pl.feed.values))
		}
		for i, v := range pl.feed.values {
			if !v.over {
				alive++
				require.Equal(p.t, i+1, v.o.latest[v.index].inFeed)
				require.Same(p.t, pl, v.o.place)
			}
			require.True(p.t, !v.over || i < pl.feed.clean)
		}
		for _, o := range pl.objects {
			for _, lf := range o.latest {
				if lf.inFeed > 0 {
					alive--
				}
			}
			for _, k := range o.viewers {
				require.Contains(p.t, k.t.watches, pl.loc, "who sees it has a seat")
			}
		}
		require.Zero(p.t, alive, "what is in the feed is of objects that are seen here")
	}
}

// cluster is an agent and two States with a queue between each pair: messages of one pair stay in order, those of
// different pairs overtake each other as the test draws.
type cluster struct {
	t      *rapid.T
	cores  []core
	queues map[[2]int][]wire.Message // by sender and receiver
	agent  *State

	pushed, taken [4]int   // messages to the agent, by sender
	barriers      [][4]int // of each subscription: what was on its way to the agent before it held
}

type core struct {
	step     func(wire.Message, *wire.Outbox) error
	channels map[do.Channel]bool
	ranges   []do.Range
}

func newCluster(t *rapid.T, schema *do.Schema) *cluster {
	c := &cluster{t: t, queues: map[[2]int][]wire.Message{}}
	for i := range 2 {
		st, err := stateserver.New(stateserver.Config{
			Instance: do.NewID(0, 8, uint64(i)), Partitions: []do.Partition{do.Partition(1 + i), do.Partition(3 + i)}, Epoch: 1,
			Schema: schema, NoDatabase: true,
		})
		require.NoError(t, err)
		c.add(st.Step, st.Start)
	}
	return c
}

func (c *cluster) add(step func(wire.Message, *wire.Outbox) error, start func(*wire.Outbox)) {
	c.cores = append(c.cores, core{step: step, channels: map[do.Channel]bool{}})
	var out wire.Outbox
	start(&out)
	c.take(len(c.cores)-1, &out)
}

// input gives a core something that no core sent.
func (c *cluster) input(i int, b wire.Body) {
	var out wire.Outbox
	_ = c.cores[i].step(wire.Message{Body: b}, &out)
	c.take(i, &out)
}

// request sends a request from outside.
func (c *cluster) request(to do.ID, b wire.Body) {
	c.route(3, wire.Message{To: []do.Channel{do.ObjectChannel(to)}, From: do.AI(do.WellKnown(5)), Body: b})
}

func (c *cluster) take(from int, out *wire.Outbox) {
	for _, m := range out.Messages {
		switch b := m.Body.(type) {
		case *wire.AddChannels:
			for _, ch := range b.Channels {
				c.cores[from].channels[ch] = true
			}
			if b.Context != 0 {
				c.barriers = append(c.barriers, c.pushed)
				c.push(from, from, wire.Message{Body: &wire.ChannelsAdded{Context: b.Context}})
			}
		case *wire.RemoveChannels:
			for _, ch := range b.Channels {
				delete(c.cores[from].channels, ch)
			}
		case *wire.AddRanges:
			c.cores[from].ranges = append(c.cores[from].ranges, b.Ranges...)
		case *wire.AddPostRemove, *wire.ClearPostRemoves:
		default:
			c.route(from, m)
		}
	}
}

func (c *cluster) route(from int, m wire.Message) {
	for i := range c.cores {
		if i == from || !slices.ContainsFunc(m.To, func(ch do.Channel) bool {
			return c.cores[i].channels[ch] || slices.ContainsFunc(c.cores[i].ranges, func(r do.Range) bool { return r.Contains(ch) })
		}) {
			continue
		}
		c.push(from, i, m)
	}
}

func (c *cluster) push(from, to int, m wire.Message) {
	if to == 2 && from != 2 {
		c.pushed[from]++
	}
	c.queues[[2]int{from, to}] = append(c.queues[[2]int{from, to}], m)
}

// acknowledged reports whether the oldest subscription is: a node's acknowledgement comes after all that it sent before.
func (c *cluster) acknowledged() bool {
	for from := range 4 {
		if from != 2 && c.taken[from] < c.barriers[0][from] {
			return false
		}
	}
	return true
}

// deliver delivers the oldest message of one pair.
func (c *cluster) deliver() bool {
	var ready [][2]int
	for from := range 4 {
		for to := range 3 {
			if len(c.queues[[2]int{from, to}]) > 0 && (from != 2 || to != 2 || c.acknowledged()) {
				ready = append(ready, [2]int{from, to})
			}
		}
	}
	if len(ready) == 0 {
		return false
	}
	pair := ready[rapid.IntRange(0, len(ready)-1).Draw(c.t, "pair")]
	m := c.queues[pair][0]
	if pair[1] == 2 {
		c.taken[pair[0]]++
	}
	if pair == [2]int{2, 2} {
		c.barriers = c.barriers[1:]
	}
	c.queues[pair] = c.queues[pair][1:]
	var out wire.Outbox
	_ = c.cores[pair[1]].step(m, &out)
	c.take(pair[1], &out)
	return true
}

// name sets the first field of the test's Avatar.
func name(s string) fields.Map {
	return fields.MapOf(fields.Pair{Number: 0, Value: fields.AppendString(nil, s)})
}
