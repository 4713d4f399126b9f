package accounts_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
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

// A stranger puts his tent into Ann's after her belongings were read.
func TestADeletionSparesWhatArrivesMeanwhile(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(Tent{})))
	w := otpdtest.New(t, r, otpdtest.Shards(3))
	ground := do.Location{Parent: do.WellKnown(1), Zone: 5}

	var game *ai.Repository
	lists := 0
	intrude := func(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
		lists++
		if lists != 2 {
			return rows, nil
		}

		inside := ai.Place{At: do.Location{Parent: rows[0], Zone: 1}}
		return rows, game.CreateWait(ctx, &Tent{Account: do.WellKnown(9)}, inside)
	}

	var u *accounts.AuthUD
	game = w.AI("game", func(ctx context.Context, repo *ai.Repository) (err error) {
		cfg := accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts"), Belongings: intrude}
		u, err = accounts.Serve(repo, cfg)
		require.NoError(t, err)
		return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: ground.Parent})
	})

	w.Do(game, func(ctx context.Context) error {
		ann, err := u.CreateAccount.Call(ctx, auth.NewAccount{Login: auth.Login{Name: "ann", Password: secret}})
		require.NoError(t, err)
		require.NoError(t, game.CreateWait(ctx, &Tent{Account: ann.Account}, ai.Place{At: ground}))
		_, err = u.DeleteAccount.Call(ctx, ann.Account)
		return err
	})

	left := ai.In[Tent](game, ground.Parent, ground.Zone)
	require.Len(t, left, 1)
	require.Equal(t, do.WellKnown(9), left[0].Account)
}

// A stranger builds in Ann's basket, or buys her tent, at each moment of her deletion. He is refused or keeps it.
func TestADeletionSparesWhatArrivesAtAnyMoment(t *testing.T) {
	stranger := do.WellKnown(9)
	acts := map[string]func(ctx context.Context, game *ai.Repository, tent, basket do.ID) error{
		"builds": func(ctx context.Context, game *ai.Repository, _, basket do.ID) error {
			inside := ai.Place{At: do.Location{Parent: basket, Zone: 7}, Partition: 3}
			return game.CreateWait(ctx, &Tent{Account: stranger}, inside)
		},
		"buys": func(ctx context.Context, game *ai.Repository, tent, _ do.ID) error {
			_, err := game.Request(ctx, do.ObjectChannel(tent), func(c uint32) wire.Body {
				account := persist.AccountField(game.Schema().Class("Tent")).Number
				set := fields.MapOf(fields.Pair{Number: account, Value: fields.AppendBin(nil, stranger[:])})
				return &wire.Bundle{Context: c, DO: tent, Ops: []wire.Op{{Kind: wire.OpSet, DO: tent, Fields: set}}}
			})
			return err
		},
	}

	for name, act := range acts {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " with ", shards, " shards"), func(t *testing.T) {
				r := do.NewRegistry()
				require.NoError(t, errors.Join(
					auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(Tent{}), r.Class(Basket{})))
				w := otpdtest.New(t, r, otpdtest.Shards(shards))

				var u *accounts.AuthUD
				logins := w.AI("logins", func(_ context.Context, repo *ai.Repository) (err error) {
					u, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
					return err
				})
				ground := do.Location{Parent: do.WellKnown(1), Zone: 5}
				game := w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
					return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: ground.Parent})
				})
				const latency = 10 * time.Millisecond
				w.SetLink("logins", otpdtest.Link{RoundTrip: latency})

				kept := 0
				for delay, tooLate := time.Duration(0), false; !tooLate; delay += latency {
					var ann auth.Identity
					w.Do(logins, func(ctx context.Context) (err error) {
						login := auth.Login{Name: "ann", Password: secret}
						ann, err = u.CreateAccount.Call(ctx, auth.NewAccount{Login: login})
						return err
					})

					var tent, basket do.ID
					w.Do(game, func(ctx context.Context) error {
						outer, inner := &Tent{Account: ann.Account}, new(Basket)
						require.NoError(t, game.CreateWait(ctx, outer, ai.Place{At: ground, Partition: 1}))
						tent = outer.ID()
						err := game.CreateWait(ctx, inner, ai.Place{At: do.Location{Parent: tent}, Partition: 2})
						basket = inner.ID()
						return err
					})

					deleted := false
					require.NoError(t, logins.Do(func(ctx context.Context) error {
						_, err := u.DeleteAccount.Call(ctx, ann.Account)
						deleted = true
						return err
					}))
					w.Advance(delay)
					tooLate = deleted
					w.Do(game, func(ctx context.Context) error {
						if act(ctx, game, tent, basket) == nil {
							kept++
						}
						return nil
					})

					w.Advance(5 * time.Second)
					require.True(t, deleted)
					w.Do(game, func(ctx context.Context) error {
						tents, err := ai.Count[Tent](ctx, game)
						require.EqualValues(t, kept, tents, "after %v", delay)
						return err
					})
				}
				require.Greater(t, kept, 5)
			})
		}
	}
}
