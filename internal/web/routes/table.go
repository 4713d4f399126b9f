package routes

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
)

// ownPaths are those of the daemon on the players' port.
var ownPaths = []string{
	"/agent", "/agents", "/client.json", "/json", "/schema.json",
	"/otpd.js", "/otpd-predict.js", "/otpd-tiles.js", "/otpd-tiled.js",
}

// reserved reports whether a path is otpd's, and never that of a route.
func reserved(path string) bool {
	return slices.Contains(ownPaths, path) || strings.HasPrefix(path, "/.otpd")
}

// PathOf returns a pattern without its method and host.
func PathOf(pattern string) string {
	_, path, _ := strings.Cut(pattern, "/")
	return "/" + path
}

// Table is an http.ServeMux that can list its patterns, and reports mistakes as errors. The zero value is empty.
type Table struct {
	mux      http.ServeMux
	patterns []string
}

// Add adds a route. Only Match and ServeHTTP may be called at the same time.
func (t *Table) Add(pattern string, h http.Handler) (err error) {
	if reserved(PathOf(pattern)) {
		return fmt.Errorf("otpd itself serves %s: choose another path", PathOf(pattern))
	}

	defer func() {
		if mistake := recover(); mistake != nil { // ServeMux has no other way to refuse a pattern
			err = fmt.Errorf("%v", mistake)
		}
	}()
	t.mux.Handle(pattern, h)
	t.patterns = append(t.patterns, pattern)
	return nil
}

// Match returns the pattern that a request matches, or nothing.
func (t *Table) Match(r *http.Request) string {
	if reserved(r.URL.Path) {
		return ""
	}

	_, pattern := t.mux.Handler(r)
	return pattern
}

// Names reports whether a pattern has just this path, with any method.
func (t *Table) Names(path string) bool {
	return slices.ContainsFunc(t.patterns, func(pattern string) bool { return PathOf(pattern) == path })
}

// ServeHTTP implements http.Handler. A request that matches no route gets 404 or 405.
func (t *Table) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if reserved(r.URL.Path) {
		http.NotFound(w, r)
		return
	}

	// ServeMux would redirect /api to /api/ by an absolute path, without the prefix that a proxy has removed.
	asked := r.URL.EscapedPath()
	if strings.Count(t.Match(r), "/") > strings.Count(asked, "/") {
		location := "./" + path.Base(asked) + "/"
		if r.URL.RawQuery != "" {
			location += "?" + r.URL.RawQuery
		}
		w.Header().Set("Location", location)
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	t.mux.ServeHTTP(w, r)
}
