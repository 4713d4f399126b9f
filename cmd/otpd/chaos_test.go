package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

var (
	chaosRounds = flag.Int("chaos.rounds", 3, "how often TestClusterInChaos takes a daemon away")
	chaosShards = flag.Int("chaos.shards", 1, "of the clusters in TestClusterInChaos and TestLedger")
	chaosSeed   = flag.Uint64("chaos.seed", 1, "which daemon, and how")
)

// A cluster loses one daemon after the other: one is killed, one stops for longer than the others wait for it, one ends in order. After
// each, the others go on, the daemon comes back, and the players, who know all addresses, play with the same heroes. The rows of those who
// trade meanwhile have all of the gold.
func TestClusterInChaos(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	var all []*server
	for range 3 {
		all = append(all, serve(t, t.TempDir(), inChaos(db, "--listen="+linktest.FreeAddr(t))...))
	}
	n := &inn{t: t, server: all[0]}
	n.host()
	var addrs []string
	for _, s := range all {
		addrs = append(addrs, s.addr)
	}
	var players []*hero
	for _, name := range []string{"ann", "ben", "cid"} {
		players = append(players, newHero(t, strings.Join(addrs, ","), n, name))
	}
	b := &bank{t: t, url: db, s: all[0], random: rand.New(rand.NewPCG(*chaosSeed, 1))}
	b.connect()
	b.found()
	dice := rand.New(rand.NewPCG(*chaosSeed, 0))
	began := time.Now()
	for round := range *chaosRounds {
		i := dice.IntN(len(all))
		for hits := round%2 == 0; hits && all[i].metric("otpd_partitions") == 0; { // every other round surely hits a shard
			i = dice.IntN(len(all))
		}
		s := all[i]
		how := []string{"killed", "stopped", "ended"}[round%3]
		t.Logf("%.0f s: round %d: daemon %d is %s", time.Since(began).Seconds(), round+1, i+1, how)
		rest := b.load()
		b.progress(3)
		switch how {
		case "killed":
			s.kill()
		case "stopped":
			known := s.status().Daemons
			id := known[slices.IndexFunc(known, func(d daemon.DaemonStatus) bool { return len(d.Agents) > 0 && d.Agents[0].Address == s.addr })].ID
			s.signal(syscall.SIGSTOP)
			other := all[(i+1)%len(all)]
			other.until(func() bool {
				return slices.ContainsFunc(other.status().Daemons, func(d daemon.DaemonStatus) bool { return d.ID == id && d.State == daemon.StateDead })
			}, "the others have given it up")
			s.signal(syscall.SIGCONT)
			s.wait() // it notices, and ends
		case "ended":
			s.signal(syscall.SIGTERM).succeeds()
		}
		for _, p := range players {
			p.plays()
		}
		b.goesOn()
		rest()
		b.audit(how)
		all[i] = serve(t, s.data, inChaos(db, "--listen="+s.addr)...)
		shared(all)
	}
}

func inChaos(db string, more ...string) []string {
	return clustered(db, append(more, fmt.Sprint("--shards=", *chaosShards))...)
}

// shared waits until all shards have a host, and as many daemons as possible have one.
func shared(all []*server) {
	all[0].t.Helper()
	all[0].until(func() bool {
		hosts, partitions := 0, 0.0
		for _, s := range all {
			n := s.metric("otpd_partitions")
			hosts, partitions = hosts+min(int(n), 1), partitions+n
		}
		return partitions == 9 && hosts == min(len(all), *chaosShards)
	}, "the daemons have their shares")
}

// goesOn waits for more trades, and activates what a partition has lost.
func (b *bank) goesOn() {
	b.t.Helper()
	commits, trades := b.counts()
	var err error
	require.Eventually(b.t, func() bool {
		err = b.r.DoWait(b.t.Context(), func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			var errs []error
			for _, id := range b.ids[:cofferCount/2] {
				if ai.Find[Coffer](b.r, id) == nil {
					_, err := b.r.Activate(ctx, id, ai.Place{})
					errs = append(errs, err)
				}
			}
			return errors.Join(errs...)
		})
		c, t := b.counts()
		return c >= commits+3 && t >= trades+3
	}, patience, 50*time.Millisecond, "the load does not go on: %v", err)
}

// hero is a player who logs in again whenever that is necessary.
type hero struct {
	t         *testing.T
	r         *client.Repository
	id        do.ID
	gold      int64     // that it had when it played last
	connected chan bool // as the game is told

	// Owned by the loop of r.
	h      *Hero
	logins int
}

func newHero(t *testing.T, addrs string, n *inn, name string) *hero {
	p := &hero{t: t, connected: make(chan bool, 1000)}
	cfg := n.player()
	cfg.Connected = func(_ context.Context, is bool) error { p.connected <- is; return nil }
	cfg.Login = func(ctx context.Context, r *client.Repository) error {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second) // the process that serves logins may die with an answer
		defer cancel()
		err := login(limited, r, name)
		if err == nil {
			p.h, err = client.AwaitOwn[Hero](limited, r)
		}
		if limited.Err() != nil && ctx.Err() == nil {
			return fmt.Errorf("%w: %w", &wire.Error{Code: wire.CodeNotReady}, err) // which has it run again
		}
		p.logins++
		return err
	}
	var err error
	p.r, err = client.Dial(t.Context(), addrs, cfg)
	require.NoError(t, err)
	drive(t, p.r.Run)
	p.plays()
	return p
}

// plays waits until the hero earns something, and the player sees it. It is always the same one.
func (p *hero) plays() {
	p.t.Helper()
	var who do.ID
	var err error
	require.Eventually(p.t, func() bool {
		err = p.r.DoWait(p.t.Context(), func(ctx context.Context) error {
			if p.h == nil {
				return errors.New("no hero yet")
			}
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			who = p.h.ID()
			p.gold, err = p.h.Earn.Call(ctx, 5)
			return err
		})
		return err == nil
	}, patience, patience/1000, "the hero earns nothing: %v", err)
	require.Eventually(p.t, func() bool {
		seen := int64(-1)
		_ = p.r.DoWait(p.t.Context(), func(context.Context) error { seen = p.h.Gold; return nil }) // it may be away again
		return seen == p.gold
	}, patience, patience/1000, "the player does not see %d gold", p.gold)
	if p.id.IsZero() {
		p.id = who
	}
	require.Equal(p.t, p.id, who)
}
