package devlink

import (
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"strings"
	"time"
)

const (
	variable = "OTPD_DEV_LINK"

	// The files with the addresses.
	hostFile = "files.addr"
	gameFile = "wrapper.addr"

	// clientHeader carries a request's RemoteAddr to the game.
	clientHeader = "Otpd-Dev-Client"
)

// transport keeps no connections, because the game is replaced often.
var transport = &http.Transport{DisableKeepAlives: true, DisableCompression: true}

// serve serves a handler on loopback, and writes the address to a file.
func serve(handler http.Handler, file string) (*http.Server, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	server := &http.Server{Addr: listener.Addr().String(), Handler: handler, ReadHeaderTimeout: time.Minute}
	if err := os.WriteFile(file, []byte(server.Addr), 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}

	go func() { _ = server.Serve(listener) }() // until it is closed
	return server, nil
}

// proxyTo passes requests on as they are.
func proxyTo(addr string) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = addr
			r.Out.URL.Path = "/" + strings.TrimPrefix(r.In.URL.Path, "/") // http.StripPrefix may leave no slash
			r.Out.URL.RawQuery = r.In.URL.RawQuery

			r.Out.Header.Set(clientHeader, r.In.RemoteAddr)
			for name, values := range r.In.Header {
				if strings.Contains(name, "Forwarded") {
					r.Out.Header[name] = values
				}
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			w.Header().Set("Cache-Control", "no-store")
			http.Error(w, "the game's WrapPage has failed: "+err.Error(), http.StatusBadGateway)
		},
	}
}
