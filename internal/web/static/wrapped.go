package static

import "net/http"

// Wrapped is a Server behind a handler of the game, which may also answer for paths that name no file.
type Wrapped struct {
	http.Handler
	Files *Server
}

// Has reports whether the path of a URL names a file, or a folder with an index.html.
func (w Wrapped) Has(urlPath string) bool { return w.Files.Has(urlPath) }
