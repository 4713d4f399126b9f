package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/test/economy"
	whole "github.com/otpd/otpd/server"
	"github.com/otpd/otpd/wire"
)

// economyProgram is the name by which the test binary is the game of docs/games/messages.md.
const economyProgram = "economy"

func economyGame() whole.Game {
	role := func(name string, land do.ID) whole.Game {
		g := &economy.Game{CraftTime: 200 * time.Millisecond, RentPeriod: 500 * time.Millisecond}
		return whole.Game{
			Name: name, Classes: g.Classes, Start: g.Start, Restartable: true,
			Restore: func(ctx context.Context, repo *ai.Repository) error { return economy.Restore(ctx, repo, land) },
		}
	}
	game := role("east", economy.East)
	game.OtherRoles = []whole.Game{role("west", economy.West)}
	return game
}

// serveEconomy starts the game with a daemon in its process.
func serveEconomy(t *testing.T, data string, args ...string) *server {
	self, err := os.Executable()
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), economyProgram)
	require.NoError(t, os.Symlink(self, program))

	for _, left := range leftBehind(t, data) {
		require.NoError(t, os.Remove(left))
	}
	return (&server{data: data, process: start(t, nil, program, runArgs(data, args)[1:]...)}).ready()
}

const (
	economyHeroes  = 300 // hero i has i+1 points
	economyPlayers = 6   // the first ones, who play
)

// steward plays the game and reads its database, as a process that delivers no messages.
type steward struct {
	t      *testing.T
	repo   *ai.Repository
	heroes []do.ID

	crafted atomic.Int32 // calls of Craft that were answered
}

func (s *steward) join(at *server) {
	s.repo = joined(s.t, at.join, "steward", registered(s.t, economy.Hero{}, economy.House{}, economy.Town{}), 0)
	drive(s.t, s.repo.Run)
	for _, root := range []do.ID{economy.East, economy.West, economy.TownID} {
		at.until(func() (active bool) {
			s.do(func(ctx context.Context) (err error) {
				active, err = s.repo.IsActive(ctx, root)
				return err
			})
			return active
		}, "the maps and the town")
	}
}

func (s *steward) do(fn func(ctx context.Context) error) {
	require.NoError(s.t, s.repo.DoWait(s.t.Context(), fn))
}

// populate stores the heroes, and brings the players to both maps.
func (s *steward) populate() (players []*economy.Hero) {
	s.heroes = make([]do.ID, economyHeroes)
	s.do(func(context.Context) (err error) {
		for i := 0; i < economyHeroes && err == nil; i++ {
			hero := &economy.Hero{Gold: 1000, Points: int32(i + 1), Bag: economy.Goods{"ore": 100}}
			s.heroes[i], err = ai.Insert(s.repo, hero)
		}
		return err
	})

	for i, id := range s.heroes[:economyPlayers] {
		at := do.Location{Parent: []do.ID{economy.East, economy.West}[i%2], Zone: 1}
		s.do(func(ctx context.Context) error {
			view, err := s.repo.AddInterest(at.Parent, at.Zone) // as the player's client would
			if err != nil {
				return err
			}
			if err := view.Wait(ctx); err != nil {
				return err
			}
			if _, err := s.repo.Activate(ctx, id, ai.Place{At: at, NoAI: true}); err != nil {
				return err
			}
			hero, err := ai.Remote[economy.Hero](ctx, s.repo, id)
			players = append(players, hero)
			return err
		})
	}
	return players
}

// play starts all four recipes, and returns when the season's end is under way. stop ends the players' calls.
func (s *steward) play(at *server) (stop func()) {
	players := s.populate()
	ctx, cancel := context.WithCancel(s.t.Context())
	var all sync.WaitGroup
	for _, hero := range players {
		s.do(func(ctx context.Context) error {
			_, err := hero.Build.Call(ctx, 10)
			return err
		})
	}
	for _, hero := range players {
		all.Go(func() { s.trade(ctx, s.repo, hero) })
	}
	at.until(func() bool { return s.crafted.Load() >= 2*economyPlayers }, "the players craft")

	s.do(func(context.Context) error {
		return ai.To[economy.Town](s.repo, economy.TownID).EndSeason.Send(struct{}{})
	})
	at.until(func() bool {
		var settled int
		s.do(func(ctx context.Context) (err error) {
			settled, err = ai.Count[economy.Hero](ctx, s.repo, ai.Where("Points", "=", 0))
			return err
		})
		return settled > 0
	}, "the season ends")
	return func() {
		cancel()
		all.Wait()
	}
}

// trade lets a player craft and give. Each call may fail, or stay unanswered.
func (s *steward) trade(ctx context.Context, repo *ai.Repository, hero *economy.Hero) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		_ = repo.DoWait(ctx, func(ctx context.Context) error {
			if _, err := hero.Craft.Call(ctx, struct{}{}); err == nil {
				s.crafted.Add(1)
			}
			to := s.heroes[rand.N(2*economyPlayers)] // half of them are offline
			_, err := hero.Give.Call(ctx, economy.Parcel{To: to, Goods: economy.Amount{Item: "ore", Count: 1}})
			return err
		})
	}
}

// waiting returns the number of messages in the database.
func (s *steward) waiting(ctx context.Context) (uint64, error) {
	b, err := s.repo.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBSelect{Context: c, Class: messagerow.ClassIn(s.repo.Schema()).Number(), Count: true}
	})
	if err != nil {
		return 0, err
	}
	return b.(*wire.DBCounted).Count, nil
}

// audit waits for the last eviction, and counts the goods.
func (s *steward) audit(at *server) {
	errWaiting := errors.New("messages are waiting")
	at.until(func() bool {
		return s.repo.DoWait(s.t.Context(), func(ctx context.Context) error {
			if n, err := s.waiting(ctx); n == 0 {
				return err
			}
			return errWaiting
		}) == nil
	}, "all messages are delivered")

	var rows []ai.Row[economy.Hero]
	var houses int
	s.do(func(ctx context.Context) (err error) {
		if houses, err = ai.Count[economy.House](ctx, s.repo); err != nil {
			return err
		}
		rows, err = ai.Select[economy.Hero](ctx, s.repo, ai.Order{}, nil, 1000)
		return err
	})
	require.Zero(s.t, houses)

	byID, sum := make(map[do.ID]*economy.Hero), economy.Goods{}
	for _, row := range rows {
		byID[row.ID] = row.Object
		for item, count := range row.Object.Bag {
			sum[item] += count
		}
	}
	for i, id := range s.heroes {
		require.EqualValues(s.t, i+1, byID[id].Bag["medal"])
		if i < economyPlayers {
			require.EqualValues(s.t, 1000-2*economy.Rent, byID[id].Gold)
		}
	}
	require.EqualValues(s.t, 100*economyHeroes, sum["ore"]+sum["sword"])
	require.GreaterOrEqual(s.t, sum["sword"], s.crafted.Load())
	require.EqualValues(s.t, 1, sum["crown"])
}

// Crafting, parcels, rents and the end of a season are under way when the game, its daemon and PostgreSQL are killed.
func TestGoodsSurviveAKill(t *testing.T) {
	t.Parallel()
	pg, data := testpg.Own(t, testpg.WithFsync()), t.TempDir()
	first, s := serveEconomy(t, data, "--db="+pg.URL()), &steward{t: t}
	s.join(first)
	stop := s.play(first)
	first.kill()
	require.NoError(t, pg.Kill())
	stop()

	limited, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	require.NoError(t, pg.Restart(limited))
	next := serveEconomy(t, data, "--db="+pg.URL())
	s.join(next)
	s.audit(next)
}

// The same, but another daemon takes over the shard and the game, and the players go on.
func TestGoodsSurviveAFailover(t *testing.T) {
	t.Parallel()
	args := clustered(testpg.URL(t), "--shards=1")
	first := serveEconomy(t, t.TempDir(), args...)
	first.until(func() bool { return len(first.truth()) == 3 }, "the maps and the town")
	next := serveEconomy(t, t.TempDir(), args...)
	protected(first, next)

	s := &steward{t: t}
	s.join(next)
	stop := s.play(next)
	first.kill()
	before := s.crafted.Load()
	next.until(func() bool { return s.crafted.Load() > before+2*economyPlayers }, "the players craft again")
	stop()
	s.audit(next)
}
