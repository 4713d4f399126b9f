package daemon

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"

	adminapi "github.com/otpd/otpd/internal/admin"
)

var hostName = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_.-]*[a-z0-9])?$`)

// checkAdmin checks who may reach the admin API. It returns the key of a wrong setting.
func (c *Config) checkAdmin() (key string, err error) {
	for _, host := range words(c.AdminHosts) {
		if !hostName.MatchString(strings.ToLower(host)) {
			return "admin_hosts", fmt.Errorf("%q is not a name such as admin.example.com: write it without scheme, port or wildcard", host)
		}
	}
	_, err = networks(c.AdminProxies)
	return "admin_proxies", err
}

func (d *Daemon) access() adminapi.Access {
	proxies, _ := networks(d.cfg.AdminProxies) // Validate has seen them
	return adminapi.Access{Proxies: proxies, Hosts: words(strings.ToLower(d.cfg.AdminHosts)), Certified: func(host string) bool {
		leaf, err := x509.ParseCertificate(d.cert.Load().Certificate.Certificate[0])
		return err == nil && leaf.VerifyHostname(host) == nil
	}}
}

// ConsoleLink returns the link that opens the console on this machine, empty without an admin port. It has a token, so keep it out of logs.
func (d *Daemon) ConsoleLink() string {
	if d.admin == nil {
		return ""
	}
	return ConsoleLink(d.AdminAddr(), d.adminKey)
}

// ConsoleLink is Daemon.ConsoleLink for the contents of AdminFile and AdminKeyFile.
func ConsoleLink(address, key string) string {
	if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().IsUnspecified() {
		address = fmt.Sprint("127.0.0.1:", at.Port())
	}
	return adminapi.Link(address, key)
}

// eitherListener accepts plain connections and TLS on one port, so that probes and scrapers keep working beside operators who need TLS.
type eitherListener struct {
	net.Listener
	config *tls.Config
}

func (l eitherListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &eitherConn{Conn: c, config: l.config, out: c}, nil
}

// eitherConn learns from its first byte whether it is TLS. An HTTP server reads that before it does anything else.
type eitherConn struct {
	net.Conn
	config *tls.Config
	in     io.Reader // nil before the first byte
	out    io.Writer
}

// tlsHandshake is the first byte of TLS.
const tlsHandshake = 22

func (c *eitherConn) Read(p []byte) (int, error) {
	if c.in == nil {
		first := make([]byte, 1)
		if _, err := io.ReadFull(c.Conn, first); err != nil {
			return 0, err
		}
		if c.in = io.MultiReader(bytes.NewReader(first), c.Conn); first[0] == tlsHandshake {
			secure := tls.Server(&eitherConn{Conn: c.Conn, in: c.in, out: c.Conn}, c.config)
			c.in, c.out = secure, secure
		}
	}
	return c.in.Read(p)
}

func (c *eitherConn) Write(p []byte) (int, error) { return c.out.Write(p) }

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// withTLS sets Request.TLS, which the HTTP server only does for connections that are TLS from the start.
func withTLS(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connKey{}).(*eitherConn); ok {
			if secure, ok := c.out.(*tls.Conn); ok {
				r = r.WithContext(r.Context())
				r.TLS = new(secure.ConnectionState())
			}
		}
		next.ServeHTTP(w, r)
	}
}
