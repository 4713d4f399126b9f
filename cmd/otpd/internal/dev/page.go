package dev

import (
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
)

//go:embed overlay.js
var overlay string

// The sources of problems. Each has at most one at a time.
const (
	fromGame    = "game"
	fromHandler = "handler"
	fromVite    = "vite"
)

// page serves the game's page from disk or from Vite, with overlay.js added.
type page struct {
	mu sync.Mutex
	// Guarded by mu.
	files    http.Handler // nil: not available yet
	live     bool         // the game is running
	version  string       // pages with another one reload
	problems map[string]string
}

func newPage() *page {
	return &page{problems: map[string]string{}, files: folderHandler(pageDir)}
}

func folderHandler(folder string) http.Handler {
	files := http.FileServer(http.Dir(folder))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" && !exists(folder) {
			notice(w, "The game is running. It has neither Game.Page nor a folder named "+pageDir+", so there is no page to show.")
			return
		}
		files.ServeHTTP(w, r)
	})
}

func (p *page) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *page) reload()                        { p.update(func() { p.version = rand.Text() }) }
func (p *page) setLive(live bool)              { p.update(func() { p.live, p.version = live, rand.Text() }) }
func (p *page) setFiles(files http.Handler)    { p.update(func() { p.files = files }) }
func (p *page) setProblem(source, text string) { p.update(func() { p.problems[source] = text }) }

// state returns the files and their version, or neither while the game cannot be played.
func (p *page) state() (files http.Handler, version, problem string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, source := range []string{fromGame, fromHandler, fromVite} {
		problem = strings.TrimSpace(problem + "\n\n" + p.problems[source])
	}
	if !p.live || p.files == nil {
		return nil, "", problem
	}
	return p.files, p.version, problem
}

// ServeHTTP implements http.Handler. A write fails only if the browser has gone.
func (p *page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	files, version, problem := p.state()
	w.Header().Set("Cache-Control", "no-store")
	switch r.URL.Path {
	case "/.otpd-dev/state":
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{"version": version, "problem": problem})
		return
	case "/.otpd-dev/overlay.js":
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = io.WriteString(w, overlay)
		return
	}
	for _, name := range []string{"If-Modified-Since", "If-None-Match", "Accept-Encoding"} {
		r.Header.Del(name) // the script can only be added to a whole, uncompressed page
	}
	out := &htmlDetector{ResponseWriter: w}
	if files != nil {
		files.ServeHTTP(out, r)
	} else {
		notice(out, "The game is not running yet. This page reloads when it is.")
	}
	if out.html {
		fmt.Fprintf(w, "\n<script src=\"/.otpd-dev/overlay.js?version=%s\"></script>\n", version)
	}
}

func notice(w http.ResponseWriter, html string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(http.StatusOK)
	fmt.Fprintf(w, "<!doctype html>\n<title>otpd dev</title>\n<p>%s</p>", html)
}

// htmlDetector notes whether a response is an HTML page, and leaves room to append to it. The handler must call WriteHeader.
type htmlDetector struct {
	http.ResponseWriter
	html bool
}

func (d *htmlDetector) WriteHeader(status int) {
	if d.html = status == http.StatusOK && strings.HasPrefix(d.Header().Get("Content-Type"), "text/html"); d.html {
		d.Header().Del("Content-Length")
	}
	d.ResponseWriter.WriteHeader(status)
}
