package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

var failoverRounds = flag.Int("failover.rounds", 1, "how often TestFailoverTimes measures each pause")

// sharing starts the daemons of a cluster with one shard. The first one leads, and has the database role and the shard.
func sharing(t *testing.T, db string, count int) (all []*server) {
	for range count {
		all = append(all, serve(t, t.TempDir(), clustered(db, "--shards=1")...))
	}
	return all
}

// Two daemons are enough. Players at both go on, those at the survivor get each answer once, and the status says what is unprotected.
func TestOwnerIsKilled(t *testing.T) {
	t.Parallel()
	all := sharing(t, testpg.URL(t), 2)
	a := newArena(t, all[0], 100).enter(all...)
	owner, standby := protected(all...)
	require.Equal(t, all[0], owner)
	require.Zero(t, owner.metric("otpd_shards_unprotected"))
	owner.kill()
	require.Zero(t, a.audit(standby))

	standby.until(func() bool { return standby.metric("otpd_shards_unprotected") == 1 }, "it is alone")
	require.EqualValues(t, 1, standby.metric("otpd_failovers_total"))
	require.Zero(t, standby.metric("otpd_partitions_lost_total"))
	standby.until(func() bool {
		return strings.Contains(standby.statusText(), "unprotected: no other daemon takes shards")
	}, "it says why")
	quiet(standby)
}

// The standby's daemon lives, but it acknowledges nothing once it has 50 objects. The owner goes on alone, says why, and takes another daemon.
func TestStuckStandbyIsReplaced(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db, data := testpg.URL(t), t.TempDir()
	owner := sharing(t, db, 1)[0]
	stuck := (&server{data: data, process: start(t, []string{"OTPD_FAULT=record:50"}, faulty(t), runArgs(data, clustered(db, "--shards=1"))...)}).ready()
	a := newArena(t, owner, 0).enter(owner, stuck)
	protected(owner, stuck)
	require.NoError(t, a.game.DoWait(t.Context(), func(context.Context) (err error) {
		for i := 0; i < 50 && err == nil; i++ {
			err = a.game.CreateAs(do.New[Clock](), ai.Place{At: do.Location{Parent: arenaID, Zone: 2}})
		}
		return err
	}))
	owner.until(func() bool { return strings.Contains(owner.statusText(), "was too slow as a standby") }, "it is dropped")
	require.Contains(t, owner.errs.String(), "shard 0 drops its standby")
	a.goesOn()

	third := sharing(t, db, 1)[0]
	protected(owner, third)
	owner.kill()
	// The new owner does not know of the ban, and has no other daemon to choose. No zone opens while it waits for that one.
	third.until(func() bool { return strings.Contains(third.errs.String(), "shard 0 drops its standby") }, "it is dropped again")
	require.Zero(t, a.audit(stuck))
	require.EqualValues(t, 1, third.metric("otpd_failovers_total"))
}

// trio is a cluster of three daemons, with a player at each one.
type trio struct {
	*arena
	pg                    *testpg.Server
	owner, standby, third *server
}

// Each case is a row of the table of failures in docs/development/consistency.md. It returns the daemons that are left.
func TestNothingIsLostWhen(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	stop := func(s *server, d time.Duration) {
		s.signal(syscall.SIGSTOP)
		time.Sleep(d) // the length of the stop is what is tested
	}
	restarted := func(c *trio, s *server, rest ...*server) []*server {
		require.NoError(c.t, c.pg.Kill())
		s.kill()
		time.Sleep(2 * time.Second) // nobody can decide meanwhile
		require.NoError(c.t, c.pg.Restart(c.t.Context()))
		return rest
	}
	for name, fail := range map[string]func(c *trio) []*server{
		"an owner that does not lead is killed": func(c *trio) []*server {
			moveTo(c.t, c.third)
			protected(c.owner, c.standby, c.third)
			c.third.kill()
			return []*server{c.owner, c.standby}
		},
		"an AI and the owner are killed": func(c *trio) []*server {
			before := len(c.owner.truth())
			game := start(c.t, nil, hello(c.t), "ai", c.third.join)
			c.owner.until(func() bool { return len(c.owner.truth()) == before+2 }, "the square and its bell")
			game.kill()
			c.owner.kill()
			c.standby.until(func() bool { return len(c.standby.truth()) == before }, "its objects are deleted")
			return []*server{c.standby, c.third}
		},
		"one owner after the other is killed": func(c *trio) []*server {
			c.owner.kill()
			protected(c.standby, c.third)
			c.standby.kill()
			return []*server{c.third}
		},
		"the standby ends without the database": func(c *trio) []*server {
			require.NoError(c.t, c.pg.Kill())
			c.standby.signal(syscall.SIGTERM).succeeds()
			return []*server{c.owner, c.third}
		},
		"one owner after the other ends without the database": func(c *trio) []*server {
			require.NoError(c.t, c.pg.Kill())
			c.owner.signal(syscall.SIGTERM).succeeds()
			c.standby.signal(syscall.SIGTERM).succeeds()
			return []*server{c.third}
		},
		"the database is restarted and the owner killed":   func(c *trio) []*server { return restarted(c, c.owner, c.standby, c.third) },
		"the database is restarted and the standby killed": func(c *trio) []*server { return restarted(c, c.standby, c.owner, c.third) },
		"owner and standby stop for 2 s": func(c *trio) []*server {
			for _, s := range []*server{c.standby, c.owner} {
				stop(s, 2*time.Second)
				s.signal(syscall.SIGCONT)
				c.goesOn()
			}
			return []*server{c.owner, c.standby, c.third}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newDatabase(t)
			all := sharing(t, o.URL(), 3)
			c := &trio{arena: newArena(t, all[0], 1000).enter(all...), pg: o}
			c.owner, c.standby = protected(all...)
			c.third = without(all, c.owner, c.standby)[0]
			rest := fail(c)
			require.Zero(t, c.audit(rest[0]), "calls with an unknown outcome")
			if len(rest) > 1 {
				protected(rest...)
			}
		})
	}
}

// The replica that is promoted knows neither the shard's owner nor its standby, and that owner dies with the primary.
func TestDatabaseFailsOverAndOwnerIsKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	primary := testpg.Own(t)
	replica := primary.Replica(t)
	all := sharing(t, replica.FailoverURL(), 1)
	a := newArena(t, all[0], 100)
	require.NoError(t, replica.Detach(t.Context()))
	all = append(all, sharing(t, replica.FailoverURL(), 3)...)
	protected(all...)
	all[0].kill()
	owner, _ := protected(all[1:]...)
	rest := without(all[1:], owner)
	a.enter(all[1:]...)
	require.NoError(t, primary.Kill())
	owner.kill()
	require.NoError(t, replica.Promote(t.Context()))
	require.Zero(t, a.audit(rest[0]))
	protected(rest...)
}

// With its owner and its standby, a shard loses its memory. It begins again from the rows, and the game puts back what is missing.
func TestOwnerAndStandbyAreKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOutage(t, 3)
	owner, standby := protected(o.all...)
	standby.signal(syscall.SIGSTOP)
	owner.kill()
	standby.kill()
	rest := without(o.all, owner, standby)
	ringsAt(rest, 1)
	require.EqualValues(t, 9, rest[0].metric("otpd_partitions_lost_total"))
	require.Contains(t, rest[0].errs.String(), `"level":"WARN","msg":"objects in memory are lost`)
}

// TestFailoverTimes prints the longest pause of any player in a large world, with a player at each daemon. It needs an idle machine:
//
//	OTPD_TEST_ALL=1 go test ./cmd/otpd -run TestFailoverTimes -v -timeout 0 -failover.rounds 20
func TestFailoverTimes(t *testing.T) {
	tier.Long(t)
	db := testpg.URL(t)
	all := sharing(t, db, 3)
	a := newArena(t, all[0], largeWorld).enter(all...)
	times := map[string][]time.Duration{}
	var names []string
	note := func(what string, d time.Duration) {
		if times[what] = append(times[what], d); !slices.Contains(names, what) {
			names = append(names, what)
		}
	}
	for range *failoverRounds {
		for _, c := range []struct {
			name         string
			signal       syscall.Signal
			leads, owner bool
		}{
			{"an owner that leads is killed", syscall.SIGKILL, true, true},
			{"another owner is killed", syscall.SIGKILL, false, true},
			{"the standby is killed", syscall.SIGKILL, false, false},
			{"an owner that leads falls silent", syscall.SIGSTOP, true, true},
			{"another owner falls silent", syscall.SIGSTOP, false, true},
		} {
			owner, _ := protected(all...)
			if c.owner && owner.leads() != c.leads {
				a.goesOn()
				moveTo(t, all[slices.IndexFunc(all, func(s *server) bool { return s.leads() == c.leads })])
				protected(all...)
				note("a move, with a new standby", a.goesOn())
			}
			victim, standby := protected(all...)
			if !c.owner {
				victim = standby
			}
			a.audit(all[0])
			a.enter(all...)
			victim.signal(c.signal)
			all = without(all, victim)
			note(c.name, a.goesOn())
			began := time.Now()
			protected(all...)
			note("from then until there is a new standby", time.Since(began))
			note("the pause while that is filled", a.goesOn())
			victim.kill()
			all = append(all, sharing(t, db, 1)...)
		}
	}
	a.audit(all[0])
	for _, name := range names {
		d := times[name]
		slices.Sort(d)
		fmt.Printf("%-40s median %5d ms, longest of %3d %5d ms\n", name, d[len(d)/2].Milliseconds(), len(d), d[len(d)-1].Milliseconds())
	}
}
