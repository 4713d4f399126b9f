package demo

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/daemon"
)

// A daemon of the demo has a new admin port and a new key at each start. The demo passes the console's requests on from
// a port and with a token that it keeps, so that an open console outlasts a daemon, and the demo itself.

// consoleFile, in the data directory, has that port and the key of that token.
const consoleFile = "console.key"

// showConsole serves the console of whichever daemon is running.
func showConsole(w *world, data string) (*page, error) {
	path := filepath.Join(data, consoleFile)
	kept, _ := os.ReadFile(path) // the first run has none
	port, key, _ := strings.Cut(strings.TrimSpace(string(kept)), " ")

	l, err := net.Listen("tcp", "127.0.0.1:"+port)
	if err != nil || key == "" { // an open page may have sent the old token to the program that has the port now
		key = rand.Text()
	}
	if err != nil {
		l, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}

	_, port, _ = net.SplitHostPort(l.Addr().String()) // a listener has both
	if err := os.WriteFile(path, []byte(port+" "+key+"\n"), 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("console: %w", err), l.Close())
	}

	proxy := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { w.toDaemon(r, key) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	mux := http.NewServeMux()
	for _, pattern := range []string{"/api/", "/console/", "GET /{$}"} {
		mux.Handle(pattern, proxy)
	}

	// The street's page draws larger values of Y higher.
	return servePage(l, daemon.ConsoleLink(l.Addr().String(), key)+"&y=up", mux), nil
}

// toDaemon directs a request to a running daemon, and replaces the token of the demo's key by that daemon's.
func (w *world) toDaemon(r *httputil.ProxyRequest, key string) {
	running := slices.DeleteFunc(w.alive(), func(s *server) bool { return s.leaves })
	if len(running) == 0 {
		return // without a host, the request fails
	}

	// The daemon decides by Host and these headers whether a request comes from its own machine.
	s := running[0]
	r.Out.URL.Scheme, r.Out.URL.Host = "http", s.admin
	for _, name := range []string{"Forwarded", "X-Forwarded-For"} {
		if values := r.In.Header.Values(name); values != nil {
			r.Out.Header[name] = values
		}
	}

	if subtle.ConstantTimeCompare([]byte(r.In.Header.Get("Authorization")), []byte(bearerOf(key))) != 1 {
		return
	}
	own, err := s.text(daemon.AdminKeyFile)
	if err != nil { // the daemon is ending, which must not look like a wrong token
		r.Out.URL.Host = ""
	}
	r.Out.Header.Set("Authorization", bearerOf(own))
}

// bearerOf returns the header Authorization of a console that was opened by the link of a key.
func bearerOf(key string) string {
	_, token, _ := strings.Cut(daemon.ConsoleLink("127.0.0.1:0", key), "#token=")
	return "Bearer " + token
}
