package bench

import (
	"crypto/tls"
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
	"github.com/otpd/otpd/internal/rig/leanlink"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// bot is one client. Its reader is a state machine: each frame from the server decides what the bot says next.
type bot struct {
	// Set before read runs, then read-only; the zone of a walker belongs to the pacer once it is inside.
	load   *load
	conn   transport.Conn
	zone   do.Zone
	want   int           // other bodies in its zone, -1: any number. Its own does not enter, the session knows it already
	hears  int           // of those that see it, how many count deliveries: its updates cause as many
	stalls bool          // it sends nothing, and stops reading when the measured time begins
	inside chan struct{} // closed when it has its body and its interest is open

	taking sync.Mutex // held while frames are taken, from the stream or from a datagram
	// Guarded by taking.
	in      leanlink.Stream
	seen    map[uint32]struct{}      // aliases of bodies in view
	newest  map[uint32]time.Duration // when the last latest value of each body in view was meant to be sent
	own     uint32                   // alias of its body. Read-only once it has settled
	open    bool                     // its interest is
	entered bool
	settled bool

	deliveries, bytes atomic.Uint64 // bytes: of frames, to the client
	requests          sync.Map      // a walker's calls and interests without an answer: when each was meant to be sent, by call or context

	// Owned by stall, read when all readers have ended.
	ejectedAfter time.Duration // since it stopped reading; 0: it was not ejected
	ejectedFor   wire.Reason

	// Owned by the pacer, from when all have settled.
	set    wire.ClientSet
	latest wire.ClientSetLatest
	value  []byte
	frame  []byte
}

// helloMeta stands before the number of a bot's zone in its hello, for the bare server of an earlier build.
const helloMeta = "otpd bench, zone "

// readBuffer is how much a bot reads at once: more than what a flush of the busiest zone brings.
const readBuffer = 64 << 10

// dialTries is how often a bot tries to connect before it gives up.
const dialTries = 4

// dial connects a bot and says hello; the rest is its readers'.
func (l *load) dial(addr string, trust *tls.Config, b *bot) (err error) {
	b.load, b.seen, b.newest, b.inside = l, map[uint32]struct{}{}, map[uint32]time.Duration{}, make(chan struct{})
	// A bot that stalls hears of its end where datagrams come.
	cfg := transport.DialConfig{TLS: trust, NoDatagrams: !l.cfg.Coalesce && !b.stalls}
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
	sum := schema().Fingerprint()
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
		if closed, ok := errors.AsType[*transport.ClosedError](err); ok && closed.Remote {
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

// take gets what comes over the bot's connection. An error ends the run.
func (b *bot) take(p []byte, datagram bool) {
	l, now, count := b.load, b.load.now(), uint64(0)
	from, to := l.window()
	b.taking.Lock()
	defer b.taking.Unlock()
	err := b.in.Take(p, datagram, func(frame []byte) (n int, err error) {
		stamp, n := quick(frame)
		if n == 0 {
			stamp, n, err = b.cold(frame, now)
		}
		if err != nil || stamp == noStamp || b.stalls {
			return n, err
		}
		at := stampTime(stamp, now)
		first := b.first(frame, at)
		if first <= at {
			count++
		}
		for ; first <= at; first += l.period { // values that it has replaced count with their age, but are no deliveries
			if first >= from && first < to {
				if l.latency.Add(now - first); now-first > lateDelivery {
					l.behind.Store(int64(now))
				}
			}
		}
		return n, nil
	})
	b.bytes.Add(uint64(len(p)))
	if b.deliveries.Add(count); err != nil {
		l.ended(err)
	}
}

// first returns when the first of the values was meant to be sent that the value in a frame stands for, itself included. That is after at for
// a value that a client would drop: the agent sends one again on the stream if its datagram is not acknowledged in time.
func (b *bot) first(frame []byte, at time.Duration) time.Duration {
	if frame[1] != byte(wire.FrameClientLatest) {
		return at
	}
	alias, _, _ := fields.ReadUint(frame[2:]) // the frame was read
	last, known := b.newest[uint32(alias)]
	b.newest[uint32(alias)] = max(at, last)
	switch period := b.load.period; {
	case known && b.load.cfg.Coalesce && at <= last:
		return at + period
	case known && b.load.cfg.Latest && at > last:
		return at - ((at-last+period/2)/period-1)*period
	}
	return at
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
		err = b.say(enterCall(b.zone))
	case *wire.ClientReply:
		if err = codeError("call", f.Code, f.Text); err == nil && f.Call == 1 { // the gate let it in
			err = b.say(b.interest(1))
		}
		b.answered(f.Call, now, &b.load.calls)
	case *wire.ClientInterestDone:
		b.open = true
		if f.Code == wire.CodeClosed && b.settled { // replaced by the next one: a step that came soon after
			b.answered(f.Context, now, nil)
			return noStamp, n, nil
		}
		err = codeError("interest", f.Code, f.Text)
		b.answered(f.Context, now, &b.load.interests)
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
	default:
		err = leanlink.Refusal(f)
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
func enterCall(zone do.Zone) *wire.ClientCall {
	return &wire.ClientCall{
		Call: 1, Ref: wire.UberDOGRef(gateNumber), Field: field("Gate", "Enter"), Timeout: 30_000,
		Args: fields.AppendUint(fields.AppendArrayHeader(nil, 1), uint64(zone)),
	}
}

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

// connect makes the connection of a bot.
func (l *load) connect(addr string, cfg transport.DialConfig, b *bot) (transport.Conn, error) {
	if l.cfg.WebSocket {
		return transport.DialTLS(l.ctx, addr, cfg)
	}
	if l.lean == nil {
		return l.dialer.Dial(l.ctx, addr, cfg)
	}
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return nil, err
	}
	c, err := l.lean.Dial(l.ctx, to, cfg.TLS, b.take, l.ended)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// A stamp is the time at which an update was meant to be sent, in the three int16 of a Body's field: microseconds
// since the run's zero in 15 and 14 bits, then a counter. It comes round after 9 minutes, so only differences of less
// than half of that mean anything. The second and third value have bit 14 set, so that they take three bytes like most
// int16, whenever in a run they are sent.

const (
	stampBits = 29
	stampMask = 1<<stampBits - 1
	stampHigh = 1 << 14
)

// appendStamp appends the value of a field.
func appendStamp(dst []byte, at time.Duration, n uint16) []byte {
	us := uint64(at/time.Microsecond) & stampMask
	dst = fields.AppendArrayHeader(dst, 3)
	dst = fields.AppendInt(dst, int64(us&0x7fff))
	dst = fields.AppendInt(dst, int64(us>>15|stampHigh))
	return fields.AppendInt(dst, int64(n&(stampHigh-1)|stampHigh))
}

// readStamp reads the stamp of a field's value.
func readStamp(value []byte) (stamp uint64, err error) {
	_, rest, err := fields.ReadArrayHeader(value)
	var of [2]int64
	for i := range of {
		if err == nil {
			of[i], rest, err = fields.ReadInt(rest)
		}
	}
	if err != nil {
		return noStamp, fmt.Errorf("bench: a delivery without a stamp: %w", err)
	}
	return uint64(of[1]&^stampHigh)<<15 + uint64(of[0]), nil
}

// stampTime is when an update with that stamp was meant to be sent, as of now.
func stampTime(stamp uint64, now time.Duration) time.Duration {
	us := now / time.Microsecond
	age := (uint64(us) - stamp) & stampMask
	if age > stampMask/2 {
		age = 0 // sent a little before it was meant to be: no timer is that exact
	}
	return (us - time.Duration(age)) * time.Microsecond
}

// The bots of a full zone read millions of deliveries a second on one core. So quick reads the usual form by its bytes,
// without a call for each member. All other frames are decoded by package wire.

// quickMost is the longest delivery in the usual form: header, the frame's number, alias, serial, field, stamp.
const quickMost = 2 + 5 + 5 + 5 + 1 + 3*3

// uintLen is how long an unsigned number is that begins with a byte, up to 32 bits; 0: something else begins with it.
var uintLen = func() (t [256]uint8) {
	for c := range 0x80 {
		t[c] = 1
	}
	t[0xcc], t[0xcd], t[0xce] = 2, 3, 5
	return t
}()

// quick reads the stamp and the length of a delivery; length 0: it is something else.
func quick(p []byte) (stamp uint64, n int) {
	if len(p) < quickMost {
		return 0, 0
	}
	before := 2 // alias and field
	switch {
	case p[0] == 0x94 && p[1] == byte(wire.FrameClientUpdate):
	case p[0] == 0x95 && p[1] == byte(wire.FrameClientLatest):
		before = 3
	default:
		return 0, 0
	}
	n = 2
	for range before {
		l := uintLen[p[n]]
		if l == 0 {
			return 0, 0
		}
		n += int(l)
	}
	if p[n] != 0x93 {
		return 0, 0
	}
	n++
	var of [3]uint64
	for i := range of {
		switch c := p[n]; {
		case c < 0x80:
			of[i] = uint64(c)
			n++
		case c == 0xcc:
			of[i] = uint64(p[n+1])
			n += 2
		case c == 0xcd:
			of[i] = uint64(p[n+1])<<8 | uint64(p[n+2])
			n += 3
		default:
			return 0, 0
		}
	}
	return of[0] | (of[1]&^stampHigh)<<15, n
}
