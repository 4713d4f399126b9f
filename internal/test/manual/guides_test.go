package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/sessions"
)

// storage.md

func hireTrader(ctx context.Context, repo *ai.Repository, market do.Location) (*Trader, error) {
	id, err := repo.CreateStored(ctx, do.New[Trader](), ai.Place{At: market})
	if err != nil {
		return nil, err
	}
	return ai.Activate[Trader](ctx, repo, id, ai.Place{At: market})
}

func TestHiredTraderIsSaved(t *testing.T) {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Trader{}))
	w := otpdtest.New(t, registry)

	repo := w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		trader, err := hireTrader(ctx, repo, do.Location{})
		if err != nil {
			return err
		}
		trader.Gold++
		return nil
	})
	w.Advance(time.Second)

	var paid int
	w.Do(repo, func(ctx context.Context) (err error) {
		paid, err = ai.Count[Trader](ctx, repo, ai.Where("Gold", "=", 1))
		return err
	})
	require.Equal(t, 1, paid)
}

// sleeping.md

type Machine struct {
	do.Object
	Neighbours int32 `do:"required"`
}

var _ = func(repo *ai.Repository) {
	ai.TickEach(repo, time.Second, func(_ context.Context, m *Machine, _ time.Duration) error {
		if !repo.Awake(&m.Object, 11) {
			return nil // try again in the next tick
		}
		m.Neighbours = int32(len(ai.Near[Machine](repo, &m.Object, 11)))
		return nil
	})
}

// sessions.md

var _ = server.Game{
	Classes: func(r *do.Registry) error {
		return errors.Join(sessions.Register(r), r.Behave(func() *DoorUD { return &DoorUD{} }))
	},
	Start: func(repo *ai.Repository) error { return uberdog.Serve(repo, sessions.ID(), &DoorUD{}) },
}

// accounts.md

var _ = func(repo *ai.Repository) error {
	_, err := accounts.Serve(repo, accounts.Config{Guests: true, ExpireGuests: 60 * 24 * time.Hour})
	return err
}

var _ = func(ctx context.Context, repo *ai.Repository, name string) error {
	a, err := ai.UberDOG[auth.Auth](repo, auth.ID())
	if err != nil {
		return err
	}
	_, err = a.Ban.Call(ctx, auth.BanRequest{Name: name, Reason: "selling gold", For: 24 * time.Hour})
	return err
}

var _ = func(ctx context.Context, repo *ai.Repository, account do.ID) error {
	if err := accounts.Mute(ctx, repo, account, "flooding the chat", 10*time.Minute); err != nil {
		return err
	}
	muted, err := accounts.Muted(ctx, repo, account) // or several accounts
	_ = muted
	return err
}

type Cottage struct {
	do.Object `do:"persistent,onmap"`
	Account   do.ID `do:"required,db,index"`
}
