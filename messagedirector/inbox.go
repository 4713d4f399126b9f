package messagedirector

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// ErrOverflow ends a participant whose inbox has exceeded its hard limit.
var ErrOverflow = errors.New("inbox is over its hard limit")

// keepMessages is the largest buffer that is reused. Larger ones are left to the garbage collector.
const keepMessages = 1 << 16

// Inbox has the messages for one participant that it has not taken yet. Senders never block. The receiver takes everything that
// has accumulated in one swap.
type Inbox struct {
	// Set before run, then read-only.
	wake  chan struct{} // capacity 1: there may be something to take
	gate  *gate
	high  int // bytes, past which the senders to this inbox are held
	all   int // bytes, past which all senders are held
	limit int // bytes, past which the participant ends
	start time.Time

	mu sync.Mutex
	// Guarded by mu.
	messages []wire.Message
	packets  []placed // only for a peer
	bytes    int
	taken    int    // bytes of the batch that the receiver is working on
	since    int64  // nanoseconds after start: when the oldest waiting message came
	working  int64  // the same for the batch that the receiver is working on, 0 if there is none
	silent   bool   // all that waits was put in without a signal: see sending.unhurried
	over     bool   // past the high-water mark
	holds    holds  // senders that are held meanwhile
	err      error  // why the inbox has ended
	next     *Inbox // gets everything instead, nil: this one does
	repeats  Repeats
	delays   bool // later messages overtake these, so they lose the stamps for which the next inbox would drop them
}

// placed is a packet and its place: before messages[at].
type placed struct {
	at     int
	packet wire.Packet
}

// InboxStats are the measures of an inbox.
type InboxStats struct {
	Depth int           // waiting messages
	Bytes int           // roughly, including the batch that is worked on
	Age   time.Duration // of the oldest message that waits or is worked on
	Over  bool          // past the high-water mark
}

func newInbox(g *gate, high, limit int, start time.Time) *Inbox {
	return &Inbox{wake: make(chan struct{}, 1), gate: g, high: high, all: max(high, limit/2), limit: limit, start: start}
}

// Wait blocks until there are messages, and returns all of them in batch. The batch stays valid until the next Wait, which reuses
// the buffer. Errors are final (ErrLeft, ErrOverflow, ErrEpochDead, ErrClosed), or the error of ctx.
func (in *Inbox) Wait(ctx context.Context, batch *[]wire.Message) ([]wire.Message, error) {
	for {
		ok, err := in.Take(batch)
		if ok || err != nil {
			return *batch, err
		}
		select {
		case <-in.wake:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Take is Wait without blocking. It reports whether there were messages.
func (in *Inbox) Take(batch *[]wire.Message) (bool, error) {
	ok, _, err := in.take(batch, nil)
	return ok, err
}

// Worked says that the last batch is finished. Otherwise it counts as being worked on until the next one is taken, which may be
// never.
func (in *Inbox) Worked() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.taken, in.working = 0, 0
	in.sink()
}

// Wake returns a channel that receives when there may be messages, for loops that select over other channels too.
func (in *Inbox) Wake() <-chan struct{} { return in.wake }

// take swaps the receiver's buffers for what has accumulated.
func (in *Inbox) take(batch *[]wire.Message, packets []placed) (bool, []placed, error) {
	spare := (*batch)[:0]
	clear((*batch)[:cap(*batch)][:len(*batch)])
	if cap(spare) > keepMessages {
		spare = nil
	}
	*batch = spare
	clear(packets)
	packets = packets[:0]

	in.mu.Lock()
	defer in.mu.Unlock()
	in.taken, in.working = 0, 0
	if in.err != nil {
		return false, packets, in.err
	}
	in.sink()
	if len(in.messages)+len(in.packets) == 0 {
		return false, packets, nil
	}
	*batch, in.messages = in.messages, spare
	packets, in.packets = in.packets, packets
	in.taken, in.working = in.bytes, in.since
	in.bytes, in.since = 0, 0
	if in.over {
		// Its senders wait until the next take releases them, so there must be one.
		in.ring()
	}
	return true, packets, nil
}

// put appends a message of about weight bytes. It reports whether the inbox has just exceeded its limit. The clock is read only
// if the inbox was empty.
func (in *Inbox) put(m *wire.Message, weight int, clock *clock, from *Member) bool {
	in.mu.Lock()
	if m.Stamp.Sender != 0 {
		if in.repeats.Drops(m) {
			in.mu.Unlock()
			return false
		}
		if in.delays && !LeftToSession(m) {
			m = &wire.Message{To: m.To, From: m.From, Body: m.Body, Trace: m.Trace}
		}
	}
	if in.next != nil {
		defer in.mu.Unlock()
		return in.next.put(m, weight, clock, from)
	}
	if in.err != nil {
		in.mu.Unlock()
		return false
	}
	first := in.begins(clock, clock.unhurried)
	in.messages = append(in.messages, *m)
	in.bytes += weight
	overflow := in.bytes+in.taken > in.high && in.rise(m, from)
	in.mu.Unlock()
	if first && clock.later {
		clock.unrung = append(clock.unrung, in)
	} else if first {
		in.ring()
	}
	return overflow
}

// begins is called under mu before something is put in. It reports whether the receiver has to be signalled.
func (in *Inbox) begins(clock *clock, unhurried bool) bool {
	if len(in.messages)+len(in.packets) > 0 && !in.silent {
		return false
	}
	in.since, in.silent = clock.now(in.start), unhurried && in.bytes < unhurriedMost
	return !in.silent
}

// unhurriedMost is how many bytes may wait without a signal.
const unhurriedMost = 32 << 10

// forward gives everything to another inbox, now and from now on. readdress may change the messages that have waited.
func (in *Inbox) forward(next *Inbox, readdress func(*wire.Message)) {
	in.mu.Lock()
	defer in.mu.Unlock()
	scale, now := wire.Scale{}, new(clock)
	for i := range in.messages {
		readdress(&in.messages[i])
		next.put(&in.messages[i], weight(&scale, &in.messages[i]), now, nil)
	}
	in.end(nil)
	in.next = next
}

// putPacket appends a packet after the messages that are there.
func (in *Inbox) putPacket(p wire.Packet, weight int, clock *clock) {
	in.mu.Lock()
	if in.err != nil {
		in.mu.Unlock()
		return
	}
	first := in.begins(clock, false)
	in.packets = append(in.packets, placed{at: len(in.messages), packet: p})
	in.bytes += weight
	in.mu.Unlock()
	if first {
		in.ring()
	}
}

// rise holds the senders to an inbox past its high-water mark. Past the limit it ends the inbox and returns true, once.
func (in *Inbox) rise(m *wire.Message, from *Member) bool {
	in.over = true
	in.gate.hold(&in.holds, m, from)
	size := in.bytes + in.taken
	if size > in.all {
		in.gate.add(&in.holds, everybody{})
	}
	if size <= in.limit {
		return false
	}
	in.end(ErrOverflow)
	return true
}

// sink releases the senders when enough was taken.
func (in *Inbox) sink() {
	if in.over && in.bytes <= in.high/2 {
		in.over = false
		in.gate.release(&in.holds)
	}
}

// fail ends the inbox. Waiting messages are dropped, and Wait returns err from now on. The first error counts.
func (in *Inbox) fail(err error) {
	in.mu.Lock()
	if in.err == nil {
		in.end(err)
	}
	in.mu.Unlock()
	in.ring()
}

func (in *Inbox) end(err error) {
	in.err = err
	in.messages, in.packets, in.bytes, in.since = nil, nil, 0, 0
	in.sink()
}

func (in *Inbox) ring() {
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// Stats measures the inbox.
func (in *Inbox) Stats() InboxStats {
	now := int64(time.Since(in.start))
	in.mu.Lock()
	defer in.mu.Unlock()
	s := InboxStats{Depth: len(in.messages), Bytes: in.bytes + in.taken, Over: in.over}
	if oldest := cmp.Or(in.working, in.since); oldest != 0 {
		s.Age = time.Duration(now - oldest)
	}
	return s
}

// clock reads the time at most once for each routed batch, and can wake the receivers at its end.
type clock struct {
	at     int64
	later  bool     // receivers are woken by ring, so that they take the batch as a whole
	unrung []*Inbox // that wait for it

	unhurried bool // the message that is put in wakes nobody
}

// ring wakes the receivers of the batch. Go runs the goroutine next that was woken last, which should be the first receiver.
func (c *clock) ring() {
	for _, in := range slices.Backward(c.unrung) {
		in.ring()
	}
	clear(c.unrung)
	c.unrung = c.unrung[:0]
}

// now returns nanoseconds after start, never 0.
func (c *clock) now(start time.Time) int64 {
	if c.at == 0 {
		c.at = max(int64(time.Since(start)), 1)
	}
	return c.at
}

// baseWeight is about what any message holds: its envelope and a small body.
const baseWeight = 192

// What a wire.Applied takes, and a wire.Set without its values.
const (
	appliedWeight = 40
	setWeight     = 56
)

// weight is about how many bytes of memory a message holds, so that an inbox can be bounded. What makes up nearly all of the
// traffic need not be put on the scale.
func weight(s *wire.Scale, m *wire.Message) int {
	switch b := m.Body.(type) {
	case *wire.Update:
		return baseWeight + len(b.Fields)
	case *wire.SetFields:
		if len(b.By) == 0 {
			return baseWeight + len(b.Fields)
		}
	case *wire.Done:
		return baseWeight + len(b.Others)*appliedWeight
	case *wire.SetEach:
		w := baseWeight + len(b.Sets)*setWeight
		for i := range b.Sets {
			w += len(b.Sets[i].Fields)
		}
		return w
	case *wire.Steps:
		w := baseWeight + len(b.Steps)*setWeight
		for i := range b.Steps {
			w += len(b.Steps[i].Fields)
		}
		return w
	case *wire.DoneEach:
		return baseWeight + len(b.Sets)*appliedWeight
	}
	return baseWeight + s.Weigh(m.Body)
}

// gate knows which senders have to wait: those that send to an inbox past its high-water mark. These are the participant that
// routes the messages and the session or AI process that they come from, which may be on another node. All others continue.
type gate struct {
	some atomic.Bool   // somebody is held: otherwise nobody needs the lock
	free chan struct{} // always closed

	mu sync.Mutex
	// Guarded by mu.
	held   map[any]int             // the number of holds by do.Channel, *Member or everybody
	open   chan struct{}           // closed and replaced when some senders may continue
	untold map[do.Channel]struct{} // channels whose nodes have to be told whether they are held
}

// everybody is held when the senders are not known.
type everybody struct{}

func newGate() *gate {
	g := &gate{held: map[any]int{}, free: make(chan struct{}), open: make(chan struct{}), untold: map[do.Channel]struct{}{}}
	close(g.free)
	return g
}

// holds are the senders that are held because of one inbox or one peer.
type holds map[any]struct{}

// add holds a sender.
func (g *gate) add(h *holds, who any) {
	if _, ok := (*h)[who]; ok {
		return
	}
	if *h == nil {
		*h = holds{}
	}
	(*h)[who] = struct{}{}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held[who]++
	g.some.Store(true)
}

// hold holds the sender of a message.
func (g *gate) hold(h *holds, m *wire.Message, from *Member) {
	if from != nil {
		g.add(h, from)
	}
	if b, ok := m.Body.(*wire.Inputs); ok {
		for i := range b.Inputs {
			g.hold(h, &wire.Message{From: do.Session(b.Inputs[i].Session)}, nil)
		}
	}
	if k := m.From.Kind; k != do.KindSession && k != do.KindAI {
		return // nobody waits for these
	}
	if _, ok := (*h)[m.From]; !ok {
		g.add(h, m.From)
		g.tell(m.From)
	}
}

// release releases some senders, or all if none are given.
func (g *gate) release(h *holds, some ...any) {
	if len(some) == 0 {
		for who := range *h {
			some = append(some, who)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, who := range some {
		if _, ok := (*h)[who]; !ok {
			continue
		}
		delete(*h, who)
		if g.held[who]--; g.held[who] == 0 {
			delete(g.held, who)
		}
		if c, ok := who.(do.Channel); ok {
			g.untold[c] = struct{}{}
		}
	}
	g.some.Store(len(g.held) > 0)
	close(g.open)
	g.open = make(chan struct{})
}

// hear applies what a peer says about senders to its inboxes.
func (g *gate) hear(h *holds, b *wire.BusCredit) {
	for _, c := range b.Hold {
		g.add(h, c)
	}
	for _, c := range b.Free {
		g.release(h, c)
	}
}

// tell notes that the node of a channel has to be told whether it is held.
func (g *gate) tell(c do.Channel) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.untold[c] = struct{}{}
}

// news returns the channels whose nodes have to be told something, and forgets them.
func (g *gate) news() (held, free []do.Channel) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c := range g.untold {
		if g.held[c] > 0 {
			held = append(held, c)
		} else {
			free = append(free, c)
		}
	}
	clear(g.untold)
	slices.SortFunc(held, do.Channel.Compare)
	slices.SortFunc(free, do.Channel.Compare)
	return held, free
}

// credit returns a channel that is closed when the senders may continue or should ask again.
func (g *gate) credit(who ...any) <-chan struct{} {
	if !g.some.Load() {
		return g.free
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held[everybody{}] > 0 || slices.ContainsFunc(who, func(w any) bool { return g.held[w] > 0 }) {
		return g.open
	}
	return g.free
}

// holds reports whether one of the senders is held.
func (g *gate) holds(who ...any) bool { return g.credit(who...) != g.free }

// wait returns when the senders may continue, or with the error of ctx.
func (g *gate) wait(ctx context.Context, who ...any) error {
	for {
		credit := g.credit(who...)
		select {
		case <-credit:
			if credit == g.free {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
