package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"
)

// ErrProxy is wrapped by errors about a load balancer that does not say where a client is.
var ErrProxy = errors.New("no PROXY protocol, version 2")

// proxySignature begins the header of the PROXY protocol, version 2 (haproxy.org, proxy-protocol.txt, 2.2).
const proxySignature = "\r\n\r\n\x00\r\nQUIT\n"

// What a header says: its version and command, and the kind of the addresses.
const (
	proxyLocal = 0x20 // the load balancer itself, to see whether we live
	proxyFor   = 0x21
	proxyTCP4  = 0x11
	proxyTCP6  = 0x21
	proxyMost  = 4 << 10 // bytes behind the header's first 16
)

// readProxy reads the header, and gives the client's address: the zero one for the load balancer itself.
func readProxy(r io.Reader) (client netip.AddrPort, err error) {
	var head [len(proxySignature) + 4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return client, fmt.Errorf("%w: %w", ErrProxy, err)
	}
	kind, family := head[len(proxySignature)], head[len(proxySignature)+1]
	size := int(binary.BigEndian.Uint16(head[len(head)-2:]))
	if string(head[:len(proxySignature)]) != proxySignature || kind != proxyLocal && kind != proxyFor || size > proxyMost {
		return client, ErrProxy
	}
	rest := make([]byte, size)
	if _, err := io.ReadFull(r, rest); err != nil {
		return client, fmt.Errorf("%w: %w", ErrProxy, err)
	}
	// The client's address, ours, the client's port, ours; what may follow says more than we ask.
	ip := map[byte]int{proxyTCP4: 4, proxyTCP6: 16}[family]
	switch {
	case kind == proxyLocal:
		return client, nil
	case ip == 0 || size < 2*ip+4:
		return client, fmt.Errorf("%w: addresses of kind %#x in %d bytes", ErrProxy, family, size)
	}
	from, _ := netip.AddrFromSlice(rest[:ip])
	return netip.AddrPortFrom(from, binary.BigEndian.Uint16(rest[2*ip:])), nil
}

// trusts reports whether a peer is a load balancer, which says where its clients are.
func (c *WebConfig) trusts(peer net.Addr) bool {
	at, err := netip.ParseAddrPort(peer.String())
	if err != nil {
		return false
	}
	for _, p := range c.Proxies {
		if p.Contains(at.Addr().Unmap()) {
			return true
		}
	}
	return false
}

// greet reads what the load balancer says, before anything else. Without it nothing is read from the connection.
func (c *tcpConn) greet() error {
	c.greeted.Do(func() {
		_ = c.TCPConn.SetReadDeadline(time.Now().Add(c.l.cfg.StreamTimeout))
		var client netip.AddrPort
		if client, c.refused = readProxy(c.TCPConn); client.IsValid() {
			c.client = net.TCPAddrFromAddrPort(client)
		}
		_ = c.TCPConn.SetReadDeadline(time.Time{})
	})
	return c.refused
}

// Read implements net.Conn.
func (c *tcpConn) Read(p []byte) (int, error) {
	if len(c.peeked) > 0 {
		return takeFrom(&c.peeked, p), nil
	}
	if c.proxied {
		if err := c.greet(); err != nil {
			return 0, err
		}
	}
	c.work.rest()
	defer c.work.begin()
	return c.TCPConn.Read(p)
}

// RemoteAddr is where the client is, behind a load balancer, too.
func (c *tcpConn) RemoteAddr() net.Addr {
	if c.proxied {
		if _ = c.greet(); c.client != nil {
			return c.client
		}
	}
	return c.TCPConn.RemoteAddr()
}
