package daemon

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
)

// leader is what the daemon that leads remembers.
type leader struct {
	term     uint64                 // in which it leads
	given    map[do.Partition]do.ID // ordered, and not seen with that daemon yet
	balanced []do.ID                // the daemons among which the partitions were last dealt out evenly
	failed   time.Time              // when a partition last did not move
	lacks    string                 // a role that no daemon has, and of which it was said
}

// leadEvery is how often the daemon that leads looks at the cluster.
const leadEvery = 100 * time.Millisecond

// againEvery is the time before a partition moves that could not: each attempt keeps its objects waiting.
const againEvery = 2 * time.Second

// lead assigns unhosted partitions and rebalances when a daemon joins, for as long as this daemon is the leader.
func (c *cluster) lead(ctx context.Context) error {
	tick := time.NewTicker(leadEvery)
	defer tick.Stop()
	for {
		c.look(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *cluster) look(ctx context.Context) {
	c.deciding.Lock()
	defer c.deciding.Unlock()
	daemons, complete := c.d.node.Daemons()
	if c.leader.term = c.d.node.Leads(); c.leader.term == 0 {
		c.leader = leader{}
	} else if complete {
		c.direct(ctx, daemons)
	}
}

// takersOf returns the daemons that take partitions.
func takersOf(daemons []messagedirector.DaemonInfo) []messagedirector.DaemonInfo {
	return slices.DeleteFunc(slices.Clone(daemons), func(d messagedirector.DaemonInfo) bool { return !d.Takes })
}

func hasDatabase(d messagedirector.DaemonInfo) bool { return d.Database }

func takesDatabase(d messagedirector.DaemonInfo) bool { return d.TakesDatabase }

func (c *cluster) direct(ctx context.Context, daemons []messagedirector.DaemonInfo) {
	if role := c.lacks(daemons); role != c.leader.lacks {
		c.leader.lacks = role
		if role != "" {
			c.d.log.Warn("cluster: the world waits for a daemon with this role", "role", role)
		}
	}
	if i := slices.IndexFunc(daemons, takesDatabase); i >= 0 && !slices.ContainsFunc(daemons, hasDatabase) {
		if err := c.command(ctx, daemons[i].ID, order{Database: true, Term: c.leader.term}); err != nil {
			c.d.log.Error("cluster: nobody has the database role", "daemon", daemons[i].ID, "err", err)
		}
		return
	}
	takers := takersOf(daemons)
	if len(takers) == 0 {
		return
	}
	if vacant := c.vacant(daemons); len(vacant) > 0 {
		c.dealOut(ctx, vacant, takers)
		return
	}
	c.leader.given = nil
	c.balance(ctx, takers)
}

// command gives an order. One that is cut off because this daemon ends is no failure: the next leader looks anew.
func (c *cluster) command(ctx context.Context, to do.ID, o order) error {
	if err := c.ask(ctx, to, o); ctx.Err() == nil {
		return err
	}
	return nil
}

// dealOut has partitions hosted that nobody hosts.
func (c *cluster) dealOut(ctx context.Context, vacant []do.Partition, takers []messagedirector.DaemonInfo) {
	l := &c.leader
	maps.DeleteFunc(l.given, func(_ do.Partition, to do.ID) bool {
		return !slices.ContainsFunc(takers, func(d messagedirector.DaemonInfo) bool { return d.ID == to })
	})
	vacant = slices.DeleteFunc(vacant, func(p do.Partition) bool { return !l.given[p].IsZero() })
	for to, partitions := range assign(do.Shards(vacant, c.d.cfg.Shards), takers) {
		if err := c.command(ctx, to, order{Host: partitions, Term: l.term}); err != nil {
			c.d.log.Error("cluster: partitions have no host yet", "partitions", partitions, "daemon", to, "err", err)
			continue
		}
		if l.given == nil {
			l.given = make(map[do.Partition]do.ID)
		}
		for _, p := range partitions {
			l.given[p] = to
		}
	}
}

// assign gives each vacant shard to the daemon that has the fewest partitions then, the first of those.
func assign(vacant [][]do.Partition, takers []messagedirector.DaemonInfo) map[do.ID][]do.Partition {
	plan := make(map[do.ID][]do.Partition)
	for _, shard := range vacant {
		to := slices.MinFunc(takers, func(a, b messagedirector.DaemonInfo) int {
			return cmp.Compare(len(a.Hosts)+len(plan[a.ID]), len(b.Hosts)+len(plan[b.ID]))
		})
		plan[to.ID] = append(plan[to.ID], shard...)
	}
	return plan
}

// idsOf returns the daemons' ids in order.
func idsOf(daemons []messagedirector.DaemonInfo) (ids []do.ID) {
	for _, d := range daemons {
		ids = append(ids, d.ID)
	}
	slices.SortFunc(ids, do.ID.Compare)
	return ids
}

// hasBalanced reports whether these daemons have got their shares.
func (l *leader) hasBalanced(takers []messagedirector.DaemonInfo) bool {
	return slices.Equal(idsOf(takers), l.balanced)
}

// balance moves one shard if the daemons that host some are not the ones from before, and one has at least two more than another. So
// what an operator has moved since stays.
func (c *cluster) balance(ctx context.Context, takers []messagedirector.DaemonInfo) {
	if c.leader.hasBalanced(takers) || time.Since(c.leader.failed) < againEvery {
		return
	}
	shards := func(d messagedirector.DaemonInfo) int { return len(do.Shards(d.Hosts, c.d.cfg.Shards)) }
	size := func(a, b messagedirector.DaemonInfo) int { return cmp.Compare(shards(a), shards(b)) }
	least, most := slices.MinFunc(takers, size), slices.MaxFunc(takers, size)
	if shards(most)-shards(least) < 2 {
		c.leader.balanced = idsOf(takers)
		return
	}
	p := most.Hosts[len(most.Hosts)-1]
	if err := c.command(ctx, most.ID, order{Give: []do.Partition{p}, To: least.ID}); err != nil {
		c.leader.failed = time.Now()
		c.d.log.Warn("cluster: a partition has not moved", "partition", p, "from", most.ID, "to", least.ID, "err", err)
	}
}
