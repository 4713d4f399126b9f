package devlink

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
)

// Active reports whether otpd dev has started this process.
func Active() bool { return os.Getenv(variable) != "" }

// ServePage wraps the files of otpd dev, and serves it the result. Call it before the game says that it is ready.
func ServePage(wrap func(files http.Handler) (http.Handler, error)) (io.Closer, error) {
	folder := os.Getenv(variable)
	addr, err := os.ReadFile(filepath.Join(folder, hostFile))
	if err != nil {
		return nil, err
	}

	page, err := wrap(remoteFiles(addr))
	if err != nil {
		return nil, err
	}

	return serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = r.Header.Get(clientHeader)
		r.Header.Del(clientHeader)
		page.ServeHTTP(w, r)
	}), filepath.Join(folder, gameFile))
}

// remoteFiles is the address of the files in otpd dev.
type remoteFiles string

// ServeHTTP treats the headers that the game has set as package static does.
func (addr remoteFiles) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proxy := proxyTo(string(addr))
	proxy.ModifyResponse = func(answer *http.Response) error {
		if w.Header().Get("Cache-Control") == "" || answer.StatusCode >= http.StatusBadRequest {
			w.Header().Set("Cache-Control", "no-store")
		}

		for name := range w.Header() {
			switch name {
			case "Vary": // both count
			case "Content-Type", "Content-Length", "Etag":
				w.Header().Del(name)
			default:
				answer.Header.Del(name)
			}
		}
		return nil
	}
	proxy.ServeHTTP(w, r)
}
