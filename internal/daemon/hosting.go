package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// hosting has the state servers of this process, and the database role if it is here.
type hosting struct {
	database, states      *stage
	databaseCtx, stateCtx context.Context

	mu sync.Mutex
	// Guarded by mu.
	servers  []hosted
	db       *database.Server // nil: it is in another process
	cancelDB context.CancelCauseFunc
}

// hosted is a state server and what it has.
type hosted struct {
	*stateserver.Server
	name       string
	partitions []do.Partition
	epoch      uint32

	cancel context.CancelFunc // has it write its rows and end, once it runs
}

func newHosted(partitions []do.Partition, epoch uint32) hosted {
	return hosted{name: fmt.Sprintf("stateserver-%d", partitions[0]+1), partitions: partitions, epoch: epoch}
}

// prepare makes the stages, so that the roles end behind the agents, whenever they are started.
func (h *hosting) prepare(d *Daemon) {
	h.database, h.databaseCtx = d.begin()
	h.states, h.stateCtx = d.begin()
}

// stateServers returns those that run.
func (h *hosting) stateServers() []hosted {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.servers)
}

func (h *hosting) add(fresh ...hosted) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.servers = append(h.servers, fresh...)
}

// hostOf returns the state server that has a partition. nil: there is none.
func (h *hosting) hostOf(p do.Partition) *hosted {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.servers, func(s hosted) bool { return slices.Contains(s.partitions, p) })
	if i < 0 {
		return nil
	}
	found := h.servers[i]
	return &found
}

// remove forgets a state server that has ended.
func (h *hosting) remove(old *hosted) {
	old.cancel()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.servers = slices.DeleteFunc(h.servers, func(s hosted) bool { return s.Server == old.Server })
}

// databaseServer returns the database role, nil if it is in another process.
func (h *hosting) databaseServer() *database.Server {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.db
}

func (d *Daemon) startDatabase() error {
	cfg := database.Config{Partitions: d.cfg.Partitions, Manual: d.cfg.manual()}
	if d.cfg.DB != "" {
		cfg.Workers = 4
	}
	cfg.Replace = d.cfg.forgives() && d.cfg.Schema == "" // else the file defines the classes
	rec, err := d.records.open("database", "database", cfg.Text())
	if err != nil {
		return err
	}
	db, err := database.NewServer(d.director, d.guardedBackend(), database.ServerConfig{
		State: cfg, Log: d.log, Recorder: rec.writer(), Replace: d.startOver, Observer: d.traces.database(d.cfg.engine()),
	})
	if err != nil {
		return err
	}
	h := &d.hosting
	ctx, cancel := context.WithCancelCause(h.databaseCtx)
	h.mu.Lock()
	h.db, h.cancelDB = db, cancel
	h.mu.Unlock()
	d.serve(h.database, ctx, "database", db.Run)
	return nil
}

// stopDatabase ends the database role, so that another daemon can have it. See database.Server.Run for the cause.
func (h *hosting) stopDatabase(cause error) {
	h.mu.Lock()
	h.cancelDB(cause)
	h.db = nil
	h.mu.Unlock()
	h.database.wg.Wait()
}

// startStates starts a state server for each shard of the partitions. left returns what another one has left of them, or nil.
func (d *Daemon) startStates(epoch uint32, all []do.Partition, left func([]do.Partition) *wire.Replica) error {
	var fresh []hosted
	stored := sync.OnceValues(d.storedSchema)
	for _, partitions := range do.Shards(all, d.cfg.Shards) {
		server, err := d.newState(epoch, partitions, left(partitions), stored)
		if err != nil {
			return err
		}
		fresh = append(fresh, server)
	}
	return d.runStates(fresh...)
}

// newState makes a state server. world is what another one has left, or nil.
func (d *Daemon) newState(epoch uint32, partitions []do.Partition, world *wire.Replica, stored func() (*do.Schema, error)) (hosted, error) {
	cfg := d.cfg.stateConfig(partitions)
	cfg.Instance, cfg.Epoch = newID(), epoch
	var err error
	switch {
	case world != nil && len(world.Schema) > 0: // the database may be away
		cfg.Schema, err = do.ParseSchema(world.Schema)
	case d.cluster != nil:
		cfg.Schema, err = stored()
	}
	if err != nil {
		return hosted{}, err
	}
	if world != nil && !world.Instance.IsZero() { // the answers for the old State are for this one
		cfg.Instance = world.Instance
	}
	h := newHosted(partitions, epoch)
	rec, err := d.records.open(h.name, "stateserver", cfg.Text())
	if err != nil {
		return hosted{}, err
	}
	options := stateserver.Options{Log: d.log.With("role", h.name), Record: rec.inputErr(), World: world}
	d.world.journal.attach(&options)
	h.Server, err = stateserver.NewServer(cfg, d.director.Join(h.name), options)
	return h, err
}

// runStates runs state servers that have all that they need.
func (d *Daemon) runStates(fresh ...hosted) error {
	h := &d.hosting
	for i, server := range fresh {
		ctx, cancel := context.WithCancel(h.stateCtx)
		fresh[i].cancel = cancel
		if api := d.api.Load(); api != nil {
			api.History.Adopt(server.Server)
		}
		d.serve(h.states, ctx, server.name, server.Run)
	}
	h.add(fresh...)
	// A server answers once it has subscribed its partitions. Messages to it before that would be lost.
	for _, server := range fresh {
		if err := server.Inspect(h.stateCtx, func(*stateserver.State) {}); err != nil {
			return err
		}
	}
	return nil
}

// storedSchema returns the schema in the database, nil if there is none yet.
func (d *Daemon) storedSchema() (*do.Schema, error) {
	ctx, cancel := context.WithTimeout(d.hosting.stateCtx, orderTime)
	defer cancel()
	record, err := d.backend.Schema(ctx)
	if err != nil || record.Version == 0 {
		return nil, err
	}
	return do.ParseSchema(record.Text)
}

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

// stateConfig returns the settings of a State, which are the same for one that begins as a standby.
func (c *Config) stateConfig(partitions []do.Partition) stateserver.Config {
	return stateserver.Config{
		Partitions: partitions, IdleUnload: c.IdleUnload, WriteInterval: c.WriteEvery, ReportInterval: c.ReportEvery,
	}
}
