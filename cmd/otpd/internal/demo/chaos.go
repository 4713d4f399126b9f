package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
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
	if old.ended() {
		return errors.New("it has stopped by itself")
	}
	if _, err := old.wait(ctx, func() (string, error) { return "", old.protected(ctx) }); err != nil {
		return fmt.Errorf("a shard has no standby: %w", err)
	}
	if err := old.cmd.Process.Kill(); err != nil {
		return err
	}
	<-old.gone
	d.kills.Add(1)
	d.say("daemon %s is killed", serverName(i))
	time.Sleep(downTime)
	return w.restart(ctx, old, d.opts.Errs)
}

// protected returns os.ErrNotExist while the daemon knows of a shard without a standby.
func (s *server) protected(ctx context.Context) error {
	var status daemon.Status
	if err := s.get(ctx, "/status", &status); err != nil {
		return err
	}
	if slices.ContainsFunc(status.Shards, func(shard daemon.ShardStatus) bool { return shard.Standby.IsZero() }) {
		return os.ErrNotExist
	}
	return nil
}
