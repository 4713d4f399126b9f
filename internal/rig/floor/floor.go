// Package floor is the barest server that the benchmarks' clients can play against: the sockets, TLS and QUIC as otpd opens them, and a loop
// that encodes each zone once and writes it to those who see it. It has no objects, checks nothing and repeats nothing, nobody changes zone,
// and a client that does not read holds up all. What it costs, any server on these libraries costs.
package floor

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

const (
	parts     = 10                   // into which a tick is spread
	readEvery = 2 * time.Millisecond // as an agent gathers input
)

// Config says what a Server does. What a player sets goes to all of its zone, and to itself in place of an acknowledgement.
type Config struct {
	Listen transport.ListenConfig

	// Place returns the zone of the n-th player and those that it sees. nil: the zone that its first call names, and only that.
	Place func(n int) (at do.Zone, sees []do.Zone)

	// With a Tick, each zone has a new state for each of its players and Creatures that often, from the first input on. State appends that
	// of the k-th. ack is the number of its last input.
	Tick      time.Duration
	Creatures int
	State     func(b []byte, serial uint16, k int, ack uint32) []byte
}

// Server is a floor that runs.
type Server struct {
	// Set by Serve, then read-only.
	cfg      Config
	listener transport.Listener
	poller   *transport.Poller

	mu sync.Mutex
	// Guarded by mu.
	zones      map[do.Zone]*zone
	used, owed []*zone // those with players, and with pending sets
	count      int     // of players
	playing    bool
}

type zone struct {
	players []*player
	serial  uint16
	states  []byte // frames of its last tick
	pending []byte // frames of sets since the last flush
}

type player struct {
	transport.Conn
	at         *zone
	sees       []*zone
	alias, ack uint32
}

// Serve starts a server, which runs until the process ends.
func Serve(cfg Config) (_ *Server, err error) {
	s := &Server{cfg: cfg, zones: map[do.Zone]*zone{}}
	if s.listener, err = transport.Listen(cfg.Listen); err != nil {
		return nil, err
	}
	if s.poller, err = transport.NewPoller(); err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	go s.accept(context.Background())
	go func() {
		for more, err := s.poller.Poll(); err == nil; more, err = s.poller.Poll() {
			if !more {
				time.Sleep(readEvery)
			}
		}
	}()
	if cfg.Tick > 0 {
		go s.every(cfg.Tick/parts, s.ticker())
	}
	return s, nil
}

// every calls f with mu held and the number of the round, once in each period.
func (s *Server) every(period time.Duration, f func(n int)) {
	for n, start := 0, time.Now(); ; n++ {
		time.Sleep(time.Until(start.Add(time.Duration(n) * period)))
		s.mu.Lock()
		f(n)
		s.mu.Unlock()
	}
}

func (s *Server) accept(ctx context.Context) {
	for conn, err := s.listener.Accept(ctx); err == nil; conn, err = s.listener.Accept(ctx) {
		p := &player{Conn: conn}
		if s.poller.Add(conn, wire.MaxClientFrame, func(b []byte, _ error) { s.take(p, b) }) == nil {
			go s.read(p, transport.NewReader(p, wire.MaxClientFrame).Next)
			go s.read(p, func() ([]byte, error) { return p.ReceiveDatagram(ctx) })
		}
	}
}

func (s *Server) read(p *player, next func() ([]byte, error)) {
	for b, err := next(); err == nil; b, err = next() {
		s.take(p, b)
	}
}

// take handles a player's frames. Of inputs it reads only the number of the last.
func (s *Server) take(p *player, b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(b) > 0 {
		if kind, _ := wire.PeekFrame(b); kind == wire.FrameClientSetLatest {
			if set, n, err := wire.ParseClientSetLatest(b); err == nil {
				first, inputs, _ := fields.ReadUint(set.Value[1:])
				count, _, _ := fields.ReadArrayHeader(inputs)
				p.ack, s.playing, b = uint32(first)+uint32(count)-1, true, b[n:]
				continue
			}
		}
		frame, n, err := wire.NextFrame(b)
		if err != nil {
			return
		}
		switch b = b[n:]; f := frame.(type) {
		case *wire.ClientHello:
			p.write(wire.AppendFrame(nil, &wire.ClientWelcome{Schema: f.Schema, Partitions: 1}))
		case *wire.ClientCall:
			s.place(p, f.Args)
		case *wire.ClientSet:
			s.gather(p, f.Fields)
		}
	}
	s.flush()
}

func (p *player) write(b []byte) {
	if !p.TryWrite(b) {
		_, _ = p.Write(b) // the reader learns why
	}
}

func (s *Server) zone(at do.Zone) *zone {
	if s.zones[at] == nil {
		s.zones[at] = new(zone)
	}
	return s.zones[at]
}

// place puts a player into its zone, and sends all that it waits for before it plays. args are a zone, or a struct that begins with one.
func (s *Server) place(p *player, args []byte) {
	if _, members, err := fields.ReadArrayHeader(args); err == nil {
		args = members
	}
	asked, _, _ := fields.ReadUint(args)
	at, sees := do.Zone(asked), []do.Zone{do.Zone(asked)}
	if s.cfg.Place != nil {
		at, sees = s.cfg.Place(s.count)
	}
	for _, z := range sees {
		p.sees = append(p.sees, s.zone(z))
	}
	s.count++
	p.at, p.alias = s.zone(at), uint32(s.count)
	if p.at.players = append(p.at.players, p); len(p.at.players) == 1 {
		s.used = append(s.used, p.at)
	}
	own := wire.AppendFrame(nil, &wire.ClientEnterOwner{Alias: p.alias, DO: do.WellKnown(1), Fields: fields.EmptyMap()})
	p.write(wire.AppendFrame(own, &wire.ClientInterestDone{Context: 1, Handle: 1}))
}

// gather turns what a player has set into frames for its zone.
func (s *Server) gather(p *player, set fields.Map) {
	for it := set.Iter(); p.at != nil && it.Next(); {
		if len(p.at.pending) == 0 {
			s.owed = append(s.owed, p.at)
		}
		p.at.pending = wire.AppendClientUpdate(p.at.pending, p.alias, it.Number(), it.Value())
	}
}

func (s *Server) flush() {
	for _, z := range s.owed {
		for _, p := range z.players {
			p.write(z.pending)
		}
		z.pending = z.pending[:0]
	}
	s.owed = s.owed[:0]
}

// ticker returns the function that writes one part of the zones.
func (s *Server) ticker() func(n int) {
	var w wire.LatestWriter
	var b []byte
	return func(n int) {
		for i := n % parts; i < len(s.used) && s.playing; i += parts {
			z := s.used[i]
			z.serial++
			w.Reset()
			b = b[:0]
			for k := range len(z.players) + s.cfg.Creatures {
				ack, at := uint32(0), len(b)
				if k < len(z.players) {
					ack = z.players[k].ack
				}
				b = s.cfg.State(b, z.serial, k, ack)
				w.Add(wire.ClientLatest{Alias: uint32(k + 1), Serial: z.serial, Field: 1, Value: b[at:]})
			}
			frames, _ := w.Frames()
			z.states = append(z.states[:0], frames...)
			for _, p := range z.players {
				b = b[:0]
				for _, seen := range p.sees {
					b = append(b, seen.states...)
				}
				if p.Datagrams() {
					_ = p.SendDatagram(b) // the generator counts what is lost
				} else {
					p.write(b)
				}
			}
		}
	}
}
