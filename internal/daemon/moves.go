package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// rowTime is how long the database may take to read or confirm the row of a shard.
const rowTime = 2 * time.Second

var (
	errTakerGone = errors.New("the other daemon is gone")
	errNotBack   = errors.New("the other daemon may have served it")
	errUnwritten = errors.New("rows are not written, and world is never")
)

// do carries out one operation of the placement.
func (p *placer) do(ctx context.Context, w placement.Work) placement.Done {
	if w.Op != placement.Claim && w.Op != placement.Save { // these take as long as their snapshot needs
		limit := orderTime
		if w.Op == placement.Read || w.Op == placement.Own {
			limit = rowTime
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	c, d, partitions := p.c, p.c.d, p.shards[w.Shard]
	r, server := placement.Done{Work: w}, d.hosting.hostOf(partitions[0])
	switch w.Op {
	case placement.Read:
		var row sqldb.ShardRow
		row, r.Err = c.daemons.Row(ctx, partitions)
		r.Row = placement.Row(row)
	case placement.Claim:
		r.Row.Epoch, r.Err = p.claim(ctx, w)
	case placement.Own:
		r.Err = c.daemons.Own(ctx, partitions, w.Row.Epoch)
	case placement.Save:
		r.Err = p.save(ctx, server)
	case placement.StartDatabase:
		if r.Err = c.daemons.Leads(ctx, w.Term); r.Err == nil {
			r.Err = d.startDatabase()
		}
	case placement.StopDatabase:
		d.hosting.stopDatabase()
	case placement.Sync:
		r.Err = p.part.Sync(ctx)
	case placement.Copy:
		if w.Number == 0 {
			d.log.Info("a shard is about to move", "shard", w.Shard, "to", w.Peer)
		}
		r.Part, r.Enough, r.Err = server.Copy(ctx, w.Number)
	case placement.Depart:
		_, r.Err = server.participant.Depart(ctx)
	case placement.Stop:
		if r.Part, r.Err = server.Stop(w.Number); r.Err == nil {
			d.hosting.remove(server)
			p.parked[w.Shard] = server
		}
	case placement.Entrust:
		if !d.node.Entrust(partitions[0], w.Peer) {
			r.Err = errTakerGone
		}
	case placement.Resume:
		r.Err = server.Inspect(ctx, func(s *stateserver.State) { s.Images().Unfollow() })
	case placement.Restart:
		r.Err = p.restart(p.unpark(w.Shard))
	case placement.Release:
		c.given.Add(uint64(len(partitions)))
		d.log.Info("a shard has moved", "shard", w.Shard, "to", w.Peer, "objects", p.unpark(w.Shard).Counters().Objects)
	case placement.Take:
		r.Err = p.take(w.Shard, w.Part)
	case placement.Drop:
		p.drop(w.Shard)
	}
	r.Deposed = errors.Is(r.Err, database.ErrEpoch)
	return r
}

func (p *placer) claim(ctx context.Context, w placement.Work) (epoch uint32, err error) {
	d, partitions := p.c.d, p.shards[w.Shard]
	epoch, world, err := p.c.claim(ctx, partitions, sqldb.ShardRow(w.Row), w.Term)
	if err == nil {
		err = d.startStates(epoch, partitions, func([]do.Partition) *wire.Replica { return world })
	}
	if err == nil && world == nil && w.Row.Epoch > 0 {
		p.c.lost.Add(uint64(len(partitions)))
	}
	if err == nil {
		d.log.Info("now hosting partitions", "shard", w.Shard, "partitions", partitions)
	}
	return epoch, err
}

func (p *placer) save(ctx context.Context, server *hosted) error {
	server.cancel()
	switch last := server.Last(); {
	case last == nil:
		return database.ErrEpoch
	case !p.c.d.cfg.keepsWorld() && server.Counters().Dirty > 0:
		return errUnwritten
	default:
		return p.c.save(ctx, last)
	}
}

func (p *placer) restart(old *hosted) error {
	d := p.c.d
	if !d.node.Entrust(old.partitions[0], d.node.ID()) {
		return errNotBack
	}
	err := d.startStates(old.epoch, old.partitions, func([]do.Partition) *wire.Replica { return old.Last() })
	if err != nil { // all nodes wait for the shard, until this one is gone
		d.fail("cluster", err)
	}
	return err
}

func (p *placer) take(shard int, part *wire.Replica) (err error) {
	d := p.c.d
	switch s := p.parked[shard]; {
	case part.Before == 0:
		p.drop(shard)
		var fresh hosted
		if fresh, err = d.newState(part.Epoch, part.Partitions, part, d.storedSchema); err == nil {
			p.parked[shard] = &fresh
		}
	case s == nil:
		err = stateserver.ErrHole
	default:
		err = s.Take(part)
	}
	if err != nil || part.More {
		return err
	}
	s := p.unpark(shard)
	p.c.taken.Add(uint64(len(s.partitions)))
	d.log.Info("took over partitions from another daemon", "shard", shard, "partitions", s.partitions, "objects", s.Counters().Objects)
	return d.runStates(*s)
}

func (p *placer) drop(shard int) {
	if s := p.unpark(shard); s != nil {
		s.Leave()
	}
}

func (p *placer) unpark(shard int) (s *hosted) {
	s, p.parked[shard] = p.parked[shard], nil
	return s
}
