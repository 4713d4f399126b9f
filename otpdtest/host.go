package otpdtest

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rig/cluster"
	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/wire"
)

// host is a name in the world, and the repository.Host of all repositories under it.
type host struct {
	w     *World
	name  string
	link  Link
	heard []line
	told  int // lines that Saw returned

	ctx    context.Context // of its programs
	cancel context.CancelFunc
}

// renew tells the programs with this name to end. The name can be used again.
func (s *host) renew() {
	s.cancel()
	s.ctx, s.cancel = context.WithCancel(s.w.ctx)
}

var _ repository.Host = (*host)(nil)

// member is an AI or a client in the world.
type member struct {
	host *host
	loop *loop.Loop
	end  func() // closes the repository

	up, down pipe // to the daemon, and from it

	// Of an AI.
	part   *cluster.Part
	inbox  []wire.Message
	routes *routes.Server // nil until it has begun to run

	// Of a client.
	conn      *cluster.Conn
	receive   func(b []byte, datagram bool)
	lost      func(err error)
	stream    []byte
	datagrams [][]byte

	over  bool // it was closed, and the world will remove it
	stuck bool // in a round, or its round was cut short by runtime.Goexit, as by FailNow in a handler
}

func (s *host) Now() int64 { return s.w.cluster.Now() }

func (s *host) Sent(by loop.Handler, f *do.Field, value []byte) {
	if s.w.sent != nil {
		s.w.sent(by, f, value)
	}
}

func (s *host) Random() uint64 { return s.w.rand.Uint64() }

func (s *host) Log(given *slog.Logger) *slog.Logger { return s.w.log.of(s.name, given) }

func (s *host) Borrowing() aicore.Borrowing { return s.w.cfg.borrowing }

func (s *host) PrefersRows() bool { return !s.w.cfg.inMemory }

func (s *host) newMember(l *loop.Loop, end func()) *member {
	return &member{host: s, loop: l, end: end, up: pipe{host: s}, down: pipe{host: s}}
}

func (s *host) Join(l *loop.Loop, end func()) repository.Member {
	defer s.w.take()()
	m := s.newMember(l, end)
	m.part = s.w.cluster.Join(s.name, func(msg wire.Message) []wire.Message {
		if _, tick := msg.Body.(*wire.Tick); !tick { // its loop has a round anyway
			m.down.send(false, func() {
				m.inbox = append(m.inbox, msg)
				m.round()
			})
		}
		return nil
	})
	s.w.members = append(s.w.members, m)
	return m
}

func (s *host) Connect(l *loop.Loop, end func(), receive func([]byte, bool), lost func(error)) repository.Line {
	defer s.w.take()()
	m := s.newMember(l, end)
	m.receive, m.lost = receive, lost
	m.conn = s.w.cluster.Connect(s.name, do.NewID(0, s.w.cluster.Now()/1e6, s.w.rand.Uint64()), clientEnd{m})
	s.w.members = append(s.w.members, m)
	return m
}

// An AI in the cluster.

func (m *member) Take(batch *[]wire.Message) (bool, error) {
	if m.part == nil && !m.over {
		m.over = true // it will join again as a new member
		return false, repository.ErrRestarted
	}
	clear(*batch)
	*batch, m.inbox = m.inbox, (*batch)[:0]
	return len(*batch) > 0, nil
}

func (m *member) Worked() {}

func (m *member) Wake() <-chan struct{} { return nil }

func (m *member) Route(messages []wire.Message) {
	if m.part != nil {
		m.host.w.moved = true
		messages = slices.Clone(messages)
		m.up.send(false, func() { m.host.w.cluster.Route(m.part, messages) })
	}
}

func (m *member) Leave() { m.over = true }

// A client's connection.

func (m *member) Send(out repository.Output) {
	if len(out.Stream)+len(out.Datagrams) > 0 && m.conn != nil {
		m.host.w.moved = true
		if len(out.Stream) > 0 {
			m.up.send(false, func() { m.stream = append(m.stream, out.Stream...) })
		}
		for _, d := range out.Datagrams {
			m.up.send(true, func() { m.datagrams = append(m.datagrams, d) })
		}
	}
}

func (m *member) Close() { m.over = true }

// clientEnd is the client's end of its connection to the agent.
type clientEnd struct{ m *member }

func (e clientEnd) Receive(stream []byte, datagrams [][]byte) {
	if e.m.down.direct() {
		e.arrive(stream, datagrams)
		return
	}
	if len(stream) > 0 {
		e.m.down.send(false, func() { e.arrive(stream, nil) })
	}
	for _, d := range datagrams {
		e.m.down.send(true, func() { e.arrive(nil, [][]byte{d}) })
	}
}

func (e clientEnd) arrive(stream []byte, datagrams [][]byte) {
	e.m.loop.Post(func() {
		if len(stream) > 0 {
			e.m.receive(stream, false)
		}
		for _, d := range datagrams {
			e.m.receive(d, true)
		}
	})
	e.m.round()
}

func (e clientEnd) Output() (stream []byte, datagrams [][]byte) {
	stream, datagrams = e.m.stream, e.m.datagrams
	e.m.stream, e.m.datagrams = nil, nil
	return stream, datagrams
}

func (e clientEnd) Ended(reason wire.Reason, text string) {
	e.m.down.send(false, func() {
		e.m.conn = nil
		e.m.dropPackets()
		e.m.lost(&clientcore.EjectError{Reason: reason, Text: text})
		e.m.round()
	})
}

// Ends from outside.

var errCut = errors.New("the connection was cut")

// dropPackets loses what is under way on the link.
func (m *member) dropPackets() {
	m.up.drop()
	m.down.drop()
}

// cut cuts a client's connection.
func (m *member) cut() {
	m.dropPackets()
	if c := m.conn; c != nil {
		m.conn = nil
		m.host.w.cluster.Cut(c, errCut.Error())
		m.lost(errCut)
		m.round()
	}
}

// crash ends the process. Nobody hears what its handlers still do.
func (m *member) crash() {
	w, part, conn := m.host.w, m.part, m.conn
	m.part, m.conn = nil, nil
	m.dropPackets()
	m.end()
	if part != nil {
		w.cluster.Leave(part)
	}
	if conn != nil {
		w.cluster.Cut(conn, errCut.Error())
	}
}
