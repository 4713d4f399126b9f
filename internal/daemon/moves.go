package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/wire"
)

// The database may take rowTime to read or confirm the row of a shard. Each operation with a limit also gets rowTrips round trips to it,
// twice what a takeover needs on a new connection.
const rowTime, rowTrips = 2 * time.Second, 40

var errUnwritten = errors.New("rows are not written, and world is never")

// do carries out one operation of the placement.
func (p *placer) do(ctx context.Context, w placement.Work) placement.Done {
	if limit := limits[w.Op]; limit != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit+rowTrips*p.c.d.backend.RoundTrip())
		defer cancel()
	}
	c, d, partitions := p.c, p.c.d, p.shards[w.Shard]
	r, server, row := placement.Done{Work: w}, d.hosting.hostOf(partitions[0]), sqldb.ShardRow(w.Row)
	switch w.Op {
	case placement.Read:
		row, r.Err = c.daemons.Row(ctx, partitions)
		r.Row = placement.Row(row)
	case placement.Claim:
		r.Row.Epoch, r.Err = p.claim(ctx, w)
	case placement.Own:
		r.Err = c.daemons.Own(ctx, partitions, row, w.Peer)
	case placement.DropStandby:
		r.Err = c.daemons.DropStandby(ctx, partitions, row)
	case placement.TakeOver:
		r.Epoch, r.Err = c.daemons.TakeOver(ctx, partitions, row)
	case placement.Save:
		r.Err = p.save(ctx, server, row)
	case placement.StartDatabase:
		if r.Err = c.daemons.Leads(ctx, w.Term); r.Err == nil {
			r.Err = d.startDatabase()
		}
	case placement.StopDatabase:
		cause := c.pinger.lost()
		if far := d.backend.RoundTrip(); far >= 4*slowPing && !p.orderly.Load() { // its open requests would take longer than they do elsewhere
			cause = database.ErrUnavailable
			d.log.Warn("cluster: this daemon is far from the database, and gives up the database role", "round_trip", far)
		}
		d.hosting.stopDatabase(cause)
		p.awaitRequests(ctx)
	case placement.Protect:
		r.Err = p.protect(ctx, server, w)
	case placement.Unprotect:
		p.unprotect(ctx, server, w)
	case placement.Yield:
		r.Err = server.Pause(ctx, standbyName(w.Row))
		p.pairs[w.Shard].paused = r.Err == nil
	case placement.Release:
		p.release(server, w)
	case placement.Follow:
		r.Err = p.follow(ctx, w)
	case placement.Promote:
		r.Err = p.promote(w)
	case placement.Drop:
		p.drop(w.Shard)
	}
	r.Deposed = errors.Is(r.Err, database.ErrEpoch)
	return r
}

// limits has the time for each operation but those that take as long as the shard's size needs, and those that must not fail.
var limits = map[placement.Op]time.Duration{
	placement.Read: rowTime, placement.Own: rowTime, placement.DropStandby: rowTime,
	placement.TakeOver: orderTime, placement.StartDatabase: orderTime, placement.Yield: orderTime, placement.Follow: orderTime,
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

func (p *placer) save(ctx context.Context, server *hosted, row sqldb.ShardRow) error {
	server.cancel()
	switch last := server.Last(); {
	case last == nil:
		return database.ErrEpoch
	case !p.c.d.cfg.keepsWorld() && server.Counters().Dirty > 0:
		return errUnwritten
	default:
		return p.c.save(ctx, row, last)
	}
}

// awaitRequests waits a moment for the requests that are on their way to a database role that has stopped, which the director refuses. A
// process that still had some on their way when this daemon says goodbye would lose all of its open requests, those to the next role too.
func (p *placer) awaitRequests(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = p.part.Sync(ctx) // whoever is late hears LinkLost
}
