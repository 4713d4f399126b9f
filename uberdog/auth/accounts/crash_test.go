package accounts_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Camper struct {
	do.Object
	Gold int32 `do:"required,db"`
}

// The process with the logins dies at each step of one, and the player gives up. The map's process lives on.
func TestNoObjectOutlivesAnInterruptedLogin(t *testing.T) {
	const roundTrip = 10 * time.Millisecond
	ground := do.Location{Parent: do.WellKnown(1), Zone: 5}
	interrupted := 0

	for delay, in := time.Millisecond, false; !in && !t.Failed(); delay += roundTrip / 2 {
		require.Less(t, delay, time.Second)
		t.Run(delay.String(), func(t *testing.T) {
			r := do.NewRegistry()
			err := errors.Join(auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(Camper{}))
			require.NoError(t, err)
			w := otpdtest.New(t, r)

			var camper do.ID
			game := w.AI("map", func(ctx context.Context, repo *ai.Repository) (err error) {
				camper, err = repo.CreateStored(ctx, new(Camper), ai.Place{})
				require.NoError(t, err)
				return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: ground.Parent})
			})

			w.AI("logins", func(_ context.Context, repo *ai.Repository) error {
				objects := func(context.Context, auth.Identity) ([]ai.Place, error) {
					return []ai.Place{{ID: camper, At: ground, NoAI: true}}, nil
				}
				cfg := accounts.Config{Params: accounts.Cheap(), Guests: true, Objects: objects, Log: w.Log("accounts")}
				_, err := accounts.Serve(repo, cfg)
				return err
			})
			w.SetLink("logins", otpdtest.Link{RoundTrip: roundTrip})

			ann := w.Client("ann")
			require.NoError(t, ann.Do(func(ctx context.Context) error {
				a, err := client.UberDOG[auth.Auth](ann, auth.ID())
				require.NoError(t, err)
				_, err = a.Guest.Call(ctx, auth.Resumption{})
				in = err == nil
				return nil
			}))
			w.Advance(delay)

			w.Kill("logins")
			w.Advance(roundTrip)
			if !in && ai.Find[Camper](game, camper) != nil {
				interrupted++
			}

			w.Kill("ann")
			w.Advance(time.Second)
			require.Nil(t, ai.Find[Camper](game, camper))
		})
	}
	require.Positive(t, interrupted)
}
