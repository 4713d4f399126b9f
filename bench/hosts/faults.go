//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"time"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// outage is how long a host stays away. It is long enough for the others to declare it dead.
const outage = 8 * time.Second

// move is a role on its way to another host.
type move struct{ from, to *host }

// fault strikes one host while a role moves.
type fault struct {
	name   string
	cut    bool // the host is cut off instead of killed
	victim func(layout, move) *host
}

var faults = []fault{
	{"kill the host that a role is leaving", false, func(_ layout, m move) *host { return m.from }},
	{"cut off the shard's owner", true, func(l layout, _ move) *host { return l.owner }},
	{"kill the shard's owner", false, func(l layout, _ move) *host { return l.owner }},
	{"cut off the host that a role is moving to", true, func(_ layout, m move) *host { return m.to }},
}

// runFaults lets hosts fail during a busy game.
func (c *cluster) runFaults(ctx context.Context) error {
	habits := realms.Habits{Walk: true, Trade: time.Second, Post: 8 * time.Second, Travel: 8 * time.Second}
	return c.playDuring(ctx, habits, c.strikeAll)
}

// playDuring has the players play while disturb runs, and then compares the database with what the server has answered.
func (c *cluster) playDuring(ctx context.Context, habits realms.Habits, disturb func(context.Context) error) error {
	c.crowd.SetHabits(habits)
	shop := startShop(ctx, c)
	sleep.For(ctx, warmUp)

	if err := disturb(ctx); err != nil {
		return err
	}

	c.crowd.SetHabits(realms.Habits{})
	payments, err := shop.close()
	if err != nil {
		return err
	}

	crowd := &c.crowd
	err = await(ctx, func() error { return c.audit(ctx) })
	fmt.Printf("%d trades, %d parcels, %d with an unknown outcome, %d changes of map, %d payments\n",
		crowd.Trades.Load(), crowd.Parcels.Load(), crowd.Books.Unknown(), crowd.Travels.Load(), payments)
	fmt.Printf("%d logins of %d players, and at least %d moves of their sessions\n",
		crowd.Logins.Load(), c.players*crowd.World.Maps, c.followed(ctx))

	switch {
	case err != nil:
		return err
	case crowd.Ended.Load() > 0:
		return fmt.Errorf("%d players have given up", crowd.Ended.Load())
	case min(crowd.Trades.Load(), crowd.Parcels.Load(), crowd.Travels.Load(), payments) == 0:
		return errors.New("one kind of action has never succeeded")
	}
	fmt.Println("Nothing was lost or doubled.")
	return nil
}

// strikeAll goes through the faults. The return of each victim causes the move during which the next one fails.
func (c *cluster) strikeAll(ctx context.Context) error {
	l, err := c.awaitSpread(ctx)
	if err != nil {
		return err
	}
	if err := c.strike(ctx, fault{name: "kill the host with logins and the webhook"}, l.maps[0]); err != nil {
		return err
	}

	for _, f := range faults {
		l, m, err := c.provokeMove(ctx)
		if err != nil {
			return err
		}
		if err := c.strike(ctx, f, f.victim(l, m)); err != nil {
			return err
		}
	}

	if err := c.restartEnded(); err != nil {
		return err
	}
	_, err = c.awaitSpread(ctx)
	return err
}

// strike returns when the victim's daemon has ended. One that was cut off has to find out by itself that it must.
func (c *cluster) strike(ctx context.Context, f fault, victim *host) error {
	fmt.Printf("%s, after %d trades: %s (%s)\n",
		time.Now().Format(time.TimeOnly), c.crowd.Trades.Load(), f.name, victim.name)
	if !f.cut {
		victim.kill()
	} else if err := victim.unplug(); err != nil {
		return err
	}

	sleep.For(ctx, outage)
	if err := victim.plug(); err != nil {
		return err
	}

	return await(ctx, func() error {
		if !victim.process.Ended() {
			return fmt.Errorf("%s is still running", victim.name)
		}
		return nil
	})
}

func (c *cluster) restartEnded() error {
	for _, h := range c.all {
		if !h.process.Ended() {
			continue
		}
		if err := h.start(); err != nil {
			return err
		}
	}
	return nil
}

// provokeMove waits until the cluster has recovered, restarts the missing host, and returns when a role sets out.
func (c *cluster) provokeMove(ctx context.Context) (l layout, m move, err error) {
	err = await(ctx, func() (err error) {
		l, err = c.layout(ctx)
		return err
	})
	if err != nil {
		return l, m, err
	}

	before, err := c.loggedMoves()
	if err != nil {
		return l, m, err
	}
	if err := c.restartEnded(); err != nil {
		return l, m, err
	}

	err = l.owner.process.Await(ctx, patience, func() (bool, error) {
		moves, err := c.loggedMoves()
		for logged, n := range moves {
			if n > before[logged] {
				m = logged
			}
		}
		return m.from != nil, err
	})
	if err != nil {
		return l, m, fmt.Errorf("wait for a role to move: %w", err)
	}
	return l, m, nil
}

var moveLine = regexp.MustCompile(`a role moves to another daemon.*to\W+(host\d+)`)

// loggedMoves counts the moves that have begun. The status shows a move only when it is over.
func (c *cluster) loggedMoves() (map[move]int, error) {
	moves := map[move]int{}
	for _, from := range c.all {
		text, err := os.ReadFile(from.log.Name())
		if err != nil {
			return nil, err
		}

		for _, match := range moveLine.FindAllSubmatch(text, -1) {
			for _, to := range c.all {
				if to.name == string(match[1]) {
					moves[move{from, to}]++
				}
			}
		}
	}
	return moves, nil
}
