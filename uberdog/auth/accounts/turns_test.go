package accounts_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// rush lets guests log in at once, two at a time, to a game that needs so long for each. It returns their errors in
// the order of their arrival, how many logins reached the game, and the most that it had at once.
func rush(t *testing.T, guests int, each time.Duration) (errs []error, begun, peak int) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	w := otpdtest.New(t, r)

	running := 0
	w.AI("logins", func(_ context.Context, repo *ai.Repository) error {
		cfg := accounts.Config{Params: accounts.Cheap(), Guests: true, Concurrent: 2, Log: w.Log("accounts")}
		cfg.Objects = func(ctx context.Context, _ auth.Identity) ([]ai.Place, error) {
			begun++
			running++
			defer func() { running-- }()

			peak = max(peak, running)
			return nil, repo.Sleep(ctx, each)
		}
		_, err := accounts.Serve(repo, cfg)
		return err
	})

	for i := range guests {
		errs = append(errs, errors.New("no answer"))
		c := w.Client(fmt.Sprint("guest", i))
		require.NoError(t, c.Do(func(ctx context.Context) error {
			a, err := client.UberDOG[auth.Auth](c, auth.ID())
			require.NoError(t, err)
			_, err = a.Guest.Call(ctx, auth.Resumption{})
			errs[i] = err
			return nil
		}))
		w.Advance(time.Millisecond)
	}

	w.Advance(15 * time.Second)
	return errs, begun, peak
}

func TestLoginsThatBeginAlsoFinish(t *testing.T) {
	errs, begun, peak := rush(t, 20, 1500*time.Millisecond)
	require.Equal(t, 2, peak)
	require.Equal(t, 12, begun, "six turns begin within 8 of the call's 10 s")
	require.NoError(t, errors.Join(errs[:begun]...))

	for _, err := range errs[begun:] {
		require.ErrorIs(t, err, wire.CodeNotReady)
		_, again := auth.RetryAfter(err)
		require.True(t, again)
	}
}

func TestSlowLoginsDoNotKeepOthersOut(t *testing.T) {
	errs, _, peak := rush(t, 4, 7*time.Second)
	require.NoError(t, errors.Join(errs...))
	require.Equal(t, 4, peak)
}
