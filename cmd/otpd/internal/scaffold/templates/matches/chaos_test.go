package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/chaos"
)

// TestChaos lets players act at random, with double clicks, logouts, updates and crashes in between. Add an action for
// each new feature, and a check for each rule that must always hold.
func TestChaos(t *testing.T) {
	// With short matches and seasons, faults often meet their ends.
	set(t, &playTime, 2*time.Second)
	set(t, &rules.FillAfter, time.Second)
	set(t, &seasonLength, 5*time.Second)

	chaos.Run(t, chaos.Test[Player]{
		Game:     program,
		Options:  []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:    4, // OTPDTEST_SEEDS=1-100 tries more
		Players:  5,
		Downtime: 2 * time.Minute,
		Login:    chaos.Guest[Player],
		Actions: chaos.Actions[Player]{
			"queue": func(ctx context.Context, p *chaos.Player, me *Player) error {
				return chaos.Call(ctx, &me.Queue, p.Rand.IntN(10) > 0)
			},
			"join": func(ctx context.Context, p *chaos.Player, me *Player) error {
				return chaos.Call(ctx, &me.Join, chaos.Pick[Party](p).Code)
			},
			"leave": func(ctx context.Context, _ *chaos.Player, me *Player) error {
				return chaos.Call(ctx, &me.Leave, none{})
			},
			"look": lookAtRandom,
			"steer": func(ctx context.Context, p *chaos.Player, me *Player) error {
				match := client.Find[Match](p.Client, me.Match)
				if match == nil {
					return chaos.Call(ctx, &me.Queue, true)
				}
				return chaos.Call(ctx, &match.Steer, Heading(p.Rand.IntN(4)))
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			checkParties(t, s)
			checkRatings(t, s.WithDeleted())
			checkTrophies(t, s.WithDeleted())
		},
	})
}

func lookAtRandom(ctx context.Context, p *chaos.Player, me *Player) error {
	switch p.Rand.IntN(3) {
	case 0:
		listings, err := me.Matches.Call(ctx, none{})
		if err != nil || len(listings) == 0 {
			return err
		}
		return chaos.Call(ctx, &me.Spectate, listings[0].Match)
	case 1:
		return chaos.Call(ctx, &me.Dismiss, none{})
	default:
		return chaos.Call(ctx, &me.Leaderboard, none{})
	}
}

func checkParties(t testing.TB, s *chaos.Snapshot) {
	members := map[do.ID]int{}
	for _, p := range chaos.All[Player](s) {
		if !p.Party.IsZero() {
			members[p.Party]++
			require.LessOrEqual(t, members[p.Party], teamSize, "a party fits into a team")
		}
	}
}

// checkRatings shows that each match is rated once.
func checkRatings(t testing.TB, s *chaos.Snapshot) {
	rated, gained := map[do.ID]bool{}, map[do.ID]int32{}
	for _, record := range chaos.All[Record](s) {
		require.False(t, rated[record.Match], "a match was rated twice")
		rated[record.Match] = true
		for _, gain := range record.Gains {
			gained[gain.Player] += gain.Points
		}
	}

	for _, m := range chaos.All[Match](s) {
		require.Equal(t, m.Over, rated[m.ID()], "a match is rated when it is over")
		require.Less(t, s.Now().Sub(m.Ends), afterglow+time.Second, "a match is stuck")
	}

	for _, m := range chaos.Waiting[int32](s, "Player.Rate") {
		gained[m.Target] -= m.Arg
	}
	for _, p := range chaos.All[Player](s) {
		require.Equal(t, do.New[Player]().Rating+gained[p.ID()], p.Rating, "a gain was doubled or lost")
	}
}

// checkTrophies shows that each reward is paid once.
func checkTrophies(t testing.TB, s *chaos.Snapshot) {
	type award struct {
		player do.ID
		season int64
		rank   int32
	}
	var won, paid []award

	for _, season := range chaos.All[Season](s) {
		require.LessOrEqual(t, len(season.Winners), podium, "a season was paid twice")
		for i, winner := range season.Winners {
			won = append(won, award{winner, season.Start.Unix(), int32(i + 1)})
		}
	}

	open := chaos.Waiting[none](s, "Season.Close")
	require.Len(t, open, 1, "one season is open")
	require.WithinDuration(t, s.Now(), open[0].Due, seasonLength+closingDelay, "it is the present one")

	for _, p := range chaos.All[Player](s) {
		for _, trophy := range p.Trophies {
			paid = append(paid, award{p.ID(), trophy.Season.Unix(), trophy.Rank})
		}
	}
	require.ElementsMatch(t, won, paid, "a trophy was doubled or lost")
}
