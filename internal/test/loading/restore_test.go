package loading

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

var streetID, shopID = do.WellKnown(10), do.WellKnown(11)

type Shop struct {
	do.Object `do:"persistent"`
	Price     int32 `do:"required,db"`
	Restock   do.Alarm
}

type ShopAI struct {
	Shop
	town *town
}

// OnRestock cannot run on a row.
func (s *ShopAI) OnRestock() error {
	return s.town.repo.Create(&Banner{}, do.Location{Parent: s.ID(), Zone: 1})
}

type restore = func(ctx context.Context, repo *ai.Repository) error

// town is a game with one role.
type town struct{ repo *ai.Repository }

func startTown(w *otpdtest.World, name string, r restore) *town {
	g := new(town)
	game := server.Game{
		Name: name, Restore: r,
		Start: func(repo *ai.Repository) error { g.repo = repo; return nil },
		Classes: func(r *do.Registry) error {
			return errors.Join(classes(r), r.Behave(func() *ShopAI { return &ShopAI{town: g} }))
		},
	}
	w.Start(name, func(ctx context.Context) error { return game.Run(ctx, ai.Config{}) })
	return g
}

// withBaker puts a pet into the street, without waiting for that, and then opens the shop.
func withBaker(openShop restore) restore {
	return func(ctx context.Context, repo *ai.Repository) error {
		if ai.Find[Street](repo, streetID) == nil {
			if err := repo.CreateWait(ctx, &Street{}, ai.Place{ID: streetID}); err != nil {
				return err
			}
		}
		if len(ai.FindAll[Pet](repo)) == 0 {
			if err := repo.Create(&Pet{}, do.Location{Parent: streetID, Zone: 1}); err != nil {
				return err
			}
		}

		if ai.Find[Shop](repo, shopID) != nil {
			return nil
		}
		return openShop(ctx, repo)
	}
}

func createShop(ctx context.Context, repo *ai.Repository) error {
	return repo.CreateWait(ctx, do.New[ShopAI](), ai.Place{ID: shopID})
}

var waysToOpenTheShop = map[string]restore{
	"CreateWait": createShop,
	"CreateAs": func(_ context.Context, repo *ai.Repository) error {
		return repo.CreateAs(do.New[ShopAI](), ai.Place{ID: shopID})
	},
	"in the street": func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, do.New[ShopAI](), ai.Place{ID: shopID, At: do.Location{Parent: streetID, Zone: 2}})
	},
	"ignoring CodeExists": func(ctx context.Context, repo *ai.Repository) error {
		if err := createShop(ctx, repo); !errors.Is(err, ai.CodeExists) {
			return err
		}
		return nil
	},
	"Activate after CodeExists": func(ctx context.Context, repo *ai.Repository) error {
		err := createShop(ctx, repo)
		if errors.Is(err, ai.CodeExists) {
			_, err = repo.Activate(ctx, shopID, ai.Place{})
		}
		return err
	},
	"CreateWait after CodeNoObject": func(ctx context.Context, repo *ai.Repository) error {
		if _, err := ai.Open[Shop](ctx, repo, shopID); !errors.Is(err, ai.CodeNoObject) {
			return err
		}
		return createShop(ctx, repo)
	},
}

func TestWellKnownObjectIsBackAfterACrash(t *testing.T) {
	for name, openShop := range waysToOpenTheShop {
		for _, shards := range []int{1, 3} {
			t.Run(name, func(t *testing.T) {
				w := otpdtest.New(t, nil, otpdtest.Shards(shards), otpdtest.Seed(1))
				w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
				g := startTown(w, "town", withBaker(openShop))
				other := startTown(w, "other", nil)
				w.Advance(time.Second)

				for restocks := range 3 {
					w.Do(g.repo, func(context.Context) error {
						shop := ai.Find[Shop](g.repo, shopID)
						require.EqualValues(t, restocks, shop.Price)
						require.Len(t, ai.In[Banner](g.repo, shopID), restocks)
						shop.Price++
						return shop.Restock.Set(g.repo.Now().Add(time.Millisecond))
					})

					w.RestartDaemon()
					w.Advance(time.Minute)
					require.Len(t, ai.FindAll[Pet](g.repo), 1)
					require.Empty(t, ai.FindAll[Shop](other.repo))
				}
			})
		}
	}
}

func TestAlarmOfTheShopWaitsForASlowRestore(t *testing.T) {
	w := otpdtest.New(t, nil)
	g := startTown(w, "town", func(ctx context.Context, repo *ai.Repository) error {
		if ai.Find[Shop](repo, shopID) != nil {
			return nil
		}
		return errors.Join(repo.Sleep(ctx, 8*time.Second), createShop(ctx, repo))
	})
	w.Advance(10 * time.Second)

	w.RestartDaemon()
	w.Advance(4 * time.Second)
	require.Nil(t, ai.Find[Shop](g.repo, shopID))
	w.Do(g.repo, func(context.Context) error { return ai.To[Shop](g.repo, shopID).Restock.Set(g.repo.Now()) })
	w.Advance(time.Minute) // the method would fail on the row, and that would be logged
	require.Len(t, ai.FindAll[Banner](g.repo), 1)
}

// A whole server lets players in at that moment.
func TestFirstRestoreEndsWithTheShopLoaded(t *testing.T) {
	w := newWorld(t)
	w.Do(w.game, func(context.Context) error { _, err := ai.InsertAs(w.game, &Hall{}, shopID); return err })

	registry := do.NewRegistry()
	require.NoError(t, classes(registry))
	var town *ai.Repository
	var found []bool
	restored := func() { found = append(found, ai.Find[Hall](town, shopID) != nil) }
	runs := 0
	town, err := ai.Connect(repository.WithRestored(w.Context("town"), restored), ai.Config{
		Registry: registry, RestoreAtStart: true,
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			runs++
			require.Empty(t, found)
			if ai.Find[Hall](repo, shopID) != nil {
				return nil
			}
			return repo.CreateWait(ctx, &Hall{}, ai.Place{ID: shopID})
		},
	})
	require.NoError(t, err)

	w.Advance(time.Second)
	require.Equal(t, 2, runs)
	require.Equal(t, []bool{true}, found)
}

// What Restore does for a new object must not be done again for the stored one.
func TestRestoreFillsOnlyANewShop(t *testing.T) {
	w := otpdtest.New(t, nil)
	g := startTown(w, "town", func(ctx context.Context, repo *ai.Repository) error {
		for n := range uint64(20) {
			id := do.WellKnown(100 + n)
			if ai.Find[Shop](repo, id) != nil {
				continue
			}
			if err := repo.CreateWait(ctx, do.New[ShopAI](), ai.Place{ID: id}); err != nil {
				return err
			}
			if err := repo.CreateWait(ctx, &Banner{}, ai.Place{At: do.Location{Parent: id, Zone: 1}}); err != nil {
				return err
			}
		}
		return nil
	})
	w.Advance(time.Second)

	w.RestartDaemon()
	w.Advance(5 * time.Second)
	require.Len(t, ai.FindAll[Shop](g.repo), 20)
	require.Len(t, ai.FindAll[Banner](g.repo), 20)
}

func TestRestoreMayLookIntoARootThatItHasJustCreated(t *testing.T) {
	w := otpdtest.New(t, nil)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	g := startTown(w, "town", func(ctx context.Context, repo *ai.Repository) error {
		if ai.Find[Street](repo, streetID) == nil {
			if err := repo.CreateWait(ctx, &Street{}, ai.Place{ID: streetID}); err != nil {
				return err
			}
		}
		if len(ai.In[Banner](repo, streetID)) > 0 {
			return nil
		}
		return repo.Create(&Banner{}, do.Location{Parent: streetID, Zone: 1})
	})

	for range 2 {
		w.Advance(5 * time.Second)
		require.Len(t, ai.FindAll[Banner](g.repo), 1)
		w.RestartDaemon()
	}
}

func TestOneOfTwoRolesLoadsASharedShop(t *testing.T) {
	w := otpdtest.New(t, nil)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	runs := 0
	share := func(ctx context.Context, repo *ai.Repository) error {
		runs++
		exists, err := repo.IsActive(ctx, shopID)
		if err == nil && !exists {
			err = createShop(ctx, repo)
		}
		if errors.Is(err, ai.CodeExists) {
			return nil
		}
		return err
	}
	west, east := startTown(w, "west", share), startTown(w, "east", share)
	w.Advance(time.Second)

	runs = 0
	w.RestartDaemon()
	w.Advance(time.Minute)
	require.Len(t, append(ai.FindAll[Shop](west.repo), ai.FindAll[Shop](east.repo)...), 1)
	require.LessOrEqual(t, runs, 3)
}

func TestRestoreSaysThatTheIDHasARowOfAnotherClass(t *testing.T) {
	w := newWorld(t)
	w.Do(w.game, func(context.Context) error { _, err := ai.InsertAs(w.game, &Ledger{}, shopID); return err })

	w.Expect("it is no Shop")
	startTown(w.World, "town", createShop)
	w.Advance(100 * time.Millisecond)
}
