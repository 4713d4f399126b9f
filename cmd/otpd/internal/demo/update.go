package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// update replaces or kills one daemon after the other, until ctx ends. The returned function waits for the last one.
func (d *demo) update(ctx context.Context) (wait func() error) {
	w, ok := d.world.(*split)
	every, replace, done := d.opts.Replace, d.replace, "was replaced in"
	if d.opts.Chaos {
		every, replace, done = killEvery, d.kill, "is back after"
	}
	if !ok || every == 0 {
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
			if err := replace(context.WithoutCancel(ctx), w, i); err != nil {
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
func (d *demo) replace(ctx context.Context, w *split, i int) error {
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
func (w *split) restart(ctx context.Context, old *server, errs io.Writer) error {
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
func (d *demo) kill(ctx context.Context, w *split, i int) error {
	old := w.all()[i]
	if old.Ended() {
		return errors.New("it has stopped by itself")
	}
	if err := old.wait(ctx, func() (bool, error) { return old.protected(ctx) }); err != nil {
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
func startCluster(ctx context.Context, cfg daemon.Config, program string, count int, errs io.Writer) (*split, error) {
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
func (w *split) toTry() string {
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
func agentOf(bot int, agents []string, w world) func() string {
	return func() string {
		to := agents[bot%len(agents)]
		if now := w.addrs(); len(now) > 0 && !slices.Contains(now, to) {
			return now[bot%len(now)]
		}
		return to
	}
}
