package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

const zoneMethod = "Each client sets three int16 on its own body at a fixed rate, all phases spread; a delivery is one such update seen by " +
	"one other client. Latency is from the intended time of sending, so that a late sender makes it longer, to the return of the read that " +
	"brought it; every delivery is counted and timed. CPU is getrusage of the server's process, bytes are QUIC packets with 28 bytes of IP " +
	"and UDP headers each, allocations are Go's own count. What lies outside of the measured time counts for nothing. Each run has a fresh server."

// zoneFlags say what clients in zones do.
type zoneFlags struct {
	Clients  []int         `default:"50" help:"Clients. Several numbers, here and below, make a row of each combination."`
	Zones    []int         `default:"1" help:"Zones that they are dealt out over."`
	Hz       []float64     `default:"10" help:"Updates a second of each client."`
	Highest  time.Duration `placeholder:"P99" help:"Look for the highest rate whose p99 stays below this, instead."`
	For      time.Duration `default:"10s" help:"Measured time."`
	Warmup   time.Duration `default:"2s" help:"Time under load before it."`
	Stall    []int         `default:"0" help:"So many of the clients stop to read when the measured time begins."`
	Coalesce bool          `help:"Set a latest field, by datagrams: an agent coalesces its values for a client that is behind."`
	Both     bool          `help:"Each row twice: without and with coalescing."`
	Ack      bool          `default:"true" negatable:"" help:"Ask for an acknowledgement of each update, as game clients do."`
}

type zoneCmd struct {
	zoneFlags
	serverFlags
	placeFlags
	runFlags
	Bare      bool    `help:"Each row against a server of nothing but quic-go, too: the floor."`
	BesideOne float64 `placeholder:"HZ" help:"Beside each row of several zones one of as many deliveries in one zone, by clients of this rate."`
	Profile   string  `type:"path" placeholder:"FILE" help:"Take a CPU profile of the server in the measured time of the last run."`
}

type clientsCmd struct {
	zoneFlags
	runFlags
	Server string `required:"" placeholder:"HOST:PORT" help:"Control address of a bench server."`
}

// jobs has a row for every combination of the settings.
func (c *zoneCmd) jobs(start *launcher) (jobs []job, err error) {
	if err := placeFor(c.Profile); err != nil {
		return nil, err
	}
	rates := c.Hz
	if c.Highest > 0 {
		rates = []float64{1}
	}
	for _, agents := range c.Agents {
		for _, zones := range c.Zones {
			for _, hz := range rates {
				for _, clients := range c.Clients {
					for _, stall := range c.Stall {
						cfg := loadConfig{Clients: clients, Zones: zones, Hz: hz, For: c.For, Warmup: c.Warmup, NoAck: !c.Ack, Stall: stall, Profile: c.Profile}
						if jobs, err = c.modes(jobs, start, agents, cfg); err == nil && c.BesideOne > 0 && zones > 1 {
							cfg.Clients, cfg.Zones, cfg.Hz, cfg.Stall = oneZone(clients, zones, hz/c.BesideOne), 1, c.BesideOne, 0
							jobs, err = c.modes(jobs, start, agents, cfg)
						}
						if err != nil {
							return nil, err
						}
					}
				}
			}
		}
	}
	return jobs, nil
}

// oneZone is how many clients in one zone cause about as many deliveries as those in several, which send times as often.
func oneZone(clients, zones int, times float64) int {
	deliveries := 0.0
	for i := range zones {
		n := float64(zoneSize(clients, zones, i))
		deliveries += n * (n - 1) * times
	}
	return int(math.Round((1 + math.Sqrt(1+4*deliveries)) / 2)) // n * (n - 1) = deliveries
}

// modes adds the rows of one combination: without and with coalescing, and against a bare server.
func (c *zoneCmd) modes(jobs []job, start *launcher, agents int, cfg loadConfig) ([]job, error) {
	type mode struct{ coalesce, bare bool }
	modes := []mode{{coalesce: c.Coalesce}}
	if c.Both {
		modes = []mode{{}, {coalesce: true}}
	}
	if c.Bare {
		modes = append(modes, mode{bare: true})
	}
	for _, m := range modes {
		cfg.Coalesce = m.coalesce
		if err := cfg.validate(); err != nil {
			return nil, err
		}
		if m.bare && cfg.Stall > 0 {
			return nil, fmt.Errorf("a bare server ejects nobody: %w", ErrConfig)
		}
		jobs = append(jobs, c.job(start, cfg, ServerConfig{Agents: agents, Shards: c.Shards, Bare: m.bare, Flush: c.Flush}))
	}
	return jobs, nil
}

func (c *zoneCmd) job(start *launcher, cfg loadConfig, server ServerConfig) job {
	j := job{name: zoneName(cfg, server, c.Highest), server: &server, run: cfg.run, settings: map[string]float64{
		"clients": float64(cfg.Clients), "zones": float64(cfg.Zones), "agents": float64(server.Agents),
		"seconds": cfg.For.Seconds(), "warmup_seconds": cfg.Warmup.Seconds(), "coalesce": flag(cfg.Coalesce), "acknowledged": flag(!cfg.NoAck || cfg.Coalesce),
		"bare": flag(server.Bare), "stall": float64(cfg.Stall),
	}}
	if server.Bare {
		j.settings["flush_ms"] = milliseconds(server.Flush)
	}
	if c.Highest == 0 {
		j.settings["hz"] = cfg.Hz
		return j
	}
	j.settings["below_ms"] = milliseconds(c.Highest)
	j.server = nil // each try has its own
	j.run = func(ctx context.Context, _ Info) (sample, error) {
		rate := search{first: 20, top: maxHz, step: 1, of: "Hz", below: c.Highest}
		if cfg.Coalesce {
			rate.missing = 1
		}
		hz, s, err := rate.highest(ctx, func(hz int) (sample, error) {
			cfg.Hz = float64(hz)
			return start.with(ctx, server, func(i Info) (sample, error) { return cfg.run(ctx, i) })
		})
		if err == nil {
			s.values["hz"] = float64(hz)
		}
		return s, err
	}
	return j
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func zoneName(cfg loadConfig, server ServerConfig, below time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d clients", cfg.Clients)
	if cfg.Zones > 1 {
		fmt.Fprintf(&b, " in %d zones", cfg.Zones)
	}
	if server.Agents > 1 {
		fmt.Fprintf(&b, " at %d agents", server.Agents)
	}
	if below > 0 {
		fmt.Fprintf(&b, ", p99 below %v", below)
	} else {
		fmt.Fprintf(&b, " at %g Hz", cfg.Hz)
	}
	if cfg.Stall > 0 {
		fmt.Fprintf(&b, ", %d stop reading", cfg.Stall)
	}
	switch {
	case server.Bare && server.Flush > 0:
		fmt.Fprintf(&b, ", bare quic-go, flush %v", server.Flush)
	case server.Bare:
		b.WriteString(", bare quic-go, at once")
	case cfg.Coalesce:
		b.WriteString(", coalescing")
	case cfg.NoAck:
		b.WriteString(", not acknowledged")
	}
	return b.String()
}

const playersMethod = "Players are in zones of a few and see each other; each sets its position at the rate, all phases spread, says something now and then, and changes " +
	"places with somebody in another zone. Those of a bare server stay where they are. The highest number is searched " +
	"by doubling, then by halving the range, until the next step is less than a tenth: p99 has to stay below the bound, and 95 % of the positions have to come. A number " +
	"is too high if it fails twice. Latency is from the intended time of sending to the return of the read that brought it. Positions are latest values: one that was " +
	"replaced by the next counts with its age when that came. The players speak QUIC by a minimal " +
	"client, which acknowledges as quic-go does, so that one core can play them, and WebSocket as Go clients do; what is due within half a millisecond is sent together. Each try has a fresh " +
	"server. CPU is getrusage of the server's process."

type playersCmd struct {
	Group   []int         `default:"10,30,100" help:"Players in a zone. Several numbers make several rows."`
	Carrier []string      `default:"quic,websocket" enum:"quic,websocket" help:"What carries their connections: quic, websocket."`
	Players []int         `placeholder:"N" help:"Measure so many players, instead of searching for the highest number."`
	Hz      float64       `default:"10" help:"Positions a second of each."`
	Say     time.Duration `default:"10s" help:"Each says something to its zone once in this time; 0: never."`
	Move    time.Duration `default:"30s" help:"Each goes to another zone once in this time; 0: never."`
	Below   time.Duration `default:"100ms" help:"What p99 has to stay below."`
	Most    int           `default:"5000" help:"Do not search above so many players."`
	For     time.Duration `default:"5s" help:"Measured time."`
	Warmup  time.Duration `default:"2s" help:"Time under load before it."`
	Pause   time.Duration `help:"Stop the server for so long within the measured time, and tell for how long deliveries take more than 100 ms afterwards."`
	Bare    bool          `default:"true" negatable:"" help:"The same with a server of nothing but quic-go, and the packets that the system sends in a second: the floor."`
	Profile string        `type:"path" placeholder:"FILE" help:"Take a CPU profile of the server in the measured time of the last run."`
	serverFlags
	placeFlags
	runFlags
}

func (c *playersCmd) jobs(start *launcher) (jobs []job, err error) {
	if err := placeFor(c.Profile); err != nil {
		return nil, err
	}
	for _, group := range c.Group {
		if group < 2 {
			return nil, fmt.Errorf("%d players in a zone: want 2 or more: %w", group, ErrConfig)
		}
		for _, n := range append(slices.Clone(c.Players), c.Most) {
			cfg := c.load(n, group, "quic", false)
			if err := cfg.validate(); err != nil {
				return nil, err
			}
		}
		for _, carrier := range c.Carrier {
			jobs = append(jobs, c.group(start, group, carrier, false)...)
		}
		if c.Bare {
			jobs = append(jobs, c.group(start, group, "quic", true)...)
		}
	}
	if c.Bare {
		jobs = append(jobs, job{name: "packets to loopback by sendmmsg", run: func(context.Context, Info) (sample, error) { return sendPackets(time.Second) }})
	}
	return jobs, nil
}

// group has the rows of one size of zones.
func (c *playersCmd) group(start *launcher, group int, carrier string, bare bool) (jobs []job) {
	server := ServerConfig{Agents: c.Agents[0], Shards: c.Shards, FlushMost: c.FlushMost, Bare: bare, Flush: c.Flush}
	add := func(name string, players int, run func(context.Context) (sample, error)) {
		name = fmt.Sprintf("%s, zones of %d, %s", name, group, carrier)
		if bare {
			name += "-go alone"
		}
		jobs = append(jobs, job{name: name, run: func(ctx context.Context, _ Info) (sample, error) { return run(ctx) }, settings: map[string]float64{
			"players": float64(players), "group": float64(group), "hz": c.Hz, "bare": flag(bare), "websocket": flag(carrier == "websocket"), "below_ms": milliseconds(c.Below),
		}})
	}
	measure := func(ctx context.Context, n int) (sample, error) {
		s, err := start.with(ctx, server, func(i Info) (sample, error) { return c.load(n, group, carrier, bare).run(ctx, i) })
		if err == nil {
			s.values["players"] = float64(n)
		}
		return s, err
	}
	for _, n := range c.Players {
		add(fmt.Sprintf("%d players", n), n, func(ctx context.Context) (sample, error) { return measure(ctx, n) })
	}
	if len(c.Players) > 0 {
		return jobs
	}
	most := 0
	add("most players", 0, func(ctx context.Context) (s sample, err error) {
		players := search{first: max(500/group, 1) * group, top: c.Most / group * group, step: group, of: "players", below: c.Below, missing: 0.05}
		most, s, err = players.highest(ctx, func(n int) (sample, error) { return measure(ctx, n) })
		return s, err
	})
	add("half of them", 0, func(ctx context.Context) (sample, error) { return measure(ctx, max(most/2/group, 1)*group) })
	return jobs
}

// load is what n players do in zones of a size.
func (c *playersCmd) load(n, group int, carrier string, bare bool) loadConfig {
	does := life{say: c.Say, swap: c.Move}
	if bare {
		does.swap = 0 // the server knows no moves
	}
	return loadConfig{Clients: n, Zones: max(n/group, 1), Hz: c.Hz, For: c.For, Warmup: c.Warmup, Lean: true, Latest: !bare, WebSocket: carrier == "websocket", life: &does, Pause: c.Pause, Profile: c.Profile}
}

// sendPackets measures how many packets of 200 bytes this core can give to as many sockets as a system call takes.
func sendPackets(d time.Duration) (s sample, err error) {
	const atOnce, size = 64, 200
	from, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return s, err
	}
	defer from.Close()
	messages := make([]ipv4.Message, atOnce)
	for i := range messages {
		to, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return s, err
		}
		defer to.Close()
		messages[i] = ipv4.Message{Buffers: [][]byte{make([]byte, size)}, Addr: to.LocalAddr()}
	}
	batch := ipv4.NewPacketConn(from)
	cost, err := repeat(d, func() (int, error) { return batch.WriteBatch(messages, 0) })
	return cost.sample("packets_per_s"), err
}

// search is for the highest number of something, such as players, that a server keeps up with.
type search struct {
	first, top, step int // it begins with first, and tries multiples of step up to top
	of               string
	below            time.Duration // what p99 has to stay below
	missing          float64       // the part of the deliveries that may not come
}

// highest searches by doubling, then by halving the range between the last number that was good and the first that was not, until the next
// step is less than a tenth. A number is too high if it fails twice: otherwise a moment in which the machine stood still would end the
// search. The sample is that of the highest number, with a note on what ended the search.
func (r search) highest(ctx context.Context, try func(n int) (sample, error)) (most int, best sample, err error) {
	high := r.top + r.step // too high, as far as is known
	var ended error
	once := func(n int) error {
		s, err := try(n)
		if err == nil {
			err = r.keepsUp(s)
		}
		if err == nil {
			most, best = n, s
		}
		return err
	}
	twice := func(n int) {
		if once(n) == nil {
			return
		}
		if err := once(n); err != nil {
			high, ended = n, fmt.Errorf("%d %s: %w", n, r.of, err)
		}
	}
	for n := min(r.first, r.top); high > r.top && most < r.top && ctx.Err() == nil; n = min(2*n, r.top) {
		twice(n)
	}
	for high-most > max(most/10, r.step) && ctx.Err() == nil {
		twice((most + high) / 2 / r.step * r.step)
	}
	if ctx.Err() != nil {
		return 0, best, ctx.Err()
	}
	if most == 0 {
		return 0, best, fmt.Errorf("bench: not even %w", ended)
	}
	if ended != nil {
		best.notes = append(best.notes, "what ended the search: "+ended.Error())
	}
	return most, best, nil
}

// keepsUp tells why the server was too slow in a run; nil: it was not.
func (r search) keepsUp(s sample) error {
	switch v := s.values; {
	case v["p99_ms"] >= milliseconds(r.below):
		return fmt.Errorf("p99 was %.0f ms", v["p99_ms"])
	case v["missing"] > r.missing*v["expected"]:
		return fmt.Errorf("%.0f deliveries did not come", v["missing"])
	}
	return nil
}

// timed does something for 0 to n-1, so many at a time, and measures how long after its moment each was done. All are due at once, or at a
// rate if that is above 0.
func timed(ctx context.Context, n, most, rate int, f func(ctx context.Context, i int) error) (*histogram, error) {
	h, begin := new(histogram), time.Now()
	return h, atOnce(ctx, n, most, func(ctx context.Context, i int) error {
		due := begin
		if rate > 0 {
			due = begin.Add(time.Duration(i) * time.Second / time.Duration(rate))
			time.Sleep(time.Until(due))
		}
		err := f(ctx, i)
		h.Add(time.Since(due))
		return err
	})
}

const mixedMethod = "Clients walk over a grid of zones, each with its own zone and those around it in view. Each sets its position at the rate, steps into " +
	"a neighbouring cell now and then (a move, and its interest altered to the zones around), says something to those around, and calls an AI that answers. " +
	"A delivery is a position or a line of chat seen by another client. Every latency is from the intended time of sending: positions and chat until " +
	"another client has read them, calls and interests until they are answered."

type mixedCmd struct {
	Clients []int         `default:"500" help:"Clients. Several numbers make several rows."`
	Zones   int           `default:"1000" help:"Zones of the grid, about as wide as high."`
	Hz      int           `default:"10" help:"Positions a second of each client."`
	Step    time.Duration `default:"2s" help:"A client steps into a neighbouring zone once in this time."`
	Say     time.Duration `default:"5s" help:"It says something once in this time."`
	Ask     time.Duration `default:"5s" help:"It calls an AI once in this time."`
	For     time.Duration `default:"10s" help:"Measured time."`
	Warmup  time.Duration `default:"2s" help:"Time under load before it."`
	Agents  int           `default:"1" help:"Client agents of the server."`
	placeFlags
	runFlags
}

func (c *mixedCmd) jobs(*launcher) (jobs []job, err error) {
	switch {
	case c.Zones < 9 || c.Zones > 1<<20:
		return nil, fmt.Errorf("%d zones: want 9 or more: %w", c.Zones, ErrConfig)
	case c.Step <= 0 || c.Say <= 0 || c.Ask <= 0:
		return nil, fmt.Errorf("steps every %v, chat every %v, calls every %v: want more than 0s: %w", c.Step, c.Say, c.Ask, ErrConfig)
	}
	if err := cmp.Or(checkTimes(c.For, c.Warmup), checkCount("updates a second", maxHz/3, c.Hz), checkCount("clients", 10_000, c.Clients...)); err != nil {
		return nil, err
	}
	g := newGrid(c.Zones)
	for _, n := range c.Clients {
		cfg := loadConfig{Clients: n, Zones: g.cols * g.rows, Hz: float64(c.Hz), For: c.For, Warmup: c.Warmup, grid: g, life: &life{say: c.Say, ask: c.Ask, step: c.Step}}
		jobs = append(jobs, job{
			name: fmt.Sprintf("%d clients on %d zones at %d Hz", n, cfg.Zones, c.Hz), server: &ServerConfig{Agents: c.Agents}, run: cfg.run,
			settings: map[string]float64{"clients": float64(n), "zones": float64(c.Zones), "hz": float64(c.Hz)},
		})
	}
	return jobs, nil
}

// grid is a grid of zones, from 1 on.
type grid struct{ cols, rows int }

// newGrid is about as wide as high.
func newGrid(zones int) *grid {
	cols := 3
	for (cols+1)*(cols+1) <= zones {
		cols++
	}
	return &grid{cols: cols, rows: zones / cols}
}

// cell is where a zone lies on the grid.
func (w *grid) cell(z do.Zone) (col, row int) { return int(z-1) % w.cols, int(z-1) / w.cols }

// around are the zones that a client in a zone sees.
func (w *grid) around(z do.Zone) (zones []do.Zone) {
	col, row := w.cell(z)
	for r := max(row-1, 0); r <= min(row+1, w.rows-1); r++ {
		for c := max(col-1, 0); c <= min(col+1, w.cols-1); c++ {
			zones = append(zones, do.Zone(r*w.cols+c+1))
		}
	}
	return zones
}

// beside draws a neighbouring zone.
func (w *grid) beside(z do.Zone) do.Zone {
	one := func(i, n int) int {
		if i == 0 || i < n-1 && rand.IntN(2) == 0 {
			return i + 1
		}
		return i - 1
	}
	col, row := w.cell(z)
	if rand.IntN(2) == 0 {
		col = one(col, w.cols)
	} else {
		row = one(row, w.rows)
	}
	return do.Zone(row*w.cols + col + 1)
}

// interestBit is set in contexts of interests, so that they differ from calls.
const interestBit = 1 << 31

// answered takes the time of an answer into h, if its request was due in the measured time; h may be nil.
func (b *bot) answered(id uint32, now time.Duration, h *histogram) {
	asked, _ := b.requests.LoadAndDelete(id)
	due, ok := asked.(time.Duration)
	if from, to := b.load.window(); ok && h != nil && due >= from && due < to {
		h.Add(now - due)
	}
}

// life is what players do besides setting their positions. Each does it once in such a time, on average; 0: never.
type life struct {
	say  time.Duration // a line of chat to those who see it
	ask  time.Duration // a call to an AI
	step time.Duration // to a zone beside its own
	swap time.Duration // changes places with somebody in another zone, so that the zones keep their sizes
}

// act appends to the player's frames what it does in one round.
func (b *bot) act(due time.Duration, others []*bot) error {
	l, does := b.load, b.load.cfg.life
	happens := func(every time.Duration) bool { return every > 0 && rand.Float64() < 1/(every.Seconds()*l.cfg.Hz) }
	if happens(does.say) {
		b.frame = b.appendSet(b.frame, l.say, appendChat(b.value[:0], due))
	}
	if happens(does.ask) {
		b.set.Context++
		call := b.set.Context + 1 // the call to the gate had the number 1
		b.requests.Store(call, due)
		b.frame = wire.AppendFrame(b.frame, &wire.ClientCall{Call: call, Ref: b.set.Ref, Field: l.ask, Timeout: 30_000, Args: fields.AppendUint(nil, uint64(call))})
	}
	if happens(does.step) {
		b.frame = b.enterZone(b.frame, l.cfg.grid.beside(b.zone), due)
	}
	// Two move at a time, so each does it half as often by itself.
	if other := others[rand.IntN(len(others))]; happens(2*does.swap) && other.zone != b.zone {
		zone := b.zone
		b.hears, other.hears = other.hears, b.hears
		b.frame = b.enterZone(b.frame, other.zone, due)
		other.frame = other.enterZone(other.frame[:0], zone, due)
		_, err := other.conn.Write(other.frame)
		return err
	}
	return nil
}

// enterZone appends what a client sends to go to a zone: it moves its body, and looks at what is there.
func (b *bot) enterZone(frame []byte, zone do.Zone, due time.Duration) []byte {
	b.zone = zone
	b.set.Context++
	frame = wire.AppendFrame(frame, &wire.ClientMove{
		Context: b.set.Context, Ref: wire.AliasRef(b.own), Location: do.Location{Parent: yardID(), Zone: b.zone}, Fields: fields.EmptyMap(),
	})
	b.requests.Store(b.set.Context|interestBit, due)
	return wire.AppendFrame(frame, b.interest(b.set.Context|interestBit))
}

// A line of chat begins with the intended time of sending, in microseconds.
const stampDigits = 12

var chatText = strings.Repeat("blah ", 8)

func appendChat(dst []byte, due time.Duration) []byte {
	return fields.AppendString(dst, fmt.Sprintf("%0*d %s", stampDigits, due.Microseconds(), chatText))
}

// chat counts a line of chat.
func (b *bot) chat(value []byte, now time.Duration) error {
	text, _, err := fields.ReadString(value)
	if err != nil {
		return fmt.Errorf("bench: chat: %w", err)
	}
	us, err := strconv.ParseInt(string(text[:min(stampDigits, len(text))]), 10, 64)
	if err != nil {
		return fmt.Errorf("bench: chat: %w", err)
	}
	b.deliveries.Add(1)
	due := time.Duration(us) * time.Microsecond
	if from, to := b.load.window(); due >= from && due < to {
		b.load.chats.Add(now - due)
	}
	return nil
}

// walked adds what the walkers' readers counted besides positions. What did not happen has no latency.
func (l *load) walked(v map[string]float64) {
	v["deliveries"] += float64(l.chats.Count())
	for name, h := range map[string]*histogram{"chat_": &l.chats, "call_": &l.calls, "open_": &l.interests} {
		if h.Count() > 0 {
			quantiles(h, v, name)
		}
	}
	if l.cfg.grid != nil {
		delete(v, "expected") // the number of others nearby is not known
		delete(v, "missing")
	}
}
