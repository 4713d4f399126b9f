package demo

import (
	"context"
	"fmt"
	"io"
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
