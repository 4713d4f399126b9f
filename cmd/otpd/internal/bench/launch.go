package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/otpd/otpd/internal/subprocess"
)

// launcher starts the servers of runs.
type launcher struct {
	split bool // as processes of their own, so that their CPU can be told apart
	pin   bool // server and clients bound to a core each
	apart bool // the server never waits for a core that this process uses

	executable string // of servers; empty: this one

	// running is asked for a server that exists already, if it is set.
	running func(context.Context) (Info, error)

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

// running is a server that clients can use.
type running interface {
	Info() Info
	Close() error
}

// elsewhere is a server that somebody else started, and ends.
type elsewhere struct{ info Info }

func (e elsewhere) Info() Info { return e.info }
func (elsewhere) Close() error { return nil }

func (l *launcher) start(ctx context.Context, cfg ServerConfig) (running, error) {
	if l.running != nil {
		info, err := l.running(ctx)
		return elsewhere{info}, err
	}
	if !l.split {
		cfg.Core = -1
		return Serve(ctx, cfg)
	}
	args := []string{"bench", "server", "--attached", fmt.Sprint("--core=", l.serverCore)}
	if cfg.Agents > 0 {
		args = append(args, fmt.Sprint("--agents=", cfg.Agents))
	}
	if cfg.Shards > 0 {
		args = append(args, fmt.Sprint("--states=", cfg.Shards))
	}
	if cfg.FlushMost > 0 {
		args = append(args, fmt.Sprint("--flush-most=", cfg.FlushMost))
	}
	if cfg.Bare {
		args = append(args, "--bare", fmt.Sprint("--flush=", cfg.Flush))
	}
	return l.spawn(ctx, args...)
}

// before has a command line run whenever it wants to, and this process in the rest of the time, if that is asked for.
func (l *launcher) before(line []string) []string {
	if !l.apart {
		return line
	}
	return append([]string{"chrt", "--other", "0"}, line...)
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

// child is a server in a process of its own, which ends when this one does.
type child struct {
	info    Info
	process *subprocess.Process
	stdin   io.Closer
}

// childTime is how long a child may take to start serving, and to end.
const childTime = 20 * time.Second

// spawn starts a server with args, and waits until it serves.
func (l *launcher) spawn(ctx context.Context, args ...string) (_ *child, err error) {
	executable := l.executable
	if executable == "" {
		if executable, err = os.Executable(); err != nil {
			return nil, fmt.Errorf("bench: %w", err)
		}
	}
	line := l.before(append([]string{executable}, args...))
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
	c := &child{process: process, stdin: stdin}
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

// Info is what the server said.
func (c *child) Info() Info { return c.info }

// Close ends the server and waits for it.
func (c *child) Close() error {
	_ = c.stdin.Close() // it may have ended already
	if err := c.process.Wait(childTime); err != nil {
		return fmt.Errorf("bench: the server: %w", err)
	}
	return nil
}
