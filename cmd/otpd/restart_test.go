package main

import (
	"bufio"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Clock is an object that changes all the time.
type Clock struct {
	do.Object
	Ticks int64 `do:"required,broadcast"`
}

// tick runs a game with a clock, so that there is always a write under way.
func tick(t *testing.T, url string, log *output) {
	t.Helper()
	restore := func(ctx context.Context, r *ai.Repository) error {
		return r.CreateWait(ctx, do.New[Clock](), ai.Place{ID: do.WellKnown(99)})
	}
	r, err := ai.Connect(t.Context(), ai.Config{URL: url, Registry: registered(t, Clock{}), Restore: restore, Log: slog.New(slog.NewTextHandler(log, nil))})
	require.NoError(t, err)
	require.NoError(t, r.Do(func(ctx context.Context) error { return restore(ctx, r) }))
	r.Every(time.Millisecond, func(context.Context) error {
		ai.FindAll[Clock](r)[0].Ticks++ // there is no clock while the daemon is down
		return nil
	})
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() { stop(); require.NoError(t, <-ended) })
}

// A restart of the daemon must not log errors, because nobody has to act.
func TestLogOfARestart(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := serve(t, data)
	game := start(t, nil, hello(t), "ai", "file:"+data+"/join.url")
	var clock output
	tick(t, "file:"+data+"/join.url", &clock)
	stands := func() bool { return len(s.truth()) == 3 } // the square and its bell, and the clock
	s.until(stands, "the game has begun")
	for i, end := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		before := s
		s.signal(end)
		<-s.done
		s = serve(t, data)
		// After SIGTERM the objects are there before their games.
		s.until(func() bool {
			return strings.Count(game.errs.String(), "rejoined the cluster") > i && strings.Count(clock.String(), "rejoined the cluster") > i
		}, "both games have rejoined")
		s.until(stands, "the game is back\n%s", &game.errs)
		require.NotContains(t, before.errs.String(), `"level":"WARN"`)
		require.NotContains(t, before.errs.String(), `"level":"ERROR"`)
	}
	require.Contains(t, s.errs.String(),
		`"level":"WARN","msg":"the last daemon crashed or was killed: the world file has its objects"`)
	require.NotContains(t, game.errs.String(), " ERROR ")
	require.NotContains(t, clock.String(), "level=ERROR")
	require.Equal(t, 1, strings.Count(clock.String(), "level=WARN"), "only for the kill:\n%s", &clock)
	require.Equal(t, 1, strings.Count(game.errs.String(), " WARN "), "only for the kill:\n%s", &game.errs)
}

func TestADaemonOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), otpd(t), "run", "--dev", "--data", t.TempDir(), "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	cmd.Stderr = w
	require.NoError(t, errors.Join(cmd.Start(), w.Close()))
	for lines := bufio.NewScanner(r); !strings.Contains(lines.Text(), `"msg":"ready"`); {
		require.True(t, lines.Scan(), "the daemon has not started")
	}
	require.NoError(t, errors.Join(r.Close(), cmd.Process.Signal(os.Interrupt))) // it logs that it stops
	require.NoError(t, cmd.Wait())
}
