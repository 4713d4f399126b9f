package demo

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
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
	"github.com/otpd/otpd/internal/sys/subprocess"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// world is the server side of a demo: daemons and an AI, in this process or in processes of their own.
type world struct {
	cfg     daemon.Config  // of all daemons
	program string         // of those that are started now; empty: this one
	local   *daemon.Daemon // the only one, if it is in this process
	stopAI  func() error   // nil until it runs
	sum     [32]byte       // by which clients know all daemons

	mu      sync.Mutex
	servers []*server // Guarded by mu.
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

// startLocal starts a daemon and the AI in this process.
func startLocal(ctx context.Context, cfg daemon.Config, log *slog.Logger) (*world, error) {
	d, err := daemon.Start(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	w := &world{local: d, sum: d.Pin(), servers: []*server{{dir: cfg.Data, admin: d.AdminAddr(), clients: []string{d.Addrs()[0].String()}}}}
	aiCtx, cancel := context.WithCancel(context.Background())
	standing, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- RunAI(aiCtx, d.Director(), "", log, func() { close(standing) }) }()
	w.stopAI = func() error {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			return err
		}
		return nil
	}
	select {
	case <-standing:
		return w, nil
	case err := <-done:
		cancel()
		return nil, errors.Join(fmt.Errorf("ai: %w", err), d.Stop())
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), w.stop())
	}
}

// server is a daemon.
type server struct {
	*child     // nil: it is in this process
	dir, admin string
	clients    []string
	leaves     bool // it was told to end
}

// Ended reports whether its process has.
func (s *server) Ended() bool { return s.child != nil && s.child.Ended() }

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
func startSplit(ctx context.Context, cfg daemon.Config, program string, dirs []string, errs io.Writer) (_ *world, err error) {
	// The kernel tells the children when the thread that started them is gone: it must be there as long as this one.
	runtime.LockOSThread()
	w := &world{cfg: cfg, program: program}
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
	game, err := start("", errs, []string{"OTPD_JOIN=" + url}, "demo-ai")
	if err != nil {
		return nil, err
	}
	w.stopAI = func() error { return game.end(syscall.SIGTERM) }
	if err := game.Await(ctx, startTime, func() (bool, error) { return game.said.Load(), nil }); err != nil {
		return nil, fmt.Errorf("the AI did not come up: %w", err)
	}
	return w, nil
}

// serve starts a daemon and waits until it is ready. What a killed one has left behind would look like that; daemon.Prepare has removed it.
func (w *world) serve(ctx context.Context, cfg daemon.Config, errs io.Writer) error {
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
	// As variables, because the program of --from may lack a setting, and would refuse its flag.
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
	if err := s.Await(ctx, startTime, func() (_ bool, err error) {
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

// startTime is how long a child may take to be ready.
const startTime = time.Minute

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
func (w *world) alive() []*server {
	return slices.DeleteFunc(w.all(), func(s *server) bool { return s.Ended() || s.admin == "" })
}

// all returns copies of what is known of the daemons.
func (w *world) all() (all []*server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		copied := *s
		all = append(all, &copied)
	}
	return all
}

// addrs returns where clients connect.
func (w *world) addrs() (all []string) {
	for _, s := range w.alive() {
		if !s.leaves {
			all = append(all, s.clients...)
		}
	}
	return all
}

func (w *world) adminAddr() string { return w.all()[0].admin }

func (w *world) truth(ctx context.Context) (all []daemon.Object, err error) {
	for _, s := range w.alive() {
		var some []daemon.Object
		if err := s.get(ctx, "/truth", &some); err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (w *world) stats(ctx context.Context) (all daemon.Stats, err error) {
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
	key, err := s.text(daemon.AdminKeyFile)
	if err != nil {
		return err
	}
	return get(ctx, "http://"+s.admin+path, key, into)
}

func get(ctx context.Context, url, key string, into any) error {
	text, err := daemon.Fetch(ctx, url, key)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// way asks a daemon for the agent with the fewest players.
func (w *world) way(ctx context.Context) (to daemon.ClientInfo) {
	for _, addr := range w.addrs() {
		if get(ctx, "http://"+addr+"/agent", "", &to) == nil {
			break
		}
	}
	return to
}

// gone returns the agents whose daemons have ended in order, and otherwise.
func (w *world) gone() (ended, killed []string) {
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
func (w *world) stop() error {
	var errs []error
	if w.stopAI != nil {
		errs = append(errs, w.stopAI())
	}
	if w.local != nil {
		return errors.Join(append(errs, w.local.Stop())...)
	}
	for _, s := range w.servers {
		if !s.Ended() || len(w.servers) == 1 {
			errs = append(errs, s.end(syscall.SIGTERM))
		}
	}
	w.servers, w.stopAI = nil, nil
	return errors.Join(errs...)
}

// update replaces or kills one daemon after the other, until ctx ends. The returned function waits for the last one.
func (d *demo) update(ctx context.Context) (wait func() error) {
	every, replace, done := d.opts.Replace, d.replace, "was replaced in"
	if d.opts.Chaos {
		every, replace, done = killEvery, d.kill, "is back after"
	}
	if d.world.local != nil || every == 0 {
		return func() error { return nil }
	}
	if d.opts.For > 0 { // the last one needs some time
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.opts.For-every/2)
		context.AfterFunc(ctx, cancel)
	}
	ended := make(chan error, 1)
	go func() {
		next := time.Tick(every)
		for i := 0; ; i = (i + 1) % d.opts.Cluster {
			select {
			case <-next:
			case <-ctx.Done():
				ended <- nil
				return
			}
			began := time.Now()
			if err := replace(context.WithoutCancel(ctx), d.world, i); err != nil {
				d.say("daemon %s is not back, so no other one is stopped: %v", serverName(i), err)
				ended <- fmt.Errorf("daemon %s: %w", serverName(i), err)
				return
			}
			d.say("daemon %s %s %v", serverName(i), done, time.Since(began).Round(time.Millisecond))
		}
	}()
	return func() error { return <-ended }
}

// arriveWithin is how long a player who is on the way to a daemon needs at most.
const arriveWithin = time.Second

// replace ends a daemon in order, and starts the present release at the same address.
func (d *demo) replace(ctx context.Context, w *world, i int) error {
	w.mu.Lock()
	w.servers[i].leaves = true // nobody new goes there
	w.mu.Unlock()
	time.Sleep(arriveWithin)
	old := w.all()[i]
	if err := old.end(syscall.SIGTERM); err != nil {
		return err
	}
	return w.restart(ctx, old, d.opts.Errs)
}

// restart starts the present release in the place of a daemon that has ended.
func (w *world) restart(ctx context.Context, old *server, errs io.Writer) error {
	if err := daemon.Prepare(old.dir, nil); err != nil {
		return err
	}
	w.program = ""
	cfg := w.cfg
	cfg.Data, cfg.Listen = old.dir, old.clients[0]
	return w.serve(ctx, cfg, errs)
}

const (
	// killEvery is the time between two kills of Options.Chaos.
	killEvery = 10 * time.Second
	// downTime is how long a killed daemon stays away, so that there is something to see in the status.
	downTime = 2 * time.Second
)

// kill kills a daemon without a warning, once every shard has its standby, and starts it again at the same address.
func (d *demo) kill(ctx context.Context, w *world, i int) error {
	old := w.all()[i]
	if old.Ended() {
		return errors.New("it has stopped by itself")
	}
	if err := old.Await(ctx, startTime, func() (bool, error) { return old.protected(ctx) }); err != nil {
		return fmt.Errorf("a shard has no standby: %w", err)
	}
	if err := old.Cmd.Process.Kill(); err != nil {
		return err
	}
	<-old.Done
	d.kills.Add(1)
	d.say("daemon %s is killed", serverName(i))
	time.Sleep(downTime)
	return w.restart(ctx, old, d.opts.Errs)
}

// protected reports whether the daemon knows of no shard without a standby.
func (s *server) protected(ctx context.Context) (bool, error) {
	var status daemon.Status
	err := s.get(ctx, "/status", &status)
	return !slices.ContainsFunc(status.Shards, func(shard daemon.ShardStatus) bool { return shard.Standby.IsZero() }), err
}

// serverName names the daemons of a cluster: a, b, c. It is also the name of their data directories.
func serverName(i int) string { return string(rune('a' + i)) }

// startCluster starts several daemons that share the world.
func startCluster(ctx context.Context, cfg daemon.Config, program string, count int, errs io.Writer) (*world, error) {
	cfg.Cluster, cfg.BusToken, cfg.LogLevel = true, rand.Text(), "error" // that a daemon is killed is no news
	var dirs []string
	for i := range count {
		dir := filepath.Join(cfg.Data, serverName(i))
		if err := daemon.Prepare(dir, nil); err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return startSplit(ctx, cfg, program, dirs, errs)
}

// toTry says what there is to see.
func (w *world) toTry() string {
	var b strings.Builder
	for i, s := range w.servers {
		fmt.Fprintf(&b, "daemon %s: process %d, players %s-...\n", serverName(i), s.Cmd.Process.Pid, serverName(i))
	}
	last := w.servers[len(w.servers)-1]
	fmt.Fprintf(&b, `They are all in one street. Open the page, and once more in a private window: each comes by another daemon. Then try
    otpd status --data=%s
    kill %[2]d       ends daemon %[3]s in order: its players and objects move, and play on
    kill -9 %[2]d    kills it: its players and objects go on at the others after a short pause`,
		w.servers[0].dir, last.Cmd.Process.Pid, serverName(len(w.servers)-1))
	return b.String()
}

// errNoDatabase says what a cluster needs.
var errNoDatabase = fmt.Errorf("a cluster needs PostgreSQL, and none is installed here: install one (on Debian: apt-get install postgresql), or name an empty database by --db=postgres://...: %w", daemon.ErrConfig)

// agentOf returns where a bot connects: with its own agent, or if that is gone, with another one.
func agentOf(bot int, agents []string, w *world) func() string {
	return func() string {
		to := agents[bot%len(agents)]
		if now := w.addrs(); len(now) > 0 && !slices.Contains(now, to) {
			return now[bot%len(now)]
		}
		return to
	}
}
