package accounts

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func answersAfter(d time.Duration) AuthenticatorFunc {
	return func(ctx context.Context, t auth.Ticket) (Subject, error) {
		select {
		case <-time.After(d):
			return Subject{Issuer: t.Issuer, Name: "ann"}, nil
		case <-ctx.Done():
			return Subject{}, ctx.Err()
		}
	}
}

// concurrentChecks returns a function that checks a ticket, and that many goroutines may call.
func concurrentChecks(t *testing.T, a Authenticator) func(issuer string) error {
	w := newWorld(t, func(c *Config) { c.Authenticator = a })

	var loop sync.Mutex
	w.offload = func(_ context.Context, _ string, fn func() error) error {
		loop.Unlock()
		defer loop.Lock()
		return fn()
	}
	return func(issuer string) error {
		loop.Lock()
		defer loop.Unlock()
		_, err := w.authenticate(t.Context(), do.Channel{}, auth.Ticket{Issuer: issuer})
		return err
	}
}

func TestSilentProviderHoldsUpNoOther(t *testing.T) {
	both := Issuers{"silent": answersAfter(time.Hour), "healthy": answersAfter(time.Second)}
	for name, a := range map[string]Authenticator{"Issuers": both, "own": AuthenticatorFunc(both.Authenticate)} {
		synctest.Test(t, func(t *testing.T) {
			check := concurrentChecks(t, a)
			if name == "own" {
				require.NoError(t, check("healthy"))
			}

			var logins sync.WaitGroup
			defer logins.Wait()
			for range 2 * maxAuthenticating {
				logins.Go(func() { assert.Error(t, check("silent")) })
			}
			synctest.Wait()

			began := time.Now()
			require.NoError(t, check("healthy"), name)
			require.Equal(t, time.Second, time.Since(began), name)
		})
	}
}

func TestInventedIssuersShareAQueueAndEachGetsItsFullTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := concurrentChecks(t, answersAfter(4*time.Second))
		began := time.Now()

		var logins sync.WaitGroup
		for i := range maxAuthenticating + 1 {
			logins.Go(func() { assert.NoError(t, check(fmt.Sprint(i))) })
		}
		logins.Wait()
		require.Equal(t, 8*time.Second, time.Since(began))
	})
}

func TestRefusedTicketsAreAWarningOnceAMinute(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Authenticator = Issuers{"a": Anybody(), "b": Anybody()} })
	var log strings.Builder
	w.service.log = slog.New(slog.NewTextHandler(&log, nil))

	for minute := range int64(2) {
		w.service.now = func() time.Time { return time.Unix(60*minute, 0) }
		for _, issuer := range []string{"a", "a", "b", "a"} {
			_, err := w.authenticate(t.Context(), do.Channel{}, auth.Ticket{Issuer: issuer})
			require.ErrorIs(t, err, wire.CodeDenied)
		}
	}
	require.Equal(t, 4, strings.Count(log.String(), "no name"))
}
