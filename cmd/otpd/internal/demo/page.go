package demo

import (
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/browser"
	"github.com/otpd/otpd/internal/daemon"
)

// page shows the world in browsers of this machine.
type page struct {
	url    string
	server *http.Server
	done   chan error
}

// showPage serves the street's page, and what it needs to connect to the world.
func showPage(w world) (*page, error) {
	schema, err := schema()
	if err != nil {
		return nil, err
	}
	mux := daemon.Pages(func(r *http.Request) daemon.ClientInfo { return w.way(r.Context()) }, func() *do.Schema { return schema })
	// The demo chooses the daemon for each connection, so the page needs no other addresses.
	mux.HandleFunc("GET /agents", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("[]")) })
	mux.Handle("GET /", http.FileServerFS(browser.Pages))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &page{url: "http://" + l.Addr().String(), server: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}, done: make(chan error, 1)}
	go func() { p.done <- p.server.Serve(l) }()
	return p, nil
}

func (p *page) stop() error {
	err := p.server.Close()
	if served := <-p.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}
