package dev

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
)

// proxyToVite serves the page from Vite's development server. That answers with index.html where the built program
// has no file. A game with WrapPage gets the 404 that it has to deal with later, and any other a warning.
func (p *page) proxyToVite(addr string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.ModifyResponse = func(answer *http.Response) error {
		switch asked := answer.Request.URL.Path; {
		case !isFallback(answer):
		case p.game.Wraps():
			return fs.ErrNotExist
		case !strings.HasPrefix(asked, "/.well-known/"): // browsers ask for those by themselves
			p.warn("%.200q names no file. Vite answers with a page, but the built program will answer 404: "+
				"check the name and its letter case, or add a fallback with Game.WrapPage.", asked)
		}
		return nil
	}

	proxy.ErrorHandler = func(w http.ResponseWriter, r *http.Request, err error) {
		if errors.Is(err, fs.ErrNotExist) {
			http.NotFound(w, r)
			return
		}
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	return proxy
}

// isFallback reports whether Vite has answered with a page although the path names none.
func isFallback(answer *http.Response) bool {
	r := answer.Request
	isPage := answer.StatusCode == http.StatusOK && strings.HasPrefix(answer.Header.Get("Content-Type"), "text/html")
	return isPage && r.URL.Path != "/" && viteLacks(r, r.URL.Path) && viteLacks(r, path.Join(r.URL.Path, "index.html"))
}

// viteLacks asks for a path without accepting HTML, which turns Vite's fallback off.
func viteLacks(like *http.Request, urlPath string) bool {
	probe := &http.Request{
		Method: http.MethodHead,
		URL:    &url.URL{Scheme: "http", Host: like.URL.Host, Path: urlPath},
		Header: http.Header{"Accept": {"application/octet-stream"}},
	}

	answer, err := http.DefaultTransport.RoundTrip(probe.WithContext(like.Context()))
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusNotFound
}
