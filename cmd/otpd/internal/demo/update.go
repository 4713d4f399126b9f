package demo

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// update replaces one daemon after the other, as an update does, until ctx ends. The returned function waits for the last one.
func (d *demo) update(ctx context.Context) (wait func() error) {
	w, ok := d.world.(*split)
	if !ok || d.opts.Replace == 0 {
		return func() error { return nil }
	}
	if d.opts.For > 0 { // the last one needs some time
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.opts.For-d.opts.Replace/2)
		context.AfterFunc(ctx, cancel)
	}
	done := make(chan error, 1)
	go func() {
		next := time.NewTicker(d.opts.Replace)
		defer next.Stop()
		for i := 0; ; i = (i + 1) % d.opts.Cluster {
			select {
			case <-next.C:
			case <-ctx.Done():
				done <- nil
				return
			}
			began := time.Now()
			if err := d.replace(context.WithoutCancel(ctx), w, i); err != nil {
				done <- fmt.Errorf("daemon %s: %w", serverName(i), err)
				return
			}
			d.say("daemon %s was replaced in %v", serverName(i), time.Since(began).Round(time.Millisecond))
		}
	}()
	return func() error { return <-done }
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
	if err := daemon.Prepare(old.dir, nil); err != nil {
		return err
	}
	w.program = ""
	cfg := w.cfg
	cfg.Data, cfg.Listen = old.dir, old.clients[0]
	return w.serve(ctx, cfg, d.opts.Errs)
}
