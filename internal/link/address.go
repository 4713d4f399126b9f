package link

import (
	"fmt"
	"net/url"
	"strings"
)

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
	if u.Path == "" {
		u.Path = "/"
	}
	return u.JoinPath("/"), nil
}
