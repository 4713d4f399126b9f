package clientagent

import (
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

const (
	// flushMost is the default of AgentConfig.FlushMost. It is the tick of many games.
	flushMost = 40 * time.Millisecond
	// flushAtOnce is the number of frames per second and two cores up to which output is flushed at once. The machine
	// has time for a packet for each frame then.
	flushAtOnce = 26_000
	// latestAtOnce is the part of that number up to which latest values are flushed at once, too. Above it, sessions that
	// are owed nothing else wait for up to latestWait.
	latestAtOnce = 0.4
	latestWait   = 8 * time.Millisecond
	// flushPackets is the number of packets that an agent should write per second and two cores.
	flushPackets = 20_000
	// flushShort is the interval below which it should write a quarter fewer: there, that costs players about a millisecond.
	flushShort = 10 * time.Millisecond
	// flushFrames is the number of frames that a packet should carry on average. It costs more than that many.
	flushFrames = 4
	// flushLatest is the number of packets per second and two cores that may contain nothing but latest values. If even
	// the longest interval causes more, such sessions are skipped in some flushes.
	flushLatest = 25_000
	// turnsMost is the maximum number of flushes that latest values may have to wait.
	turnsMost = 3
	// flushLate is how late timers may fire on a machine that is not busy.
	flushLate = 2 * time.Millisecond
	// flushSlot is the least time between the flushes of two slots.
	flushSlot = 2 * time.Millisecond
	// paceWindow is the time over which the load is measured.
	paceWindow = 50 * time.Millisecond
)

// pace decides how long an agent gathers output before it flushes. With little output it does not wait at all, and with
// some more only latest values wait. Otherwise the interval limits the number of packets. It grows further when timers
// fire late, which means that the agent is behind.
type pace struct {
	most    time.Duration // longest interval
	atOnce  float64       // frames per second up to which output is flushed at once
	packets float64       // packets per second at most
	latest  float64       // packets per second with nothing but latest values

	due  time.Time     // when the next flush was planned; zero if it was not
	more time.Duration // least interval, because timers fired late

	gather time.Duration // interval that limits the number of packets
	began  time.Time     // beginning of the current window
	frames uint64        // frames before the window
	exempt uint64        // frames of ticks since then, which are never gathered
	rate   float64       // frames per second
	window uint64        // number of the window; stored in each session that was flushed in it
	active int           // sessions that were flushed in the window
	last   int           // sessions that were flushed in the last window
}

// newPace returns a pace for this machine. most may be 0, which means flushMost.
func newPace(most time.Duration) pace {
	if most <= 0 {
		most = flushMost
	}

	p := pace{most: most, window: 1}
	p.divide(1)
	return p
}

// divide sets the limits of one among so many workers.
func (p *pace) divide(workers int) {
	share := corePairs(workers)
	p.atOnce, p.packets, p.latest = flushAtOnce*share, flushPackets*share, flushLatest*share
}

// corePairs returns how many pairs of cores each of so many workers has, and at least one.
func corePairs(workers int) float64 {
	return max(1, float64(runtime.GOMAXPROCS(0)/max(workers, 1))/2)
}

// measure updates the load at the end of each window. frames is the number of frames so far. An agent that is late counts fewer frames and
// sessions than there are.
func (p *pace) measure(now time.Time, frames uint64, late bool) {
	passed := now.Sub(p.began)
	if passed < paceWindow {
		return
	}
	if passed > 2*time.Second {
		p.rate = 0 // the agent was idle, or has just started
	}
	if change := float64(frames-min(p.frames+p.exempt, frames))/passed.Seconds() - p.rate; change > 0 || !late {
		p.rate += change / 2
	}
	if gather := p.gatherFor(p.active, p.rate); gather > p.gather || !late {
		p.gather = gather
	}
	p.began, p.frames, p.exempt, p.last, p.active = now, frames, 0, p.active, 0
	p.window++
}

// gatherFor returns the interval at which so many sessions cause no more packets than they should.
func (p *pace) gatherFor(sessions int, rate float64) time.Duration {
	switch {
	case rate <= p.atOnce*latestAtOnce:
		return 0
	case rate <= p.atOnce:
		return latestWait
	}
	packets := min(p.packets, rate/flushFrames)
	interval := time.Duration(float64(sessions) / packets * float64(time.Second))
	if packets == p.packets {
		return max(interval, min(interval*4/3, flushShort))
	}
	return interval
}

// flushing counts a session that is flushed, once in each window. seen is the last result for that session.
func (p *pace) flushing(seen uint64) uint64 {
	if seen != p.window {
		p.active++
	}
	return p.window
}

// onlyLatest reports whether nothing but latest values is gathered. All other output is flushed at once then.
func (p *pace) onlyLatest() bool { return p.rate <= p.atOnce }

// interval returns how long output is gathered.
func (p *pace) interval() time.Duration { return min(max(p.gather, p.more), p.most) }

// step returns the number of slots and the time between their flushes. Over a long interval, the sessions are flushed
// in several parts, because writers that wake up at the same time wait for each other.
func (p *pace) step() (step time.Duration, slots int) {
	interval := p.interval()
	if slots = int(interval / flushSlot); slots < 2 || p.onlyLatest() {
		return interval, 1
	}
	return interval / time.Duration(slots), slots
}

// turns returns in how many flushes a session with nothing but latest values gets them once. Values wait only if that
// makes packets fewer, which it does if the packets carry several frames already.
func (p *pace) turns() int {
	interval := p.interval()
	if p.gather <= interval {
		return 1
	}
	packets := float64(p.last) / interval.Seconds()
	return max(1, int(min(math.Ceil(packets/p.latest), p.rate/packets, turnsMost)))
}

// flushed notes a flush, and how late it was.
func (p *pace) flushed(now time.Time) {
	if !p.due.IsZero() && now.Sub(p.due) > flushLate {
		p.more = min(2*p.more+flushLate, p.most)
	} else if p.more -= p.more / 8; p.more < flushLate/8 {
		p.more = 0
	}
	p.due = time.Time{}
}

const (
	// inputAtOnce is the number of inputs per second and two cores up to which each is handled as soon as it comes.
	inputAtOnce = 4_000
	// inputRest is how long input is gathered above that. Agent, State and game then wake up once for many inputs.
	inputRest = 2 * time.Millisecond
)

// inputPace decides whether input is gathered.
type inputPace struct {
	workers int // of the agent

	began  time.Time // of the current window
	inputs int       // in it
	rest   time.Duration
}

// after counts inputs that were just taken, and returns how long to wait before the next ones.
func (p *inputPace) after(inputs int, now time.Time) time.Duration {
	p.inputs += inputs
	if passed := now.Sub(p.began); passed >= paceWindow {
		if p.rest = 0; float64(p.inputs)/passed.Seconds() > inputAtOnce*corePairs(p.workers) {
			p.rest = inputRest
		}
		p.began, p.inputs = now, 0
	}
	return p.rest
}

// polledInputs is what one Poll has read.
type polledInputs struct {
	bodies []wire.Body
	at     time.Time
	more   bool // other connections can be read already
	parks  bool // the poller waits for polling.resume now
}

// polling reads the connections that need no goroutine of their own.
type polling struct {
	poller *transport.Poller // nil until the first WebSocket
	inputs chan polledInputs
	beats  atomic.Bool   // the poller parks when it has read everything
	resume chan struct{} // has room for one
	parked bool          // Owned by Agent.Run.

	// Owned by poll.
	bodies []wire.Body
	frames []wire.SessionFrames // memory for bodies, which is never used again
}

// poll passes what the poller reads to the agent, until the poller is closed. It goes on after the agent's loop, which lets clients close
// their connections.
func (a *Agent) poll() {
	q := &a.polling
	inBeat := false // the agent may be waiting for what is read, even if that is nothing
	for pace := (inputPace{workers: a.cfg.Workers}); ; {
		poll := (*transport.Poller).Poll
		if inBeat {
			poll = (*transport.Poller).PollNow
		}
		more, err := poll(q.poller)
		if err != nil {
			return
		}

		in := polledInputs{bodies: q.bodies, at: time.Now(), more: more, parks: !more && q.beats.Load()}
		if len(in.bodies) == 0 && !inBeat {
			continue
		}
		q.bodies = q.bodies[len(q.bodies):]
		select {
		case q.inputs <- in:
		case <-a.ended:
		}

		rest := pace.after(len(in.bodies), in.at)
		switch {
		case in.parks:
			select {
			case <-q.resume:
				inBeat = true
			case <-a.ended:
				inBeat = false
			}
		case !more:
			inBeat = false
			time.Sleep(rest)
		}
	}
}

// pollSlab is how many inputs share an allocation.
const pollSlab = 256

func (q *polling) add(b wire.Body) {
	if len(q.bodies) == cap(q.bodies) {
		q.bodies = append(make([]wire.Body, 0, len(q.bodies)+pollSlab), q.bodies...)
	}
	q.bodies = append(q.bodies, b)
}

func (q *polling) addFrames(session do.ID, frames []byte) {
	if len(q.frames) == cap(q.frames) {
		q.frames = make([]wire.SessionFrames, 0, pollSlab)
	}
	q.frames = append(q.frames, wire.SessionFrames{Session: session, Bytes: frames})
	q.add(&q.frames[len(q.frames)-1])
}

// polls reports whether there is a poller for a connection, and starts that if necessary.
func (a *Agent) polls(c transport.Conn) bool {
	if transport.Carrier(c) != "websocket" {
		return false
	}
	if a.polling.poller == nil {
		var err error
		if a.polling.poller, err = transport.NewPoller(); err != nil {
			return false
		}
		a.wg.Go(a.poll)
	}
	return true
}

// startReading has the stream of a connection read.
func (p *peer) startReading() {
	if !p.a.polls(p.conn) {
		p.a.wg.Go(p.read)
		return
	}
	ready := make(chan *transport.Polled, 1) // the poller may read before Add returns
	var polled *transport.Polled
	x := p.a.polling.poller.Add(p.conn, p.a.cfg.maxFrame(), func(frames []byte, err error) {
		if polled == nil {
			polled = <-ready
		}
		p.takePolled(polled, frames, err)
	})
	if ready <- x; x == nil {
		p.a.wg.Go(p.read)
	}
}

// takePolled is one round of read, on the poller's goroutine. That cannot wait for credit, so what it has read is passed on.
func (p *peer) takePolled(polled *transport.Polled, frames []byte, err error) {
	q := &p.a.polling
	if len(frames) > 0 {
		p.framed = true
		p.pingPage(frames)
	} else if err == nil {
		frames = p.partFrames()
	}
	if len(frames) > 0 {
		q.addFrames(p.id, frames)
	}
	if err != nil {
		q.add(p.closedBy(err))
		close(p.reads)
		return
	}
	if p.held() && !p.paused.Swap(true) {
		polled.Pause()
		p.a.wg.Go(func() {
			p.awaitCredit(true)
			polled.Resume()
			p.paused.Store(false)
		})
	}
}

// takePolled handles what the poller has read.
func (a *Agent) takePolled(in polledInputs) {
	a.polling.parked = in.parks
	waited := time.Since(in.at)
	for _, b := range in.bodies {
		a.latency.Observe(waited)
		a.step(wire.Message{Body: b})
	}
}

// ticks lets the output of a game loop leave as the game has gathered it: one write for each session, as soon as the tick is through.
// Acknowledgements ride along, or each input of a player would cost a packet of its own.
type ticks struct {
	flushes uint64 // for ticks, so far
	due     bool   // a session waits for the next one
	acks    queue[heldAck]
	rides   []riding // in no order: a ride is prolonged with each part, and hardly ever ends
	soonest int64    // no ride ends before
}

// riding is a connection that waits for a part, and the end of its wait.
type riding struct {
	conn  *connection
	until int64
}

// ride is a session's wait for the last part of a spread tick that it sees. Meanwhile, latest values, entries and leaves cause no write.
// Which part is the last is learnt from the period before, so the wait has an end.
type ride struct {
	place      int32 // in ticks.rides, from 1; 0: it does not wait
	part, last uint8 // the one that came last, and the last one of the period before
	partAt     int64
}

// heldAck is an acknowledgement that waits for a tick.
type heldAck struct {
	conn  *connection
	until int64
}

// tickMost is the longest time between two ticks for which acknowledgements wait, in nanoseconds. It covers 20 Hz with a late tick, and is
// well below the 200 ms after which clients repeat latest values.
const tickMost = int64(75e6)

// Ticked reports whether sessions wait for a wire.Flush with Ticked.
func (s *State) Ticked() bool { return s.output.ticks.due || s.output.beat.due }

// tickEnd has the sessions flushed that see what a tick has changed.
func (s *State) tickEnd(b *wire.TickEnd) {
	watched := false
	for _, at := range b.Locations {
		if p := s.views.places[at]; p != nil {
			watched = true
			s.output.ticks.end(p, b.Phase)
		}
	}

	if watched {
		s.output.beat.noteTick(b.Phase, s.now)
	}
}

// end notes that a tick has changed objects at a place.
func (k *ticks) end(p *place, phase wire.Phase) {
	k.due = true
	for _, r := range p.feed.readers {
		c := r.conn
		if c.ticked = k.flushes + 1; phase.Parts > 0 {
			k.notePart(c, phase)
		} else if c.rides() {
			c.schedule()
		}
	}
}

// notePart has a session flushed if this is the last part that it sees, and lets its output wait for the next such part.
func (k *ticks) notePart(c *connection, phase wire.Phase) {
	r, now, step := &c.ride, c.output.now, int64(phase.Step)
	period := step * int64(phase.Parts)
	again := phase.Part == r.part && now-r.partAt < period/2
	if phase.Part <= r.part && !again {
		r.last = r.part
	}
	r.part, r.partAt = phase.Part, now
	wait := (int64(r.last) - int64(r.part)) * step
	if wait <= 0 {
		c.schedule()
		wait = period
	}
	if again {
		return
	}
	if wait > tickMost {
		k.endRide(c)
		c.schedule()
		return
	}
	if r.place == 0 {
		k.rides = append(k.rides, riding{conn: c})
		r.place = int32(len(k.rides))
	}
	until := now + wait + rideLate
	k.rides[r.place-1].until, k.soonest = until, min(k.soonest, until)
}

// endRide ends the wait of a connection, if it has one. The last one takes its place.
func (k *ticks) endRide(c *connection) {
	if place, last := c.ride.place, len(k.rides)-1; place != 0 {
		k.rides[place-1], k.rides[last].conn.ride.place = k.rides[last], place
		k.rides, c.ride.place = slices.Delete(k.rides, last, last+1), 0
	}
}

// rideLate is how late a part may be, in nanoseconds.
const rideLate = int64(15e6)

// endRides has the sessions flushed whose part has not come.
func (k *ticks) endRides(now int64) {
	if now < k.soonest {
		return
	}
	k.soonest = math.MaxInt64
	for i := 0; i < len(k.rides); {
		c, until := k.rides[i].conn, k.rides[i].until
		if until > now {
			k.soonest, i = min(k.soonest, until), i+1
			continue
		}
		if k.endRide(c); !c.closed && (c.prompt() || len(c.out.Ends)+len(c.session.latest) > 0) { // acknowledgements have a wait of their own
			c.schedule()
		}
	}
}

// flush returns the number of the flush that is due.
func (k *ticks) flush() uint64 {
	k.due = false
	k.flushes++
	return k.flushes
}

// expectTick is called after a flush for a tick. If that has followed another one closely, the next is worth waiting for.
func (c *connection) expectTick() {
	now := c.output.now
	if now-c.lastTick <= tickMost {
		c.nextTick = now + tickMost
	}
	c.lastTick = now
}

// ackWithTick is extend for an acknowledgement that leaves with the next tick. It returns false, and does nothing, if none is expected.
func (c *connection) ackWithTick(stream []byte) bool {
	if c.output.now >= c.nextTick {
		return false
	}
	c.holdAck(stream)
	return true
}

// holdAck is extend for an acknowledgement that waits for other output, for at most tickMost or a beat.
func (c *connection) holdAck(stream []byte) {
	if q := c.output; !c.closed {
		c.acks += len(stream) - len(c.out.Stream)
		c.out.Stream = stream
		c.sent++
		if q.beat.holds && c.ride.place == 0 {
			q.beat.hold(c)
		} else {
			q.ticks.acks.add(heldAck{c, q.now + tickMost})
		}
	}
}

// releaseAcks has the acknowledgements flushed whose tick has not come.
func (k *ticks) releaseAcks(now int64) {
	n := 0
	for ; n < k.acks.len() && k.acks.at(n).until <= now; n++ {
		if c := k.acks.at(n).conn; c.acks > 0 && now >= c.nextTick && !c.closed {
			c.acks = 0
			c.markDirty()
		}
	}
	k.acks.drop(n)
}
