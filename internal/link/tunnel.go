package link

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/proxy"
)

// Networks that block UDP often allow TCP only through a proxy, which HTTPS_PROXY names.

// dialTCP connects to the host of an http or https URL, through the proxy that the environment names for it.
func dialTCP(ctx context.Context, to *url.URL) (net.Conn, error) {
	via, err := httpproxy.FromEnvironment().ProxyFunc()(to)
	if err != nil {
		return nil, err
	}
	if via == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", hostPort(to))
	}
	conn, err := dialThrough(ctx, via, hostPort(to))
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", via.Host, err)
	}
	return conn, nil
}

// hostPort returns the address of an http or https URL.
func hostPort(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// dialThrough connects to addr through an HTTP, HTTPS or SOCKS5 proxy.
func dialThrough(ctx context.Context, via *url.URL, addr string) (conn net.Conn, err error) {
	switch via.Scheme {
	case "http":
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", hostPort(via))
	case "https":
		conn, err = new(tls.Dialer).DialContext(ctx, "tcp", hostPort(via))
	default:
		socks, err := proxy.FromURL(via, proxy.Direct)
		if err != nil {
			return nil, err
		}
		if socks, ok := socks.(proxy.ContextDialer); ok {
			return socks.DialContext(ctx, "tcp", addr)
		}
		return socks.Dial("tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	if err = openTunnel(conn, via.User, addr); !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// tunnelAnswerMost is the most bytes in a proxy's answer.
const tunnelAnswerMost = 64 << 10

// openTunnel asks an HTTP proxy for a connection to addr (RFC 9110, 9.3.6).
func openTunnel(conn net.Conn, user *url.Userinfo, addr string) error {
	r := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := r.Write(conn); err != nil {
		return err
	}
	// The buffer cannot swallow bytes of the tunnel, because the client speaks first there.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, tunnelAnswerMost)), r)
	if err == nil && answer.StatusCode/100 != 2 {
		err = fmt.Errorf("CONNECT %s: %s", addr, answer.Status)
	}
	return err
}

// turns is a client's connection while both ends speak in turn. What the client writes leaves when it reads again, so that the end of the
// handshake and the request behind it are one packet, for which the server wakes up once.
type turns struct {
	net.Conn
	said []byte
	over bool // from when both speak at any time
}

// dialTurns connects to where a request goes.
func dialTurns(r *http.Request) (*turns, error) {
	conn, err := dialTCP(r.Context(), r.URL)
	return &turns{Conn: conn}, err
}

// Write implements net.Conn.
func (t *turns) Write(p []byte) (int, error) {
	if t.over {
		return t.Conn.Write(p)
	}
	t.said = append(t.said, p...)
	return len(p), nil
}

// Read implements net.Conn.
func (t *turns) Read(p []byte) (int, error) {
	if len(t.said) > 0 {
		said := t.said
		t.said = nil
		if _, err := t.Conn.Write(said); err != nil {
			return 0, err
		}
	}
	return t.Conn.Read(p)
}
