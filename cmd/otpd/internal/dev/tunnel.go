package dev

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// entrance decides under which host names the page is served, and says what a tunnel needs.
type entrance struct {
	page    *page
	origins string // the setting
	lan     bool
}

// dnsName matches the names that are safe to print.
var dnsName = regexp.MustCompile(`^[a-z0-9.-]{1,253}$`)

// ServeHTTP implements http.Handler.
func (e entrance) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	site := hostname(cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host))
	if r.Header.Get("X-Forwarded-For") != "" && isPublicName(site) && dnsName.MatchString(site) {
		e.advise(site)
	}

	if e.lan && !e.lists(hostname(r.Host)) {
		byAddress(e.page).ServeHTTP(w, r)
		return
	}
	e.page.ServeHTTP(w, r)
}

func (e entrance) advise(site string) {
	if !e.lists(site) {
		e.page.warn("if %s is your tunnel, add https://%[1]s to origins in %s, and restart otpd dev.", site, configFile)
	}
	if usesVite() && !e.lan {
		e.page.warn("behind a tunnel, run otpd dev --lan, which serves only the built page. " +
			"Do not set Vite's allowedHosts: its server hands out all files of the game's folder.")
	}
}

// lists reports whether origins names a host. A pattern for all sites does not count: see byAddress.
func (e entrance) lists(host string) bool {
	for origin := range strings.FieldsSeq(strings.ToLower(strings.ReplaceAll(e.origins, ",", " "))) {
		if _, rest, hasScheme := strings.Cut(origin, "://"); hasScheme {
			origin = rest
		}

		pattern, _, _ := strings.Cut(strings.TrimSuffix(origin, "/"), ":")
		if matches, _ := path.Match(pattern, host); matches && !strings.HasSuffix(pattern, "*") {
			return true
		}
	}
	return false
}

func hostname(host string) string { return strings.ToLower((&url.URL{Host: host}).Hostname()) }

// isPublicName reports whether a host is neither an address nor a name of this machine.
func isPublicName(host string) bool {
	return net.ParseIP(host) == nil && !strings.HasSuffix("."+host, ".localhost")
}
