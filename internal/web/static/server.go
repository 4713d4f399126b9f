package static

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/sys/throttle"
)

const (
	// MaxDownloads is how many answers of more than smallFile bytes are sent at once.
	MaxDownloads = 4096
	// smallFile is the size up to which an answer fits into the buffers of a socket, and is cheap to digest.
	smallFile = 64 << 10
)

// private matches the files that tools leave in a folder, and that may have secrets. Pages do use other dot files.
// Windows also opens a file by its short name, with a trailing space, or with a stream's name after a colon.
var private = regexp.MustCompile(`(?i)(^|[/\\])` +
	`(\.(env|git|hg|svn|ssh|npmrc|htpasswd|ds_store)|(env|git|hg|svn|ssh|npmrc|htpass|ds_sto)~\d)` +
	`($|[/\\.: ])`)

var errBusy = errors.New("too many downloads at once: try again")

// Server is an http.Handler for the files of an fs.FS. It is safe for concurrent use.
type Server struct {
	// Set by New, then read-only.
	files     fs.FS
	log       *slog.Logger
	cache     *cache
	downloads chan struct{} // has an element for each large answer that is being sent

	mu sync.Mutex
	// Guarded by mu.
	warned throttle.Limiter
}

// New returns a Server for files, which may change while it runs.
func New(files fs.FS, log *slog.Logger) *Server {
	return &Server{files: files, log: log, cache: newCache(), downloads: make(chan struct{}, MaxDownloads)}
}

// Has reports whether the path of a URL names a file, or a folder with an index.html.
func (s *Server) Has(urlPath string) bool {
	return s.exists(nameOf(urlPath)) || s.exists(nameOf(urlPath+"/"))
}

// nameOf returns the name of the file that the path of a URL asks for.
func nameOf(urlPath string) string {
	if strings.HasSuffix(urlPath, "/") {
		urlPath += "index.html"
	}
	return path.Clean("/" + urlPath)[1:]
}

// exists reports whether there is a file with that name, if only in a precompressed form.
func (s *Server) exists(name string) bool {
	if s.stat(name) != nil {
		return true
	}

	for _, c := range codings {
		if s.stat(name+c.suffix) != nil {
			return true
		}
	}
	return false
}

// stat describes a regular file. It returns nil for anything else.
func (s *Server) stat(name string) fs.FileInfo {
	if !fs.ValidPath(name) || private.MatchString(name) {
		return nil
	}

	info, err := fs.Stat(s.files, name)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if w.Header().Get("Cache-Control") == "" {
		w.Header().Set("Cache-Control", "no-cache") // a page must not be older than its server
	}
	w.Header().Add("Vary", "Accept-Encoding")

	v, found := s.choose(nameOf(r.URL.Path), r)
	switch {
	case !found && !strings.HasSuffix(r.URL.Path, "/") && s.exists(nameOf(r.URL.Path+"/")):
		// http.Redirect would make the location absolute, without the prefix that a proxy has removed.
		folder := url.URL{Path: path.Base(r.URL.Path) + "/", RawQuery: r.URL.RawQuery}
		w.Header().Set("Location", folder.String())
		w.WriteHeader(http.StatusMovedPermanently)
	case !found:
		fail(w, "404 page not found", http.StatusNotFound)
	case !Reads(r):
		w.Header().Set("Allow", "GET, HEAD")
		fail(w, "this is a file, and no route", http.StatusMethodNotAllowed)
	default:
		if err := s.send(w, r, v); err != nil {
			s.warn("a file of the game's page cannot be read", "file", v.name, "err", err)
			fail(w, "the file cannot be read", http.StatusInternalServerError)
		}
	}
}

// fail answers with an error, which no cache may keep for as long as the game wanted it to keep the file.
func fail(w http.ResponseWriter, text string, status int) {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, text, status)
}

// Reads reports whether a file is an answer to a request. Portals open a game by posting a form to its page, but the
// sender of a webhook must not take a file for a confirmation.
func Reads(r *http.Request) bool {
	if r.Method == http.MethodPost {
		return strings.HasPrefix(r.Header.Get("Accept"), "text/html,application/xhtml+xml")
	}
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// send answers with a file. After an error nothing has been written.
func (s *Server) send(w http.ResponseWriter, r *http.Request, v variant) error {
	f, err := open(s.files, v.name)
	if err != nil {
		return err
	}
	defer f.Close()

	known, err := s.cache.lookup(f)
	if err != nil {
		return err
	}
	if v.kind == "" {
		v.kind = known.sniffed
	}

	var content io.ReadSeeker = f
	size, tag := f.info.Size(), known.digest
	if v.coding == "" && compressible(v.kind) && mayEncode(r, "gzip") {
		if zipped := s.cache.compressed(known, f); zipped != nil {
			content = bytes.NewReader(zipped)
			size = int64(len(zipped))
			tag += "-gzip"
			v.coding = "gzip"
		}
	}

	if !f.seeks() && strings.Contains(r.Header.Get("Range"), ",") { // each range could read the whole file again
		r = r.Clone(r.Context())
		r.Header.Del("Range")
	}

	w.Header().Set("Content-Type", v.kind)
	w.Header().Set("ETag", `"`+tag+`"`)
	d := &download{ResponseWriter: w, server: s, coding: v.coding}
	d.large = size > smallFile && r.Method != http.MethodHead
	defer d.end()

	http.ServeContent(d, r, "", f.info.ModTime(), content)
	return nil
}

// warn logs at most once a minute, because visitors decide how often it is called.
func (s *Server) warn(message string, attrs ...any) {
	s.mu.Lock()
	allowed := s.warned.Allow(time.Now(), time.Minute)
	s.mu.Unlock()

	if allowed {
		s.log.Warn(message, attrs...)
	}
}

// download is the answer that http.ServeContent writes. It takes a place among the Server's downloads only when the
// status shows that content follows.
type download struct {
	http.ResponseWriter
	server *Server
	coding string // named late, because ServeContent would leave out the length, which loaders need for their progress
	large  bool

	counted, refused bool
}

// WriteHeader implements http.ResponseWriter.
func (d *download) WriteHeader(status int) {
	hasContent := status == http.StatusOK || status == http.StatusPartialContent
	if hasContent && d.large {
		select {
		case d.server.downloads <- struct{}{}:
			d.counted = true
		default:
			d.refuse()
			return
		}
	}

	if hasContent && d.coding != "" {
		d.Header().Set("Content-Encoding", d.coding)
	}
	d.ResponseWriter.WriteHeader(status)
}

func (d *download) refuse() {
	const retrySeconds = 5

	d.refused = true
	d.server.warn("too many downloads of the game's page: put a CDN in front of it", "limit", cap(d.server.downloads))

	clear(d.Header())
	d.Header().Set("Retry-After", strconv.Itoa(retrySeconds))
	http.Error(d.ResponseWriter, errBusy.Error(), http.StatusServiceUnavailable)
}

// Write implements http.ResponseWriter.
func (d *download) Write(p []byte) (int, error) {
	if d.refused {
		return 0, errBusy
	}
	return d.ResponseWriter.Write(p)
}

func (d *download) end() {
	if d.counted {
		<-d.server.downloads
	}
}
