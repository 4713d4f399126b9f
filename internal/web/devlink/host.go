package devlink

import (
	"cmp"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
)

// Host passes requests for the page through the game. One goroutine calls Suspend and Resume, and any may serve.
type Host struct {
	// Set by Listen, then read-only.
	folder string
	files  *http.Server

	game atomic.Pointer[process]
}

// process is one run of the game.
type process struct {
	addr     string        // empty: it has no WrapPage
	ended    atomic.Bool   // or it is about to end
	replaced chan struct{} // closed when the next one is ready
}

// Listen offers the page's files to games. The folder must exist.
func Listen(folder string, files http.Handler) (*Host, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}

	server, err := serve(files, filepath.Join(folder, hostFile))
	if err != nil {
		return nil, err
	}

	h := &Host{folder: folder, files: server}
	h.game.Store(&process{replaced: make(chan struct{})})
	return h, nil
}

// Close stops serving the files.
func (h *Host) Close() error { return h.files.Close() }

// Prepare is called before a game is started. It returns an entry for the game's environment.
func (h *Host) Prepare() string {
	_ = os.Remove(filepath.Join(h.folder, gameFile)) // most games leave none
	return variable + "=" + h.folder
}

// Suspend makes requests wait for the next game.
func (h *Host) Suspend() { h.game.Load().ended.Store(true) }

// Resume sends requests to the game that has just become ready.
func (h *Host) Resume() {
	addr, _ := os.ReadFile(filepath.Join(h.folder, gameFile)) // only a game with WrapPage writes it
	before := h.game.Swap(&process{addr: string(addr), replaced: make(chan struct{})})
	close(before.replaced)
}

// Wraps reports whether the game has a WrapPage. h may be nil.
func (h *Host) Wraps() bool { return h != nil && h.game.Load().addr != "" }

// ServeHTTP implements http.Handler.
func (h *Host) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proxy := proxyTo("")
	proxy.Transport = h
	proxy.ServeHTTP(w, r)
}

// RoundTrip sends a request to the game. If that is replaced before it answers, the next one gets the request.
func (h *Host) RoundTrip(r *http.Request) (*http.Response, error) {
	for {
		game := h.game.Load()
		if !game.ended.Load() {
			attempt := r.Clone(r.Context())
			attempt.URL.Host = cmp.Or(game.addr, h.files.Addr)

			answer, err := transport.RoundTrip(attempt)
			if err == nil || r.Body != nil || !game.ended.Load() {
				return answer, err
			}
		}

		select {
		case <-game.replaced:
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}
