package bench

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// serverFlags say how a server is built.
type serverFlags struct {
	Agents []int         `default:"1" help:"Client agents of the server."`
	Shards int           `name:"states" aliases:"shards" default:"1" help:"State servers of the server, one for each shard; --shards is the same."`
	Flush  time.Duration `default:"5ms" help:"How long a bare server gathers; 0: not at all."`

	FlushMost time.Duration `help:"The server's flush_most."`
}

type serverCmd struct {
	serverFlags
	Listen   string `default:"127.0.0.1:0" help:"UDP address for clients."`
	Control  string `default:"127.0.0.1:0" help:"TCP address that bench clients ask; it answers anybody who reaches it."`
	Core     int    `default:"-1" hidden:"" help:"The core that this process was bound to."`
	Attached bool   `hidden:"" help:"End when standard input does."`
	Serve    bool   `name:"bare" help:"Nothing but quic-go, that says all to all."`
}

// run serves until ctx ends.
func (c *serverCmd) run(ctx context.Context, log *slog.Logger) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	cfg := ServerConfig{Listen: c.Listen, Control: c.Control, Shards: c.Shards, Core: c.Core, Bare: c.Serve, Flush: c.Flush, FlushMost: c.FlushMost, Log: log}
	if len(c.Agents) > 0 {
		cfg.Agents = c.Agents[0]
	}
	server, err := Serve(ctx, cfg)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(os.Stdout).Encode(server.Info()); err != nil {
		return errors.Join(err, server.Close())
	}
	if c.Attached {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			stop()
		}()
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Wait() }()
	select {
	case <-ctx.Done():
		return server.Close()
	case err := <-ended:
		return errors.Join(err, server.Close())
	}
}

// Info is what clients need to know of a server. It is the one line that `otpd bench server` prints.
type Info struct {
	Addrs   []string `json:"addrs"`          // where clients connect, one for each agent
	Pin     string   `json:"pin"`            // SHA-256 of the certificate, in hex
	Control string   `json:"control"`        // host:port of /info, /usage and, by the daemon, /debug/pprof
	Admin   string   `json:"admin"`          // host:port of the daemon's admin port
	Join    string   `json:"join,omitempty"` // what AI processes join with
	PID     int      `json:"pid"`
	Pinned  int      `json:"pinned"` // the core that the server is bound to, -1: none
	Bare    bool     `json:"bare,omitempty"`
	TCP     string   `json:"tcp,omitempty"` // of a bare server, which writes to each connection
}

// pin decodes the certificate's pin.
func (i Info) pin() (pin [32]byte, err error) {
	b, err := hex.DecodeString(i.Pin)
	if err != nil || len(b) != len(pin) {
		return pin, fmt.Errorf("bench: the server's pin is %q", i.Pin)
	}
	return [32]byte(b), nil
}

// ServerConfig says how to run a server. The zero value takes free ports on loopback and the daemon's defaults.
type ServerConfig struct {
	Listen  string // UDP for clients
	Control string // TCP for this package's clients
	Agents  int    // default 1
	Shards  int    // default 1
	Core    int    // that the process is bound to, for Info. -1: none
	Log     *slog.Logger

	// Bare serves nothing but quic-go instead of a daemon: see bareServer. Flush is how long it gathers; 0: not at all.
	Bare  bool
	Flush time.Duration

	FlushMost time.Duration // of the daemon
}

// Served is a server in this process.
type Served interface {
	running
	// Wait returns when the server has ended by itself.
	Wait() error
}

func (c *ServerConfig) fill() {
	c.Listen, c.Control = cmp.Or(c.Listen, "127.0.0.1:0"), cmp.Or(c.Control, "127.0.0.1:0")
	c.Agents, c.Shards = cmp.Or(c.Agents, 1), cmp.Or(c.Shards, 1)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
}

// Server is a daemon with the bench's world, in this process.
type Server struct {
	// Set by Serve, then read-only.
	info    Info
	dir     string
	daemon  *daemon.Daemon
	control *control
	cancel  context.CancelFunc
	ended   chan error // of the AI

	filling sync.Mutex // held while objects are made or deleted
}

// Serve starts a server; clients may come when it returns.
func Serve(ctx context.Context, cfg ServerConfig) (Served, error) {
	if cfg.Bare {
		return serveBare(cfg)
	}
	return serveDaemon(ctx, cfg)
}

func serveDaemon(ctx context.Context, cfg ServerConfig) (_ *Server, err error) {
	cfg.fill()
	dir, err := os.MkdirTemp("", "otpd-bench-")
	if err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	s := &Server{dir: dir, ended: make(chan error, 1)}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	s.daemon, err = daemon.Start(ctx, daemon.Config{
		Listen: cfg.Listen, Data: dir, Dev: true, History: "0", Partitions: 16, Shards: cfg.Shards, Agents: cfg.Agents,
		Bus: "127.0.0.1:0", Admin: "127.0.0.1:0", Linger: time.Minute, FlushMost: cfg.FlushMost,
	}, cfg.Log)
	if err != nil {
		return s, fmt.Errorf("bench: start the server: %w", err)
	}
	if err := s.startWorld(ctx, cfg.Log); err != nil {
		return s, err
	}
	return s, s.startControl(cfg)
}

// startWorld runs the AI, and waits until clients may come.
func (s *Server) startWorld(ctx context.Context, log *slog.Logger) error {
	worldCtx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	built := make(chan struct{})
	go func() { s.ended <- runWorld(worldCtx, s.daemon.Director(), log, func() { close(built) }) }()
	select {
	case <-built:
		return nil
	case err := <-s.ended:
		s.cancel = nil
		return fmt.Errorf("bench: the world ended: %w", err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// startControl starts the control port of a daemon.
func (s *Server) startControl(cfg ServerConfig) (err error) {
	pin := s.daemon.Pin()
	s.info = Info{
		Pin: hex.EncodeToString(pin[:]), Admin: s.daemon.AdminAddr(), Join: s.daemon.JoinURL(), PID: os.Getpid(), Pinned: cfg.Core,
	}
	for _, a := range s.daemon.Addrs() {
		s.info.Addrs = append(s.info.Addrs, a.String())
	}
	s.control, err = startControl(cfg.Control, &s.info, s.usage, map[string]func(context.Context, url.Values) (any, error){
		"POST /fill": s.fill, "POST /delete": s.deleteParent,
	})
	return err
}

// control is an HTTP port for requests that are not part of the measurement.
type control struct {
	http  *http.Server
	ended chan error
}

// startControl listens, and sets the address in info. more are pages besides those that every server has.
func startControl(addr string, info *Info, usage func() Usage, more map[string]func(context.Context, url.Values) (any, error)) (*control, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("bench: control port: %w", err)
	}
	info.Control = l.Addr().String()
	said := *info
	mux := http.NewServeMux()
	mux.HandleFunc("GET /info", func(w http.ResponseWriter, _ *http.Request) { daemon.WriteJSON(w, said) })
	mux.HandleFunc("GET /usage", func(w http.ResponseWriter, r *http.Request) {
		var files []os.DirEntry
		if r.URL.Query().Has("collect") { // nobody is being timed
			debug.FreeOSMemory()
			files, _ = os.ReadDir("/proc/self/fd")
		}
		u := usage()
		u.Files = len(files)
		daemon.WriteJSON(w, u)
	})
	for pattern, page := range more {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			v, err := page(r.Context(), r.URL.Query())
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			daemon.WriteJSON(w, v)
		})
	}
	c := &control{http: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}, ended: make(chan error, 1)}
	go func() {
		err := c.http.Serve(l)
		if errors.Is(err, http.ErrServerClosed) {
			err = nil
		}
		c.ended <- err
	}()
	return c, nil
}

func (c *control) close() error { return errors.Join(c.http.Close(), <-c.ended) }

// Info is what clients need to know.
func (s *Server) Info() Info { return s.info }

// usage is the usage of the process, with the number of sessions.
func (s *Server) usage() Usage {
	u := ownUsage()
	for _, a := range s.daemon.Stats().Agents {
		u.Joined += a.Sessions
	}
	return u
}

// Wait returns when the daemon has ended.
func (s *Server) Wait() error { return s.daemon.Wait() }

// Close ends everything and removes the data.
func (s *Server) Close() error {
	var errs []error
	if s.control != nil {
		errs = append(errs, s.control.close())
	}
	if s.cancel != nil {
		s.cancel()
		errs = append(errs, <-s.ended)
	}
	if s.daemon != nil {
		errs = append(errs, s.daemon.Stop())
	}
	return errors.Join(append(errs, os.RemoveAll(s.dir))...)
}

// Ask gets the Info of a server by its control port.
func Ask(ctx context.Context, control string) (Info, error) {
	var i Info
	err := get(ctx, control, "/info", &i)
	return i, err
}

// get asks a control port, and post tells it to do something.
func get(ctx context.Context, control, path string, v any) error {
	return request(ctx, http.MethodGet, control, path, v)
}

func post(ctx context.Context, control, path string, v any) error {
	return request(ctx, http.MethodPost, control, path, v)
}

func request(ctx context.Context, method, control, path string, v any) error {
	b, err := daemon.Fetch(ctx, method, "http://"+control+path)
	if err != nil {
		return fmt.Errorf("bench: ask the server: %w", err)
	}
	return json.Unmarshal(b, v)
}

// profile begins to write a CPU profile of a server over a time into a file, if path is not empty. The channel has the outcome.
func profile(ctx context.Context, server Info, d time.Duration, path string) <-chan error {
	done := make(chan error, 1)
	if path == "" {
		close(done)
		return done
	}
	go func() {
		b, err := daemon.Fetch(ctx, http.MethodGet, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", server.Admin, max(int(d.Seconds()), 1)))
		if err == nil {
			err = os.WriteFile(path, b, 0o644)
		}
		done <- err
	}()
	return done
}
