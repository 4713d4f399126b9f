package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/uberdog/auth"
)

// Each daemon is the game's own program. The one that runs the game is killed, twice, and with it the shard, the leader and the player's
// agent. The other one takes all of that, and the player goes on in the same session with what was only in memory.
func TestGameInTheDaemonFailsOver(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	program, err := gameProgram(t.TempDir())
	require.NoError(t, err)
	whole := func() *server {
		data := t.TempDir()
		args := clustered(db, "--shards=1", "--dev", "--data="+data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
		return (&server{data: data, process: start(t, nil, program, args...)}).ready()
	}
	enter := func(at *server, name string) (r *client.Repository, knight *Knight) {
		registry := registered(t, Knight{})
		require.NoError(t, auth.Register(registry))
		r, err := client.Dial(t.Context(), at.addr, client.Config{Registry: registry, TLS: at.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience})
		require.NoError(t, err)
		drive(t, r.Run)
		require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
			if err = login(ctx, r, name); err == nil {
				knight, err = client.AwaitOwn[Knight](ctx, r)
			}
			return err
		}))
		return r, knight
	}

	active := whole()
	active.until(func() bool { return len(active.truth()) == 2 }, "the keep and its portal")
	r, knight := enter(active, "Flippy")
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		knight.Motto = "onward"
		return knight.Save()
	}))
	active.until(func() bool {
		return slices.ContainsFunc(active.truth(), func(o daemon.Object) bool { return bytes.Contains(o.Fields, []byte("onward")) })
	}, "the motto has arrived")
	for _, left := range []int64{7, 4} {
		next := whole()
		protected(active, next)
		// An agent tells its clients of a new daemon at its next sweep, within 50 ms. The answer to a later call arrives behind that.
		require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
			err := r.Sleep(ctx, 100*time.Millisecond)
			_, _ = knight.Unlock.Call(ctx, "")
			return err
		}))
		active.kill()
		active = next
		var gold int64
		var motto string
		require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) (err error) {
			for err = client.CodeLinkLost; errors.Is(err, client.CodeLinkLost); { // until it is back; this call changes nothing
				_, err = knight.Unlock.Call(ctx, "")
			}
			gold, err = knight.Buy.Call(ctx, "hat")
			motto = knight.Motto
			return err
		}))
		require.Equal(t, left, gold)
		require.Equal(t, "onward", motto)
	}
	enter(active, "Duke")
	require.Len(t, active.truth(), 4)
	quiet(active)
}
