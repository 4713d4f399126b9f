package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
)

// world is the game in a simulated cluster, with the lobby and the pool as processes of their own.
type world struct {
	*otpdtest.World
	t       *testing.T
	lobby   *game
	clients int
}

// user is a logged-in client, and its Player.
type user struct {
	*Player
	client        *client.Repository
	device, token string
}

func newWorld(t *testing.T) *world {
	g, classes := new(game), do.NewRegistry()
	require.NoError(t, g.classes(classes))

	w := &world{World: otpdtest.New(t, classes, otpdtest.FailOnAdviceOf("0.8.0")), t: t, lobby: g}
	w.run("lobby", g.lobby())
	w.run("pool", new(game).pool())
	return w
}

func (w *world) run(name string, role server.Game) {
	w.Start(name, func(ctx context.Context) error { return role.Run(ctx, ai.Config{}) })
}

// login returns to the account of a token, or makes a new guest.
func (w *world) login(token string) *user {
	w.clients++
	u := &user{device: fmt.Sprint("device", w.clients)}
	u.client = w.Client(u.device)

	door, err := client.UberDOG[auth.Auth](u.client, auth.ID())
	require.NoError(w.t, err)
	u.token = call(w, u, &door.Guest, auth.Resumption{Secret: token}).Token.Secret
	u.Player = client.FindAll[Player](u.client)[0]

	_, err = u.client.Follow(&u.Object, 0)
	require.NoError(w.t, err)
	w.Settle()
	return u
}

// play starts a match of four new guests. The first one is left to win it: the others drive into their own walls.
func (w *world) play() []*user {
	users := []*user{w.login(""), w.login(""), w.login(""), w.login("")}
	for _, u := range users {
		call(w, u, &u.Queue, true)
	}
	w.Advance(2 * time.Second)

	for _, u := range users[1:] {
		call(w, u, &u.match().Steer, []Heading{left, right}[u.seat().Team])
	}
	return users
}

func (w *world) finish() { w.Advance(countdown + playTime) }

func (u *user) party() *Party { return client.Find[Party](u.client, u.Party) }
func (u *user) match() *Match { return client.Find[Match](u.client, u.Match) }

func (u *user) seat() Seat {
	for _, seat := range u.match().Seats {
		if seat.Player == u.ID() {
			return seat
		}
	}
	panic("the user has no seat")
}

func call[Q, A any](w *world, u *user, c *do.Call[Q, A], request Q) A {
	w.t.Helper()
	answer, err := otpdtest.Call(u.client, c, request)
	require.NoError(w.t, err)
	return answer
}

func refused[Q, A any](w *world, u *user, c *do.Call[Q, A], request Q, why string) {
	w.t.Helper()
	_, err := otpdtest.Call(u.client, c, request)
	require.ErrorContains(w.t, err, why)
}

// set changes a variable until the end of a test.
func set[T any](t *testing.T, variable *T, value T) {
	old := *variable
	t.Cleanup(func() { *variable = old })
	*variable = value
}

func TestPartyPlaysTogetherAgainstBots(t *testing.T) {
	w := newWorld(t)
	ann, bob, cem := w.login(""), w.login(""), w.login("")
	refused(w, bob, &bob.Join, "WRONG", "no party")
	w.Advance(time.Second)
	call(w, bob, &bob.Join, " "+strings.ToLower(ann.party().Code))
	refused(w, cem, &cem.Join, ann.party().Code, "full")

	call(w, ann, &ann.Queue, true)
	w.Advance(2 * rules.FillAfter)
	require.Nil(t, ann.match(), "bob is not ready")

	call(w, bob, &bob.Queue, true)
	w.Advance(rules.FillAfter - time.Second)
	require.Nil(t, ann.match(), "other players may still come")
	call(w, bob, &bob.Queue, true) // keeps his place
	w.Advance(2 * time.Second)
	require.Equal(t, ann.Match, bob.Match)
	require.Equal(t, ann.seat().Team, bob.seat().Team)

	w.finish()
	require.EqualValues(t, 984, ann.Rating, "bots beat those who do not steer")
	require.Equal(t, ann.Party, bob.Party)

	call(w, bob, &bob.Queue, true)
	call(w, bob, &bob.Leave, none{})
	require.NotEqual(t, ann.party().Code, bob.party().Code)
	require.False(t, bob.Ready)
}

func TestOnlySeatedPlayersSteer(t *testing.T) {
	w := newWorld(t)
	fan := w.login("")
	require.Empty(t, call(w, fan, &fan.Matches, none{}))

	ann := w.play()[0]
	refused(w, fan, &fan.Spectate, ann.Party, "that match is over")
	listings := call(w, fan, &fan.Matches, none{})
	require.Len(t, listings, 1)
	require.Len(t, listings[0].Names, 4)
	call(w, fan, &fan.Spectate, listings[0].Match)
	require.Equal(t, ann.Match, fan.match().ID())
	refused(w, fan, &fan.match().Steer, up, "only watching")
	call(w, fan, &fan.Dismiss, none{})
	require.Nil(t, fan.match())

	refused(w, ann, &ann.Queue, true, "not over")
	refused(w, ann, &ann.Spectate, ann.Match, "not over")
	refused(w, ann, &ann.Dismiss, none{}, "not over")
}

func TestSecondDeviceReturnsToTheMatch(t *testing.T) {
	w := newWorld(t)
	ann := w.login(w.play()[0].token)
	call(w, ann, &ann.match().Steer, down)
	refused(w, ann, &ann.Queue, true, "not over")

	w.finish()
	require.EqualValues(t, 1016, ann.Rating)
}

func TestLoggingOutAvoidsNoDefeat(t *testing.T) {
	w := newWorld(t)
	users := w.play()
	for _, u := range users {
		w.Kill(u.device)
	}
	w.Advance(5 * time.Minute)

	var ratings []int32
	for _, u := range users {
		ratings = append(ratings, w.login(u.token).Rating)
	}
	require.ElementsMatch(t, []int32{1016, 1016, 984, 984}, ratings)
}

func TestAbsentPlayersLeaveTheQueue(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.login(""), w.login("")
	call(w, ann, &ann.Queue, true)
	call(w, bob, &bob.Queue, true)

	w.Disconnect(ann.device)
	w.Do(w.lobby.repo, func(context.Context) error { // a real server waits a while for a lost connection
		ai.Find[PlayerAI](w.lobby.repo, bob.ID()).OnOwnerAway()
		return nil
	})

	w.Advance(2 * rules.FillAfter)
	require.Zero(t, w.login(ann.token).Match)
	require.Zero(t, bob.Match)
}

func TestMatchSurvivesCrashesOfBothRoles(t *testing.T) {
	w := newWorld(t)
	ann := w.play()[0]
	w.Kill("pool")
	w.Kill("lobby")
	w.run("next pool", new(game).pool())
	w.run("next lobby", new(game).lobby())

	w.finish()
	require.EqualValues(t, 1016, ann.Rating)
	w.Advance(afterglow)
	require.Nil(t, ann.match())
}

func TestQueueWaitsForThePool(t *testing.T) {
	w := newWorld(t)
	w.Expect(poolName)
	w.Kill("pool")
	ann := w.login("")
	call(w, ann, &ann.Queue, true)
	w.Advance(time.Minute)

	w.run("next pool", new(game).pool())
	w.Advance(2 * time.Second)
	require.NotNil(t, ann.match())
}

func TestLostMatchIsNotRatedAndFreesItsPlayers(t *testing.T) {
	w := newWorld(t)
	token := w.play()[0].token
	w.RestartDaemon()
	w.finish()

	ann := w.login(token)
	require.EqualValues(t, 1000, ann.Rating)
	call(w, ann, &ann.Queue, true)
}

func TestDeletedAccountsHoldUpNobodyAndLeaveTheBoard(t *testing.T) {
	w := newWorld(t)
	users := w.play()
	deleteAccount := func(u *user) {
		w.Do(w.lobby.repo, func(ctx context.Context) error {
			door, err := ai.UberDOG[auth.Auth](w.lobby.repo, auth.ID())
			require.NoError(t, err)
			_, err = door.DeleteAccount.Call(ctx, u.seat().Account)
			return err
		})
	}

	deleteAccount(users[3])
	w.finish()
	require.EqualValues(t, 3, call(w, users[0], &users[0].Leaderboard, none{}).Total)

	deleteAccount(users[2])
	require.EqualValues(t, 2, call(w, users[0], &users[0].Leaderboard, none{}).Total)
}

func TestSeasonRewardsItsPodium(t *testing.T) {
	set(t, &seasonLength, 2*time.Minute)
	w := newWorld(t)
	users := w.play()
	w.finish()

	ann := users[0]
	standings := call(w, ann, &ann.Leaderboard, none{})
	require.Len(t, standings.Top, 4)
	require.EqualValues(t, 1016, standings.Top[0].Points)
	require.Subset(t, standings.Top, standings.Around)

	// This match ends in the next season, and counts for that.
	w.Advance(standings.Ends.Sub(w.lobby.repo.Now()) - playTime)
	late := w.play()[0]
	w.finish()
	require.EqualValues(t, 4, call(w, late, &late.Leaderboard, none{}).Total)

	w.Advance(closingDelay)
	require.Empty(t, late.Trophies)
	var ranks []int32
	for _, u := range users {
		for _, trophy := range u.Trophies {
			require.Equal(t, u.ID(), standings.Top[trophy.Rank-1].ID)
			ranks = append(ranks, trophy.Rank)
		}
	}
	require.ElementsMatch(t, []int32{1, 2, 3}, ranks)

	closed := w.lobby.board(standings.Ends.Add(-seasonLength))
	w.Do(w.lobby.repo, func(context.Context) error { return closed.Set(late.ID(), boards.Score{Points: 2000}) })
	w.Do(w.lobby.repo, func(ctx context.Context) error {
		final, err := closed.Top(ctx, "", 5)
		require.Equal(t, standings.Top, final.Entries, "a late score changes nothing")
		return err
	})
}

func TestUnlikelyWinIsWorthMore(t *testing.T) {
	m := &Match{Seats: []Seat{{Rating: 1000}, {Rating: 1000}, {Team: 1, Rating: 1300}, {Team: 1, Rating: 1500}}}
	for floor, gain := range map[string]int32{"\x01": 29, "\x01\x02": 13, "\x02": -3} {
		m.Floor = []byte(floor)
		require.Equal(t, [2]int32{gain, -gain}, m.elo())
	}
}

func TestClosedLoopIsFilled(t *testing.T) {
	m := &Match{Seats: []Seat{{Player: do.WellKnown(1)}}}
	m.setUpFloor()

	for _, heading := range []Heading{right, down, left, up} {
		m.Rollers[0].Heading = heading
		for range 3 {
			m.roll(time.Time{})
		}
	}
	require.Equal(t, 4*4, m.score(0))
}

// TestDeployment says what it takes to ship this code (go test -v), and fails if the server would have to stop for a
// migration.
func TestDeployment(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	otpdtest.CheckDeployment(t, "deployed.dc", classes, otpdtest.NeedsMigration)
}
