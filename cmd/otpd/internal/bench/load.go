package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/leanlink"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// loadConfig says what the clients of one run do.
type loadConfig struct {
	Clients  int
	Zones    int           // the clients are dealt out; those of one zone see each other
	Hz       float64       // updates a second of each
	For      time.Duration // measured time
	Warmup   time.Duration // before it, under load
	Coalesce bool          // set a latest field, by datagrams: values may be lost or coalesced away
	Latest   bool          // set a latest field, on the stream: a value that was replaced counts with its age when the next one came
	NoAck    bool          // do not ask for an acknowledgement of each update, as game clients do
	Stall    int           // how many of the clients stop reading when the measured time begins
	Profile  string        // file for a CPU profile of the server; empty: none
	grid     *grid         // nil: clients see only their own zones
	life     *life         // what players do besides setting their positions; nil: nothing
	Pause    time.Duration // for so long the server is stopped when a third of the measured time is over

	WebSocket bool // not over QUIC
	Lean      bool // there are so many that they have to cost this process little
}

// minHz has an update of each client in a run of the default length; maxHz is below the frames that an agent takes from
// one client in a second.
const (
	minHz = 0.1
	maxHz = 900
)

// validate refuses what cannot be run. Errors wrap ErrConfig.
func (c *loadConfig) validate() error {
	switch {
	case c.Zones < 1, c.Clients < 2*c.Zones, c.Clients > 10_000:
		return fmt.Errorf("%d clients in %d zones: want 2 or more in each, and at most 10000: %w", c.Clients, c.Zones, ErrConfig)
	case c.Stall < 0 || c.Clients-c.Stall < 2*c.Zones:
		return fmt.Errorf("%d of %d clients stop to read: want 2 or more in each zone that do not: %w", c.Stall, c.Clients, ErrConfig)
	case !(c.Hz >= minHz && c.Hz <= maxHz):
		return fmt.Errorf("%g updates a second: want %g to %d, an agent takes no more: %w", c.Hz, minHz, maxHz, ErrConfig)
	}
	return checkTimes(c.For, c.Warmup)
}

// load is the clients' side of a run: the bots, and the pacers that let them send.
type load struct {
	// Set before the bots, then read-only.
	cfg                 loadConfig
	period              time.Duration // between two updates of a bot
	pos, last, say, ask fields.Number
	zero                time.Time // of stamps
	ctx                 context.Context
	cancel              context.CancelCauseFunc // with what ended the run

	from, to atomic.Int64  // the measured time, since zero
	settled  chan struct{} // one for each bot that sees all it should
	stalling atomic.Int64  // bots that will stop reading, or have, and are not ejected
	closing  atomic.Bool   // connections end because we close them
	readers  sync.WaitGroup
	dialer   transport.Dialer // all bots share sockets: that leaves the clients' core more time
	lean     *leanlink.Net    // instead of dialer; may be nil

	// Of what was due in the measured time: how long it took, and how late updates were sent.
	latency, chats, calls, interests, late histogram

	behind atomic.Int64 // when the last delivery came that was late, since zero

	bots    []*bot
	pacers  []*pacer
	entered time.Time     // when all were in
	resumed time.Duration // when the server went on after a pause
}

func newLoad(ctx context.Context, cfg loadConfig) *load {
	l := &load{
		cfg: cfg, period: time.Duration(float64(time.Second) / cfg.Hz), zero: time.Now(), settled: make(chan struct{}, cfg.Clients),
		pos: field("Body", "Pos"), last: field("Body", "Last"), say: field("Body", "Say"), ask: field("Body", "Ask"),
	}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	l.stalling.Store(int64(cfg.Stall))
	l.from.Store(math.MaxInt64)
	l.to.Store(math.MaxInt64)
	return l
}

// run runs the clients against a server, and measures.
func (c loadConfig) run(ctx context.Context, server Info) (sample, error) {
	debug.FreeOSMemory() // what earlier runs left is collected now, and not while the clients are timed
	l := newLoad(ctx, c)
	begin := time.Now()
	before, after, err := l.run(server)
	if closed := l.close(); err == nil {
		err = closed
	}
	if err != nil {
		return sample{}, err
	}
	s, err := l.sample(server, before, after)
	if err == nil {
		s.values["enter_s"] = l.entered.Sub(begin).Seconds()
	}
	return s, err
}

// now is the time since zero.
func (l *load) now() time.Duration { return time.Since(l.zero) }

// window is the measured time.
func (l *load) window() (from, to time.Duration) {
	return time.Duration(l.from.Load()), time.Duration(l.to.Load())
}

// ended is told why a connection ended; the first that was not meant to ends the run.
func (l *load) ended(err error) {
	if !l.closing.Load() {
		l.cancel(fmt.Errorf("bench: a client's connection ended: %w", err))
	}
}

// enterTime is how long all clients may take to come in, and dialAtOnce how many do at a time.
const (
	enterTime  = 2 * time.Minute
	dialAtOnce = 32
)

// enterAll connects the bots, deals them out over the zones, and waits until each sees all bodies of its zone.
func (l *load) enterAll(server Info) (err error) {
	late := time.AfterFunc(enterTime, func() { l.cancel(fmt.Errorf("bench: not all clients came in within %v", enterTime)) })
	defer late.Stop()
	if l.cfg.Lean && !l.cfg.WebSocket {
		addr, err := net.ResolveUDPAddr("udp", server.Addrs[0])
		if err != nil {
			return err
		}
		if l.lean, err = leanlink.New(l.cfg.Clients, addr); err != nil {
			return err
		}
	}
	l.bots = make([]*bot, l.cfg.Clients)
	err = atOnce(l.ctx, len(l.bots), dialAtOnce, func(ctx context.Context, i int) error {
		zone, addr := i%l.cfg.Zones, server.Addrs[i%len(server.Addrs)]
		// Those that stall are the last ones.
		b := &bot{zone: do.Zone(zone + 1), want: zoneSize(l.cfg.Clients, l.cfg.Zones, zone) - 1, stalls: i >= l.cfg.Clients-l.cfg.Stall}
		b.hears = b.want - l.stalled(zone)
		switch {
		case l.cfg.grid != nil:
			b.zone, b.want, b.hears = do.Zone(1+rand.IntN(l.cfg.Zones)), -1, 0 // the number of others there is not known
		case server.Bare:
			b.want, b.hears = 0, b.hears+1 // the server does not announce others, and sends updates to their sender, too
		}
		if err := l.dial(addr, server.tls(), b); err != nil {
			return err
		}
		l.bots[i] = b
		select {
		case <-b.inside:
		case <-ctx.Done():
		}
		return nil
	})
	if err != nil {
		return err
	}
	for range l.bots {
		select {
		case <-l.settled:
		case <-l.ctx.Done():
			return context.Cause(l.ctx)
		}
	}
	return nil
}

// atOnce calls f for 0 to n-1, for so many at a time, until one fails or ctx ends.
func atOnce(ctx context.Context, n, most int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	room := make(chan struct{}, most)
	for i := 0; i < n && ctx.Err() == nil; i++ {
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			if err := f(ctx, i); err != nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// zoneSize is how many of the clients the i-th zone has.
func zoneSize(clients, zones, i int) int { return (clients + zones - 1 - i) / zones }

// stalled is how many of the i-th zone's bots stop reading.
func (l *load) stalled(zone int) int {
	return zoneSize(l.cfg.Clients, l.cfg.Zones, zone) - zoneSize(l.cfg.Clients-l.cfg.Stall, l.cfg.Zones, zone)
}

// maxPacers bounds the goroutines that send: if a write blocks, only the bots of its pacer are late.
const maxPacers = 8

// start lets the bots send, their phases spread evenly over the period.
func (l *load) start() error {
	senders := l.bots[:len(l.bots)-l.cfg.Stall]
	n := min(maxPacers, len(senders))
	if l.cfg.Lean {
		n = 1 // no write blocks
	}
	begin := (l.now() + 10*time.Millisecond).Truncate(time.Microsecond)
	for i := range n {
		t, err := newTimer()
		if err != nil {
			return err
		}
		p := &pacer{load: l, timer: t, done: make(chan struct{})}
		for j := i; j < len(senders); j += n {
			p.bots = append(p.bots, senders[j])
			phase := l.period * time.Duration(j) / time.Duration(len(senders))
			p.phases = append(p.phases, (begin + phase).Truncate(time.Microsecond))
		}
		l.pacers = append(l.pacers, p)
		go p.run()
	}
	return nil
}

// run brings the clients in, warms up, measures, and waits for what is still under way.
func (l *load) run(server Info) (before, after look, err error) {
	if err := l.enterAll(server); err != nil {
		return before, after, err
	}
	l.entered = time.Now()
	if err := l.start(); err != nil {
		return before, after, err
	}
	from := (l.now() + l.cfg.Warmup).Truncate(time.Microsecond)
	l.to.Store(int64(from + l.cfg.For))
	l.from.Store(int64(from))
	if err := l.wait(from); err != nil {
		return before, after, err
	}
	profiled := profile(l.ctx, server, l.cfg.For, l.cfg.Profile)
	if before, err = l.look(server, ""); err != nil {
		return before, after, err
	}
	if l.cfg.Pause > 0 {
		if err := errors.Join(l.wait(from+l.cfg.For/3), pause(server.PID, l.cfg.Pause)); err != nil {
			return before, after, err
		}
		l.resumed = l.now()
	}
	if err := l.wait(from + l.cfg.For); err != nil {
		return before, after, err
	}
	if after, err = l.look(server, ""); err != nil {
		return before, after, err
	}
	return before, after, errors.Join(l.drain(), <-profiled)
}

// wait waits until a time since zero.
func (l *load) wait(until time.Duration) error {
	sleep.For(l.ctx, until-l.now())
	return context.Cause(l.ctx)
}

// drainTime is how long a delivery may still come after the measured time, ejectTime how long the server may take to
// eject clients that do not read.
const (
	drainTime = 2 * time.Second
	ejectTime = 30 * time.Second
)

// drain waits until all expected deliveries have come, or it is clear that they will not, and until clients that do not
// read are ejected.
func (l *load) drain() error {
	expected := uint64(0)
	for _, p := range l.pacers {
		select {
		case <-p.done:
		case <-l.ctx.Done():
			return context.Cause(l.ctx)
		}
		expected += p.expected
	}
	if l.cfg.grid != nil {
		return l.wait(l.now() + drainTime/4)
	}
	until := func(left time.Duration, done func() bool) (err error) {
		const step = 10 * time.Millisecond
		for ; err == nil && !done() && left > 0; left -= step { // time in which this process stands still does not count
			err = l.wait(l.now() + step)
		}
		return err
	}
	return errors.Join(
		until(drainTime, func() bool { return l.latency.Count() >= expected }),
		until(ejectTime, func() bool { return l.stalling.Load() <= 0 }),
	)
}

// close ends all connections and waits for all goroutines. It returns what ended the run early, if anything did.
func (l *load) close() error {
	l.closing.Store(true)
	l.to.Store(0) // pacers stop
	for _, b := range l.bots {
		if b != nil {
			_ = b.conn.Close(0, "") // it may have ended by itself
		}
	}
	err := context.Cause(l.ctx)
	l.cancel(nil)
	l.readers.Wait()
	errs := []error{err}
	if l.lean != nil {
		errs = append(errs, l.lean.Close())
	}
	for _, p := range l.pacers {
		<-p.done
		errs = append(errs, p.timer.close())
	}
	return errors.Join(errs...)
}

// pacer sends for some bots, each at its times.
type pacer struct {
	load   *load
	bots   []*bot
	phases []time.Duration // of each bot's first update, since zero
	timer  *timer
	done   chan struct{}

	// Owned by run, and free again when done is closed.
	sent     uint64 // updates meant to be sent in the measured time
	expected uint64 // deliveries of those
}

// leanEvery is how often the updates of lean clients are sent: all that are due, by one system call.
const leanEvery = 500 * time.Microsecond

// until waits until an update is due.
func (p *pacer) until(due time.Duration) error {
	if l := p.load; l.cfg.Lean {
		if l.now() >= due {
			return nil
		}
		if l.lean != nil {
			l.lean.Flush()
		}
		due = due.Truncate(leanEvery) + leanEvery
	}
	return p.timer.until(p.load.zero.Add(due))
}

// run sends until the measured time is over or the run has failed. What is late is sent at once.
func (p *pacer) run() {
	defer close(p.done)
	for k := 0; ; k++ {
		b := p.bots[k%len(p.bots)]
		due := (p.phases[k%len(p.bots)] + time.Duration(k/len(p.bots))*p.load.period).Truncate(time.Microsecond)
		err := p.until(due)
		from, to := p.load.window()
		if due >= to || p.load.ctx.Err() != nil {
			return
		}
		if due >= from {
			p.sent++
			p.expected += uint64(b.hears)
			p.load.late.Add(p.load.now() - due)
		}
		if err == nil {
			err = b.send(due, k/len(p.bots), p.bots)
		}
		if err != nil {
			p.load.ended(err)
			return
		}
	}
}

// look is what both sides have used and counted up to a moment.
type look struct {
	at              time.Duration
	server, clients Usage
	machine         float64 // CPU seconds of all processes; 0: unknown
	sums            sums
}

// look reads the counters of both sides; query is for the server's.
func (l *load) look(server Info, query string) (s look, err error) {
	s.machine = cputime.Sum("/proc/stat", 1, 2, 3, 6, 7) / 100 // user, nice, system, irq and softirq
	s.clients, s.sums, s.at = ownUsage(), l.sums(), l.now()
	return s, get(l.ctx, server.Control, "/usage"+query, &s.server)
}

// sums are what all bots have counted.
type sums struct {
	deliveries, bytes, wire uint64
	packets, back           uint64 // to and from the clients
}

// wireOverhead is the IPv4 and UDP headers of a packet.
const wireOverhead = 28

func (l *load) sums() (s sums) {
	for _, b := range l.bots { // all are connected
		s.deliveries += b.deliveries.Load()
		s.bytes += b.bytes.Load()
		if c, ok := b.conn.(transport.Counter); ok {
			t := c.Traffic()
			s.wire += t.BytesIn + wireOverhead*t.PacketsIn
			s.packets += t.PacketsIn
			s.back += t.PacketsOut
		}
	}
	return s
}

// The notes to a row: what a reader must know to judge the figures.
const (
	noteLimited  = "limited by the clients' side, which was full or late: the server may do better"
	noteTogether = "server and clients are one process: their CPU cannot be told apart"
	noteUnbound  = "server and clients share the cores (--pin binds each to its own)"
	noteOthers   = "other processes kept more than a tenth of a core busy: do not compare"
	noteMissing  = "some deliveries did not come in time"
)

// Above these the clients' side may be what limits a run.
const (
	fullCores = 0.95 // of the cores that it may use
	lateMS    = 5    // of the 99th percentile
)

// spent is what both sides used between two looks. late is how late updates were sent; it may be empty.
func spent(server Info, a, b look, late *histogram) sample {
	wall, ours := (b.at - a.at).Seconds(), b.clients.CPU()-a.clients.CPU()
	s := sample{values: map[string]float64{"client_cores": ours / wall}}
	s.limited = s.values["client_cores"] >= fullCores*float64(b.clients.Procs) || milliseconds(late.Quantile(0.99)) > lateMS
	if s.limited {
		s.notes = append(s.notes, noteLimited)
	}
	if server.PID == os.Getpid() {
		s.notes = append(s.notes, noteTogether)
	} else {
		cpu := b.server.CPU() - a.server.CPU()
		ours += cpu
		s.values["server_cores"] = cpu / (float64(b.server.Unix-a.server.Unix) / 1e9)
		s.values["server_rss_mb"], s.values["server_heap_mb"] = float64(b.server.RSS)/1e6, float64(b.server.Heap)/1e6
		s.values["server_gcs"] = float64(b.server.GCs - a.server.GCs)
		if server.Pinned < 0 {
			s.notes = append(s.notes, noteUnbound)
		}
	}
	if a.machine > 0 {
		others := max((b.machine-a.machine-ours)/wall, 0) // cores that other processes of the machine kept busy
		s.values["others_cores"] = others
		if others > 0.1 {
			s.notes = append(s.notes, noteOthers)
		}
	}
	return s
}

// sample sums up a run that is closed.
func (l *load) sample(server Info, a, b look) (sample, error) {
	updates, expected := uint64(0), uint64(0)
	for _, p := range l.pacers {
		updates, expected = updates+p.sent, expected+p.expected
	}
	if updates == 0 {
		return sample{}, fmt.Errorf("bench: no update was due in the measured time: measure for longer")
	}
	s := spent(server, a, b, &l.late)
	v, came := s.values, l.latency.Count()
	quantiles(&l.latency, v, "")
	quantiles(&l.late, v, "late_")
	v["updates"], v["expected"], v["deliveries"] = float64(updates), float64(expected), float64(came)
	v["missing"] = float64(expected - min(came, expected))
	n := float64(max(b.sums.deliveries-a.sums.deliveries, 1))
	if server.Bare {
		// What it says to those that had set it is an acknowledgement, and no delivery.
		others := 1 - float64(updates)/float64(max(expected, 1))
		v["expected"], v["deliveries"] = math.Round(v["expected"]*others), math.Round(v["deliveries"]*others)
		n *= others
	}
	v["deliveries_per_s"] = n / (b.at - a.at).Seconds()
	v["bytes_per_delivery"], v["frame_bytes_per_delivery"] = float64(b.sums.wire-a.sums.wire)/n, float64(b.sums.bytes-a.sums.bytes)/n
	v["packets_per_delivery"], v["packets_back_per_delivery"] = float64(b.sums.packets-a.sums.packets)/n, float64(b.sums.back-a.sums.back)/n
	if server.PID != os.Getpid() {
		v["server_cpu_s_per_million"] = (b.server.CPU() - a.server.CPU()) / n * 1e6
		v["server_allocs_per_delivery"] = float64(b.server.Allocs-a.server.Allocs) / n
	}
	if v["missing"] > 0 && !l.cfg.Coalesce {
		s.notes = append(s.notes, noteMissing)
	}
	if l.cfg.life != nil {
		l.walked(v)
	}
	if l.cfg.Pause > 0 {
		v["recovery_s"] = l.recovery().Seconds()
	}
	if l.cfg.Stall > 0 {
		s.notes = append(s.notes, l.stallNote(v))
	}
	return s, nil
}

// recovery is for how long deliveries were late after the server had been stopped.
func (l *load) recovery() time.Duration { return max(time.Duration(l.behind.Load())-l.resumed, 0) }

// stallNote says what became of the bots that stopped reading.
func (l *load) stallNote(v map[string]float64) string {
	ejected, after, reason := 0, time.Duration(0), wire.Reason(0)
	for _, b := range l.bots {
		if b.ejectedAfter > 0 {
			ejected, after, reason = ejected+1, max(after, b.ejectedAfter), b.ejectedFor
		}
	}
	if ejected == 0 {
		return fmt.Sprintf("clients that stopped to read: %d, and none was ejected", l.cfg.Stall)
	}
	v["ejected_after_s"] = after.Seconds()
	return fmt.Sprintf("clients that stopped to read: %d; ejected: %d, with reason %d (%s)", l.cfg.Stall, ejected, reason, reason.Info().Text)
}
