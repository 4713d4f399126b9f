package demo

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/subprocess"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// world is the server side of a demo, in this process or in others.
type world interface {
	addrs() []string   // where clients connect
	adminAddr() string // of the daemon, or one of them
	consoleLink() string
	pin() [32]byte // of the certificate
	truth(ctx context.Context) ([]daemon.Object, error)
	stats(ctx context.Context) (daemon.Stats, error)
	way(ctx context.Context) daemon.ClientInfo // what a page needs to connect
	gone() (ended, killed []string)            // agents whose daemons have ended in order, or otherwise
	stop() error
}

// RunAI runs the game's AI on a director or over a join URL until ctx ends. started is called when the street stands.
func RunAI(ctx context.Context, director *messagedirector.Director, url string, log *slog.Logger, started func()) error {
	registry, err := tavern.AIRegistry()
	if err != nil {
		return err
	}
	var w *tavern.World
	repo, err := ai.Connect(ctx, ai.Config{
		Director: director, URL: url, Registry: registry, Name: "tavern", Log: log,
		Restore: func(ctx context.Context, _ *ai.Repository) error { return w.Restore(ctx) },
	})
	if err != nil {
		return err
	}
	// All bots come from one address, and at once.
	w, err = tavern.NewAI(repo, tavern.Options{Accounts: accounts.Config{Params: accounts.Cheap(), AddressBurst: -1, Log: log}})
	if err != nil {
		return err
	}
	standing := make(chan error, 1)
	go func() {
		err := w.Wait(ctx)
		if err == nil {
			started()
		}
		standing <- err
	}()
	err = repo.Run(ctx)
	return errors.Join(err, <-standing)
}

// local is everything in this process.
type local struct {
	daemon *daemon.Daemon
	cancel context.CancelFunc
	done   chan error // of the AI
}

func startLocal(ctx context.Context, cfg daemon.Config, log *slog.Logger) (world, error) {
	d, err := daemon.Start(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	aiCtx, cancel := context.WithCancel(context.Background())
	w := &local{daemon: d, cancel: cancel, done: make(chan error, 1)}
	standing := make(chan struct{})
	go func() { w.done <- RunAI(aiCtx, d.Director(), "", log, func() { close(standing) }) }()
	select {
	case <-standing:
		return w, nil
	case err := <-w.done:
		cancel()
		return nil, errors.Join(fmt.Errorf("ai: %w", err), d.Stop())
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), w.stop())
	}
}

func (w *local) addrs() []string {
	var out []string
	for _, a := range w.daemon.Addrs() {
		out = append(out, a.String())
	}
	return out
}

func (w *local) consoleLink() string                                { return w.daemon.ConsoleLink() }
func (w *local) adminAddr() string                                  { return w.daemon.AdminAddr() }
func (w *local) pin() [32]byte                                      { return w.daemon.Pin() }
func (w *local) truth(ctx context.Context) ([]daemon.Object, error) { return w.daemon.Truth(ctx) }
func (w *local) stats(context.Context) (daemon.Stats, error)        { return w.daemon.Stats(), nil }

func (w *local) gone() (ended, killed []string) { return nil, nil }

func (w *local) way(context.Context) daemon.ClientInfo {
	pin := w.pin()
	return daemon.ClientInfo{Addr: w.addrs()[0], Pin: hex.EncodeToString(pin[:])}
}

func (w *local) stop() error {
	w.cancel()
	err := <-w.done
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, w.daemon.Stop())
}

// split has daemons and an AI as processes of their own.
type split struct {
	cfg     daemon.Config // of all daemons
	program string        // of those that are started now; empty: this one
	game    *child
	sum     [32]byte // by which clients know all daemons

	mu      sync.Mutex
	servers []*server // Guarded by mu.
}

// server is a daemon.
type server struct {
	*child
	dir, admin string
	clients    []string
	leaves     bool // it was told to end
}

// child is another process.
type child struct {
	*subprocess.Process
	said atomic.Bool // it has written to its standard output
}

func (c *child) Write(b []byte) (int, error) {
	c.said.Store(true)
	return len(b), nil
}

// startSplit starts `otpd run` of a program, once for each data directory, and `otpd demo-ai` from this executable.
func startSplit(ctx context.Context, cfg daemon.Config, program string, dirs []string, errs io.Writer) (_ *split, err error) {
	// The kernel tells the children when the thread that started them is gone: it must be there as long as this one.
	runtime.LockOSThread()
	w := &split{cfg: cfg, program: program}
	defer func() {
		if err != nil {
			err = errors.Join(err, w.stop())
		}
	}()
	for _, cfg.Data = range dirs {
		if err := w.serve(ctx, cfg, errs); err != nil {
			return nil, err
		}
	}
	url, err := w.servers[0].text(daemon.JoinFile)
	if err != nil {
		return nil, err
	}
	if w.game, err = start("", errs, []string{"OTPD_JOIN=" + url}, "demo-ai"); err != nil {
		return nil, err
	}
	if err := w.game.wait(ctx, func() (bool, error) { return w.game.said.Load(), nil }); err != nil {
		return nil, fmt.Errorf("the AI did not come up: %w", err)
	}
	return w, nil
}

// serve starts a daemon and waits until it is ready. What a killed one has left behind would look like that; daemon.Prepare has removed it.
func (w *split) serve(ctx context.Context, cfg daemon.Config, errs io.Writer) error {
	args := []string{
		"run", "--dev", "--data=" + cfg.Data, "--listen=" + cfg.Listen, "--bus=" + cfg.Bus, "--admin=" + cfg.Admin,
		fmt.Sprint("--partitions=", cfg.Partitions), fmt.Sprint("--agents=", cfg.Agents), "--db-wait=0s", "--log-level=" + cfg.LogLevel,
	}
	if cfg.DB != "" {
		args = append(args, "--db="+cfg.DB)
	}
	if cfg.Record != "" {
		args = append(args, "--record="+cfg.Record)
	}
	if cfg.Cluster {
		args = append(args, "--cluster", "--bus-token="+cfg.BusToken, "--migrate="+cfg.Migrate)
	}
	// Not as flags, which the earlier release of an update would refuse.
	c, err := start(w.program, errs, []string{"OTPD_SUMS=" + cfg.Sums, fmt.Sprint("OTPD_SHARDS=", cfg.Shards)}, args...)
	if err != nil {
		return err
	}
	s := &server{child: c, dir: cfg.Data}
	w.mu.Lock()
	if i := slices.IndexFunc(w.servers, func(old *server) bool { return old.dir == s.dir }); i >= 0 {
		w.servers[i] = s
	} else {
		w.servers = append(w.servers, s)
	}
	w.mu.Unlock()
	var ready string
	if err := s.wait(ctx, func() (_ bool, err error) {
		if ready, err = s.text(daemon.ReadyFile); errors.Is(err, os.ErrNotExist) {
			return false, nil
		}
		return true, err
	}); err != nil {
		return fmt.Errorf("the daemon did not come up: %w", err)
	}
	admin, err := s.text(daemon.AdminFile)
	if err != nil {
		return err
	}
	w.mu.Lock()
	s.clients, s.admin = strings.Fields(ready), admin
	w.mu.Unlock()
	pin, err := s.text(daemon.PinFile)
	if err == nil {
		_, err = hex.Decode(w.sum[:], []byte(pin))
	}
	return err
}

// text reads a file that the daemon has left for other programs.
func (s *server) text(name string) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, name))
	return strings.TrimSpace(string(b)), err
}

// start runs a program, or this executable with other arguments.
func start(program string, errs io.Writer, env []string, args ...string) (_ *child, err error) {
	if program == "" {
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), env...)
	if runtime.GOOS != "windows" { // where Ctrl+C is the only way to end it in order
		cmd.SysProcAttr = subprocess.OwnGroup(syscall.SIGTERM)
	}
	c := new(child)
	cmd.Stdout, cmd.Stderr = c, errs
	if c.Process, err = subprocess.Start(cmd); err != nil {
		return nil, err
	}
	return c, nil
}

// wait asks until the answer is yes or an error, or the child has ended.
func (c *child) wait(ctx context.Context, ask func() (bool, error)) error {
	for late := time.After(time.Minute); ; {
		if yes, err := ask(); yes || err != nil {
			return err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-c.Done:
			return errors.New("it stopped unexpectedly")
		case <-late:
			return context.DeadlineExceeded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// end asks the child to go; one that does not within 30 s is killed. So is one that cannot be asked: Windows has no signals
// between processes.
func (c *child) end(ask os.Signal) error {
	asked := c.Cmd.Process.Signal(ask)
	if asked != nil {
		_ = c.Cmd.Process.Kill() // it may be gone
	}
	if err := c.Wait(30 * time.Second); err != nil && (asked == nil || errors.Is(asked, os.ErrProcessDone)) {
		return fmt.Errorf("%s: %w", c.Cmd.Args[1], err)
	}
	return nil
}

// alive returns the daemons that run.
func (w *split) alive() []*server {
	return slices.DeleteFunc(w.all(), func(s *server) bool { return s.Ended() || s.admin == "" })
}

// all returns copies of what is known of the daemons.
func (w *split) all() (all []*server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		copied := *s
		all = append(all, &copied)
	}
	return all
}

func (w *split) addrs() (all []string) {
	for _, s := range w.alive() {
		if !s.leaves {
			all = append(all, s.clients...)
		}
	}
	return all
}

func (w *split) adminAddr() string { return w.all()[0].admin }

func (w *split) consoleLink() string {
	s := w.all()[0]
	key, _ := s.text(daemon.AdminKeyFile) // without it, the console asks for a login
	return daemon.ConsoleLink(s.admin, key)
}
func (w *split) pin() [32]byte { return w.sum }

func (w *split) truth(ctx context.Context) (all []daemon.Object, err error) {
	for _, s := range w.alive() {
		var some []daemon.Object
		if err := s.get(ctx, "/truth", &some); err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (w *split) stats(ctx context.Context) (all daemon.Stats, err error) {
	for _, s := range w.alive() {
		var some daemon.Stats
		if err := s.get(ctx, "/stats", &some); err != nil {
			return all, err
		}
		all.Partitions = some.Partitions
		all.Hosted += some.Hosted
		all.States, all.Agents = append(all.States, some.States...), append(all.Agents, some.Agents...)
	}
	return all, nil
}

// get reads a page of the admin port.
func (s *server) get(ctx context.Context, path string, into any) error {
	return get(ctx, "http://"+s.admin+path, into)
}

func get(ctx context.Context, url string, into any) error {
	text, err := daemon.Fetch(ctx, http.MethodGet, url)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// way asks a daemon for the agent with the fewest players.
func (w *split) way(ctx context.Context) (to daemon.ClientInfo) {
	for _, addr := range w.addrs() {
		if get(ctx, "http://"+addr+"/agent", &to) == nil {
			break
		}
	}
	return to
}

func (w *split) gone() (ended, killed []string) {
	for _, s := range w.all() {
		switch {
		case !s.Ended():
		case s.Err == nil:
			ended = append(ended, s.clients...)
		default:
			killed = append(killed, s.clients...)
		}
	}
	return ended, killed
}

// stop ends the AI, then the daemons, in order. Of several, some may have been ended by whoever watches the demo.
func (w *split) stop() error {
	var errs []error
	if w.game != nil {
		errs = append(errs, w.game.end(syscall.SIGTERM))
	}
	for _, s := range w.servers {
		if !s.Ended() || len(w.servers) == 1 {
			errs = append(errs, s.end(syscall.SIGTERM))
		}
	}
	w.servers, w.game = nil, nil
	return errors.Join(errs...)
}
