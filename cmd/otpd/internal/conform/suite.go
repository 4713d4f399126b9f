package conform

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
)

// Suite accepts the connections of a driver.
type Suite struct {
	// Set by Listen, then read-only.
	timeout time.Duration
	schema  *do.Schema // of clients
	addr    net.Addr
	server  *http.Server
	drivers chan *Driver
	over    chan struct{} // closed by Finish
	finish  sync.Once

	playing  atomic.Int32 // scenarios
	lastUsed atomic.Int64 // when the last one ended, in Unix nanoseconds; 0: none has
}

// Listen listens for a driver at a TCP address. timeout limits each step of a scenario, and each wait for the driver.
func Listen(addr string, timeout time.Duration) (*Suite, error) {
	registry, err := game.Registry()
	if err != nil {
		return nil, err
	}
	described, err := dc.BrowserSchema(registry.Schema())
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := &Suite{timeout: timeout, schema: registry.Schema(), addr: l.Addr(), drivers: make(chan *Driver), over: make(chan struct{})}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.accept)
	mux.HandleFunc("GET /schema.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(described) // the driver may be gone
	})
	s.server = &http.Server{Handler: mux, ReadHeaderTimeout: timeout}
	go func() { _ = s.server.Serve(l) }() // until Close
	return s, nil
}

// URL is where the driver connects.
func (s *Suite) URL() string { return "ws://" + s.addr.String() + "/" }

// Finish tells the driver to exit, on each connection that waits for a scenario now or later.
func (s *Suite) Finish() { s.finish.Do(func() { close(s.over) }) }

// Close calls Finish and stops listening.
func (s *Suite) Close() error {
	s.Finish()
	return s.server.Close()
}

func (s *Suite) accept(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{OriginPatterns: []string{"127.0.0.1:*", "localhost:*"}})
	if err != nil {
		return // Accept has answered
	}
	d := newDriver(s, ws)
	select {
	case s.drivers <- d:
	case <-d.gone.Done():
		d.hangUp()
	case <-s.over:
		ctx, cancel := context.WithTimeout(context.Background(), s.timeout)
		defer cancel()
		_, _ = d.ask(ctx, message{"do": "exit"}) // it is not answered
		d.hangUp()
	}
}

// Next waits for a connection of the driver, on which the caller must then Play a scenario. It fails if none comes within the
// timeout while no scenario is playing.
func (s *Suite) Next(ctx context.Context) (*Driver, error) {
	for wait := s.timeout; ; {
		select {
		case d := <-s.drivers:
			s.playing.Add(1)
			return d, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(wait):
		}
		if s.playing.Load() > 0 {
			continue
		}
		last := s.lastUsed.Load()
		if last == 0 {
			return nil, fmt.Errorf("the driver did not connect to %s within %v", s.URL(), s.timeout)
		}
		if wait = s.timeout - time.Since(time.Unix(0, last)); wait <= 0 {
			return nil, fmt.Errorf("the driver did not connect again within %v: it must open a new WebSocket for each scenario", s.timeout)
		}
	}
}

// ErrSkipped is wrapped by the error of a scenario that needs something which the driver cannot do.
var ErrSkipped = errors.New("the driver cannot do")
