package dev

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// badLink is the network of a player who is far away.
type badLink struct {
	roundTrip time.Duration
	loss      float64 // of packets, in each direction
}

const (
	// inFlight is how many packets one direction of a connection holds. Beyond that UDP loses them, and TCP waits.
	inFlight = 4096
	// udpIdle is when a silent client is forgotten. QUIC has given up long before.
	udpIdle = 2 * time.Minute
	// fastestResend is the least time that TCP takes to replace a lost packet.
	fastestResend = 20 * time.Millisecond
)

// port is one port of an address, in TCP and UDP.
type port struct {
	addr    netip.AddrPort
	tcp     net.Listener
	udp     *net.UDPConn
	ctx     context.Context // ends with close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// listen takes a port; 0 is one that is free in both protocols.
func listen(at netip.Addr, number uint16) (*port, error) {
	for tries := 1; ; tries++ {
		tcp, err := net.Listen("tcp", netip.AddrPortFrom(at, number).String())
		if err != nil {
			return nil, err
		}
		addr := netip.AddrPortFrom(at, tcp.Addr().(*net.TCPAddr).AddrPort().Port())
		udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
		if err == nil {
			ctx, cancel := context.WithCancel(context.Background())
			return &port{addr: addr, tcp: tcp, udp: udp, ctx: ctx, cancel: cancel}, nil
		}
		if err = errors.Join(err, tcp.Close()); number != 0 || tries == 10 {
			return nil, err
		}
	}
}

// close frees the port and ends its connections. It may be called again.
func (p *port) close() {
	p.cancel()
	_, _ = p.tcp.Close(), p.udp.Close()
	p.running.Wait()
}

// relay passes everything that arrives at the port on to an address, and back, over a bad link.
func (p *port) relay(to string, l badLink) {
	p.running.Go(func() { p.relayTCP(to, l) })
	p.running.Go(func() { p.relayUDP(to, l) })
}

// packet is data on its way.
type packet struct {
	data []byte
	due  time.Time
}

// delayLine writes packets in order, each when it is due, and calls end after the last one. A packet without data is the last one.
func (p *port) delayLine(ctx context.Context, write func([]byte), end func()) chan<- packet {
	line := make(chan packet, inFlight)
	p.running.Go(func() {
		defer end()
		for {
			select {
			case <-ctx.Done():
				return
			case next := <-line:
				select {
				case <-ctx.Done():
					return
				case <-time.After(time.Until(next.due)):
				}
				if next.data == nil {
					return
				}
				write(next.data)
			}
		}
	})
	return line
}

func (p *port) relayTCP(to string, l badLink) {
	for {
		near, err := p.tcp.Accept()
		if err != nil {
			return
		}
		ctx, hangUp := context.WithCancel(p.ctx)
		context.AfterFunc(ctx, func() { _ = near.Close() })
		far, err := net.Dial("tcp", to)
		if err != nil { // the daemon is starting over
			hangUp()
			continue
		}
		context.AfterFunc(ctx, func() { _ = far.Close() })
		p.running.Go(func() { p.copyStream(ctx, far, near, l, hangUp) })
		p.running.Go(func() { p.copyStream(ctx, near, far, l, hangUp) })
	}
}

// copyStream loses nothing: as in TCP, a lost packet arrives a round trip later, and holds up those behind it.
func (p *port) copyStream(ctx context.Context, to, from net.Conn, l badLink, hangUp func()) {
	line := p.delayLine(ctx, func(b []byte) { _, _ = to.Write(b) }, hangUp) // the reader of to notices an error
	buf := make([]byte, 16<<10)
	for more := true; more; {
		n, _ := from.Read(buf)
		next := packet{due: time.Now().Add(l.roundTrip / 2)}
		if more = n > 0; more {
			next.data = slices.Clone(buf[:n])
		}
		if rand.Float64() < l.loss {
			next.due = next.due.Add(max(l.roundTrip, fastestResend))
		}
		select {
		case line <- next:
		case <-ctx.Done():
			return
		}
	}
}

// send puts a datagram on a line, unless it is lost.
func (l badLink) send(line chan<- packet, data []byte) {
	if len(data) == 0 || rand.Float64() < l.loss {
		return
	}
	select {
	case line <- packet{slices.Clone(data), time.Now().Add(l.roundTrip / 2)}:
	default:
	}
}

// relayUDP gives each client a socket of its own towards the daemon, as a NAT does.
func (p *port) relayUDP(to string, l badLink) {
	var lines sync.Map // chan<- packet towards the daemon, by the client's address
	buf := make([]byte, 1<<16)
	for p.ctx.Err() == nil {
		n, client, err := p.udp.ReadFromUDPAddrPort(buf)
		if err != nil { // closed, or Windows reports that a client has gone
			continue
		}
		line, known := lines.Load(client)
		if !known {
			far, err := net.Dial("udp", to)
			if err != nil {
				continue
			}
			ctx, forget := context.WithCancel(p.ctx)
			line = p.delayLine(ctx, func(b []byte) { _, _ = far.Write(b) }, func() { _ = far.Close() })
			lines.Store(client, line)
			p.running.Go(func() {
				defer forget()
				defer lines.Delete(client)
				p.copyDatagrams(ctx, client, far, l)
			})
		}
		l.send(line.(chan<- packet), buf[:n])
	}
}

func (p *port) copyDatagrams(ctx context.Context, client netip.AddrPort, far net.Conn, l badLink) {
	line := p.delayLine(ctx, func(b []byte) { _, _ = p.udp.WriteToUDPAddrPort(b, client) }, func() {})
	buf := make([]byte, 1<<16)
	for {
		_ = far.SetReadDeadline(time.Now().Add(udpIdle)) // if the socket is closed, Read says so
		n, err := far.Read(buf)
		if err != nil {
			return
		}
		l.send(line, buf[:n])
	}
}
