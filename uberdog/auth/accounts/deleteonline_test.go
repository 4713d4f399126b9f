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

type Borrower struct {
	do.Object `do:"aimove"`
	Account   do.ID `do:"required,db,unique"`
}

// ReturnedBook belongs to somebody else.
type ReturnedBook struct {
	do.Object
	Title string `do:"required,db"`
}

type BorrowerAI struct {
	Borrower
	repo **ai.Repository
}

func (b *BorrowerAI) OnBeforeLeave(do.Location) error {
	_, err := ai.Insert(*b.repo, &ReturnedBook{})
	return err
}

// The process that deletes the account also runs the avatar.
func TestADeletionLetsAnOnlinePlayerLeaveFirst(t *testing.T) {
	var game *ai.Repository
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(ReturnedBook{}),
		r.Behave(func() *BorrowerAI { return &BorrowerAI{repo: &game} })))
	w, ground := otpdtest.New(t, r), do.Location{Parent: do.WellKnown(1), Zone: 1}

	var account do.ID
	objects := func(ctx context.Context, who auth.Identity) (_ []ai.Place, err error) {
		account = who.Account
		place := ai.Place{At: ground}
		place.ID, err = game.CreateStored(ctx, &Borrower{Account: account}, place)
		return []ai.Place{place}, err
	}
	var service *accounts.AuthUD
	game = w.AI("game", func(ctx context.Context, repo *ai.Repository) (err error) {
		service, err = accounts.Serve(repo, accounts.Config{Guests: true, Objects: objects, Log: w.Log("accounts")})
		return errors.Join(err, repo.CreateWait(ctx, new(Meadow), ai.Place{ID: ground.Parent}))
	})

	w.Client("bob", func(ctx context.Context, c *client.Repository) error {
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		require.NoError(t, err)
		_, err = door.Guest.Call(ctx, auth.Resumption{})
		return err
	})

	w.SetLink("game", otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	_, err := otpdtest.Call(game, &service.DeleteAccount, account)
	require.NoError(t, err)
	w.Advance(time.Second)

	w.Do(game, func(ctx context.Context) error {
		books, err := ai.Count[ReturnedBook](ctx, game)
		require.Equal(t, 1, books)
		return err
	})
}
