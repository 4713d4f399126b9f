package daemon

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// placer connects this daemon's placement.Core, which makes all decisions, with the bus, the database and the state servers.
type placer struct {
	// Set before run, then read-only.
	c      *cluster
	shards [][]do.Partition
	inputs chan placement.Input
	ended  chan struct{} // closed when run has returned

	orderly atomic.Bool // set before run's context ends: the shards are handed over or saved first
	err     error       // why that has failed. Valid once ended is closed
	moves   sync.Map    // *placement.Move to the chan error that waits for it

	parked []*hosted // by shard: a state server that does not run yet or any more. Owned by the shard's open Work

	// Owned by run.
	core    *placement.Core
	part    *messagedirector.Participant
	works   sync.WaitGroup
	trouble map[string]time.Time // when each was last logged
}

const (
	// leastEndTime is how long a daemon that ends tries to hand over or save a shard, if db_wait is shorter.
	leastEndTime = 5 * time.Second
	// sayAgain is the time before the log repeats a trouble.
	sayAgain = 10 * time.Second
)

func newPlacer(c *cluster) *placer {
	d := c.d
	p := &placer{
		c: c, shards: do.Shards(c.partitions, d.cfg.Shards), inputs: make(chan placement.Input), ended: make(chan struct{}),
		part: d.director.Join("cluster"), trouble: map[string]time.Time{},
	}
	p.parked = make([]*hosted, len(p.shards))
	p.core = placement.New(placement.Config{
		Self: d.node.ID(), Shards: len(p.shards), State: d.cfg.has(roleState), Database: d.cfg.has(RoleDatabase),
		EndTime: max(d.cfg.DBWait, leastEndTime),
	})
	return p
}

// placerChannel is where a daemon gets orders and snapshots for as long as it runs, so that it can refuse them while it ends.
func placerChannel(daemon do.ID) do.Channel { return do.ControlOf(do.RoleDirector, daemon) }

func (p *placer) run(ctx context.Context) (err error) {
	working, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		cancel()
		p.works.Wait()
		p.part.Leave()
		p.err = err
		close(p.ended)
	}()
	p.subscribe(placerChannel(p.c.d.node.ID()), true)
	tick := time.NewTicker(placement.TickEvery)
	defer tick.Stop()
	var batch []wire.Message
	inputs := []placement.Input{nil}
	for start, stop := time.Now(), ctx.Done(); ; {
		for _, in := range inputs {
			for _, o := range p.core.Step(time.Since(start), p.view(), in) {
				if exit, ok := o.(placement.Exit); ok {
					return exit.Err
				}
				p.carryOut(working, o)
			}
		}
		inputs = inputs[:0]
		select {
		case <-tick.C:
			inputs = append(inputs, nil)
		case in := <-p.inputs:
			inputs = append(inputs, in)
		case <-p.part.Inbox().Wake():
			ok, err := p.part.Inbox().Take(&batch)
			if err != nil {
				return err
			}
			for i := 0; ok && i < len(batch); i++ {
				inputs = append(inputs, placement.Message{Peer: batch[i].From.ID, Body: batch[i].Body})
			}
			p.part.Inbox().Worked()
		case <-stop:
			if !p.orderly.Load() {
				return nil
			}
			stop, inputs = nil, append(inputs, placement.End{})
		}
	}
}

func (p *placer) view() placement.View {
	daemons, complete := p.c.d.node.Daemons()
	v := placement.View{Complete: complete, Term: p.c.d.node.Leads()}
	for _, d := range daemons {
		one := placement.Daemon{ID: d.ID, Database: d.Database, Takes: placement.Offer{Shards: d.Takes, Database: d.TakesDatabase}}
		for _, partition := range d.Hosts {
			if int(partition) < len(p.shards) { // the first of each shard
				one.Shards = append(one.Shards, int(partition))
			}
		}
		v.Daemons = append(v.Daemons, one)
	}
	return v
}

func (p *placer) carryOut(ctx context.Context, o placement.Output) {
	self := p.c.d.node.ID()
	switch o := o.(type) {
	case placement.Message:
		p.send(placerChannel(o.Peer), o.Body)
	case placement.Offer:
		p.subscribe(messagedirector.HostChannel(self), o.Shards)
		p.subscribe(messagedirector.DatabaseChannel(self), o.Database)
	case placement.Work:
		p.works.Go(func() {
			select {
			case p.inputs <- p.do(ctx, o):
			case <-ctx.Done():
			}
		})
	case placement.Moved:
		if waits, ok := p.moves.Load(o.Move); ok {
			waits.(chan error) <- o.Err
		}
	case placement.Trouble:
		if time.Since(p.trouble[o.What]) >= sayAgain {
			p.trouble[o.What] = time.Now()
			p.c.d.log.Warn("cluster: "+o.What, "err", o.Err)
		}
	}
}

func (p *placer) send(to do.Channel, body wire.Body) {
	p.part.Route([]wire.Message{{To: []do.Channel{to}, From: placerChannel(p.c.d.node.ID()), Body: body}})
}

func (p *placer) subscribe(c do.Channel, on bool) {
	var change wire.Body = &wire.RemoveChannels{Channels: []do.Channel{c}}
	if on {
		change = &wire.AddChannels{Channels: []do.Channel{c}}
	}
	p.send(do.Control(do.RoleDirector), change)
}

// move has a shard moved, if this daemon leads.
func (p *placer) move(m *placement.Move) error {
	done := make(chan error, 1)
	p.moves.Store(m, done)
	defer p.moves.Delete(m)
	for inputs := p.inputs; ; inputs = nil {
		select {
		case inputs <- m:
		case err := <-done:
			return err
		case <-p.ended:
			return fmt.Errorf("the leader has stopped: %w", placement.ErrNoLeader)
		}
	}
}
