package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/test/tier"
)

var (
	cutFor  = flag.String("cut.for", "", "for how long TestClusterWithCutLinks cuts links, besides until all play on: 1s,5s,30s")
	cutOnly = flag.String("cut.only", "", "which links TestClusterWithCutLinks cuts: all whose names have this in them; none: a few")
)

// These are ends of links. The leader owns the first shard, and the second has its standby.
const (
	leader = iota
	second
	third
	postgres
)

// cuts are the links that are cut.
var cuts = []struct {
	name  string
	short bool // it is cut in each run of the tests
	links [][2]int
}{
	{"leader and other", false, both(leader, second)},
	{"leader to other", false, [][2]int{{leader, second}}},
	{"other to leader", false, [][2]int{{second, leader}}},
	{"two others", false, both(second, third)},
	{"two others in one direction", false, [][2]int{{second, third}}},
	{"one from all others", false, slices.Concat(both(second, leader), both(second, third))},
	{"leader from all others", true, slices.Concat(both(leader, second), both(leader, third))},
	{"one from everything", false, slices.Concat(both(second, leader), both(second, third), both(second, postgres))},
	{"leader from everything", false, slices.Concat(both(leader, second), both(leader, third), both(leader, postgres))},
}

func both(a, b int) [][2]int { return [][2]int{{a, b}, {b, a}} }

// Links between the machines of a cluster fail while people play and trade. The world goes on for everybody before the links are back, no gold
// and nothing in memory is lost, and all daemons that had to end can join again.
func TestClusterWithCutLinks(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) {
		return
	}
	w := newSplitWorld(t)
	for _, c := range cuts {
		if *cutOnly == "" && !c.short || !strings.Contains(c.name, *cutOnly) {
			continue
		}
		for long := range strings.SplitSeq(*cutFor, ",") {
			w.cut(c.name, c.links, long)
		}
	}
}

// splitWorld is a cluster on several machines, with trades and players.
type splitWorld struct {
	t *testing.T
	*machines
	db      string // as the daemons see it
	all     []*server
	bank    *bank
	arena   *arena
	players []*hero
}

func newSplitWorld(t *testing.T) *splitWorld {
	w := &splitWorld{t: t, machines: newMachines(t, 3)}
	url := os.Getenv(ownDatabase)
	w.db = w.database(url)
	var addrs []string
	for i := range w.pids {
		s := w.serve(i, t.TempDir(), w.db).ready()
		w.all, addrs = append(w.all, s), append(addrs, s.addr)
	}
	n := &inn{t: t, server: w.all[1]}
	n.host()
	w.bank = &bank{t: t, url: url, s: w.all[2], random: rand.New(rand.NewPCG(1, 1))}
	w.bank.connect()
	w.bank.found()
	w.arena = newArena(t, w.all[0], 100)
	for _, name := range []string{"ann", "ben", "cid"} {
		w.players = append(w.players, newHero(t, strings.Join(addrs, ","), n, name))
	}
	return w
}

// cut cuts links for some time, or until everybody plays on.
func (w *splitWorld) cut(name string, links [][2]int, long string) {
	began := time.Now()
	say := func(what string) { w.t.Logf("%s %s: %.1f s: %s", name, long, time.Since(began).Seconds(), what) }
	protected(w.all...)
	w.arena.enter(w.all...)
	stop := w.bank.load()
	w.bank.progress(3)
	ends := w.ends()
	for _, l := range links {
		w.machines.cut(ends[l[0]], ends[l[1]])
	}
	say("cut")
	if long != "" {
		d, err := time.ParseDuration(long)
		require.NoError(w.t, err)
		time.Sleep(d) // the length of the outage is what is tested
		w.mend()
		say("mended")
	}
	w.goOn(say)
	w.mend()
	require.Eventually(w.t, w.decided, patience, 50*time.Millisecond, "each daemon lives for all others, or ends")
	for i, s := range w.all {
		if s.ended() {
			say(fmt.Sprintf("daemon %d has ended, and is started again", i+1))
			w.all[i] = w.serve(i, s.data, w.db).ready()
		}
	}
	shared(w.all)
	w.goOn(say)
	stop()
	w.bank.audit(name)
	w.arena.recount(w.all[0])
}

// ends returns the addresses of the ends of links.
func (w *splitWorld) ends() (addrs []string) {
	first := w.all[slices.IndexFunc(w.all, (*server).leads)]
	start(w.t, nil, otpd(w.t), "partitions", "move", "0", first.bus(), "--data="+first.data).succeeds()
	_, standby := protected(w.all...)
	for _, s := range []*server{first, standby, without(w.all, first, standby)[0]} {
		addrs = append(addrs, machine(slices.Index(w.all, s)))
	}
	return append(addrs, databaseHost)
}

// decided reports whether the daemons agree on who of them lives. One that the others have given up needs a moment to find out.
func (w *splitWorld) decided() bool {
	for _, s := range w.all {
		for _, other := range w.all {
			if !s.ended() && !other.ended() && !other.knows(s.addr) {
				return false
			}
		}
	}
	return true
}

// knows reports whether a daemon takes the one at an address for ready.
func (s *server) knows(addr string) bool {
	_, text := page("http://" + s.admin + "/status")
	var seen daemon.Status
	return json.Unmarshal([]byte(text), &seen) == nil && slices.ContainsFunc(seen.Daemons, func(d daemon.DaemonStatus) bool {
		return d.State == daemon.StateReady && len(d.Agents) > 0 && d.Agents[0].Address == addr
	})
}

// goOn waits until everybody plays, and sees the truth.
func (w *splitWorld) goOn(say func(string)) {
	for _, p := range w.players {
		p.plays()
	}
	say("all play")
	w.bank.goesOn()
	say("all trade")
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
