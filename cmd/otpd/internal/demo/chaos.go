package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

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
