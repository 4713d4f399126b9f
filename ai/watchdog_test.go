package ai

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// logText is a log that several goroutines use.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Echo is an UberDOG that calls itself.
type Echo struct {
	do.Object
	Ping do.Call[int8, int8] `do:"ai"`
}

type EchoUD struct{ Echo }

func (*EchoUD) OnPing(int8) (int8, error) {
	time.Sleep(1001 * time.Microsecond) // so that it does not end at the very moment at which the watchdog looks
	return 0, nil
}

func watched(t *testing.T, limit time.Duration, dev bool) (*cluster, *Repository, *logText) {
	c, log := newCluster(t, accept), new(logText)
	cfg := c.config(t)
	require.NoError(t, cfg.Registry.UberDOG(do.WellKnown(7), Echo{}, false))
	require.NoError(t, cfg.Registry.Behave(func() *EchoUD { return &EchoUD{} }))
	cfg.HangTimeout, cfg.Dev, cfg.Log = limit, dev, slog.New(slog.NewTextHandler(log, nil))
	r, err := Connect(t.Context(), cfg)
	require.NoError(t, err)
	return c, r, log
}

func blockFor(d time.Duration) func(context.Context) error {
	return func(context.Context) error {
		time.Sleep(d)
		return nil
	}
}

func TestHungLoopLeavesTheCluster(t *testing.T) {
	for name, hang := range map[string]func(context.Context, *Repository) error{
		"in one handler": func(ctx context.Context, _ *Repository) error { return blockFor(time.Minute)(ctx) },
		"in calls to itself": func(ctx context.Context, r *Repository) error {
			echo := &EchoUD{}
			err := r.Serve(do.WellKnown(7), echo)
			for end := time.Now().Add(time.Minute); err == nil && time.Now().Before(end); {
				_, err = echo.Ping.Call(ctx, 0)
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, r, log := watched(t, 5*time.Second, false)
				began, waited, later := time.Now(), make(chan error), false
				go func() { waited <- r.DoWait(t.Context(), func(ctx context.Context) error { return hang(ctx, r) }) }()
				synctest.Wait()
				require.NoError(t, r.Do(func(context.Context) error { later = name == "in one handler"; return nil }))
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				require.ErrorIs(t, r.Run(ctx), ErrHung)
				require.InDelta(t, 5, time.Since(began).Seconds(), 0.3)
				require.ErrorIs(t, <-waited, CodeUnknown)
				require.Regexp(t, `ERROR.*the loop hangs.*watchdog_test.go`, log.String())
				require.IsType(t, &wire.DeleteAIObjects{}, (<-c.heard).Body)
				require.ErrorIs(t, r.Do(blockFor(0)), ErrClosed)
				r.Close()
				time.Sleep(time.Minute)
				require.False(t, later, "a handler has run after the hung one woke")
			})
		})
	}
}

func TestLoadAndIdlenessAreNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, r, log := watched(t, 5*time.Second, false)
		time.Sleep(time.Minute) // the game loads its maps
		for range 20 {
			require.NoError(t, r.Do(blockFor(2*time.Second)))
			r.After(time.Minute, blockFor(2*time.Second))
		}
		require.NoError(t, r.Do(func(ctx context.Context) error { return r.Sleep(ctx, time.Minute) }))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		require.NoError(t, r.Run(ctx))
		require.NotContains(t, log.String(), "stuck")
	})
}

func TestRestoreMayBeSlowAtTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, restored := newCluster(t, accept).config(t), false
		cfg.HangTimeout, cfg.RestoreAtStart, cfg.Log = 5*time.Second, true, slog.New(slog.DiscardHandler)
		cfg.Restore = func(ctx context.Context, r *Repository) error {
			time.Sleep(7 * time.Second)
			err := r.Sleep(ctx, time.Millisecond)
			time.Sleep(7 * time.Second)
			restored = true
			return errors.Join(err, r.Do(blockFor(time.Second)))
		}
		r, err := Connect(t.Context(), cfg)
		require.NoError(t, err)

		began := time.Now()
		r.After(time.Minute, blockFor(time.Minute))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		require.ErrorIs(t, r.Run(ctx), ErrHung, "other handlers have the limit")
		require.InDelta(t, 65, time.Since(began).Seconds(), 0.3)

		time.Sleep(time.Minute)
		synctest.Wait()
		require.True(t, restored)
	})
}

func TestWithoutALimitAHangIsOnlyLogged(t *testing.T) {
	for limit, says := range map[time.Duration]string{0: `WARN.*the loop is stuck.*blockFor`, time.Second: `a handler has blocked the loop.*blockFor`} {
		synctest.Test(t, func(t *testing.T) {
			_, r, log := watched(t, limit, limit > 0)
			require.NoError(t, r.Do(blockFor(time.Minute)))
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			require.NoError(t, r.Run(ctx))
			require.Regexp(t, says, log.String())
			require.Equal(t, 1, strings.Count(log.String(), "the loop runs again"))
		})
	}
}

func TestGameThatStopsPollingHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, r, _ := watched(t, 5*time.Second, false)
		for range 10 {
			require.NoError(t, r.Poll())
			time.Sleep(4 * time.Second)
		}
		require.Empty(t, c.heard)
		time.Sleep(2 * time.Second)
		require.Len(t, c.heard, 1, "its post-remove")
		require.ErrorIs(t, r.Poll(), ErrHung)
	})
}

func TestNegativeHangTimeoutIsRefused(t *testing.T) {
	_, err := Connect(t.Context(), Config{Registry: registry(t), URL: "file:none", HangTimeout: -1})
	require.ErrorIs(t, err, ErrConfig)
}
