package accounts_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Meadow struct{ do.Object }

type Tent struct {
	do.Object `do:"persistent,onmap"`
	Account   do.ID `do:"required,db,index"`
}

type Basket struct {
	do.Object `do:"persistent"`
	Eggs      int32  `do:"required,db,ledger"`
	Code      string `do:"required,db,secret"`
}

// Another process has just built a tent with a basket, and a stranger's tent in that. No row is written yet.
func TestAGameExportsAndDeletesTheNewestObjects(t *testing.T) {
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			r := do.NewRegistry()
			require.NoError(t, errors.Join(
				auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(Tent{}), r.Class(Basket{})))
			w := otpdtest.New(t, r, otpdtest.Shards(shards))

			var u *accounts.AuthUD
			var ann auth.Identity
			logins := w.AI("logins", func(ctx context.Context, repo *ai.Repository) (err error) {
				u, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
				require.NoError(t, err)
				ann, err = u.CreateAccount.Call(ctx, auth.NewAccount{Login: auth.Login{Name: "ann", Password: secret}})
				return err
			})

			ground := do.Location{Parent: do.WellKnown(1), Zone: 5}
			game := w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
				return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: ground.Parent})
			})
			build := func() (ids []do.ID) {
				w.Do(game, func(ctx context.Context) error {
					at := ground
					things := []interface{ ID() do.ID }{
						&Tent{Account: ann.Account}, &Basket{Eggs: 12, Code: "sesame"}, &Tent{Account: do.WellKnown(9)},
					}
					for i, thing := range things {
						place := ai.Place{At: at, Partition: do.Partition(1 + i%shards)}
						require.NoError(t, game.CreateWait(ctx, thing, place))
						at.Parent = thing.ID()
						ids = append(ids, thing.ID())
					}
					return nil
				})
				return ids
			}

			ids := build()
			w.Do(logins, func(ctx context.Context) error {
				listed, err := u.Belongings.Call(ctx, ann.Account)
				require.NoError(t, err)
				require.Equal(t, ids[:2], listed)

				export, err := u.Export(ctx, ann.Account)
				require.Regexp(t, `"name":"ann".*"Eggs":12.*"ledger":.*"new":12`, string(export))
				require.NotRegexp(t, "sesame|argon2|"+ids[2].String(), string(export))
				return err
			})

			build()
			w.Do(logins, func(ctx context.Context) error {
				_, err := u.DeleteAccount.Call(ctx, ann.Account)
				require.NoError(t, err)

				baskets, err := ai.Count[Basket](ctx, logins)
				require.NoError(t, err)
				require.Zero(t, baskets)
				tents, err := ai.Count[Tent](ctx, logins)
				require.EqualValues(t, 2, tents)
				return err
			})
			require.Len(t, ai.In[Tent](game, ground.Parent, ground.Zone), 2, "those of the stranger")
		})
	}
}
