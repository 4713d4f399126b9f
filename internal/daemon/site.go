package daemon

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/internal/web/static"
)

// maxPrefix is how many segments of a path are tried as the prefix of a proxy.
const maxPrefix = 16

// site decides who answers an HTTP request on the players' port: the daemon, a route, or else the game's page.
type site struct {
	own     *http.ServeMux // the daemon's paths, which all take GET
	page    http.Handler   // nil: none
	gateway *routes.Gateway
}

// pageFiles is a page that knows its files. That of otpd dev does not, because Vite may serve it.
type pageFiles interface{ Has(path string) bool }

// startGateway begins to learn the routes of games. It comes before the daemon's own game, so that it ends after it.
func (d *Daemon) startGateway() {
	d.gateway = routes.NewGateway(d.director, d.log)
	s, ctx := d.begin()
	d.serve(s, ctx, "routes", d.gateway.Run)
}

// serveDirect answers a request that has not come through a trusted proxy.
func (s *site) serveDirect(w http.ResponseWriter, r *http.Request) { s.serve(w, r, r.URL.Path) }

// serveProxied answers a request through a proxy, which may serve the game below a prefix, and need not remove that.
func (s *site) serveProxied(w http.ResponseWriter, r *http.Request) {
	s.serve(w, r, s.withoutPrefix(r.URL.Path, r.Header.Get("X-Forwarded-Prefix")))
}

// serve answers a request. local is its path without the prefix of a proxy. Routes get only the whole path, or a rule
// of the proxy for one path could be evaded by another. Nor is a file that a route hides served by another path.
func (s *site) serve(w http.ResponseWriter, r *http.Request, local string) {
	table := s.gateway.Table()
	pattern := table.Match(r)
	files, listed := s.page.(pageFiles)
	wrongMethod := table.Names(r.URL.Path) && path.Ext(local) == "" && !strings.HasSuffix(local, "/")

	switch {
	case s.isOwn(r.URL.Path), s.isOwn(local) && !claims(pattern, local):
		s.own.ServeHTTP(w, withPath(r, local))
	case pattern != "":
		table.ServeHTTP(w, r)
	case static.Reads(r) && listed && files.Has(local) && table.Match(withPath(r, local)) == "":
		s.page.ServeHTTP(w, withPath(r, local))
	case wrongMethod:
		table.ServeHTTP(w, r)
	case s.page != nil && !listed:
		s.page.ServeHTTP(w, r)
	case !s.gateway.GameRuns():
		routes.Unavailable(w, routes.NoGame)
	case s.mayFallBack(r, local):
		s.page.ServeHTTP(w, r)
	default:
		s.gateway.Table().ServeHTTP(w, r) // the game may have started just now
	}
}

// mayFallBack reports whether the game's WrapPage gets a request that names no file. A page that otpd dev has left
// open needs its 404, by which it knows to reload.
func (s *site) mayFallBack(r *http.Request, local string) bool {
	page, wrapped := s.page.(static.Wrapped)
	if !wrapped || !static.Reads(r) || strings.HasPrefix(r.URL.Path, "/.otpd") {
		return false
	}
	return !page.Has(local) && s.gateway.Table().Match(r) == ""
}

// claims reports whether a route keeps a path that ends like one of the daemon's, which behind a proxy it might be.
// /api/agents is the game's, but no wildcard takes the files that clients need.
func claims(pattern, own string) bool {
	return strings.HasSuffix(pattern, own) || (path.Ext(own) == "" && routes.PathOf(pattern) != "/")
}

func withPath(r *http.Request, local string) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = local, ""
	return r
}

// isOwn reports whether a path is the daemon's.
func (s *site) isOwn(path string) bool {
	_, pattern := s.own.Handler(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}})
	return pattern != ""
}

// withoutPrefix drops leading segments from a path until it names a file of the page, or only one is left. If the
// proxy has named its prefix, only that is dropped, so a missing file is not taken for one in the folder above.
func (s *site) withoutPrefix(path, prefix string) string {
	last := "/" + path[strings.LastIndexByte(path, '/')+1:]
	files, listed := s.page.(pageFiles)
	if !listed {
		return last
	}

	if prefix != "" && !files.Has(path) {
		rest, kept := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/")+"/")
		switch {
		case kept && files.Has("/"+rest):
			return "/" + rest
		case s.isOwn(last):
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
