package accounthooks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Pet struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

type hookedPetAI struct{ Pet }

func (*hookedPetAI) OnBeforeErase() {}

// BenchmarkExpiry deletes abandoned guests. world-ms is the time that this takes at 1 ms for each round trip.
func BenchmarkExpiry(b *testing.B) {
	for _, size := range []struct{ guests, pets int }{{100, 1}, {1000, 1}, {1, 100}, {1, 1000}} {
		for _, hooks := range []bool{false, true} {
			b.Run(fmt.Sprintf("guests=%d/pets=%d/hooks=%t", size.guests, size.pets, hooks), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					w, repo := abandoned(b, size.guests, size.pets, hooks)
					began := w.Now()
					b.StartTimer()

					for left := 1; left > 0; w.Advance(100 * time.Millisecond) {
						w.Do(repo, func(ctx context.Context) error {
							rows, err := ai.Select[auth.Account](ctx, repo, ai.Order{}, nil, 1)
							left = len(rows)
							return err
						})
					}
					b.ReportMetric(float64(w.Now().Sub(began).Milliseconds()), "world-ms")
				}
			})
		}
	}
}

// abandoned returns a world whose search for abandoned guests is about to begin.
func abandoned(b *testing.B, guests, pets int, hooks bool) (*otpdtest.World, *ai.Repository) {
	r := do.NewRegistry()
	require.NoError(b, errors.Join(auth.Register(r), accounts.Register(r), r.Class(Pet{})))
	if hooks {
		require.NoError(b, r.Behave(func() *hookedPetAI { return new(hookedPetAI) }))
	}

	w := otpdtest.New(b, r)
	repo := w.AI("game", func(_ context.Context, repo *ai.Repository) error {
		for i := range guests {
			guest := &auth.Account{Name: fmt.Sprint(auth.GuestPrefix, i), Created: repo.Now().AddDate(-1, 0, 0)}
			account, err := ai.Insert(repo, guest)
			require.NoError(b, err)
			for range pets {
				_, err := ai.Insert(repo, &Pet{Account: account})
				require.NoError(b, err)
			}
		}

		cfg := accounts.Config{ExpireGuests: time.Hour, Params: accounts.Cheap(), Log: slog.New(slog.DiscardHandler)}
		_, err := accounts.Serve(repo, cfg)
		return err
	})
	w.SetLink("game", otpdtest.Link{RoundTrip: time.Millisecond})
	w.Advance(time.Minute - time.Millisecond)
	return w, repo
}
