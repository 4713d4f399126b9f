package ai_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type Cellar struct {
	do.Object
	Visits int32 `do:"required"`
}

type Cask struct {
	do.Object `do:"persistent"`
	Pints     int32 `do:"required,db"`
	Age       int32 `do:"required,db,latest,broadcast,save=1m"`

	Fill do.Call[int32, int32] `do:"clsend"`
}

type CaskAI struct{ Cask }

func (c *CaskAI) OnFill(pints int32) (int32, error) {
	c.Pints += pints
	return c.Pints, nil
}

// cellar is a world with a slow database, and a cask in each of several partitions.
type cellar struct {
	*otpdtest.World
	repo  *ai.Repository
	casks []do.ID
}

func newCellar(t *testing.T, shards int) *cellar {
	return newCellarWith(t, do.NewRegistry(), otpdtest.Shards(shards))
}

func newCellarWith(t *testing.T, classes *do.Registry, options ...otpdtest.Option) *cellar {
	require.NoError(t, errors.Join(classes.Class(Cellar{}), classes.Behave(func() *CaskAI { return new(CaskAI) })))
	c := &cellar{World: otpdtest.New(t, classes, options...)}
	c.repo = c.AI("game", func(ctx context.Context, r *ai.Repository) error {
		err := r.CreateWait(ctx, do.New[Cellar](), ai.Place{ID: do.WellKnown(1)})
		for p := range do.Partition(3) {
			cask, at := do.New[CaskAI](), do.Location{Parent: do.WellKnown(1)}
			err = errors.Join(err, r.CreateWait(ctx, cask, ai.Place{At: at, Partition: p + 1}))
			c.casks = append(c.casks, cask.ID())
		}
		return err
	})

	c.Advance(time.Second)
	c.SetDatabaseLink(otpdtest.Link{RoundTrip: 400 * time.Millisecond})
	return c
}

func (c *cellar) cask(i int) *Cask { return ai.Find[Cask](c.repo, c.casks[i]) }

// afterCrash returns the number of stored casks plus all their values.
func (c *cellar) afterCrash() (sum int32) {
	c.Kill("game")
	c.RestartDaemon()
	c.AI("auditor", func(ctx context.Context, r *ai.Repository) error {
		rows, err := ai.Select[Cask](ctx, r, ai.Order{}, nil, 10)
		for _, row := range rows {
			sum += 1 + row.Object.Pints + row.Object.Age
		}
		return err
	})
	return sum
}

func TestDoCommitSurvivesACrash(t *testing.T) {
	for name, test := range map[string]struct {
		handler func(context.Context, *cellar) error
		sum     int32
	}{
		"beside an object without a row": {func(_ context.Context, c *cellar) error {
			ai.Find[Cellar](c.repo, do.WellKnown(1)).Visits++
			c.cask(1).Pints = 10
			return nil
		}, 13},
		"a field that is saved rarely": {func(_ context.Context, c *cellar) error {
			c.cask(0).Age = 10
			return nil
		}, 13},
		"before a wait": {func(ctx context.Context, c *cellar) error {
			c.cask(0).Age = 10
			err := c.repo.Sleep(ctx, time.Millisecond)
			c.cask(2).Age = 10
			return err
		}, 23},
		"a deletion": {func(_ context.Context, c *cellar) error { return c.cask(1).Delete() }, 2},
		"a creation": {func(_ context.Context, c *cellar) error {
			return c.repo.Create(do.New[CaskAI](), do.Location{Parent: do.WellKnown(1)})
		}, 4},
		"DeleteChildren": {func(ctx context.Context, c *cellar) error {
			return c.repo.DeleteChildren(ctx, do.WellKnown(1))
		}, 0},
		"DeleteZones": {func(ctx context.Context, c *cellar) error {
			return c.repo.DeleteZones(ctx, do.WellKnown(1), 0)
		}, 0},
		"a call through Remote": {func(ctx context.Context, c *cellar) error {
			cask, err := ai.Remote[Cask](ctx, c.repo, c.casks[1])
			if err != nil {
				return err
			}
			_, err = cask.Fill.Call(ctx, 10)
			return err
		}, 13},
	} {
		t.Run(name, func(t *testing.T) {
			for _, shards := range []int{1, 3} {
				c := newCellar(t, shards)
				err := c.repo.DoCommit(t.Context(), func(ctx context.Context) error { return test.handler(ctx, c) })
				require.NoError(t, err)
				require.Equal(t, test.sum, c.afterCrash(), "%d shards", shards)
			}
		})
	}
}

func TestDoCommitOfARepeatWaitsForTheOriginal(t *testing.T) {
	c := newCellar(t, 1)
	fill := func(context.Context) error {
		c.cask(0).Pints = 10
		return nil
	}

	c.SetDatabaseLink(otpdtest.Link{Loss: 1})
	require.ErrorIs(t, c.repo.DoCommit(t.Context(), fill), ai.CodeUnknown)
	require.ErrorIs(t, c.repo.DoCommit(t.Context(), fill), ai.CodeUnknown)

	c.SetDatabaseLink(otpdtest.Link{})
	require.NoError(t, c.repo.DoCommit(t.Context(), fill))
	require.EqualValues(t, 13, c.afterCrash())
}

func TestDoCommitDoesNotConfirmWhatACrashHasLost(t *testing.T) {
	c := newCellar(t, 1)
	var result error
	c.Start("route", func(ctx context.Context) error {
		result = c.repo.DoCommit(ctx, func(ctx context.Context) error {
			c.cask(0).Age = 10
			return c.repo.Sleep(ctx, 5*time.Second)
		})
		return nil
	})

	c.RestartDaemon()
	c.Advance(time.Minute)
	require.ErrorIs(t, result, ai.CodeUnknown)
}

func TestRoutesInATestWorld(t *testing.T) {
	c := newCellar(t, 1)
	status := func(path string) int {
		answer := httptest.NewRecorder()
		c.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, path, nil))
		return answer.Code
	}

	require.NoError(t, c.repo.HandleHTTP("/door", http.RedirectHandler("/", http.StatusSeeOther)))
	require.Equal(t, http.StatusSeeOther, status("/door"))
	require.Equal(t, http.StatusNotFound, status("/window"))

	c.Kill("game")
	require.Equal(t, http.StatusServiceUnavailable, status("/window"))
	c.AI("another")
	require.Equal(t, http.StatusServiceUnavailable, status("/door"))
}
