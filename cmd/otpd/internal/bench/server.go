package bench

import (
	"cmp"
	"context"
	"crypto/tls"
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
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/subprocess"
	"github.com/otpd/otpd/internal/transport"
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
	if server.daemon != nil {
		go func() { ended <- server.daemon.Wait() }()
	}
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
	TCP     string   `json:"tcp,omitempty"`     // of a bare server, which writes to each connection
	Streams string   `json:"streams,omitempty"` // of a bare server: the UDP address of its services, by ALPN
}

// tls trusts the server's certificate. With a pin that is none, each handshake fails.
func (i Info) tls() *tls.Config {
	var pin [32]byte
	b, _ := hex.DecodeString(i.Pin)
	copy(pin[:], b)
	return transport.Pinned(pin)
}

// ServerConfig says how to run a server. The zero value takes free ports on loopback and the daemon's defaults.
type ServerConfig struct {
	Listen  string // UDP for clients
	Control string // TCP for this package's clients
	Agents  int    // default 1
	Shards  int    // default 1
	Core    int    // that the process is bound to, for Info. -1: none
	Log     *slog.Logger

	// Bare serves package floor instead of a daemon. Flush is how long it gathers; 0: not at all.
	Bare  bool
	Flush time.Duration

	FlushMost time.Duration // of the daemon
}

// Server is a server that clients can use: in this process, in a child, or elsewhere.
type Server struct {
	// Set when it starts, then read-only.
	closers
	info   Info
	daemon *daemon.Daemon // nil unless it runs in this process

	filling sync.Mutex // held while objects are made or deleted
}

// closers end what was started, in the order of starting.
type closers []func() error

func (c *closers) add(end func() error) { *c = append(*c, end) }

// serve calls run on a goroutine whose context ends with Close. The channel is closed when run has returned.
func (c *closers) serve(run func(context.Context) error) <-chan struct{} {
	ctx, cancel := context.WithCancel(context.Background())
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err = run(ctx); errors.Is(err, context.Canceled) {
			err = nil
		}
	}()
	c.add(func() error {
		cancel()
		<-done
		return err
	})
	return done
}

// Close ends everything, the newest first.
func (c *closers) Close() (err error) {
	for _, end := range slices.Backward(*c) {
		err = errors.Join(err, end())
	}
	return err
}

// Serve starts a server in this process; clients may come when it returns.
func Serve(ctx context.Context, cfg ServerConfig) (*Server, error) {
	cfg.Listen, cfg.Control = cmp.Or(cfg.Listen, "127.0.0.1:0"), cmp.Or(cfg.Control, "127.0.0.1:0")
	s := &Server{info: Info{PID: os.Getpid(), Pinned: cfg.Core, Bare: cfg.Bare}}
	start := s.startDaemon
	if cfg.Bare {
		start = s.startBare
	}
	err := start(ctx, cfg)
	if err == nil {
		err = s.startControl(cfg.Control)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("bench: start the server: %w", err), s.Close())
	}
	return s, nil
}

// startDaemon starts a daemon with the bench's world, whose data end with it.
func (s *Server) startDaemon(ctx context.Context, cfg ServerConfig) error {
	dir, err := os.MkdirTemp("", "otpd-bench-")
	if err != nil {
		return err
	}
	s.add(func() error { return os.RemoveAll(dir) })
	log := cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	s.daemon, err = daemon.Start(ctx, daemon.Config{
		Listen: cfg.Listen, Data: dir, Dev: true, History: "0", Partitions: 16, Shards: cmp.Or(cfg.Shards, 1), Agents: cmp.Or(cfg.Agents, 1),
		Bus: "127.0.0.1:0", Admin: "127.0.0.1:0", Linger: time.Minute, FlushMost: cfg.FlushMost,
	}, log)
	if err != nil {
		return err
	}
	s.add(s.daemon.Stop)
	pin := s.daemon.Pin()
	s.info.Pin, s.info.Admin, s.info.Join = hex.EncodeToString(pin[:]), s.daemon.AdminAddr(), s.daemon.JoinURL()
	for _, a := range s.daemon.Addrs() {
		s.info.Addrs = append(s.info.Addrs, a.String())
	}
	built := make(chan struct{})
	select {
	case <-s.serve(func(ctx context.Context) error {
		return runWorld(ctx, s.daemon.Director(), log, func() { close(built) })
	}):
		return errors.New("the world ended")
	case <-built:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// startControl opens the HTTP port for requests that are not part of the measurement.
func (s *Server) startControl(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("control port: %w", err)
	}
	s.info.Control = l.Addr().String()
	mux := http.NewServeMux()
	handle := func(pattern string, page func(context.Context, url.Values) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if v, err := page(r.Context(), r.URL.Query()); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			} else {
				daemon.WriteJSON(w, v)
			}
		})
	}
	handle("GET /info", func(context.Context, url.Values) (any, error) { return s.info, nil })
	handle("GET /usage", s.usage)
	if s.daemon != nil {
		handle("POST /fill", s.fill)
		handle("POST /delete", s.deleteParent)
	}
	web := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = web.Serve(l) }() // if it ends early, the next request fails
	s.add(web.Close)
	return nil
}

// usage is the usage of the process, with the number of sessions. ?collect is for when nobody is being timed.
func (s *Server) usage(_ context.Context, q url.Values) (any, error) {
	var files []os.DirEntry
	if q.Has("collect") {
		debug.FreeOSMemory()
		files, _ = os.ReadDir("/proc/self/fd")
	}
	u := ownUsage()
	if u.Files = len(files); s.daemon != nil {
		for _, a := range s.daemon.Stats().Agents {
			u.Joined += a.Sessions
		}
	}
	return u, nil
}

// Info is what clients need to know.
func (s *Server) Info() Info { return s.info }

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

// launcher starts the servers of runs.
type launcher struct {
	split bool // as processes of their own, so that their CPU can be told apart
	pin   bool // server and clients bound to a core each
	apart bool // the server never waits for a core that this process uses

	executable string // of servers; empty: this one
	running    string // the control address of a server that somebody else starts and ends

	serverCore, own int // -1: not bound
}

// prepare binds this process to a core if that is asked for. It is called once, before the first server.
func (l *launcher) prepare() error {
	l.serverCore, l.own = -1, -1
	if l.apart {
		out, err := exec.Command("chrt", "--all-tasks", "--idle", "--pid", "0", strconv.Itoa(os.Getpid())).CombinedOutput()
		if err != nil {
			return fmt.Errorf("bench: step back behind other processes: %w: %s", err, out)
		}
	}
	if !l.pin {
		return nil
	}
	if !l.split {
		return fmt.Errorf("--pin needs two processes: %w", ErrConfig)
	}
	if runtime.NumCPU() < 2 {
		return errors.New("bench: pin: this machine has one core")
	}
	l.serverCore, l.own = 0, 1
	// All threads of this process, with one slot of Go's scheduler.
	out, err := exec.Command("taskset", "-apc", strconv.Itoa(l.own), strconv.Itoa(os.Getpid())).CombinedOutput()
	if err != nil {
		return fmt.Errorf("bench: bind to core %d: %w: %s", l.own, err, out)
	}
	runtime.GOMAXPROCS(1)
	return nil
}

func (l *launcher) start(ctx context.Context, cfg ServerConfig) (*Server, error) {
	if l.running != "" {
		info, err := Ask(ctx, l.running)
		return &Server{info: info}, err
	}
	if !l.split {
		cfg.Core = -1
		return Serve(ctx, cfg)
	}
	args := []string{"bench", "server", "--attached", fmt.Sprint("--core=", l.serverCore), fmt.Sprint("--agents=", max(cfg.Agents, 1)), fmt.Sprint("--states=", max(cfg.Shards, 1))}
	if cfg.FlushMost > 0 {
		args = append(args, fmt.Sprint("--flush-most=", cfg.FlushMost))
	}
	if cfg.Bare {
		args = append(args, "--bare", fmt.Sprint("--flush=", cfg.Flush))
	}
	return l.spawn(ctx, args...)
}

// with starts a server, lets f use it, and ends it.
func (l *launcher) with(ctx context.Context, cfg ServerConfig, f func(Info) (sample, error)) (sample, error) {
	runtime.GC() // what an earlier run left is not this run's work
	server, err := l.start(ctx, cfg)
	if err != nil {
		return sample{}, err
	}
	s, err := f(server.Info())
	return s, errors.Join(err, server.Close())
}

// run runs a job once.
func (l *launcher) run(ctx context.Context, j job) (sample, error) {
	if j.server == nil {
		return j.run(ctx, Info{})
	}
	return l.with(ctx, *j.server, func(i Info) (sample, error) { return j.run(ctx, i) })
}

// childTime is how long a child may take to start serving, and to end.
const childTime = 20 * time.Second

// spawn starts a server with args in a process that ends when this one does, and waits until it serves.
func (l *launcher) spawn(ctx context.Context, args ...string) (_ *Server, err error) {
	executable := l.executable
	if executable == "" {
		if executable, err = os.Executable(); err != nil {
			return nil, fmt.Errorf("bench: %w", err)
		}
	}
	line := append([]string{executable}, args...)
	if l.apart { // it runs whenever it wants to, and this process in the rest of the time
		line = append([]string{"chrt", "--other", "0"}, line...)
	}
	if l.serverCore >= 0 {
		line = append([]string{"taskset", "-c", strconv.Itoa(l.serverCore)}, line...)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stderr = os.Stderr
	stdin, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	process, err3 := subprocess.Start(cmd)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("bench: start the server: %w", err)
	}
	c := new(Server)
	c.add(func() error {
		_ = stdin.Close() // it may have ended already
		if err := process.Wait(childTime); err != nil {
			return fmt.Errorf("bench: the server: %w", err)
		}
		return nil
	})
	said := make(chan error, 1)
	go func() { said <- json.NewDecoder(out).Decode(&c.info) }()
	select {
	case err = <-said:
	case <-time.After(childTime):
		err = errors.New("it says nothing")
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("bench: the server did not come up: %w", err), c.Close())
	}
	return c, nil
}
