package otpdtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Wagon struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db,index"`
}

type Sack struct {
	do.Object `do:"persistent"`
	Of        string `do:"required,db"`
}

// Permit belongs to an account, and is not persistent.
type Permit struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

// Ann's wagon has a sack in a sack, and carries Bob's wagon with his sacks.
func TestDeletingAnAccountDeletesThePersistentObjectsBelowItsOwn(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{1, 3} {
		for _, inMemory := range []bool{false, true} {
			t.Run(fmt.Sprint(shards, " shards, in memory ", inMemory), func(t *testing.T) {
				r := do.NewRegistry()
				require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), r.Class(Wagon{}), r.Class(Sack{}), r.Class(Permit{})))
				w := otpdtest.New(t, r, otpdtest.Shards(shards))
				var u *accounts.AuthUD
				game := w.AI("game", func(_ context.Context, game *ai.Repository) (err error) {
					u, err = accounts.Serve(game, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
					return err
				})
				player := func(name string, at do.Location) (wagon *Wagon) {
					w.Do(game, func(ctx context.Context) error {
						who, err := u.CreateAccount.Call(ctx, auth.NewAccount{Login: auth.Login{Name: name, Password: "correct horse"}})
						require.NoError(t, err)
						_, err = game.CreateStored(ctx, &Permit{Account: who.Account}, ai.Place{})
						wagon = &Wagon{Account: who.Account}
						outer, in := &Sack{Of: name}, func(id do.ID, n int) ai.Place {
							return ai.Place{At: do.Location{Parent: id, Zone: 1}, Partition: do.Partition(1 + n%shards)}
						}
						return errors.Join(err, game.CreateWait(ctx, wagon, ai.Place{At: at}),
							game.CreateWait(ctx, outer, in(wagon.ID(), 1)), game.CreateWait(ctx, &Sack{Of: name}, in(outer.ID(), 2)))
					})
					return wagon
				}
				ann := player("ann", do.Location{})
				account := ann.Account
				player("bob", do.Location{Parent: ann.ID(), Zone: 2})
				if w.Advance(2 * time.Second); !inMemory { // the rows are written
					w.Do(game, func(ctx context.Context) error { return game.Unload(ctx, ann.ID()) })
				}

				require.NoError(t, w.DeleteAccount(account))
				require.ErrorIs(t, w.DeleteAccount(account), ai.CodeNoObject)
				w.Advance(10 * time.Second)
				w.Do(game, func(ctx context.Context) error {
					sacks, err1 := ai.Select[Sack](ctx, game, ai.Order{}, nil, 10)
					wagons, err2 := ai.Select[Wagon](ctx, game, ai.Order{}, nil, 10)
					permits, err3 := ai.Select[Permit](ctx, game, ai.Order{}, nil, 10)
					require.NoError(t, errors.Join(err1, err2, err3))
					require.Len(t, sacks, 2)
					require.Equal(t, "bob bob", sacks[0].Object.Of+" "+sacks[1].Object.Of)
					require.Len(t, wagons, 1)
					require.NotEqual(t, account, wagons[0].Object.Account)
					require.Len(t, permits, 1)
					return nil
				})
			})
		}
	}
}

func TestDeletingAnAccountNeedsAGameWithAccounts(t *testing.T) {
	t.Parallel()
	r := do.NewRegistry()
	require.NoError(t, r.Class(Sack{}))
	w := otpdtest.New(t, r)
	require.ErrorContains(t, w.DeleteAccount(do.WellKnown(1)), "start an AI first")

	w.AI("game")
	require.ErrorContains(t, w.DeleteAccount(do.WellKnown(1)), "does not use package accounts")

	r = do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	w = otpdtest.New(t, r)
	w.AI("game")
	require.ErrorIs(t, w.DeleteAccount(do.WellKnown(1)), ai.CodeNoAI)
}
