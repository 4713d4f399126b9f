package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// takeOver hosts unhosted partitions, as the leader of a term has ordered. From then on the database refuses their previous host.
func (c *cluster) takeOver(partitions []do.Partition, term uint64) error {
	ctx, cancel := context.WithTimeout(c.d.hosting.stateCtx, orderTime)
	defer cancel()
	// The epoch is read before the term is checked: whatever a later leader assigns has a higher one, however long this daemon is paused.
	epoch, err := c.d.backend.LastEpoch(ctx)
	if err != nil {
		return err
	}
	if err := c.leads(term); err != nil {
		return err
	}
	return c.begin(partitions, &epoch, nil)
}

// begin raises the epoch of partitions and hosts them, with the objects of world if that is not nil. It returns database.ErrEpoch if they were
// taken over after the given epoch. Once it has raised that, it updates it, so that the caller can try again.
func (c *cluster) begin(partitions []do.Partition, epoch *uint32, world *wire.Replica) error {
	ctx, cancel := context.WithTimeout(c.d.hosting.stateCtx, orderTime)
	defer cancel()
	raised, err := c.d.backend.RaiseEpochFrom(ctx, partitions, *epoch)
	if err != nil {
		return err
	}
	*epoch = raised
	if err := c.d.startStates(raised, partitions, func([]do.Partition) *wire.Replica { return world }); err != nil {
		return err
	}
	c.d.log.Info("partitions are hosted here now", "partitions", partitions)
	return nil
}

// errNotHere says that a daemon does not host what it is to give away.
var errNotHere = errors.New("the partition is not here")

// give hands the shard of a partition over to another daemon, with all its objects, and waits until that one hosts it, however long it takes: two must
// never have it. If the other daemon refuses it, or dies before it was sent all of it, the partition stays here.
func (c *cluster) give(p do.Partition, to do.ID) error {
	c.moves.Lock()
	defer c.moves.Unlock()
	server := c.d.hosting.hostOf(p)
	if server == nil {
		return fmt.Errorf("%d: %w", p, errNotHere)
	}
	c.d.log.Info("a partition is about to move", "partition", p, "to", to)
	began := time.Now()
	c.refused.Delete(p)
	objects := server.Counters().Objects
	if err := server.HandOver(c.d.hosting.stateCtx, func(part *wire.Replica) error { return c.send(part, to) }); err != nil {
		return err
	}
	c.d.hosting.remove(server)
	if err := c.arrived(p, to); err != nil {
		if !c.d.node.Entrust(p, c.d.node.ID()) {
			return fmt.Errorf("%w, and the partition with it", err)
		}
		return errors.Join(err, c.beginAgain(p, server.epoch, server.Last()))
	}
	c.given.Add(1)
	c.d.log.Info("a partition has moved", "partition", p, "to", to, "objects", objects, "took", time.Since(began))
	return nil
}

// send sends objects to the daemon that is to host them. If more follow, it waits until that one has them.
func (c *cluster) send(part *wire.Replica, to do.ID) error {
	if !part.More && !c.d.node.Entrust(part.Partitions[0], to) {
		return nil // it is gone, as arrived finds out
	}
	c.host.Route([]wire.Message{{To: []do.Channel{messagedirector.HostChannel(to)}, From: messagedirector.HostChannel(c.d.node.ID()), Body: part}})
	if !part.More {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.d.hosting.stateCtx, orderTime)
	defer cancel()
	if err := c.host.Sync(ctx); err != nil {
		return err
	}
	return c.ask(ctx, to, order{Taken: true})
}

// errNobody says that a partition is nowhere: another daemon has not taken it, and this one ends while the database is away.
var errNobody = errors.New("nobody hosts the partition until the database is back")

// beginAgain hosts a partition that another daemon has not taken. While the database is away it waits, unless this daemon ends: what the
// other one may still write has to be refused.
//
// If the epoch is no longer the one that it had here, the cluster has given this daemon up and the partition to another. Then this one ends.
func (c *cluster) beginAgain(p do.Partition, epoch uint32, all *wire.Replica) error {
	ctx := c.d.hosting.stateCtx
	for {
		err := c.begin(do.Shards(c.partitions, c.d.cfg.Shards)[p.Shard(c.d.cfg.Shards)], &epoch, all)
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case errors.Is(err, database.ErrEpoch):
			c.d.fail("cluster", err)
			return err
		case c.leaves.Load():
			return errors.Join(errNobody, err)
		}
		c.d.log.Error("cluster: a partition waits for the database", "partition", p, "err", err)
		select {
		case <-time.After(beatEvery):
		case <-ctx.Done():
		}
	}
}

// arrived waits until a daemon hosts a partition, refuses it, or is gone.
func (c *cluster) arrived(p do.Partition, at do.ID) error {
	ctx := c.d.hosting.stateCtx
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	lost := false
	for {
		daemons, _ := c.d.node.Daemons()
		i := slices.IndexFunc(daemons, func(d messagedirector.DaemonInfo) bool { return d.ID == at })
		_, refused := c.refused.LoadAndDelete(p)
		switch {
		case refused:
			return fmt.Errorf("daemon %s could not host it", at)
		case i < 0:
			return fmt.Errorf("daemon %s is gone", at)
		case !slices.Contains(daemons[0].Hosts, p): // it may have passed it on already
			return nil
		case lost:
			return fmt.Errorf("daemon %s: %w", at, errEnds)
		case !daemons[i].Takes: // it may have been sent when nobody listened there any more
			lost = c.host.Sync(ctx) == nil && c.ask(ctx, at, order{Taken: true}) == nil && c.host.Sync(ctx) == nil
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return fmt.Errorf("daemon %s has not taken it: %w", at, ctx.Err())
		}
	}
}

// refuse tells the daemon that has given partitions that they are not hosted here, until it knows or is gone.
func (c *cluster) refuse(ctx context.Context, partitions []do.Partition, giver do.ID) {
	for ctx.Err() == nil && c.ask(ctx, giver, order{Back: partitions}) != nil {
		daemons, _ := c.d.node.Daemons()
		if !slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool { return d.ID == giver }) {
			return
		}
		time.Sleep(leadEvery)
	}
}

// offers are the channels by which the others know what this daemon takes.
func (c *cluster) offers() (all []do.Channel) {
	if c.d.cfg.has(roleState) {
		all = append(all, messagedirector.HostChannel(c.d.node.ID()))
	}
	if c.d.cfg.has(RoleDatabase) {
		all = append(all, messagedirector.DatabaseChannel(c.d.node.ID()))
	}
	return all
}

func (c *cluster) offer(change wire.Body) {
	c.moves.Lock()
	defer c.moves.Unlock()
	c.host.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, From: messagedirector.HostChannel(c.d.node.ID()), Body: change}})
}

// take hosts the partitions that other daemons hand over.
func (c *cluster) take(ctx context.Context) error {
	defer close(c.ended)
	defer c.host.Leave()
	c.offer(&wire.AddChannels{Channels: c.offers()})
	coming := make(arrivals)
	var batch []wire.Message
	for {
		got, err := coming.wait(ctx, c.host.Inbox(), &batch)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		for _, m := range got {
			b, ok := m.Body.(*wire.Replica)
			if !ok {
				continue
			}
			server, err := coming.take(c.d, b)
			if b.More {
				continue // after an error the last part is refused, too
			}
			if err == nil {
				err = c.d.runStates(*server)
			}
			if err != nil {
				c.d.log.Error("cluster: partitions were not taken", "partitions", b.Partitions, "err", err)
				c.refuse(ctx, b.Partitions, m.From.ID)
				continue
			}
			c.taken.Add(uint64(len(b.Partitions)))
			c.d.log.Info("partitions have come from another daemon", "partitions", b.Partitions, "objects", server.Counters().Objects)
		}
		c.host.Inbox().Worked()
	}
}

// arrivals are the state servers that have a part of what they need, by their first partition.
type arrivals map[do.Partition]*hosted

// wait waits for messages. If none come for long, those who sent a part have given up.
func (a arrivals) wait(ctx context.Context, in *messagedirector.Inbox, batch *[]wire.Message) ([]wire.Message, error) {
	if len(a) == 0 {
		return in.Wait(ctx, batch)
	}
	limited, cancel := context.WithTimeout(ctx, 2*orderTime)
	defer cancel()
	got, err := in.Wait(limited, batch)
	if limited.Err() == nil || ctx.Err() != nil {
		return got, err
	}
	for p := range a {
		a.drop(p)
	}
	return nil, nil
}

func (a arrivals) drop(p do.Partition) {
	if s := a[p]; s != nil {
		s.Leave()
		delete(a, p)
	}
}

// take takes in a part, and returns the state server. With the last part that can run.
func (a arrivals) take(d *Daemon, b *wire.Replica) (s *hosted, err error) {
	p := b.Partitions[0]
	switch s = a[p]; {
	case d.cluster.leaves.Load():
		err = errEnds
	case b.Before == 0:
		a.drop(p)
		var fresh hosted
		fresh, err = d.newState(b.Epoch, b.Partitions, b, d.storedSchema)
		s = &fresh
	case s == nil:
		err = stateserver.ErrHole
	default:
		err = s.Take(b)
	}
	switch {
	case err != nil:
		a.drop(p)
	case b.More:
		a[p] = s
	default:
		delete(a, p)
	}
	return s, err
}

// leaveDatabase ends the database role, if it is here and another daemon takes it, and waits a little for that. Only the one that leads
// says which, so that there are never two.
func (c *cluster) leaveDatabase(daemons []messagedirector.DaemonInfo) {
	if !daemons[0].Database || !slices.ContainsFunc(daemons[1:], takesDatabase) {
		return
	}
	c.d.hosting.database.cancel()
	c.d.hosting.database.wg.Wait()
	for end := time.Now().Add(10 * leadEvery); time.Now().Before(end); time.Sleep(leadEvery / 10) {
		daemons, _ := c.d.node.Daemons()
		if slices.ContainsFunc(daemons, hasDatabase) {
			return
		}
	}
}

// leaveTries is how many times a daemon that ends tries in vain to give a partition away.
const leaveTries = 5

// leave gives all partitions away before the daemon ends, if there is somebody who takes them.
func (c *cluster) leave() {
	c.leaves.Store(true)
	c.offer(&wire.RemoveChannels{Channels: c.offers()})
	_ = c.caughtUp() // what comes from now on is refused: nobody would give it away again
	for failed := 0; failed < leaveTries; {
		daemons, _ := c.d.node.Daemons()
		if len(daemons[0].Hosts) == 0 {
			c.leaveDatabase(daemons)
			return
		}
		takers := takersOf(daemons[1:])
		if len(takers) == 0 {
			return
		}
		for to, partitions := range assign(do.Shards(daemons[0].Hosts, c.d.cfg.Shards)[:1], takers) { // one at a time: others may end, too
			if err := c.give(partitions[0], to); err != nil {
				if failed++; errors.Is(err, errNobody) {
					failed = leaveTries
				}
				c.d.log.Warn("cluster: a partition has not moved", "partition", partitions[0], "to", to, "err", err)
			}
		}
	}
	c.d.log.Error("cluster: partitions are not given away, and begin anew elsewhere")
}
