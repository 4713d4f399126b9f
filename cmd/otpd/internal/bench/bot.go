package bench

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/wire"
)

// bot is one client. Its reader is a state machine: each frame from the server decides what the bot says next.
type bot struct {
	// Set before read runs, then read-only; the zone of a walker belongs to the pacer once it is inside.
	load   *load
	conn   link.Conn
	zone   do.Zone
	want   int  // other bodies in its zone, -1: any number. Its own does not enter, the session knows it already
	hears  int  // of those that see it, how many count deliveries: its updates cause as many
	stalls bool // it sends nothing, and stops reading when the measured time begins

	// Owned by read.
	seen    map[uint32]struct{} // aliases of bodies in view
	open    bool                // its interest is
	entered bool
	settled bool
	rest    []byte                   // the beginning of a frame
	newest  map[uint32]time.Duration // when the last latest value of each body in view was meant to be sent

	countedMu sync.Mutex
	counted   map[uint32]time.Duration // as newest, for values that come by datagram and on the stream. Guarded by countedMu

	inside chan struct{} // closed when it has its body and its interest is open

	// Counted by read and readDatagrams, read by anybody.
	deliveries atomic.Uint64 // all
	measured   atomic.Uint64 // those meant to be sent in the measured time
	bytes      atomic.Uint64 // of frames, to the client
	late       atomic.Int64  // when the last delivery came that was late, since load.zero

	own      uint32    // alias of its body. Set before it settles
	stream   histogram // Owned by read
	grams    histogram // Owned by readDatagrams
	requests requests  // of a walker

	// Owned by stall, read when all readers have ended.
	ejectedAfter time.Duration // since it stopped reading; 0: it was not ejected
	ejectedFor   wire.Reason

	// Owned by the pacer, from when all have settled.
	set    wire.ClientSet
	latest wire.ClientSetLatest
	value  []byte
	frame  []byte
}

// helloMeta stands before the number of a bot's zone in its hello, for a bare server.
const helloMeta = "otpd bench, zone "

// readBuffer is how much a bot reads at once: more than what a flush of the busiest zone brings.
const readBuffer = 64 << 10

// dialTries is how often a bot tries to connect before it gives up.
const dialTries = 4

// dial connects a bot and says hello; the rest is its readers'.
func (l *load) dial(addr string, pin [32]byte, b *bot) (err error) {
	b.load, b.seen, b.newest, b.inside = l, map[uint32]struct{}{}, map[uint32]time.Duration{}, make(chan struct{})
	// A bot that stalls hears of its end where datagrams come.
	cfg := link.DialConfig{TLS: link.Pinned(pin), NoDatagrams: !l.cfg.Coalesce && !b.stalls}
	for tries := 1; ; tries++ {
		if b.conn, err = l.connect(addr, cfg, b); err == nil {
			break
		}
		// Of thousands that come at once some may find the server's core busy for longer than a handshake waits.
		var timeout net.Error
		if tries == dialTries || !errors.As(err, &timeout) || !timeout.Timeout() {
			return fmt.Errorf("bench: %w", err)
		}
	}
	sum := l.schema.Fingerprint()
	if err := b.say(&wire.ClientHello{Schema: sum[:], Meta: helloMeta + strconv.Itoa(int(b.zone)), Enters: true}); err != nil {
		return errors.Join(fmt.Errorf("bench: hello: %w", err), b.conn.Close(0, ""))
	}
	if l.lean != nil {
		return nil // its socket's reader calls take
	}
	l.readers.Go(b.read)
	if b.conn.Datagrams() && !b.stalls {
		l.readers.Go(b.readDatagrams)
	}
	return nil
}

// read takes what comes on the stream until the connection ends.
func (b *bot) read() {
	for buf := make([]byte, readBuffer); ; {
		n, err := b.conn.Read(buf)
		b.take(buf[:n], false)
		if err != nil {
			b.load.ended(err)
			return
		}
		if from, _ := b.load.window(); b.stalls && b.load.now() >= from {
			b.stall(b.load.now())
			return
		}
	}
}

// stall waits, without reading the stream, until the server ends the connection or the run is over.
func (b *bot) stall(since time.Duration) {
	defer b.load.stalling.Add(-1)
	for {
		_, err := b.conn.ReceiveDatagram(b.load.ctx)
		if err == nil {
			continue
		}
		if closed, ok := errors.AsType[*link.ClosedError](err); ok && closed.Remote {
			b.ejectedAfter, b.ejectedFor = b.load.now()-since, closed.Reason
		}
		return
	}
}

// readDatagrams takes datagrams until the connection ends.
func (b *bot) readDatagrams() {
	for {
		d, err := b.conn.ReceiveDatagram(b.load.ctx)
		if err != nil {
			b.load.ended(err)
			return
		}
		b.take(d, true)
	}
}

// frames takes the whole frames at the front of p, which came at now, and returns their length.
func (b *bot) frames(p []byte, now time.Duration, h *histogram) (used int, err error) {
	from, to := b.load.window()
	count, measured := uint64(0), uint64(0)
	for used < len(p) && err == nil {
		frame := p[used:]
		stamp, n := quick(frame)
		if n == 0 {
			stamp, n, err = b.cold(frame, now)
		}
		used += n
		if err != nil || stamp == noStamp || b.stalls {
			continue
		}
		at, first := stampTime(stamp, now), time.Duration(0)
		if b.load.cfg.Coalesce && b.repeated(frame, at) {
			continue
		}
		if first = at; b.load.cfg.Latest {
			first = b.replaced(frame, at)
		}
		count++
		for ; first <= at; first += b.load.period { // values that it has replaced count with their age, but are no deliveries
			if first >= from && first < to {
				measured++
				h.add(now - first)
				if now-first > lateDelivery {
					b.late.Store(int64(now))
				}
			}
		}
	}
	if count > 0 {
		b.deliveries.Add(count)
		b.measured.Add(measured)
	}
	return used, err
}

// replaced returns when the first of the values was meant to be sent that the latest value in a frame stands for, itself included.
func (b *bot) replaced(frame []byte, at time.Duration) time.Duration {
	alias, _, err := fields.ReadUint(frame[2:])
	if err != nil || frame[1] != byte(wire.FrameClientLatest) {
		return at
	}
	last, known := b.newest[uint32(alias)]
	b.newest[uint32(alias)] = at
	if !known || at <= last {
		return at
	}
	period := b.load.period
	return at - ((at-last+period/2)/period-1)*period
}

// repeated reports whether the latest value in a frame is no newer than one that has come before, so that a client would drop it. The agent
// sends a value again on the stream if its datagram is not acknowledged in time.
func (b *bot) repeated(frame []byte, at time.Duration) bool {
	alias, _, err := fields.ReadUint(frame[2:])
	if err != nil || frame[1] != byte(wire.FrameClientLatest) {
		return false
	}
	b.countedMu.Lock()
	defer b.countedMu.Unlock()
	if last, known := b.counted[uint32(alias)]; known && at <= last {
		return true
	}
	if b.counted == nil {
		b.counted = make(map[uint32]time.Duration)
	}
	b.counted[uint32(alias)] = at
	return false
}

// lateDelivery is the latency from which on a server counts as behind.
const lateDelivery = 100 * time.Millisecond

// noStamp is returned for frames that are no delivery.
const noStamp = math.MaxUint64

// cold takes a frame that quick does not read.
func (b *bot) cold(p []byte, now time.Duration) (stamp uint64, n int, err error) {
	f, n, err := wire.NextFrame(p)
	if err != nil {
		return noStamp, 0, err
	}
	switch f := f.(type) {
	case *wire.ClientUpdate:
		if f.Field == b.load.say {
			return noStamp, n, b.chat(f.Value, now)
		}
		stamp, err = readStamp(f.Value)
		return stamp, n, err
	case *wire.ClientLatest:
		stamp, err = readStamp(f.Value)
		return stamp, n, err
	case *wire.ClientWelcome:
		err = b.say(b.load.enterCall(b.zone))
	case *wire.ClientReply:
		if err = codeError("call", f.Code, f.Text); err == nil && f.Call == 1 { // the gate let it in
			err = b.say(b.interest(1))
		}
		b.requests.answered(b.load, f.Call, now, &b.requests.calls)
	case *wire.ClientInterestDone:
		b.open = true
		if f.Code == wire.CodeClosed && b.settled { // replaced by the next one: a step that came soon after
			b.requests.answered(b.load, f.Context, now, nil)
			return noStamp, n, nil
		}
		err = codeError("interest", f.Code, f.Text)
		b.requests.answered(b.load, f.Context, now, &b.requests.interests)
	case *wire.ClientEnterOwner:
		b.own = f.Alias
	case *wire.ClientEnter:
		b.seen[f.Alias] = struct{}{}
	case *wire.ClientEnters:
		for e := range f.All() {
			b.seen[e.Alias] = struct{}{}
		}
	case *wire.ClientLeave:
		delete(b.seen, f.Alias)
		delete(b.newest, f.Alias)
	case *wire.ClientSchema:
		err = errors.New("bench: the server is of another build: its schema differs")
	default:
		err = endError(f)
	}
	b.settle()
	return noStamp, n, err
}

// settle says once that the bot is inside, and once that it sees all others.
func (b *bot) settle() {
	if b.settled || !b.open || b.own == 0 {
		return
	}
	if !b.entered {
		b.entered = true
		close(b.inside)
	}
	if b.want < 0 || len(b.seen) == b.want {
		b.settled = true
		b.load.settled <- struct{}{}
	}
}

// interest is the request for what the bot sees.
func (b *bot) interest(context uint32) *wire.ClientAddInterest {
	zones := []do.Zone{b.zone}
	if w := b.load.cfg.grid; w != nil {
		zones = w.around(b.zone)
	}
	return &wire.ClientAddInterest{Context: context, Handle: 1, Parent: yardID(), Zones: zones}
}

// enterCall asks the gate to let a client in.
func (l *load) enterCall(zone do.Zone) *wire.ClientCall {
	return &wire.ClientCall{
		Call: 1, Ref: wire.UberDOGRef(gateNumber), Field: l.enter, Timeout: 30_000,
		Args: fields.AppendUint(fields.AppendArrayHeader(nil, 1), uint64(zone)),
	}
}

// isShort reports whether an error may go away with more bytes.
func isShort(err error) bool { return errors.Is(err, fields.ErrShort) }

// say writes a frame that is not of the hot path.
func (b *bot) say(f wire.Frame) error {
	_, err := b.conn.Write(wire.AppendFrame(nil, f))
	return err
}

// send sets the body's field, with the time at which this was meant to happen, and does what else is due. others are those with whom the
// player may change places.
func (b *bot) send(due time.Duration, n int, others []*bot) (err error) {
	l := b.load
	b.value = appendStamp(b.value[:0], due, uint16(n))
	b.set.Ref = wire.AliasRef(b.own)
	if l.cfg.Coalesce || l.cfg.Latest {
		b.latest.Ref, b.latest.Field, b.latest.Value = wire.AliasRef(b.own), l.last, b.value
		b.latest.Serial++
		b.frame = wire.AppendFrame(b.frame[:0], &b.latest)
	} else {
		b.frame = b.appendSet(b.frame[:0], l.pos, b.value)
	}
	if l.cfg.Coalesce {
		return b.conn.SendDatagram(b.frame)
	}
	if l.cfg.life != nil {
		err = b.act(due, others)
	}
	if err == nil {
		_, err = b.conn.Write(b.frame)
	}
	return err
}

// appendSet appends the frame that sets one field of the body.
func (b *bot) appendSet(frame []byte, field fields.Number, value []byte) []byte {
	b.set.Fields = fields.AppendMapHeader(b.set.Fields[:0], 1)
	b.set.Fields = fields.AppendUint(b.set.Fields, uint64(field))
	b.set.Fields = append(b.set.Fields, value...)
	if !b.load.cfg.NoAck {
		b.set.Context = max(b.set.Context+1, 1)
	}
	return wire.AppendFrame(frame, &b.set)
}
