package transport

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// An Endpoint is an address to listen on: host:port for QUIC, WebTransport and WebSocket, or tcp://host:port or tls://host:port for a bare
// stream of bytes.
type Endpoint struct {
	Scheme string // "", "tcp" or "tls"
	Host   string
	Port   int    // 0: a free one
	Query  string // for JSON lines: what a WebSocket has behind /json?
}

// ParseEndpoints parses one or more endpoints, separated by commas.
func ParseEndpoints(list string) (all []Endpoint, err error) {
	for _, text := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		e, err := parseEndpoint(text)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%q is not a host:port", list)
	}
	return all, nil
}

func parseEndpoint(text string) (e Endpoint, err error) {
	at := text
	if scheme, rest, ok := strings.Cut(text, "://"); ok {
		if scheme != "tcp" && scheme != "tls" {
			return e, fmt.Errorf("%q is not a host:port, tcp://host:port or tls://host:port", text)
		}
		e.Scheme = scheme
		at, e.Query, _ = strings.Cut(rest, "?")
	}
	host, port, err := net.SplitHostPort(at)
	if err != nil {
		return e, fmt.Errorf("%q is not a host:port", text)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return e, fmt.Errorf("%q: the port is not a number up to 65535", text)
	}
	e.Host, e.Port = host, int(n)
	if err := e.checkQuery(); err != nil {
		return e, fmt.Errorf("%q: %w", text, err)
	}
	return e, nil
}

func (e Endpoint) checkQuery() error {
	query, err := url.ParseQuery(e.Query)
	if err != nil {
		return err
	}
	for key := range query {
		if key != "resume" && key != "tag" {
			return fmt.Errorf("no option %q: there are resume and tag", key)
		}
	}
	return checkTag(query)
}

// Resumes reports whether clients of JSON lines send the first message themselves.
func (e Endpoint) Resumes() bool { return e.options().Has("resume") }

func (e Endpoint) options() url.Values {
	query, _ := url.ParseQuery(e.Query) // checkQuery has seen it
	return query
}

// HostPort is the address without scheme and query.
func (e Endpoint) HostPort() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) }

// String returns what ParseEndpoints reads.
func (e Endpoint) String() string {
	switch {
	case e.Scheme == "":
		return e.HostPort()
	case e.Query == "":
		return e.Scheme + "://" + e.HostPort()
	}
	return e.Scheme + "://" + e.HostPort() + "?" + e.Query
}

// JoinEndpoints is the reverse of ParseEndpoints.
func JoinEndpoints(all []Endpoint) string {
	texts := make([]string, len(all))
	for i, e := range all {
		texts[i] = e.String()
	}
	return strings.Join(texts, ",")
}

// Sockets are bound, and not served yet. A process can drop its privileges in between.
type Sockets []boundEndpoint

type boundEndpoint struct {
	Endpoint                  // with the port that it got
	udp      *net.UDPConn     // nil for a bare stream
	tcp      *net.TCPListener // nil without WebSockets
}

// Bind opens the sockets of all addresses, or none.
func (c *ListenConfig) Bind() (Sockets, error) {
	all, err := ParseEndpoints(c.Addr)
	if err != nil {
		return nil, fmt.Errorf("link: listen: %w", err)
	}
	var bound Sockets
	for _, e := range all {
		b, err := c.bind(e)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("link: listen on %q: %w", e, err), bound.Close())
		}
		at := b.addr().String()
		b.Host, at, _ = net.SplitHostPort(at)
		b.Port, _ = strconv.Atoi(at)
		bound = append(bound, b)
	}
	return bound, nil
}

// portTries is how many free ports are tried until one is free in UDP and TCP.
const portTries = 20

// bind opens the socket of a bare stream, or else the UDP socket and, for WebSockets, the same port number in TCP, if nobody has that.
func (c *ListenConfig) bind(e Endpoint) (b boundEndpoint, err error) {
	b.Endpoint = e
	if e.Scheme != "" {
		b.tcp, err = c.listenTCP(e.HostPort())
		return b, err
	}
	addr, err := net.ResolveUDPAddr("udp", e.HostPort())
	if err != nil {
		return b, err
	}
	for try := 1; ; try++ {
		udp, err := (&net.ListenConfig{Control: c.Control}).ListenPacket(context.Background(), "udp", addr.String())
		if err != nil {
			return b, err
		}
		if b.udp = udp.(*net.UDPConn); c.Web == nil || c.Web.NoWebSocket {
			return b, nil
		}
		same := net.TCPAddr{IP: addr.IP, Port: udp.LocalAddr().(*net.UDPAddr).Port, Zone: addr.Zone}
		if b.tcp, err = c.listenTCP(same.String()); err == nil {
			return b, nil
		}
		if addr.Port == 0 && try < portTries {
			_ = udp.Close()
			continue
		}
		if c.Web.Taken != nil {
			c.Web.Taken(err)
			return b, nil
		}
		return b, errors.Join(err, udp.Close())
	}
}

func (c *ListenConfig) listenTCP(addr string) (*net.TCPListener, error) {
	l, err := (&net.ListenConfig{Control: c.Control}).Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return l.(*net.TCPListener), nil
}

func (b *boundEndpoint) addr() net.Addr {
	if b.udp != nil {
		return b.udp.LocalAddr()
	}
	return b.tcp.Addr()
}

// Endpoints returns the addresses with the ports that they got.
func (s Sockets) Endpoints() []Endpoint {
	all := make([]Endpoint, len(s))
	for i := range s {
		all[i] = s[i].Endpoint
	}
	return all
}

// Close frees the ports. Sockets that are closed already are no error.
func (s Sockets) Close() error {
	var errs []error
	note := func(err error) {
		if !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	for _, b := range s {
		if b.udp != nil {
			note(b.udp.Close())
		}
		if b.tcp != nil {
			note(b.tcp.Close())
		}
	}
	return errors.Join(errs...)
}

// The address of an agent is host:port, or the URL of an HTTP proxy in front of it, such as https://example.com/game/. A URL is reached by
// WebSocket only.

// IsURL reports whether an address is meant as a URL.
func IsURL(addr string) bool { return strings.Contains(addr, "://") }

// ParseURL parses the URL of an agent. In the result, the scheme is http or https, and the path ends with a slash.
func ParseURL(addr string) (*url.URL, error) {
	u, err := url.Parse(addr)
	if err != nil {
		return nil, err
	}
	u.Scheme = map[string]string{"http": "http", "ws": "http", "https": "https", "wss": "https"}[u.Scheme]
	if u.Scheme == "" || u.Hostname() == "" {
		return nil, fmt.Errorf("%q is not a URL such as https://example.com/game/", addr)
	}
	u.Path = cmp.Or(u.Path, "/")
	return u.JoinPath("/"), nil
}

// The route tag is the member of a JSON message that names its method. The option tag gives it another name: {"type": "Door.Enter"}.

const routeTag = "method"

var tagName = regexp.MustCompile(`^\w{1,32}$`)

// checkTag says what is wrong with the option tag.
func checkTag(options url.Values) error {
	tag := options.Get("tag")
	if options.Has("tag") && (!tagName.MatchString(tag) || slices.Contains([]string{"id", "message", "error"}, tag)) {
		return fmt.Errorf("tag %.40q: want up to 32 letters, digits and _, and not id, message or error", tag)
	}
	return nil
}

// renameMember returns a JSON object in which the first member called from is called to. Anything else is returned as it is.
func renameMember(text []byte, from, to string) []byte {
	if rest, ok := bytes.CutPrefix(text, []byte(`{"`+from+`"`)); ok {
		return slices.Concat([]byte(`{"`+to+`"`), rest)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if first, err := d.Token(); err != nil || first != json.Delim('{') {
		return text
	}
	for d.More() {
		name, err := d.Token()
		if err == nil && name == from {
			end := int(d.InputOffset()) - 1 // the closing quote
			return slices.Concat(text[:bytes.LastIndexByte(text[:end], '"')+1], []byte(to), text[end:])
		}
		if err != nil || d.Decode(new(json.RawMessage)) != nil {
			break
		}
	}
	return text
}
