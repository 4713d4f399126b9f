package repl

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// carrier exchanges the frames of the client protocol.
type carrier interface {
	send(frame []byte) error                                 // for any goroutine
	listen(ctx context.Context, take func(wire.Frame)) error // until the connection or ctx ends
	close()
}

// Server says where players connect.
type Server struct {
	Addr    string      // host:port, which means TLS, or an http, https, ws or wss URL
	TLS     *tls.Config // nil: the system's roots
	Version string      // of the game, if the daemon requires one
	Carrier string      // "quic" or "websocket"; otherwise QUIC, and WebSocket where UDP does not get through
}

// dialer connects players, who share its sockets and its schema.
type dialer struct {
	Server
	reads   wire.Reads // besides what every session reads
	quic    transport.Dialer
	schema  atomic.Pointer[do.Schema] // the newest that the server has sent
	in, out atomic.Int64              // bytes of frames

	askOnce sync.Once
	info    daemon.ClientInfo // Set by askOnce.
}

// noRelocate reports whether the server ejects a player who moves an object. Only its /client.json tells, and without an answer it does not.
func (d *dialer) noRelocate() bool {
	d.askOnce.Do(func() {
		base := d.Addr
		if !transport.IsURL(base) {
			base = "https://" + base
		}
		u, err := transport.ParseURL(base)
		if err != nil {
			return
		}
		web := http.Client{Timeout: defaultTimeout / 5, Transport: &http.Transport{TLSClientConfig: d.TLS.Clone(), Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
		if answer, err := web.Get(u.JoinPath("client.json").String()); err == nil {
			defer answer.Body.Close()
			_ = json.NewDecoder(answer.Body).Decode(&d.info)
		}
	})
	return d.info.NoRelocate
}

// player is a client's connection.
type player struct {
	*dialer
	conn      transport.Conn
	stream    *transport.Reader
	unread    []byte        // whole frames
	received  atomic.Uint64 // frames on the stream, which heartbeats acknowledge
	beat      time.Duration // between two heartbeats; 0: not welcomed yet
	roundTrip time.Duration // of the hello
	writing   sync.Mutex
}

// dial returns a player whom the server has welcomed, and the schema of that session.
func (d *dialer) dial(ctx context.Context) (_ *player, s *do.Schema, err error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	p := &player{dialer: d}
	for again := true; again; again = errors.Is(err, transport.ErrRefused) && sleep.For(ctx, 200*time.Millisecond) {
		switch cfg := (transport.DialConfig{TLS: d.TLS}); d.Carrier {
		case "quic":
			p.conn, err = d.quic.Dial(ctx, d.Addr, cfg)
		case "websocket":
			p.conn, err = transport.DialTLS(ctx, d.Addr, cfg)
		default:
			p.conn, err = transport.DialAny(ctx, &d.quic, d.Addr, cfg)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	p.stream = transport.NewReader(p.conn, wire.MaxFrame)
	defer context.AfterFunc(ctx, func() { _ = p.conn.Close(0, "no welcome in time") })()
	if s, err = p.greet(); err != nil {
		_ = p.conn.Close(0, transport.Goodbye) // it may have ended already
	}
	return p, s, err
}

// greet says hello, and again with the server's schema if that is news.
func (p *player) greet() (*do.Schema, error) {
	reads := p.reads | wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch | wire.ReadsLonger
	reads |= wire.ReadsMaintenance
	for s, early := p.schema.Load(), false; ; early = true {
		var sum [32]byte
		if s != nil {
			sum = s.Fingerprint()
		}
		hello := &wire.ClientHello{Version: p.Version, Schema: sum[:], Meta: "otpd repl", Early: early, Enters: true, Reads: reads}
		began := time.Now()
		_ = p.send(wire.AppendFrame(nil, hello)) // next learns why
		f, err := p.next()
		switch f := f.(type) {
		case *wire.ClientSchema:
			if s, err = do.ParseSchema(f.Text); err == nil {
				p.schema.Store(s)
				continue
			}
		case *wire.ClientWelcome:
			p.beat, p.roundTrip = min(2*time.Second, cmp.Or(time.Duration(f.Heartbeat)*time.Millisecond, time.Hour)/3), time.Since(began)
			return s, nil
		}
		return nil, cmp.Or(err, fmt.Errorf("%s has answered the hello with a %T", p.Addr, f))
	}
}

func (p *player) ejected(reason wire.Reason, text string) error {
	if reason == wire.ReasonNotReady && p.beat == 0 {
		return fmt.Errorf("%s has no classes yet: start the game", p.Addr)
	}
	return fmt.Errorf("%w: %s (reason %d)", errEnded, text, reason)
}

// next returns the next frame of the stream.
func (p *player) next() (_ wire.Frame, err error) {
	if len(p.unread) == 0 {
		p.unread, err = p.stream.Next()
		if closed, ok := errors.AsType[*transport.ClosedError](err); ok && closed.Remote && closed.Reason != 0 {
			return nil, p.ejected(closed.Reason, closed.Text) // the close has overtaken the Eject
		} else if err != nil {
			return nil, err
		}
		p.in.Add(int64(len(p.unread)))
	}
	f, n, err := wire.NextFrame(p.unread)
	if eject, ok := f.(*wire.ClientEject); ok {
		return nil, p.ejected(eject.Reason, eject.Text)
	}
	p.unread = p.unread[n:]
	p.received.Add(1)
	return f, err
}

func (p *player) listen(ctx context.Context, take func(wire.Frame)) error {
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work.Go(func() {
		for sleep.For(ctx, p.beat) {
			_ = p.send(wire.AppendFrame(nil, &wire.ClientHeartbeat{Frames: p.received.Load()})) // next learns why
		}
	})
	work.Go(func() { // ends at once on a WebSocket
		for b, err := p.conn.ReceiveDatagram(ctx); err == nil; b, err = p.conn.ReceiveDatagram(ctx) {
			p.in.Add(int64(len(b)))
			for f, n, err := wire.NextFrame(b); err == nil; f, n, err = wire.NextFrame(b) {
				take(f)
				b = b[n:]
			}
		}
	})
	f, err := p.next()
	for ; err == nil; f, err = p.next() {
		take(f)
	}
	return err
}

func (p *player) send(frame []byte) error {
	defer time.AfterFunc(defaultTimeout, func() { _ = p.conn.Close(0, "the server does not read") }).Stop()
	p.writing.Lock()
	defer p.writing.Unlock()
	p.out.Add(int64(len(frame)))
	_, err := p.conn.Write(frame)
	return err
}

func (p *player) close() {
	_ = p.send(wire.AppendFrame(nil, &wire.ClientDisconnect{})) // the session may be over
	_ = p.conn.Close(0, transport.Goodbye)
}

// These are the times of client.Predictor and its repository.
const (
	repeatAfter = 200 * time.Millisecond // without an answer to the newest inputs, they are sent again on the stream
	inputSlack  = 200 * time.Millisecond // inputs that wait for longer than this and a round trip slow the next ones down by a tenth
)

// inputs are those for one object that the AI has not used yet. The session's mu guards them.
type inputs struct {
	first    uint32      // the number of the oldest
	unused   [][]byte    // encoded
	made     []time.Time // of each
	serial   uint16      // of the newest frame
	answered uint16      // the serial of the last answer
}

// confirm drops the inputs up to a number, and tells how long each has waited.
func (in *inputs) confirm(used uint32, waited func(time.Duration)) {
	if n := int(int32(used-in.first)) + 1; n > 0 {
		n = min(n, len(in.unused))
		for _, made := range in.made[:n] {
			waited(time.Since(made))
		}
		in.first, in.unused, in.made = used+1, in.unused[n:], in.made[n:]
	}
}

// value encodes the inputs as the value of their field.
func (in *inputs) value() []byte {
	head := fields.AppendArrayHeader(fields.AppendUint(fields.AppendArrayHeader(nil, 2), uint64(in.first)), len(in.unused))
	return append(head, bytes.Join(in.unused, nil)...)
}

// used returns the number of the last input that the AI has used.
func (o *object) used() uint32 {
	_, f := o.class.Inputs()
	_, rest, _ := fields.ReadArrayHeader(o.values[f.Number]) // without a value none was used
	for range slices.IndexFunc(f.Type.Members(), func(m fields.Member) bool { return m.Name == "Input" }) {
		n, _ := fields.Skip(rest)
		rest = rest[n:]
	}
	used, _, _ := fields.ReadUint(rest)
	return uint32(used)
}

// input sends one input for each step of a duration, as a client does while a key is held. It returns when the last one was sent.
func (s *session) input(ctx context.Context, args string) error {
	path, rest := cutWord(args)
	at := strings.LastIndexAny(rest, " \t")
	if at < 0 {
		return errUsage
	}
	d, err := parseDuration(rest[at+1:])
	if err != nil {
		return err
	}
	value, err := parseValue(rest[:at])
	if err != nil {
		return err
	}
	o, f, err := s.target(ctx, "input", path)
	if err != nil {
		return err
	}
	p, ok := s.carrier.(*player)
	if !ok {
		return errors.New("only a player can do that")
	}
	one, err := wire.ParseFieldJSON(f, map[string]any{"First": json.Number("0"), "Inputs": []any{value}})
	if err != nil {
		return &refusal{wire.CodeMalformed, err.Error()}
	}
	one = one[3:] // after the struct's header, First, and the list's header
	period, next := time.Duration(float64(time.Second)/f.Rate), time.Now()
	for i := range max(1, int(d/period)) {
		s.mu.Lock()
		in := s.inputs[o.id]
		if in == nil {
			in = &inputs{first: o.used() + 1}
			s.inputs[o.id] = in
		}
		if len(in.unused) < int(math.Ceil(f.Rate)) {
			in.unused, in.made = append(in.unused, one), append(in.made, time.Now())
			s.made++
		}
		if in.serial++; time.Duration(len(in.unused)-1)*period > p.roundTrip+inputSlack {
			next = next.Add(period / 9)
		}
		s.mu.Unlock()
		if i > 0 {
			s.sendInputs(p, o.id, in.serial, s.datagrams) // only this goroutine changes the serial
		} else if err := s.setInputs(ctx, o, f, in); err != nil {
			return err
		}
		next = next.Add(period)
		if err := s.sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// setInputs sends all unused inputs as a set, whose answer tells the script of a refusal. Refused inputs are not sent again.
func (s *session) setInputs(ctx context.Context, o *object, f *do.Field, in *inputs) error {
	s.mu.Lock()
	value := json.RawMessage(wire.AppendFieldJSON(nil, f, in.value()))
	s.mu.Unlock()
	_, err := s.ask(ctx, o.id+"."+f.Name, value)
	if err != nil {
		s.change(func() { delete(s.inputs, o.id) })
	}
	return err
}

// sendInputs sends all unused inputs of an object, unless it has left, or the frame with that serial has an answer or a successor.
func (s *session) sendInputs(p *player, id string, serial uint16, datagram bool) {
	s.mu.Lock()
	o, in := s.objects[id], s.inputs[id]
	if o == nil || in == nil || serial != in.serial || serial == in.answered {
		s.mu.Unlock()
		return
	}
	f, _ := o.class.Inputs()
	frame := wire.AppendFrame(nil, &wire.ClientSetLatest{Ref: wire.AliasRef(o.alias), Serial: in.serial, Field: f.Number, Value: in.value()})
	s.mu.Unlock()
	if datagram && p.conn.SendDatagram(frame) == nil {
		time.AfterFunc(repeatAfter, func() { s.sendInputs(p, id, serial, false) })
		p.out.Add(int64(len(frame)))
	} else {
		_ = p.send(frame) // the receiver learns why
	}
}
