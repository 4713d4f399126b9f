package main

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// This file is not part of a new game.
func TestDeployedSchemaIsTheTemplates(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	text, err := os.ReadFile("deployed.dc")
	require.NoError(t, err)
	require.Equal(t, string(classes.Schema().Text()), string(text), "run: go run . --print-schema > deployed.dc")
}

// One of four players backs out at each moment of the start of their match.
func TestBackingOutAtTheStart(t *testing.T) {
	set(t, &playTime, 5*time.Second)

	for how, backOut := range map[string]func(w *world, u *user){
		"second device": func(w *world, u *user) { w.login(u.token) },
		"cancel": func(w *world, u *user) {
			_, tooLate := otpdtest.Call(u.client, &u.Queue, false)
			w.Advance(time.Second)
			require.Equal(w.t, tooLate != nil, !u.Match.IsZero(), "the answer says whether the player has got out")
		},
	} {
		for delay := 800 * time.Millisecond; delay < 1100*time.Millisecond; delay += 20 * time.Millisecond {
			t.Run(fmt.Sprint(how, " after ", delay), func(t *testing.T) {
				w := newWorld(t)
				users := []*user{w.login(""), w.login(""), w.login(""), w.login("")}
				for _, u := range users {
					call(w, u, &u.Queue, true)
				}

				w.SetLink("lobby", otpdtest.Link{RoundTrip: 40 * time.Millisecond})
				w.Advance(delay)
				backOut(w, users[3])
				w.Advance(time.Second)

				for _, u := range users[:3] {
					require.Equal(t, users[0].Match, u.Match)
					require.NotEqual(t, u.Ready, u.match() != nil, "a player is in the queue or in the match")
				}
			})
		}
	}
}

func TestPoolCrashesAroundTheEnd(t *testing.T) {
	set(t, &playTime, 2*time.Second)

	for late := -stepTime; late < 2*stepTime; late += stepTime / 4 {
		t.Run(late.String(), func(t *testing.T) {
			w := newWorld(t)
			ann := w.play()[0]
			w.SetDatabaseLink(otpdtest.Link{RoundTrip: stepTime / 2})
			w.Advance(ann.match().Ends.Sub(w.lobby.repo.Now()) + late)

			w.Kill("pool")
			w.run("next pool", new(game).pool())
			w.Advance(10 * time.Second)
			require.EqualValues(t, 1016, ann.Rating)
		})
	}
}

func TestWaitingForAFriendIsNoTimeInTheQueue(t *testing.T) {
	for how, leave := range map[string]func(w *world, u *user){
		"logout":      func(w *world, u *user) { w.Disconnect(u.device) },
		"other party": func(w *world, u *user) { call(w, u, &u.Leave, none{}) },
	} {
		t.Run(how, func(t *testing.T) {
			w := newWorld(t)
			ann, bob := w.login(""), w.login("")
			call(w, bob, &bob.Join, ann.party().Code)
			call(w, ann, &ann.Queue, true)
			w.Advance(time.Minute)

			leave(w, bob)
			w.Advance(rules.FillAfter - time.Second)
			require.Nil(t, ann.match())
			w.Advance(3 * time.Second)
			require.NotNil(t, ann.match())
		})
	}
}

func TestOnlyAMatchThatWasLostBeforeItsEndIsCancelled(t *testing.T) {
	for _, finished := range []bool{false, true} {
		w := newWorld(t)
		ann, fan := w.play()[0], w.login("")
		call(w, fan, &fan.Spectate, ann.Match)
		call(w, ann, &ann.CheckMatch, none{})
		require.NotNil(t, ann.match(), "a match that runs is left alone")
		if finished {
			w.finish()
		}

		for i := range w.clients {
			w.Kill(fmt.Sprint("device", i+1))
		}
		w.Advance(time.Second)
		w.RestartDaemon()
		w.Advance(10 * time.Second)

		ann, fan = w.login(ann.token), w.login(fan.token)
		for _, u := range []*user{ann, fan} {
			call(w, u, &u.CheckMatch, none{})
			require.Zero(t, u.Match)
		}
		require.Equal(t, !finished, ann.Cancelled)
		require.Equal(t, finished, ann.Rating != 1000)
		require.False(t, fan.Cancelled)

		call(w, ann, &ann.Queue, true)
		require.False(t, ann.Cancelled)
	}
}

func TestACancelThatComesTooLateFails(t *testing.T) {
	w := newWorld(t)
	ann := w.play()[0]
	refused(w, ann, &ann.Queue, false, "your match is not over")
}

// The game's name takes the place of the lobby's, and may be any word.
func TestTheRolesHaveDifferentNamesInEveryGame(t *testing.T) {
	require.Contains(t, new(game).pool().Name, new(game).lobby().Name)
	require.NotEqual(t, new(game).lobby().Name, new(game).pool().Name)
}
