package daemon

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// A daemon that stops because of a failure is not killed, and could still end its sessions. It leaves them to their heirs.
func TestSessionsOutliveADaemonThatFails(t *testing.T) {
	t.Parallel()
	w := startWatched(t, 2, func(c *Config) { c.Shards, c.Linger = 1, time.Minute })
	heir, failing := w.daemons[0], w.daemons[1]
	back := make(chan bool, 64)
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Realm{}), r.Class(Pebble{}), r.Class(Trader{})))
	c, err := client.Dial(t.Context(), failing.Addrs()[0].String(), client.Config{
		Registry: r, TLS: client.Pinned(failing.Pin()), Log: slog.New(slog.DiscardHandler),
		CaughtUp: func(context.Context, uint64) error { back <- true; return nil },
	})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- c.Run(t.Context()) }()
	var session do.ID
	require.NoError(t, c.DoWait(t.Context(), func(context.Context) error { session = c.Session().ID; return nil }))
	w.until("all daemons know the session", func() bool {
		return w.repo.DoWait(t.Context(), func(ctx context.Context) error { return w.repo.Session(do.Session(session)).Set(ctx, "team", "red") }) == nil
	})

	broken := errors.New("broken")
	failing.fail("a part", broken)
	select {
	case <-back:
	case err := <-ended:
		require.FailNow(t, "the session has ended", "%v", err)
	}
	require.ErrorIs(t, failing.Wait(), broken)
	w.do(func(ctx context.Context) error {
		data, err := w.repo.Session(do.Session(session)).Data(ctx)
		if err == nil && data["team"] != "red" {
			err = errors.New("the session has lost its data")
		}
		return err
	})
	require.NoError(t, heir.Stop())
}
