package boards_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Hero struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

// club is a world with the account of Ann, who has a hero.
type club struct {
	*world
	logins    *ai.Repository
	auth      *accounts.AuthUD
	ann, hero do.ID
}

func newClub(t *testing.T) *club {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), boards.Register(r), r.Class(Hero{})))
	c := &club{world: &world{World: otpdtest.New(t, r, otpdtest.Shards(2)), t: t}}
	c.game = c.AI("game")
	c.board = boards.Named(c.game, season)

	c.logins = c.AI("logins", func(_ context.Context, repo *ai.Repository) (err error) {
		c.auth, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: c.Log("accounts")})
		return err
	})
	c.Do(c.logins, func(ctx context.Context) error {
		login := auth.Login{Name: "ann", Password: "correct horse"}
		ann, err := c.auth.CreateAccount.Call(ctx, auth.NewAccount{Login: login})
		require.NoError(t, err)
		c.ann = ann.Account
		c.hero, err = ai.Insert(c.logins, &Hero{Account: c.ann})
		return err
	})
	return c
}

// score gives a point to Ann and to her hero.
func (c *club) score(b boards.Board) error {
	one := boards.Score{Points: 1, Name: "Ann"}
	return errors.Join(b.Add(c.ann, one), b.Add(c.hero, one))
}

func (c *club) deleteAnn() {
	_, err := otpdtest.Call(c.logins, &c.auth.DeleteAccount, c.ann)
	require.NoError(c.t, err)
}

// requireNoTrace checks the rows, because a read of a board would apply what is waiting.
func (c *club) requireNoTrace() {
	c.Do(c.game, func(ctx context.Context) error {
		for row, err := range ai.List[scores.RankedEntry](ctx, c.game) {
			require.NoError(c.t, err)
			require.NotEqual(c.t, "Ann", row.Object.Name)
		}
		return nil
	})
}

func TestADeletedAccountLeavesAllBoards(t *testing.T) {
	c := newClub(t)
	closed, dropped := boards.Named(c.game, "closed"), boards.Named(c.game, "dropped")
	c.fill(c.board, 2)
	c.write(func() error { return errors.Join(c.score(c.board), c.score(closed), closed.Close(), c.score(dropped)) })
	c.Advance(time.Second)
	c.abandon(func(r *ai.Repository) error {
		return errors.Join(boards.Named(r, "dropped").Drop(), c.score(boards.Named(r, "dropped")),
			c.score(boards.Named(r, "waiting")))
	})

	c.deleteAnn()
	c.requireNoTrace()
	require.Zero(t, count[scores.RankedChange](c.world))
	require.Zero(t, c.top(closed, "", 1).Total)
	c.requireTop(c.board, "1. p2 2/0", "2. p1 1/0")
}

// Results keep coming before, during and after the deletion.
func TestALateScoreDoesNotBringADeletedAccountBack(t *testing.T) {
	for delay := time.Duration(0); delay < 60*time.Millisecond; delay += 7 * time.Millisecond {
		c := newClub(t)
		c.SetDatabaseLink(otpdtest.Link{RoundTrip: 2 * time.Millisecond})
		results := c.game.Every(11*time.Millisecond, func(context.Context) error { return c.score(c.board) })
		c.Advance(100*time.Millisecond + delay)

		c.deleteAnn()
		c.Advance(300 * time.Millisecond)
		c.game.Stop(results)
		c.requireNoTrace()
		c.requireTop(c.board)
	}
}

func TestARestoredHeroScoresAgainAndTombstonesExpire(t *testing.T) {
	c := newClub(t)
	c.deleteAnn()
	c.write(func() error {
		_, err := ai.InsertAs(c.game, &Hero{}, c.hero)
		return errors.Join(err, c.score(c.board))
	})
	c.requireTop(c.board, "1. Ann 1/0")

	c.Kill("logins")
	c.Kill("game")
	for _, step := range []struct {
		days time.Duration
		rows int
	}{{6, 3}, {2, 1}} {
		c.Advance(step.days * 24 * time.Hour)
		c.game = c.AI("game")
		c.Advance(2 * time.Minute)
		require.Equal(t, step.rows, count[scores.RankedEntry](c.world))
		c.Kill("game")
	}
}

func TestAnExportHasTheScores(t *testing.T) {
	c := newClub(t)
	c.fill(c.board, 1)
	c.abandon(func(r *ai.Repository) error { return c.score(boards.Named(r, season)) })

	var export api.AccountExport
	c.Do(c.logins, func(ctx context.Context) error {
		text, err := c.auth.Export(ctx, c.ann)
		return errors.Join(err, json.Unmarshal(text, &export))
	})

	require.Len(t, export.Scores, 2)
	require.ElementsMatch(t, []do.ID{c.ann, c.hero}, []do.ID{export.Scores[0].ID, export.Scores[1].ID})
	require.Equal(t, season, export.Scores[0].Board)
	require.EqualValues(t, 1, export.Scores[0].Points)
}
