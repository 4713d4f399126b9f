package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
)

// pair is this daemon's half of a shard's owner and standby.
type pair struct {
	// Of the owner.
	attached do.ID // the standby's name; zero: there is none
	paused   bool

	// Of the standby.
	standby *stateserver.Standby
	part    *messagedirector.Participant
	next    hosted // what it becomes
	stop    func() // ends its Run
}

// lookFilled is the time between two looks whether a standby is complete.
const lookFilled = 10 * time.Millisecond

// standbyName names the standby of one version of a shard. No two shards have the same epoch.
func standbyName(row placement.Row) do.ID { return do.NewID(0, int64(row.Epoch), uint64(row.Version)) }

func (p *placer) protect(ctx context.Context, server *hosted, w placement.Work) error {
	name, began := standbyName(w.Row), time.Now()
	p.pairs[w.Shard].attached = name
	if err := server.Attach(ctx, name); err != nil {
		return err
	}
	look := time.Tick(lookFilled)
	for !slices.ContainsFunc(server.Standbys(), func(r stateserver.ReaderStatus) bool { return r.Name == name && r.Complete }) {
		select {
		case <-look:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	p.c.d.log.Info("a shard has a standby", "shard", w.Shard, "node", w.Peer, "name", p.c.names.of(w.Peer),
		"objects", server.Counters().Objects, "took", time.Since(began))
	return nil
}

// behind returns the shards of this daemon whose standby is late with an acknowledgement.
func (p *placer) behind() (shards []int) {
	for _, s := range p.c.d.hosting.stateServers() {
		if slices.ContainsFunc(s.Standbys(), func(r stateserver.ReaderStatus) bool { return r.Silent > placement.MaxLag }) {
			shards = append(shards, p.shardsOf(s.partitions)...)
		}
	}
	return shards
}

// unprotect cannot fail unless the state server has ended, which ends the daemon.
func (p *placer) unprotect(ctx context.Context, server *hosted, w placement.Work) {
	was := p.pairs[w.Shard]
	if p.pairs[w.Shard] = (pair{}); was.paused {
		_ = server.Resume(ctx)
	}
	if !was.attached.IsZero() {
		_ = server.Detach(ctx, was.attached)
		p.c.d.log.Info("a shard goes on without its standby", "shard", w.Shard, "node", w.Peer, "name", p.c.names.of(w.Peer))
	}
}

func (p *placer) release(server *hosted, w placement.Work) {
	p.pairs[w.Shard] = pair{}
	server.Retire()
	p.c.d.hosting.remove(server)
	p.c.given.Add(uint64(len(server.partitions)))
	p.c.d.log.Info("a shard has moved", "shard", w.Shard, "to", w.Peer, "name", p.c.names.of(w.Peer), "objects", server.Counters().Objects)
}

// follow starts a standby. All nodes have to know of it before it counts: they keep a copy of their messages there, and the leader must not
// take the shard for vacant.
func (p *placer) follow(ctx context.Context, w placement.Work) error {
	d, next := p.c.d, newHosted(p.shards[w.Shard], w.Row.Epoch)
	cfg := d.cfg.stateConfig(next.partitions)
	part := d.director.Join(next.name)
	standby := stateserver.NewStandby(standbyName(w.Row), cfg, part, d.log.With("role", next.name))
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go stall(running, standby, standbyName(w.Row), part)
	go func() {
		if err := standby.Run(running); err != nil && running.Err() == nil {
			d.log.Warn("cluster: a standby has failed", "shard", w.Shard, "err", err)
			p.input(running, placement.Broken{Shard: w.Shard, Row: w.Row, Err: err})
		}
	}()
	p.pairs[w.Shard] = pair{standby: standby, part: part, next: next, stop: cancel}
	return p.part.Sync(ctx)
}

func (p *placer) promote(w placement.Work) error {
	d, was := p.c.d, p.pairs[w.Shard]
	h, failover, cfg := was.next, w.Row.Epoch != was.next.epoch, was.standby.Config()
	h.epoch, cfg.Epoch = w.Row.Epoch, w.Row.Epoch
	rec, err := d.records.open(h.name, "stateserver", cfg.Text())
	if err != nil && !failover {
		return err
	}
	if err != nil {
		d.log.Error("a shard is taken over without a recording", "shard", w.Shard, "err", err)
	}
	if h.Server, err = was.standby.Promote(h.epoch, stateserver.Options{Log: d.log.With("role", h.name), Record: rec.inputErr()}); err != nil {
		return err
	}
	was.stop()
	p.pairs[w.Shard] = pair{}
	if failover {
		p.c.failovers.Add(1)
		d.log.Warn("the owner of a shard is gone: its standby here has taken over", "shard", w.Shard, "node", w.Peer, "name", p.c.names.of(w.Peer),
			"objects", h.Counters().Objects)
	} else {
		p.c.taken.Add(uint64(len(h.partitions)))
		d.log.Info("took over partitions from another daemon", "shard", w.Shard, "partitions", h.partitions, "node", w.Peer, "name", p.c.names.of(w.Peer),
			"objects", h.Counters().Objects)
	}
	if err := d.runStates(h); err != nil && !errors.Is(err, context.Canceled) { // it may have served, so the old owner must not go on
		d.fail("cluster", err)
	}
	return nil
}

// drop does not wait for the standby, which may be stuck: its full inbox would hold back all who send to the shard.
func (p *placer) drop(shard int) {
	if was := p.pairs[shard]; was.standby != nil {
		was.stop()
		was.part.Leave()
	}
	p.pairs[shard] = pair{}
}

// ShardStatus says which daemons have a shard.
type ShardStatus struct {
	Shard       int    `json:"shard"`
	Owner       do.ID  `json:"owner,omitzero"`
	Standby     do.ID  `json:"standby,omitzero"`      // it is complete
	Unprotected string `json:"unprotected,omitempty"` // why there is none
	// StandbyDelay is for how many of the last 30 seconds the shard has waited for a standby that stutters or is slow; 0 for a healthy one.
	StandbyDelay float64 `json:"standby_delay,omitempty"`
}

// ownShards describes the shards that this daemon owns.
func (c *cluster) ownShards() []ShardStatus { return *c.placer.protections.Load() }

// sumUpShards collects what the owners say of their shards.
func (s *Status) sumUpShards(shards int) {
	s.Shards = make([]ShardStatus, shards)
	for n := range s.Shards {
		s.Shards[n] = ShardStatus{Shard: n, Unprotected: "it has no owner that answers"}
	}
	for _, d := range s.Daemons {
		for _, one := range d.Shards {
			s.Shards[one.Shard] = one
		}
	}
	for n, one := range s.Shards {
		switch i := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool { return d.ID == one.Standby }); {
		case one.Standby.IsZero():
		case i < 0 || s.Daemons[i].State == StateSilent || s.Daemons[i].State == StateDead:
			s.Shards[n].Standby, s.Shards[n].Unprotected = do.ID{}, "its standby does not answer, and the shard waits until that is declared dead"
		default:
			s.Daemons[i].Standbys = append(s.Daemons[i].Standbys, n)
		}
	}
}
