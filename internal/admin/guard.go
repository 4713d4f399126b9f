package admin

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/link"
)

// Access says how the API may be reached from other machines.
type Access struct {
	Proxies []netip.Prefix // may pass on requests that they have received by HTTPS
	Hosts   []string       // names by which operators reach the port
	// Certified reports whether the port's certificate is valid for a name.
	Certified func(host string) bool
}

// contentPolicy lets the console load its own files and ask the API, and nothing else. No text can become a script.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// visit is where a request comes from.
type visit struct {
	address string // IP address
	local   bool   // it has not left the daemon's machine
}

type visitKey struct{}

// network is what limits count for: an IPv4 address, or the /64 that one host of IPv6 usually has.
func (v visit) network() string {
	if ip, err := netip.ParseAddr(v.address); err == nil && ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return v.address
}

// ServeHTTP serves the API and the console to those who come a safe way.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range map[string]string{
		"Content-Security-Policy": contentPolicy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "same-origin",
		"Cross-Origin-Opener-Policy": "same-origin", "Cross-Origin-Resource-Policy": "same-origin",
	} {
		w.Header().Set(name, value)
	}
	v, err := s.Access.admit(r)
	if err != nil {
		writeError(w, err)
		return
	}
	s.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), visitKey{}, v)))
}

// admit refuses a request whose credentials others could read on the way, and one that a foreign page has caused.
func (a *Access) admit(r *http.Request) (visit, error) {
	peer, host := addressOf(r.RemoteAddr), strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	_, noIP := netip.ParseAddr(host)
	// A page can point its own name at this machine, but it cannot have one of these as its name.
	fixed := noIP == nil || host == "localhost"
	own, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	v := visit{address: peer.String(), local: fixed && !Forwarded(r) && (peer.IsLoopback() || own != nil && addressOf(own.String()) == peer)}
	scheme := "https"
	switch proxied := slices.ContainsFunc(a.Proxies, func(p netip.Prefix) bool { return p.Contains(peer) }); {
	case !fixed && !slices.Contains(a.Hosts, host) && (r.TLS == nil || !a.Certified(host)):
		return v, Errorf(http.StatusMisdirectedRequest, "this daemon does not know the name %.100q: add it to the setting admin_hosts", host)
	case proxied && Forwarded(r):
		client, err := link.ForwardedFor(r.Header.Values("X-Forwarded-For"), a.Proxies)
		if err != nil || !slices.Equal(r.Header.Values("X-Forwarded-Proto"), []string{"https"}) {
			return v, Errorf(http.StatusForbidden, "the proxy must take requests by HTTPS, and send X-Forwarded-For and X-Forwarded-Proto: https")
		}
		v.address = client.Addr().String()
		// nginx's $host lacks the port, so only the browser knows whether Origin is the page's own. No page can set this header.
		if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
			return v, nil
		}
	case r.TLS != nil:
	case v.local:
		scheme = "http"
	default:
		return v, Errorf(http.StatusForbidden, "from another machine, use https:// on this port, or a proxy that is in the setting admin_proxies")
	}
	if origin := r.Header.Get("Origin"); origin != "" && !strings.EqualFold(origin, scheme+"://"+r.Host) {
		// A proxy may have replaced Host.
		if u, err := url.Parse(origin); err != nil || !fixed || v.local || u.Scheme != "https" || !slices.Contains(a.Hosts, u.Hostname()) {
			return v, Errorf(http.StatusForbidden, "pages of %.100q may not use the admin API", origin)
		}
	}
	return v, nil
}

func addressOf(hostPort string) netip.Addr {
	at, _ := netip.ParseAddrPort(hostPort) // the zero address is in no network
	return at.Addr().Unmap().WithZone("")
}

// Forwarded reports whether a request shows signs of a proxy. By default nginx adds no header and rewrites Host, but it speaks HTTP/1.0.
func Forwarded(r *http.Request) bool {
	return !r.ProtoAtLeast(1, 1) || slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Real-Ip"}, func(h string) bool { return r.Header.Get(h) != "" })
}
