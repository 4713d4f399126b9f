package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"strings"
)

// The PROXY protocol lets a TCP load balancer name its client before the client's first byte (haproxy.org, proxy-protocol.txt).

// ErrProxy is wrapped by errors about a PROXY header.
var ErrProxy = errors.New("invalid PROXY header")

const (
	proxyWord      = "PROXY "                 // starts a header of version 1
	proxySignature = "\r\n\r\n\x00\r\nQUIT\n" // starts a header of version 2
	proxyLineMost  = 107                      // bytes in a header of version 1
)

// What a header of version 2 says: its version and command, and the kind of the addresses.
const (
	proxyLocal = 0x20 // the load balancer itself, for a health check
	proxyFor   = 0x21
	proxyTCP4  = 0x11
	proxyTCP6  = 0x21
	proxyMost  = 4 << 10 // bytes behind the header's first 16
)

// startsProxyHeader reports whether a connection that starts with these bytes has a PROXY header. It needs len(proxyWord) of them.
func startsProxyHeader(first []byte) bool {
	start := string(first[:min(len(first), len(proxyWord))])
	return start == proxyWord || start == proxySignature[:len(proxyWord)]
}

// readProxy reads a header of either version, and nothing after it. The address is zero if the load balancer names no client.
func readProxy(r io.Reader) (client netip.AddrPort, err error) {
	first := make([]byte, len(proxyWord), proxyLineMost)
	if _, err = io.ReadFull(r, first); err == nil {
		if string(first) == proxyWord {
			client, err = readProxyLine(r, first)
		} else {
			client, err = readProxyBinary(r, first)
		}
	}
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", ErrProxy, err)
	}
	return client, nil
}

// readProxyLine reads the rest of a header of version 1: "PROXY TCP4 client server clientport serverport\r\n".
func readProxyLine(r io.Reader, line []byte) (client netip.AddrPort, err error) {
	for line[len(line)-1] != '\n' {
		if len(line) == proxyLineMost {
			return client, fmt.Errorf("a line of more than %d bytes", proxyLineMost)
		}
		line = append(line, 0)
		if _, err := io.ReadFull(r, line[len(line)-1:]); err != nil {
			return client, err
		}
	}
	text, ended := strings.CutSuffix(string(line), "\r\n")
	words := strings.Split(text, " ")
	if ended && words[1] == "UNKNOWN" {
		return client, nil
	}
	if ended && len(words) == 6 {
		ip, badIP := netip.ParseAddr(words[2])
		port, badPort := strconv.ParseUint(words[4], 10, 16)
		if badIP == nil && badPort == nil && ip.Zone() == "" && (words[1] == "TCP4" && ip.Is4() || words[1] == "TCP6" && ip.Is6()) {
			return netip.AddrPortFrom(ip, uint16(port)), nil
		}
	}
	return client, fmt.Errorf("%q", line)
}

// readProxyBinary reads the rest of a header of version 2.
func readProxyBinary(r io.Reader, first []byte) (client netip.AddrPort, err error) {
	var head [len(proxySignature) + 4]byte
	if _, err := io.ReadFull(r, head[copy(head[:], first):]); err != nil {
		return client, err
	}
	kind, family := head[len(proxySignature)], head[len(proxySignature)+1]
	size := int(binary.BigEndian.Uint16(head[len(head)-2:]))
	if string(head[:len(proxySignature)]) != proxySignature || kind != proxyLocal && kind != proxyFor || size > proxyMost {
		return client, fmt.Errorf("it starts with %x", head)
	}
	rest := make([]byte, size)
	if _, err := io.ReadFull(r, rest); err != nil {
		return client, err
	}
	// The client's address, ours, the client's port, ours. Extensions may follow.
	ip := map[byte]int{proxyTCP4: 4, proxyTCP6: 16}[family]
	switch {
	case kind == proxyLocal:
		return client, nil
	case ip == 0 || size < 2*ip+4:
		return client, fmt.Errorf("addresses of kind %#x in %d bytes", family, size)
	}
	from, _ := netip.AddrFromSlice(rest[:ip])
	return netip.AddrPortFrom(from, binary.BigEndian.Uint16(rest[2*ip:])), nil
}
