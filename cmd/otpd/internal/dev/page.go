package dev

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/web/devlink"
	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/internal/web/static"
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
	warnings
	game *devlink.Host // set before the first request

	mu sync.Mutex
	// Guarded by mu.
	files    http.Handler // nil: not available yet
	live     bool         // the game is running
	version  string       // pages with another one reload
	problems map[string]string
}

func newPage() *page {
	p := &page{problems: map[string]string{}, warnings: warnings{out: io.Discard, printed: map[string]bool{}}}
	p.files = p.folderHandler(pageDir)
	return p
}

func (p *page) folderHandler(folder string) http.Handler {
	files := static.New(os.DirFS(folder), slog.Default())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" && !exists(folder) {
			notice(w, "The game is running. It has neither Game.Page nor a folder named "+pageDir+", so there is no page to show.")
			return
		}
		p.checkCase(os.DirFS(folder), r.URL.Path)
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
	for _, name := range []string{"If-Modified-Since", "If-None-Match"} {
		r.Header.Del(name) // the script can only be added to a whole, uncompressed page
	}
	if extension := filepath.Ext(r.URL.Path); extension == "" || strings.HasPrefix(extension, ".htm") {
		r.Header.Del("Accept-Encoding")
	}
	out := &htmlDetector{ResponseWriter: w}
	switch {
	case files != nil && p.game.Wraps() && static.Reads(r):
		w.Header().Del("Cache-Control") // the game decides
		p.game.ServeHTTP(out, r)
	case files != nil:
		files.ServeHTTP(out, r)
	case static.Reads(r) && (r.URL.Path == "/" || strings.HasPrefix(r.Header.Get("Accept"), "text/html")):
		notice(out, "The game is not running yet. This page reloads when it is.")
	default: // it may be for a route
		routes.Unavailable(w, routes.NoGame)
	}
	if out.html {
		fmt.Fprintf(w, "\n<script src=\"/.otpd-dev/overlay.js?version=%s\"></script>\n", version)
	}
}

// serveFiles is the handler that the game's WrapPage wraps.
func (p *page) serveFiles(w http.ResponseWriter, r *http.Request) {
	files, _, _ := p.state()
	if files == nil {
		routes.Unavailable(w, routes.NoGame)
		return
	}
	files.ServeHTTP(w, r)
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
	whole := status == http.StatusOK && d.Header().Get("Content-Encoding") == ""
	d.html = whole && strings.HasPrefix(d.Header().Get("Content-Type"), "text/html")
	if d.html {
		d.Header().Del("Content-Length")
	}
	d.ResponseWriter.WriteHeader(status)
}

// pageVariable tells server.Main where to put Game.Page: see server/main.go.
const pageVariable = "OTPD_DEV_PAGE"

// pageSource says where the page of a build is.
type pageSource struct {
	folder string
	digest string // of a copy of embedded files; empty: folder has the originals, which may change
}

// needsExport reports whether the game has to be asked for its page. The folder page is served from disk although it is embedded, so that
// a change needs no build.
func needsExport(embedded []string) bool {
	folder, _ := filepath.Abs(pageDir) // if it fails, nothing matches
	embedsFolder := slices.ContainsFunc(embedded, func(pattern string) bool {
		return filepath.Ext(pattern) != ".go" && strings.HasPrefix(filepath.Clean(pattern)+string(filepath.Separator), folder+string(filepath.Separator))
	})
	return !usesVite() && (!embedsFolder || !exists(pageDir+"/index.html"))
}

// readExport returns the page that a game has exported to path. A game without Game.Page has none.
func readExport(path string) (pageSource, error) {
	info, err := os.Stat(path)
	if err != nil {
		return pageSource{folder: pageDir}, nil
	}
	if !info.IsDir() {
		folder, err := os.ReadFile(path)
		return pageSource{folder: string(folder)}, err
	}
	sum, files := sha256.New(), os.DirFS(path)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		fmt.Fprintf(sum, "%q %x\n", name, sha256.Sum256(content))
		return err
	})
	return pageSource{folder: path, digest: string(sum.Sum(nil))}, err
}

// showPage serves the page of the build that is live, and reloads open pages if it is another one.
func (s *session) showPage(next pageSource) {
	before := s.shown
	if usesVite() || s.viteStarted || next == before {
		return
	}
	s.shown = next
	s.page.setFiles(s.page.folderHandler(next.folder))
	if next.digest == "" {
		s.watcher.setPage(next.folder)
	} else {
		s.watcher.setPage("")
	}
	if next.digest == "" || next.digest != before.digest {
		s.page.reload()
	}
}

const viteProgram = "node_modules/vite/bin/vite.js"

func usesVite() bool {
	configs, _ := filepath.Glob("vite.config.*") // the pattern is valid
	return len(configs) > 0
}

// runVite runs Vite's development server behind the page, until ctx ends or it fails. It always returns an error. shared says that other
// devices get the page, too.
func runVite(ctx context.Context, p *page, out io.Writer, shared bool) error {
	if _, err := exec.LookPath("node"); err != nil {
		return errors.New("this game's page needs Node.js: install it from https://nodejs.org")
	}
	if !exists(viteProgram) {
		fmt.Fprintln(out, "Running npm install. The page opens when that is done.")
		if output, err := command(ctx, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
			return failure("npm install has failed", output, err)
		}
	}
	if shared {
		return buildByVite(ctx, p, out)
	}
	free, err := takePort(0)
	if err != nil {
		return err
	}
	free.Close()
	addr := free.Addr()
	host, port, _ := net.SplitHostPort(addr)
	cmd := command(ctx, "node", viteProgram, "--host", host, "--port", port, "--strictPort", "--logLevel", "warn", "--clearScreen", "false")
	cmd.Env = append(cmd.Environ(), "VITE_PORT="+port)
	if _, err := cmd.StdinPipe(); err != nil { // Vite exits when its input ends
		return err
	}
	vite := startChild(cmd, out, "")
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-vite.done:
			return failure("Vite has exited", []byte(vite.output()), vite.Err)
		case <-look.C:
			if conn, err := net.Dial("tcp", addr); err == nil {
				_ = conn.Close() // it has carried nothing
				look.Stop()
				p.setFiles(p.proxyToVite(addr))
				fmt.Fprintln(out, "Vite is running.")
			}
		}
	}
}

// buildByVite has Vite build the page after each change, and serves the result. Vite's server must not be shared: it hands out any file of
// the game's folder, such as the keys in otpd-data, and starts an editor on request.
func buildByVite(ctx context.Context, p *page, out io.Writer) error {
	folder, err := filepath.Abs(filepath.Join(buildDir, "vite"))
	if err != nil {
		return err
	}
	cmd := command(ctx, "node", viteProgram, "build", "--watch", "--mode", "development", "--minify", "false",
		"--outDir", folder, "--emptyOutDir", "--logLevel", "info", "--clearScreen", "false")
	cmd.Env = append(cmd.Environ(), "NODE_ENV=development", "NO_COLOR=1")
	vite := startChild(cmd, viteLog{out, p, p.folderHandler(folder)}, "")
	<-vite.done
	return failure("Vite has exited", []byte(vite.output()), vite.Err)
}

// viteLog takes the lines of Vite's builds, and shows the page when one is complete.
type viteLog struct {
	out   io.Writer
	page  *page
	files http.Handler
}

// viteProgress matches the lines that every build has.
var viteProgress = regexp.MustCompile(`^(\s*$|vite v|watching for|build started|transforming|rendering chunks|computing gzip|✓ \d+ modules|\S*otpd-data)`)

func (l viteLog) Write(line []byte) (int, error) {
	switch {
	case viteProgress.Match(line):
		return len(line), nil
	case bytes.Contains(line, []byte("built in ")):
		l.page.setFiles(l.files)
		l.page.reload()
		_, err := fmt.Fprintln(l.out, "Vite has built the page.")
		return len(line), err
	}
	return l.out.Write(line)
}
