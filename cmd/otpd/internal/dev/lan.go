package dev

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/relay"
)

// LAN says whether other devices may play, and at which address of this machine.
type LAN struct {
	On   bool
	Addr netip.Addr // IPv4; zero: that of the local network
}

// adapter is an IPv4 address of this machine, with its interface.
type adapter struct {
	name  string
	flags net.Flags
	addr  netip.Addr
}

// adapters returns the addresses of the interfaces that are up, in the system's order.
func adapters() (all []adapter, err error) {
	interfaces, err := net.Interfaces()
	for _, in := range interfaces {
		addrs, _ := in.Addrs() // it may have gone meanwhile
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() && in.Flags&net.FlagUp != 0 {
				all = append(all, adapter{in.Name, in.Flags, p.Addr()})
			}
		}
	}
	return all, err
}

// virtualNames begin the names of interfaces that lead to containers and virtual machines, where no phone is.
var virtualNames = []string{"docker", "br-", "veth", "virbr", "lxc", "lxd", "cni", "podman", "vbox", "virtualbox", "vmnet", "vmware", "bridge"}

// local reports whether the adapter may be in the network of a home or an office. The internet and VPNs are never opened unasked.
func (a adapter) local() bool {
	virtual := slices.ContainsFunc(virtualNames, func(name string) bool { return strings.HasPrefix(strings.ToLower(a.name), name) })
	return a.addr.IsPrivate() && a.flags&net.FlagRunning != 0 && a.flags&net.FlagBroadcast != 0 && !virtual
}

// choose returns the address to open, and what the developer should know about that choice.
func (l LAN) choose(all []adapter) (addr netip.Addr, note string, err error) {
	var others []string
	for _, a := range all {
		switch {
		case !addr.IsValid() && (a.addr == l.Addr || !l.Addr.IsValid() && a.local()):
			addr = a.addr
		case !a.addr.IsLoopback():
			others = append(others, fmt.Sprintf("--lan=%s (%s)", a.addr, a.name))
		}
	}
	choices := "connect it to the network of the phone"
	if others != nil {
		choices = "choose " + strings.Join(others, " or ")
	}
	switch {
	case !addr.IsValid() && l.Addr.IsValid():
		return addr, "", fmt.Errorf("--lan: this machine does not have the address %s: %s", l.Addr, choices)
	case !addr.IsValid():
		return addr, "", fmt.Errorf("--lan: this machine is in no local network: %s", choices)
	case addr.IsLoopback():
		return addr, "", fmt.Errorf("--lan: no other device can reach %s: %s", addr, choices)
	case !addr.IsPrivate():
		note = fmt.Sprintf("Warning: %s is not a private address, so it may be open to the internet.\n", addr)
	case others != nil && !l.Addr.IsValid():
		note = "If the phone is in another network of this machine, " + choices + ".\n"
	}
	return addr, note, nil
}

// openLAN takes a port at the address for other devices, and returns it with the text that says what that exposes.
func openLAN(l LAN, number uint16) (p relay.Port, notice string, err error) {
	all, err := adapters()
	if err != nil {
		return p, "", fmt.Errorf("--lan: list this machine's addresses: %w", err)
	}
	addr, note, err := l.choose(all)
	if err != nil {
		return p, "", err
	}
	if p, err = relay.Listen(addr, number); err != nil {
		return p, "", fmt.Errorf("--lan: port %d of %s is not available: choose another one with --port: %w", number, addr, err)
	}
	return p, fmt.Sprintf("%s is open to your network, in TCP and UDP. Anybody there can play, and read the page and the errors that it shows.\n"+
		"WebSockets are not encrypted, so use no real password. The console, the admin API and the bus stay on this machine.\n%s", p.Addr(), note), nil
}

// admit lets other devices in without TLS, because none of them would trust a self-signed certificate.
func admit(c *daemon.Config, lan netip.Addr) {
	c.PlainFrom = "0.0.0.0/0"              // the address that is bound decides who can come
	c.Origins += "," + lan.String() + ":*" // any port, as on loopback: an engine's web export has a server of its own
}

// byAddress refuses requests for a DNS name. Any site can point its own name at this machine, and would then read the answers.
func byAddress(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
		if net.ParseIP(host) == nil && !strings.HasSuffix("."+host, ".localhost") {
			http.Error(w, "otpd dev --lan serves no DNS names: open the address that it has printed", http.StatusForbidden)
			return
		}
		page.ServeHTTP(w, r)
	})
}
