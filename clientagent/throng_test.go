package clientagent

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// throng is an agent between a grid full of walkers and some clients, on a clock of its own. It plays the State.
type throng struct {
	t     testing.TB
	s     *State
	rand  *rand.Rand
	now   time.Duration
	class *do.Class
	body  fields.Number
	grid  do.Grid
	land  wire.Entry

	walkers []*throngWalker
	clients []*throngClient
	out     wire.Outbox

	still   bool                       // nobody walks
	crosses bool                       // walkers change their cells
	writes  bool                       // clients set half of the values of their avatars themselves
	value   func(*throngWalker) []byte // nil: position and input
}

type throngWalker struct {
	wire.Entry
	x, y, dx, dy float64
	written      map[uint16]bool // serials of the values that its owner has set
	values       []string        // by serial
	times        []time.Duration // the same
}

// throngClient is a client and its link, which has an endless queue.
type throngClient struct {
	id     do.ID
	avatar *throngWalker
	line   do.ID // its connection, which is also its token
	reads  wire.Reads
	text   int // bytes of JSON for each byte of a frame; 0: it gets frames

	speed         float64 // bytes a second; 0: any
	delay, jitter time.Duration
	loss          float64 // of datagrams
	free, ordered time.Duration
	underWay      []throngPacket
	frame         time.Duration // it reads only at multiples of this

	decoder wire.SmallDecoder
	frames  uint64
	sees    map[uint32]*throngSight

	complete   bool // as the last ClientIntervals said
	inputsWait uint16

	// Of the last run.
	bytes, values int
	intervalBytes int
	ownTwice      int
	throttled     bool // its link counted as slow
	ownAge        time.Duration
	age           [4]time.Duration // by distance: the longest time for which it lacked a value
	got           [4]int           // values by distance
}

type throngPacket struct {
	at       time.Duration
	bytes    []byte
	datagram bool
}

type throngSight struct {
	walker   *throngWalker
	serial   uint16
	interval uint16
}

const (
	throngTick = 50 * time.Millisecond
	readsSmall = wire.ReadsSmall | wire.ReadsLatestBatch
)

func newThrong(t testing.TB, cfg Config, seed uint64, radius int32) *throng {
	cfg.Interests = InterestAny
	type Land struct {
		do.Object
		Ground do.Grid   `do:"required,broadcast,grid"`
		Detail do.Detail `do:"required,broadcast,detail"`
	}
	type Walker struct {
		do.Object
		Body []int64                `do:"required,broadcast,latest"`
		Pos  struct{ X, Y float32 } `do:"ram,broadcast,position"` // never set
	}
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Land{}), r.Class(Walker{})))

	cfg.Instance = do.NewID(0, 1, 1)
	s, err := New(cfg)
	require.NoError(t, err)

	g := &throng{t: t, s: s, rand: rand.New(rand.NewPCG(seed, 1)), now: time.Hour, class: r.Schema().Class("Walker")}
	g.body = g.class.FieldByName("Body").Number
	g.grid = do.Grid{Start: 1, Cols: 7, Rows: 7, Cell: 16, Radius: radius, Hysteresis: 1}
	g.land = wire.Entry{
		DO: do.NewID(1, 1, 1), Class: r.Schema().Class("Land").Number(), Version: do.Version{Inc: 1, N: 1},
		Fields: fields.MapOf(fields.Pair{Value: fieldset.EncodeGrid(g.grid)}),
	}
	g.step(s.self, &wire.Tick{Unix: int64(g.now)})
	g.step(s.self, &wire.SchemaRecord{Version: 1, Text: r.Schema().Text()})
	return g
}

func (g *throng) step(to do.Channel, b wire.Body) {
	if err := g.s.Step(wire.Message{To: []do.Channel{to}, Body: b}, &g.out); err != nil {
		g.t.Fatal(err)
	}
}

// answer answers the agent's questions.
func (g *throng) answer() {
	for i := 0; i < len(g.out.Messages); i++ {
		switch b := g.out.Messages[i].Body.(type) {
		case *wire.AddChannels:
			g.step(g.s.self, &wire.ChannelsAdded{Context: b.Context})
		case *wire.AskEntries:
			g.step(g.s.self, &wire.ZoneEntries{Context: b.Context, Entries: []wire.Entry{g.land}})
		case *wire.GetZonesObjects:
			list := &wire.ZonesObjects{Context: b.Context, Parent: g.land.DO, Last: true}
			for _, w := range g.walkers {
				if slices.Contains(b.Zones, w.Location.Zone) {
					list.Entries = append(list.Entries, w.Entry)
				}
			}
			g.step(g.s.self, list)
		}
	}
	g.out.Reset()
}

func (g *throng) setDetail(d do.Detail) {
	g.land.Version.N++
	set := fields.MapOf(fields.Pair{Number: 1, Value: intArray(int64(d.Rate), int64(d.Half), int64(d.Quarter))})
	g.step(do.Children(g.land.DO), &wire.Update{DO: g.land.DO, Version: g.land.Version, Fields: set})
}

func intArray(numbers ...int64) []byte {
	b := fields.AppendArrayHeader(nil, len(numbers))
	for _, n := range numbers {
		b = fields.AppendInt(b, n)
	}
	return b
}

// populate adds n walkers whose cells are at distances from near to far from the middle.
func (g *throng) populate(n int, near, far int32) {
	middle, _ := g.grid.ZoneAt(0, 0)
	for n > 0 {
		w := &throngWalker{x: g.rand.Float64()*110 - 55, y: g.rand.Float64()*110 - 55}
		cell, _ := g.grid.ZoneAt(w.x, w.y)
		if d, _ := g.grid.Distance(middle, cell); d < near || d > far {
			continue
		}

		w.Entry = wire.Entry{
			DO: avatarID(len(g.walkers)), Class: g.class.Number(), Version: do.Version{Inc: 1, N: 1},
			Location: do.Location{Parent: g.land.DO, Zone: cell},
		}
		g.store(w)
		g.walkers = append(g.walkers, w)
		n--
	}
}

func (g *throng) store(w *throngWalker) {
	w.Serial = uint16(len(w.values))
	value := intArray(int64(w.x*100), int64(w.y*100), 70_000+int64(w.Serial))
	if g.value != nil {
		value = g.value(w)
	}
	w.Fields = fields.MapOf(fields.Pair{Number: g.body, Value: value})
	w.values, w.times = append(w.values, string(value)), append(w.times, g.now)
}

// join adds a client that follows the next walker.
func (g *throng) join(reads wire.Reads, datagrams bool) *throngClient {
	n := len(g.clients)
	c := &throngClient{id: do.NewID(0, 5, uint64(n+1)), avatar: g.walkers[n], reads: reads}
	c.sees = map[uint32]*throngSight{}
	g.clients = append(g.clients, c)

	to, sum := do.Session(c.id), g.s.schema.current.Fingerprint()
	c.avatar.Owner, c.avatar.written, c.line = to, map[uint16]bool{}, c.id
	g.step(g.s.self, &wire.SessionOpened{Session: c.id, Datagrams: datagrams, Token: c.id[:]})
	g.say(c, &wire.ClientHello{Schema: sum[:], Enters: true, Reads: reads})
	g.step(to, &wire.SetState{State: wire.StateEstablished})
	g.step(to, &wire.EnterOwner{Entry: c.avatar.Entry})
	g.step(to, &wire.SessionFollow{Handle: 1, DO: c.avatar.DO})
	g.answer()
	return c
}

// reconnect loses all that is under way to a client. With unflushed, the agent has encoded a tick and not written it.
func (g *throng) reconnect(c *throngClient, datagrams, unflushed bool) {
	if unflushed {
		for _, w := range g.walkers {
			g.walk(w)
		}
		g.s.output.flushFeeds(&part{slots: 1, turns: 1})
	}

	token, line := c.line, do.NewID(0, 6, g.rand.Uint64())
	c.line, c.underWay = line, nil
	g.step(g.s.self, &wire.SessionOpened{Session: line, Datagrams: datagrams, Token: line[:]})
	g.say(c, &wire.ClientReturn{Session: c.id, Token: token[:], Frames: c.frames})
}

func (g *throng) say(c *throngClient, f wire.Frame) {
	g.step(g.s.self, &wire.SessionFrames{Session: c.line, Bytes: wire.AppendFrame(nil, f)})
}

// walk is one step at 5 m/s. Walkers turn about once a second, and some stop then.
func (g *throng) walk(w *throngWalker) {
	if w.Serial == 0 || g.rand.IntN(20) == 0 {
		w.dx, w.dy = math.Sincos(g.rand.Float64() * 2 * math.Pi)
		if g.crosses && g.rand.IntN(8) == 0 {
			w.dx, w.dy = 0, 0
		}
	}
	if w.dx == 0 && w.dy == 0 {
		return
	}

	w.x, w.y = max(-55, min(55, w.x+w.dx/4)), max(-55, min(55, w.y+w.dy/4))
	g.store(w)
	w.Version.N++
	at := do.At(w.Location)
	m := wire.Message{
		To:   []do.Channel{at},
		Body: &wire.Update{DO: w.DO, Version: w.Version, Serial: w.Serial, Latest: true, Fields: w.Fields},
	}
	if g.writes && w.written != nil && g.rand.IntN(2) == 0 {
		m.From, w.written[w.Serial] = w.Owner, true
	}
	_ = g.s.Step(m, &g.out) // no update is refused

	if cell, _ := g.grid.Next(w.Location.Zone, w.x, w.y); g.crosses && cell != w.Location.Zone {
		w.Location.Zone = cell
		w.Version.N++
		g.step(at, &wire.ChangingLocation{DO: w.DO, Version: w.Version, New: w.Location})
		w.Version.N++
		g.step(do.At(w.Location), &wire.EnterLocation{Entry: w.Entry})
	}
}

// run lets time pass, and measures what the clients get meanwhile.
func (g *throng) run(d time.Duration) {
	for _, c := range g.clients {
		c.bytes, c.values, c.ownAge = 0, 0, 0
		c.ownTwice, c.intervalBytes, c.throttled = 0, 0, false
		clear(c.age[:])
		clear(c.got[:])
	}

	for end := g.now + d; g.now < end; {
		g.now += 10 * time.Millisecond
		g.step(g.s.self, &wire.Tick{Unix: int64(g.now)})
		if g.now%throngTick == 0 && !g.still {
			for _, w := range g.walkers {
				g.walk(w)
			}
		}
		g.answer()
		g.s.Flush(g.deliver)

		for _, c := range g.clients {
			if c.frame == 0 || g.now%c.frame == 0 {
				g.receive(c)
			}
			c.throttled = c.throttled || g.s.sessions.byID[c.id].onSlowLink()
		}
	}

	for _, c := range g.clients {
		for _, o := range c.sees {
			g.noteAge(c, o)
		}
	}
}

func (g *throng) deliver(o *Out) {
	if o.GoesOn {
		return
	}
	require.False(g.t, o.Close, o.Text)
	c := g.clients[slices.IndexFunc(g.clients, func(c *throngClient) bool { return c.line == o.Session })]
	o.Written = c.text == 0

	send := func(b []byte, datagram bool) {
		c.bytes += len(b)
		c.free = max(c.free, g.now)
		if c.speed > 0 {
			c.free += time.Duration(float64(len(b)) / c.speed * 1e9)
		}

		at := c.free + c.delay + time.Duration(g.rand.Float64()*float64(c.jitter))
		if !datagram {
			at = max(at, c.ordered)
			c.ordered = at
		}
		if !datagram || g.rand.Float64() >= c.loss {
			c.underWay = append(c.underWay, throngPacket{at, slices.Clone(b), datagram})
		}
	}

	send(o.Stream, false)
	begin := 0
	for _, end := range o.Ends {
		require.LessOrEqual(g.t, end-begin, transport.MaxDatagram)
		send(o.Datagrams[begin:end], true)
		begin = end
	}
}

func (g *throng) receive(c *throngClient) {
	if pending := g.s.sessions.byID[c.id].conn.pending; pending > 0 {
		g.step(g.s.self, &wire.SessionDrained{Session: c.line, Text: uint32(c.text * pending)})
	}

	c.underWay = slices.DeleteFunc(c.underWay, func(p throngPacket) bool {
		for b := p.bytes; p.at <= g.now && len(b) > 0; {
			f, n, err := wire.NextFrame(b)
			if err != nil {
				g.t.Fatal(err)
			}
			if !p.datagram {
				c.frames++
			}
			g.hear(c, f, p.datagram)
			b = b[n:]
		}
		return p.at <= g.now
	})

	if g.now%(2*time.Second) == 0 {
		g.say(c, &wire.ClientHeartbeat{Frames: c.frames})
	}
}

func (g *throng) hear(c *throngClient, f wire.Frame, datagram bool) {
	switch f := f.(type) {
	case *wire.ClientEnters:
		for e := range f.All() {
			g.hear(c, e, false)
		}
	case *wire.ClientEnter:
		i := slices.IndexFunc(g.walkers, func(w *throngWalker) bool { return w.DO == f.DO })
		c.sees[f.Alias] = &throngSight{walker: g.walkers[i], serial: f.Serial}
	case *wire.ClientIntervals:
		require.NotZero(g.t, c.reads&wire.ReadsTiming)
		c.complete = f.Complete
		c.intervalBytes += len(wire.AppendFrame(nil, f))
		for _, alias := range f.Aliases {
			c.sees[alias].interval = f.Interval
		}
	case *wire.ClientInputsWait:
		require.NotZero(g.t, c.reads&wire.ReadsTiming)
		c.inputsWait = f.Wait
	case *wire.ClientLeave:
		delete(c.sees, f.Alias)
		c.decoder.Forget(f.Alias)
	case *wire.ClientReturned:
		c.frames--
		c.decoder.Reset()
	case *wire.ClientProbe:
		require.Equal(g.t, readsSmall, c.reads&readsSmall)
		g.say(c, &wire.ClientHeartbeat{Frames: c.frames})
	case *wire.ClientLatest:
		g.apply(c, f, datagram)
	case *wire.ClientLatestBatch:
		for r := f.Reader(); r.Next(); {
			g.apply(c, &r.Latest, datagram)
		}
	case *wire.ClientSmall:
		require.Equal(g.t, readsSmall, c.reads&readsSmall)
		for c.decoder.Begin(f, datagram); c.decoder.Next(); {
			g.apply(c, &c.decoder.Latest, datagram)
		}
		require.NoError(g.t, c.decoder.Err())
	}
}

// apply checks that a value is exactly the one with its serial.
func (g *throng) apply(c *throngClient, f *wire.ClientLatest, datagram bool) {
	o := c.sees[f.Alias]
	if o == nil {
		require.True(g.t, datagram, "a value of an object that is not in view")
		return
	}
	if o.walker == c.avatar && c.avatar.written[f.Serial] {
		g.t.Fatal("a client got its own value")
	}
	if want := o.walker.values[f.Serial]; want != string(f.Value) {
		g.t.Fatalf("value %d is %x, want %x", f.Serial, f.Value, want)
	}

	if serials.Newer(f.Serial, o.serial) {
		c.got[g.noteAge(c, o)]++
		c.values++
		o.serial = f.Serial
	} else if o.walker == c.avatar {
		c.ownTwice++
	}
}

func (g *throng) noteAge(c *throngClient, o *throngSight) (distance int32) {
	w := o.walker
	distance, _ = g.grid.Distance(c.avatar.Location.Zone, w.Location.Zone)
	distance = min(distance, 3)

	if o.serial != w.Serial {
		age := g.now - w.times[o.serial+1]
		c.age[distance] = max(c.age[distance], age)
		if w == c.avatar {
			c.ownAge = max(c.ownAge, age)
		}
	}
	return distance
}

// rest stops all walkers, and checks that every view becomes exact and that the agent has nothing left to do.
func (g *throng) rest(d time.Duration) {
	g.still = true
	g.run(d)
	g.still = false

	for i, c := range g.clients {
		require.NotEmpty(g.t, c.sees)
		for _, o := range c.sees {
			if w := o.walker; w != c.avatar || !w.written[w.Serial] {
				require.Equal(g.t, w.Serial, o.serial, "client %d", i)
			}
		}
	}
	require.Empty(g.t, g.s.output.rationed)
	for _, p := range g.s.views.places {
		require.Zero(g.t, p.feed.owing)
	}
}

func (g *throng) ration(c *throngClient) RationInfo { return g.s.sessions.byID[c.id].rationInfo() }
