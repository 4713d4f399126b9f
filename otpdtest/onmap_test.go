package otpdtest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Cottage struct {
	do.Object `do:"persistent,onmap"`
	Account   do.ID `do:"required,db,index"`
}

func TestAReleaseSaysThatAClassLeavesTheMap(t *testing.T) {
	var plain, hidden any
	{
		type Cottage struct {
			do.Object `do:"persistent"`
		}
		plain = &Cottage{}
	}
	{
		type Cottage struct {
			do.Object `do:"persistent"`
			Account   do.ID `do:"required,db,index"`
		}
		hidden = &Cottage{}
	}

	db := database.NewMemory()
	w := &islandWorld{hooks: map[do.Zone]string{}}
	release := func(class any) *do.Registry { return w.release(t, []any{class}) }
	w.World = New(t, release(plain), Database(db))
	w.join("first")
	w.wakeCells(5)
	w.put(plain, ai.Place{At: cell(5)})
	onTheMap := func() int {
		w.asleep()
		w.wakeCells(5)
		return len(ai.In[Cottage](w.game, islandID, 5))
	}

	require.ErrorContains(t, database.Fits(t.Context(), db, release(hidden).Schema(), false), "add the word onmap")

	require.Equal(t, NeedsMigration, w.upgradeTo("second", release(Cottage{})).Need)
	require.Equal(t, 1, onTheMap())
	require.Equal(t, NeedsNothing, w.upgradeTo("rollback", release(plain)).Need)

	report := w.upgradeTo("third", release(hidden))
	require.Equal(t, NeedsStop, report.Need)
	require.Contains(t, report.Text, "class Cottage is no longer loaded with its zone")
	require.NoError(t, database.Fits(t.Context(), db, release(plain).Schema(), false), "a program may lack the field")
	require.ErrorContains(t, database.Fits(t.Context(), db, release(Cottage{}).Schema(), false), "appear on the map")

	require.Equal(t, NeedsStop, w.upgradeTo("fourth", release(Cottage{})).Need)
	require.Equal(t, 1, onTheMap())
}

func TestBuildingsOnTheMapGoWithTheirAccount(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := &islandWorld{hooks: map[do.Zone]string{}}
		r := w.release(t, []any{Cottage{}})
		require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
		w.World = New(t, r, shards)
		w.join("game")

		var service *accounts.AuthUD
		var ann auth.Identity
		logins := w.AI("logins", func(_ context.Context, repo *ai.Repository) (err error) {
			service, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
			return err
		})
		w.Do(logins, func(ctx context.Context) (err error) {
			login := auth.Login{Name: "ann", Password: "correct horse"}
			ann, err = service.CreateAccount.Call(ctx, auth.NewAccount{Login: login})
			return err
		})

		for _, zone := range []do.Zone{5, 6} { // the first one sleeps at the deletion
			w.asleep()
			w.wakeCells(zone)
			hers := &Cottage{Account: ann.Account}
			w.put(hers, ai.Place{At: cell(zone)})
			w.put(&Pile{}, ai.Place{At: do.Location{Parent: hers.ID(), Zone: 1}})
			w.put(&Cottage{Account: do.WellKnown(99)}, ai.Place{At: cell(zone)})
		}
		require.Len(t, rowsOf[Cottage](w), 4)

		w.Do(logins, func(ctx context.Context) error {
			_, err := service.DeleteAccount.Call(ctx, ann.Account)
			return err
		})
		w.asleep()
		w.wakeCells(5, 6)
		require.Len(t, ai.In[Cottage](w.game, islandID, 5, 6), 2)
		require.Len(t, rowsOf[Cottage](w), 2)
		require.Len(t, rowsOf[Pile](w), 6, "only the terrain is left")
	})
}
