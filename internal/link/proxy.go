package link

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// A trusted proxy must name its client: by a PROXY header before the first byte, or by X-Forwarded-For in each request. One that does neither
// is refused, because it would pass on whatever its clients claim, and because all of them would share its address.

// addressOf returns the IP address of a TCP peer.
func addressOf(peer net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(peer.String()) // the zero address is in no network
	return at.Addr().Unmap().WithZone("")
}

// within reports whether ip is in one of the networks.
func within(networks []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// greet reads the PROXY header, if the connection starts with one.
func (c *tcpConn) greet() error {
	first := make([]byte, firstRead)
	n, err := io.ReadAtLeast(c, first, len(proxyWord))
	if err != nil {
		return err
	}
	if c.peeked = first[:n]; !startsProxyHeader(c.peeked) {
		return nil
	}
	if !c.proxied {
		return errUntrusted
	}
	client, err := readProxy(c)
	if client.IsValid() {
		c.client = net.TCPAddrFromAddrPort(client)
	}
	c.announced = err == nil
	return err
}

var (
	errUntrusted = errors.New("a PROXY header from an address that is not in proxies")
	errNoClient  = errors.New("the proxy sent neither X-Forwarded-For nor a PROXY header")
)

// clientOf returns the address of the client that made a request.
func (c *tcpConn) clientOf(r *http.Request) (net.Addr, error) {
	if !c.proxied || c.announced { // after a PROXY header, the request is the client's own
		return c.RemoteAddr(), nil
	}
	client, err := ForwardedFor(r.Header.Values("X-Forwarded-For"), c.l.cfg.Web.Proxies)
	return net.TCPAddrFromAddrPort(client), err
}

// ForwardedFor returns the last address in the X-Forwarded-For headers that is not a trusted proxy. Each proxy appends its peer, so
// everything to the left of that address is the client's own claim. The port is 0 unless the proxy sent one.
func ForwardedFor(headers []string, proxies []netip.Prefix) (client netip.AddrPort, err error) {
	if len(headers) == 0 {
		return client, errNoClient
	}
	for _, hop := range slices.Backward(strings.Split(strings.Join(headers, ","), ",")) {
		hop = strings.TrimSpace(hop)
		if ip, err := netip.ParseAddr(hop); err == nil {
			client = netip.AddrPortFrom(ip, 0)
		} else if client, err = netip.ParseAddrPort(hop); err != nil {
			return client, fmt.Errorf("X-Forwarded-For has %.60q, which is not an IP address", hop)
		}
		client = netip.AddrPortFrom(client.Addr().Unmap().WithZone(""), client.Port())
		if !within(proxies, client.Addr()) {
			break
		}
	}
	return client, nil
}

// RemoteAddr is the client's address, also behind a proxy.
func (c *tcpConn) RemoteAddr() net.Addr {
	if c.client != nil {
		return c.client
	}
	return c.TCPConn.RemoteAddr()
}
