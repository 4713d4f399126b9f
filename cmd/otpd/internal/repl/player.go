package repl

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/internal/sleep"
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
	quic    link.Dialer
	schema  atomic.Pointer[do.Schema] // the newest that the server has sent
	in, out atomic.Int64              // bytes of frames

	askOnce sync.Once
	info    daemon.ClientInfo // Set by askOnce.
}

// noRelocate reports whether the server ejects a player who moves an object. Only its /client.json tells, and without an answer it does not.
func (d *dialer) noRelocate() bool {
	d.askOnce.Do(func() {
		base := d.Addr
		if !link.IsURL(base) {
			base = "https://" + base
		}
		u, err := link.ParseURL(base)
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
	conn      link.Conn
	stream    *link.Reader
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
	for again := true; again; again = errors.Is(err, link.ErrRefused) && sleep.For(ctx, 200*time.Millisecond) {
		switch cfg := (link.DialConfig{TLS: d.TLS}); d.Carrier {
		case "quic":
			p.conn, err = d.quic.Dial(ctx, d.Addr, cfg)
		case "websocket":
			p.conn, err = link.DialTLS(ctx, d.Addr, cfg)
		default:
			p.conn, err = link.DialAny(ctx, &d.quic, d.Addr, cfg)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	p.stream = link.NewReader(p.conn, wire.MaxFrame)
	defer context.AfterFunc(ctx, func() { _ = p.conn.Close(0, "no welcome in time") })()
	if s, err = p.greet(); err != nil {
		_ = p.conn.Close(0, link.Goodbye) // it may have ended already
	}
	return p, s, err
}

// greet says hello, and again with the server's schema if that is news.
func (p *player) greet() (*do.Schema, error) {
	reads := p.reads | wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch | wire.ReadsLonger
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
		if closed, ok := errors.AsType[*link.ClosedError](err); ok && closed.Remote && closed.Reason != 0 {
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
	_ = p.conn.Close(0, link.Goodbye)
}
