package conform

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/otpd/otpd/internal/rig/relay"
)

// maxParked is how many UDP packets a network holds. More are lost.
const maxParked = 1000

// A lossy link drops one packet in loseEvery, and delays one in delayEvery by up to nine times delayStep.
const (
	loseEvery  = 11
	delayEvery = 7
	delayStep  = 100 * time.Millisecond
)

// network lies between a client and a daemon: a relay on loopback, with the faults that only scenarios have.
type network struct {
	*relay.Relay

	// Guarded by the relay's lock.
	blocked bool             // UDP is dropped
	lossy   bool             // some UDP packets to the client are dropped, and some are overtaken
	packets int              // that have gone to the client on a lossy link
	slow    time.Duration    // added to each handshake in TCP
	rate    int              // bytes a second in each direction of a TCP connection; 0: no limit
	lump    int              // with a rate: how many bytes at most arrive together
	silent  bool             // new TCP connections are never answered, and UDP is dropped
	waiting int              // how many of those the client has used and not closed
	dials   int              // how many it has used in all
	dead    map[[4]byte]bool // the QUIC connection ids seen so far, by their first bytes; true: from before a cut
	parked  []func()         // UDP packets that are held
	rests   rests
}

func newNetwork() (*network, error) {
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	if err != nil {
		return nil, err
	}
	n := &network{dead: map[[4]byte]bool{}}
	n.Relay = relay.New(port, relay.Path{Divert: n.divert, Intercept: n.ignore, Write: n.write})
	return n, nil
}

func (n *network) locked(f func()) { n.Change(func(*relay.Path) { f() }) }

// cut ends all connections for good, with whatever is held, and lets no new one through until mend.
func (n *network) cut() {
	n.Change(func(p *relay.Path) {
		p.Closed, n.parked = true, nil
		for id := range n.dead {
			n.dead[id] = true
		}
	})
	n.Move()
}

// mend ends a cut, a block, a silence and a hold, and delivers what was held.
func (n *network) mend() {
	n.Change(func(p *relay.Path) {
		for _, send := range n.parked {
			send()
		}
		p.Fault, n.blocked, n.silent, n.parked = relay.Fault{Delay: p.Delay}, false, false, nil
	})
}

// ignore reads a connection of a silent link until it is closed. A browser also opens spare connections, which count only once it
// uses them.
func (n *network) ignore(near net.Conn) (silent bool) {
	if n.locked(func() { silent = n.silent }); !silent {
		return false
	}
	if _, err := near.Read(make([]byte, 1)); err == nil {
		n.locked(func() {
			n.waiting++
			n.dials++
		})
		_, _ = io.Copy(io.Discard, near)
		n.locked(func() { n.waiting-- })
	}
	return true
}

// beginsHandshake reports whether a client's bytes are a TLS ClientHello, or ask for a WebSocket. The latter may follow other requests on
// the same connection.
func beginsHandshake(b []byte, first bool) bool {
	const handshakeRecord = 22 // RFC 8446, 5.1
	return first && len(b) > 0 && b[0] == handshakeRecord || bytes.Contains(bytes.ToLower(b), []byte("sec-websocket-key:"))
}

// write passes bytes on at the link's rate.
func (n *network) write(to net.Conn, b []byte, toServer, first bool) (err error) {
	if toServer {
		n.locked(func() { n.rests.hear(time.Now()) })
	}

	var slow time.Duration
	if n.locked(func() { slow = n.slow }); slow > 0 && toServer && beginsHandshake(b, first) {
		time.Sleep(slow)
	}
	for len(b) > 0 && err == nil {
		size, rate, lump := len(b), 0, 0
		if n.locked(func() { rate, lump = n.rate, n.lump }); rate > 0 {
			size = min(size, lump)
			time.Sleep(time.Duration(size) * time.Second / time.Duration(rate))
		}
		_, err = to.Write(b[:size])
		b = b[size:]
	}
	return err
}

// divert drops or holds a UDP packet.
func (n *network) divert(f relay.Fault, toServer bool, packet []byte, send func()) (taken bool) {
	if toServer {
		n.rests.hear(time.Now())
	} else {
		n.rests.tell(time.Now())
	}

	if toServer && !n.alive(packet, f.Closed) || f.Closed || n.blocked || n.silent {
		return true
	}
	if n.lossy && !toServer {
		n.packets++
		switch {
		case n.packets%loseEvery == 0:
			return true
		case n.packets%delayEvery == 0:
			time.AfterFunc(time.Duration(n.packets%10)*delayStep, send)
			return true
		}
	}
	if f.Silent(toServer) && len(n.parked) < maxParked {
		n.parked = append(n.parked, send)
	}
	return f.Silent(toServer)
}

// alive reports whether a client's packet belongs to a connection that no cut has ended. Without that a QUIC connection would
// outlive a short cut, and the client would never have to return to its session.
func (n *network) alive(packet []byte, isCut bool) bool {
	if len(packet) < 5 || packet[0]&0x80 != 0 {
		return true // a long header: the handshake of a new connection (RFC 9000, 17.2)
	}
	id := [4]byte(packet[1:5])
	n.dead[id] = n.dead[id] || isCut
	return !n.dead[id]
}
