package link

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

// defaultPorts are the ports that browsers leave out of an origin.
var defaultPorts = map[string]string{"http": "80", "https": "443"}

// matchOrigin reports whether a page's origin, in lower case, matches one of WebConfig.Origins.
func matchOrigin(pattern string, origin *url.URL) bool {
	pattern, err := normalOrigin(pattern)
	if err != nil {
		return false
	}
	spellings := []string{origin.Host}
	if port := defaultPorts[origin.Scheme]; port != "" && origin.Port() == "" {
		spellings = append(spellings, origin.Host+":"+port)
	}
	for _, s := range spellings {
		if strings.Contains(pattern, "://") {
			s = origin.Scheme + "://" + s
		}
		// The brackets of an IPv6 address would be a character class in a pattern.
		if ok, _ := path.Match(pattern, s); ok || pattern == s {
			return true
		}
	}
	return false
}

// CheckOrigin says what is wrong with one of Origins.
func CheckOrigin(pattern string) error {
	if _, err := normalOrigin(pattern); err != nil {
		return fmt.Errorf("%q %w", pattern, err)
	}
	return nil
}

// normalOrigin spells a pattern as browsers spell origins: in lower case, with international names in punycode.
func normalOrigin(pattern string) (string, error) {
	pattern = strings.ToLower(pattern)
	if _, err := path.Match(pattern, ""); err != nil {
		return "", fmt.Errorf("is no pattern: %w", err)
	}
	scheme, host := "", pattern
	if i := strings.Index(pattern, "://"); i >= 0 {
		scheme, host = pattern[:i+len("://")], pattern[i+len("://"):]
	}
	switch {
	case pattern == "null" || scheme == "file://":
		return "", errors.New("cannot be allowed, because any site can pose as a file: open the page from a web server")
	case scheme == "ws://" || scheme == "wss://":
		return "", errors.New("is no origin: name the site of the page, as https://host")
	case strings.ContainsAny(pattern, "${}%"):
		return "", errors.New(`is no origin: write a variable as "${NAME}", which is expanded only in the configuration file`)
	case host == "" || strings.ContainsAny(host, "/ @#;\"'"):
		return "", errors.New("is no origin: want https://host")
	}
	port := ""
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		host, port = host[:i], host[i:]
		if n, err := strconv.ParseUint(port[1:], 10, 16); err == nil {
			port = ":" + strconv.FormatUint(n, 10)
		} else if !strings.ContainsAny(port, "*?[") {
			return "", errors.New("is no origin: its port is not a number up to 65535")
		}
	}
	labels := strings.Split(host, ".")
	for i, label := range labels {
		if !strings.ContainsFunc(label, func(r rune) bool { return r > unicode.MaxASCII }) {
			continue
		}
		var err error
		if labels[i], err = idna.Lookup.ToASCII(label); err != nil {
			return "", fmt.Errorf("is no origin: %w", err)
		}
	}
	return scheme + strings.Join(labels, ".") + port, nil
}
