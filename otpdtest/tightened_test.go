package otpdtest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// The values are only in memory. One is a member of a struct that grows in the third release.
func TestUpgradeKeepsValuesBeyondALimitThatWasTightenedEarlier(t *testing.T) {
	registryOf := func(class any) *do.Registry {
		r := do.NewRegistry()
		require.NoError(t, r.Class(class))
		return r
	}
	id := do.WellKnown(1)

	var w *otpdtest.World
	{
		type Purse struct{ Gold int32 }
		type Bank struct {
			do.Object
			Name  string `do:"required,max=20"`
			Purse Purse  `do:"required"`
		}
		r := registryOf(Bank{})
		w = otpdtest.New(t, r)
		repo := join(t, w, r)
		w.Do(repo, func(ctx context.Context) error {
			return repo.CreateWait(ctx, &Bank{Name: "First National", Purse: Purse{5000}}, ai.Place{ID: id})
		})
	}

	{
		type Purse struct {
			Gold int32 `do:"max=100"`
		}
		type Bank struct {
			do.Object
			Name  string `do:"required,max=5"`
			Purse Purse  `do:"required"`
		}
		r := registryOf(Bank{})
		report, err := w.Upgrade(r)
		require.NoError(t, err)
		require.Equal(t, otpdtest.NeedsNothing, report.Need)
		join(t, w, r)
	}

	type Purse struct {
		Gold int32 `do:"max=100"`
		Gems int32
	}
	type Bank struct {
		do.Object
		Purse Purse  `do:"required"`
		Name  string `do:"required,max=5"`
	}
	r := registryOf(Bank{})
	report, err := w.Upgrade(r)
	require.NoError(t, err)
	require.Empty(t, report.SetAside)
	require.Contains(t, report.Text, "Bank.Name stays string(max 20) in the cluster")

	repo := join(t, w, r)
	w.Do(repo, func(context.Context) error {
		bank := ai.Find[Bank](repo, id)
		require.Equal(t, "First National", bank.Name)
		require.Equal(t, Purse{Gold: 5000}, bank.Purse)
		return nil
	})
}
