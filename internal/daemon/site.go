package daemon

import (
	"net/http"
	"net/url"
	"strings"
)

// maxPrefix is how many segments of a path are tried as the prefix of a proxy.
const maxPrefix = 16

// site decides who answers an HTTP request on the players' port: the daemon, or else the game's page.
type site struct {
	own  *http.ServeMux // the daemon's paths, which all take GET
	page http.Handler   // nil: none
}

// serveDirect answers a request that has not come through a trusted proxy.
func (s *site) serveDirect(w http.ResponseWriter, r *http.Request) { s.serve(w, r, r.URL.Path) }

// serveProxied answers a request through a proxy, which may serve the game below a prefix, and need not remove that.
func (s *site) serveProxied(w http.ResponseWriter, r *http.Request) {
	s.serve(w, r, s.withoutPrefix(r.URL.Path))
}

// serve answers a request. local is its path without the prefix of a proxy.
func (s *site) serve(w http.ResponseWriter, r *http.Request, local string) {
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = local, ""

	if s.page == nil || s.isOwn(local) {
		s.own.ServeHTTP(w, r)
		return
	}
	s.page.ServeHTTP(w, r)
}

// isOwn reports whether a path is the daemon's.
func (s *site) isOwn(path string) bool {
	_, pattern := s.own.Handler(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}})
	return pattern != ""
}

// withoutPrefix drops leading segments from a path until it names a file of the page, or only one is left.
func (s *site) withoutPrefix(path string) string {
	last := "/" + path[strings.LastIndexByte(path, '/')+1:]
	files, ok := s.page.(interface{ Has(path string) bool })
	if !ok {
		if s.isOwn(last) {
			return last
		}
		return path
	}

	for range maxPrefix + 1 {
		if files.Has(path) {
			return path
		}

		_, rest, found := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		if !found {
			break
		}
		path = "/" + rest
	}
	return last
}
