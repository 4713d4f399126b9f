//go:build linux

package load

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/leanlink"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func (r *run) field(class, name string) fields.Number {
	return r.Schema.Class(class).FieldByName(name).Number
}

// quicNet has the UDP sockets of a run by QUIC, and is zero otherwise.
type quicNet struct {
	net    *leanlink.Net
	server *net.UDPAddr
}

func (r *run) openQUIC() (err error) {
	if r.Protocol == QUIC {
		r.quic.server = &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: r.Port}
		r.quic.net, err = leanlink.New(r.Players, r.quic.server)
	}
	return err
}

func (q *quicNet) flush() {
	if q.net != nil {
		q.net.Flush()
	}
}

func (q *quicNet) close() {
	if q.net != nil {
		_ = q.net.Close()
	}
}

// session is a client that keeps no objects. As the libraries do, it asks for a token to return with, so that the agent keeps what it has
// sent. It sends heartbeats and pings, and by QUIC its inputs and pings travel in datagrams.
type session struct {
	r                *run
	p                *player
	stream, datagram func([]byte)
	in               leanlink.Stream
	own              uint32 // alias
	admitted, asked  bool   // the first call was answered; it has asked for its interest
	open             bool   // its interest
	replied          func(*wire.ClientReply, time.Duration)

	small    wire.SmallDecoder
	serials  map[uint32]uint16 // the newest of each alias, if values may come twice: by QUIC, or under a budget
	observer *observer         // nil for most players
}

// enterCall is the id of each session's first call.
const enterCall = 1

func (r *run) joinOTPD(ctx context.Context, p *player) error {
	s := &session{r: r, p: p}
	if r.Protocol == QUIC || r.walkers {
		s.serials = map[uint32]uint16{}
	}
	if r.Protocol == WebSocket {
		return r.dial("/", func(c *webSocket) {
			c.take, s.stream, s.datagram = func(b []byte, at time.Duration) { s.take(b, false, at) }, c.write, c.write
			s.start()
		})
	}
	c, err := r.quic.net.Dial(ctx, r.quic.server, r.TLS, func(b []byte, datagram bool) {
		at := r.now()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.bytes += len(b)
		s.take(b, datagram, at)
	}, func(err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.fail("%w", err)
	})
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.stream, s.datagram = func(b []byte) { _, _ = c.Write(b) }, func(b []byte) { _ = c.SendDatagram(b) }
	s.start()
	return nil
}

func (s *session) say(by func([]byte), f wire.Frame) {
	s.r.scratch = wire.AppendFrame(s.r.scratch[:0], f)
	by(s.r.scratch)
}

func call(id uint32, field fields.Number, args []byte) *wire.ClientCall {
	return &wire.ClientCall{Call: id, Ref: wire.UberDOGRef(world.GateNumber), Field: field, Timeout: 30_000, Args: args}
}

func (s *session) start() {
	beats := s.p.i
	s.p.session, s.p.send = s, s.sender()
	s.p.beat = func() {
		s.say(s.stream, &wire.ClientHeartbeat{Frames: s.in.Frames})
		if beats++; beats%5%2 == 1 { // twice in ten seconds
			s.say(s.datagram, &wire.ClientPing{T1: int64(s.r.now())})
		}
	}
	if s.r.Workload == world.Wedding && s.p.i < observers {
		s.observe()
	}

	reads := wire.ReadsAll | wire.ReadsToken | wire.ReadsPatches | wire.ReadsLatestBatch
	if !s.r.Whole {
		reads |= wire.ReadsSmall
	}
	sum := s.r.Schema.Fingerprint()
	s.say(s.stream, &wire.ClientHello{Schema: sum[:], Enters: true, Reads: reads})
}

// sender returns the function that sends the player's n-th value.
func (s *session) sender() func(n int) {
	if s.r.Workload == world.Tick {
		set, steer := wire.ClientSet{}, s.r.field("Avatar", "Steer")
		return func(n int) {
			set.Ref, set.Context = wire.AliasRef(s.own), set.Context+1
			set.Fields = s.r.state(s.p, n).Append(fields.AppendUint(fields.AppendMapHeader(set.Fields[:0], 1), uint64(steer)))
			s.say(s.stream, &set)
		}
	}
	class := cmp.Or(map[world.Workload]string{world.Grid: "Hero", world.Template: "Avatar"}[s.r.Workload], "Runner")
	if s.r.walkers {
		class = "Walker"
	}
	latest := wire.ClientSetLatest{Field: s.r.field(class, "Stick")}
	return func(n int) {
		latest.Ref, latest.Serial, latest.Value = wire.AliasRef(s.own), latest.Serial+1, s.appendInputs(latest.Value[:0], n)
		s.say(s.datagram, &latest)
	}
}

// appendInputs appends the value of a do.Input: the inputs up to the n-th that the player has not seen used, of a second at most.
func (s *session) appendInputs(b []byte, n int) []byte {
	first := max(s.p.last[s.p.i%s.r.Group], n-int(time.Second/s.r.sendEvery)) + 1
	b = fields.AppendArrayHeader(fields.AppendUint(fields.AppendArrayHeader(b, 2), uint64(s.r.state(s.p, first).Ack)), n-first+1)
	for i := first; i <= n; i++ {
		if s.r.walkers {
			b = s.r.appendWalkerStick(b, s.p, i)
			continue
		}
		v := s.r.state(s.p, i)
		if b = fields.AppendArrayHeader(b, 2); s.r.Workload == world.Template { // keys, of which one at least is pressed
			b = fields.AppendInt(fields.AppendInt(b, int64(math.Round(float64(v.X/3)))), int64(math.Round(float64(v.Y/3))))
		} else {
			b = fields.AppendFloat32(fields.AppendFloat32(b, v.X), v.Y)
		}
	}
	return b
}

func (s *session) take(b []byte, datagram bool, at time.Duration) {
	frame := func(b []byte) (int, error) { return s.takeFrame(b, datagram, at) }
	if err := s.in.Take(b, datagram, frame); err != nil {
		s.r.fail("%w", err)
	}
}

func (s *session) takeFrame(b []byte, datagram bool, at time.Duration) (int, error) {
	switch kind, _ := wire.PeekFrame(b); kind {
	case wire.FrameClientLatest:
		f, n, err := wire.ParseClientLatest(b)
		if err == nil {
			s.saw(&f, at)
		}
		return n, err
	case wire.FrameClientSmall:
		f, n, err := wire.ParseClientSmall(b)
		if err != nil {
			return n, err
		}
		for s.small.Begin(&f, datagram); s.small.Next(); {
			s.saw(&s.small.Latest, at)
		}
		return n, s.small.Err()
	case wire.FrameClientLatestBatch:
		f, n, err := wire.ParseClientLatestBatch(b)
		for values := f.Reader(); err == nil && values.Next(); {
			s.saw(&values.Latest, at)
		}
		return n, err
	}
	f, n, err := wire.NextFrame(b)
	if err == nil {
		s.other(f, at)
		err = leanlink.Refusal(f)
	}
	return n, err
}

// saw counts a state. Its last member is the Ack, which is 0 or takes five bytes.
func (s *session) saw(f *wire.ClientLatest, at time.Duration) {
	if s.serials != nil {
		if newest, known := s.serials[f.Alias]; known && int16(f.Serial-newest) <= 0 {
			return
		}
		s.serials[f.Alias] = f.Serial
	}
	if s.observer != nil {
		s.sight(f, at)
	}

	state, ack := f.Value, uint32(0)
	if n := len(state) - 5; n > 0 && state[n] == 0xce { // MessagePack's uint32
		ack = binary.BigEndian.Uint32(state[n+1:])
	}
	if s.r.saw(s.p, ack, at); int(ack>>16) == s.p.i+1 {
		s.r.ticks++
	}
}

func (s *session) other(f wire.Frame, at time.Duration) {
	zone := do.Zone(1 + s.p.i/s.r.Group)
	switch f := f.(type) {
	case *wire.ClientWelcome:
		if s.r.Workload != world.Template {
			s.say(s.stream, call(enterCall, s.r.field("Gate", "Enter"), fields.AppendUint(nil, uint64(zone))))
			break
		}
		guest := call(enterCall, s.r.field("Auth", "Guest"), fields.AppendString(fields.AppendArrayHeader(nil, 1), ""))
		guest.Ref = wire.UberDOGRef(auth.Number)
		s.say(s.stream, guest)
	case *wire.ClientReply:
		switch {
		case f.Code != wire.CodeOK:
			s.r.fail("%v", f)
		case f.Call != enterCall:
			s.replied(f, at)
		case s.r.Workload == world.Transfers:
			s.r.entered(s.p)
		default:
			s.admitted = true
		}
	case *wire.ClientProbe:
		s.say(s.stream, &wire.ClientHeartbeat{Frames: s.in.Frames + 1})
	case *wire.ClientLeave:
		s.small.Forget(f.Alias)
		delete(s.serials, f.Alias)
	case *wire.ClientInterestDone:
		s.open = true
	case *wire.ClientEnterOwner:
		s.own = f.Alias
	}
	if s.admitted && s.own != 0 && s.r.Workload == world.Purchases { // a customer sees nobody
		s.asked, s.open = true, true
	}
	if s.admitted && s.own != 0 && !s.asked {
		if s.asked = true; s.r.onGrid {
			s.say(s.stream, &wire.ClientFollow{Context: 1, Handle: 1, Ref: wire.AliasRef(s.own)})
		} else {
			s.say(s.stream, &wire.ClientAddInterest{Context: 1, Handle: 1, Parent: world.ID(), Zones: []do.Zone{zone}})
		}
	}
	if s.open && s.own != 0 {
		s.r.entered(s.p)
	}
}

const (
	// InFlight is how many transfers each connection keeps open.
	InFlight = 40
	// callsMost is how many calls a connection makes in a second: an agent ejects a client above 1,000 frames.
	callsMost  = 950
	settleTime = 30 * time.Second
)

// caller is a connection that transfers.
type caller struct {
	*session
	next uint32
	open map[uint32]time.Duration // when the calls were sent
}

// transfer is a closed loop: latency is from the write of a call to the read of its answer. Answers come in bursts, so the measured
// time ends with the last of them. Then the game compares the rows with its memory.
func (r *run) transfer(ctx context.Context) (Result, error) {
	var callers []*caller
	open := 0
	r.mu.Lock()
	for _, p := range r.players {
		c := &caller{session: p.session, next: enterCall + 1, open: map[uint32]time.Duration{}}
		c.replied = func(f *wire.ClientReply, at time.Duration) {
			if ok, _, _ := fields.ReadBool(f.Result); !ok {
				r.fail("a transfer was declined, or the rows do not add up")
			}
			if at >= r.from {
				r.latency = append(r.latency, at-c.open[f.Call])
				r.deliveries++
			}
			delete(c.open, f.Call)
			open--
		}
		callers = append(callers, c)
	}
	r.mu.Unlock()
	var a usage
	var result Result
	audited, transfer := false, r.field("Gate", "Transfer")
	done, err := r.until(ctx, r.to+settleTime, func() bool {
		now := r.now()
		if a.at == 0 && now >= r.from {
			r.Measuring()
			a = r.usage()
		}
		switch {
		case now < r.to:
			for _, c := range callers {
				open += c.fill(transfer, now)
			}
		case open == 0 && !audited:
			result, audited, open = r.result(a, r.usage(), len(r.latency)), true, 1
			c := callers[0]
			c.say(c.stream, call(c.next, r.field("Gate", "Audit"), fields.AppendBool(nil, true)))
		}
		return audited && open == 0
	})
	if err == nil && !done {
		err = errors.New("some calls were not answered")
	}
	result.Came, result.Others = 1, 0 // PostgreSQL is among the others
	return result, err
}

// fill sends transfers until InFlight are open, and returns how many.
func (c *caller) fill(transfer fields.Number, now time.Duration) (n int) {
	r := c.r
	var args [24]byte
	out := r.scratch[:0]
	for allowed := InFlight + callsMost*(now-r.begin).Seconds(); len(c.open) < InFlight && float64(c.next) < allowed; c.next++ {
		from := rand.IntN(world.Accounts)
		if r.Hot {
			from = 0
		}
		to := (from + 1 + rand.IntN(world.Accounts-1)) % world.Accounts
		if rand.IntN(2) == 0 {
			from, to = to, from
		}
		order := fields.AppendUint(fields.AppendUint(fields.AppendArrayHeader(args[:0], 3), uint64(from)), uint64(to))
		out = wire.AppendFrame(out, call(c.next, transfer, fields.AppendInt(order, 1+rand.Int64N(100))))
		c.open[c.next] = now
		n++
	}
	if r.scratch = out; n > 0 {
		c.stream(out)
	}
	return n
}
