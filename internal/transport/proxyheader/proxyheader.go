// Package proxyheader reads the header by which a TCP load balancer names its client (haproxy.org, proxy-protocol.txt).
// It is apart from package transport so that only servers link the library for it.
package proxyheader

import (
	"bufio"
	"errors"
	"net/netip"

	"github.com/pires/go-proxyproto"
)

// An nginx behind another load balancer names its own IPv4 address beside a client's IPv6 address. The library takes
// this setting only as a variable.
func init() { proxyproto.V1AcceptIPv4InTCP6 = true }

// Read reads a header of version 1 or 2, which has at most 107 bytes or about 4 KiB. The address is zero if the load
// balancer names no client, as in a health check.
func Read(r *bufio.Reader) (netip.AddrPort, error) {
	header, err := proxyproto.Read(r)
	if err != nil || header.Command.IsLocal() {
		return netip.AddrPort{}, err
	}

	client, _, ok := header.TCPAddrs()
	if !ok {
		return netip.AddrPort{}, errors.New("its addresses are not those of TCP")
	}
	return client.AddrPort(), nil
}
