package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/sys/throttle"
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

	pairs       []pair                        // by shard. Owned by the shard's open Work
	protections atomic.Pointer[[]ShardStatus] // of the shards here, as of the last step

	// Owned by run.
	core     *placement.Core
	part     *messagedirector.Participant
	works    sync.WaitGroup
	cancels  []context.CancelFunc // by shard: of the last Protect or Yield
	trouble  throttle.Limiter
	delays   []delay // by shard
	doubts   bool    // doubtChannel is subscribed
	distance int     // that the other daemons were told
	copies   []int   // the shards whose copyChannel is subscribed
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
		part: d.director.Join("cluster"),
	}
	p.pairs, p.cancels = make([]pair, len(p.shards)), make([]context.CancelFunc, len(p.shards))
	p.delays = make([]delay, len(p.shards))
	p.protections.Store(new([]ShardStatus))
	p.core = placement.New(placement.Config{
		Self: d.node.ID(), Shards: len(p.shards), State: d.cfg.has(roleState), Database: d.cfg.has(RoleDatabase),
		EndTime: max(d.cfg.DBWait, leastEndTime),
	})
	return p
}

// placerChannel is where a daemon gets orders for as long as it runs, so that it can refuse them while it ends.
func placerChannel(daemon do.ID) do.Channel { return do.ControlOf(do.RoleDirector, daemon) }

func (p *placer) run(ctx context.Context) (err error) {
	working, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		cancel()
		p.works.Wait()
		for shard := range p.pairs {
			p.drop(shard)
		}
		p.part.Leave()
		p.err = err
		close(p.ended)
	}()
	p.subscribe(placerChannel(p.c.d.node.ID()), true)
	tick := time.Tick(placement.TickEvery)
	var batch []wire.Message
	inputs := []placement.Input{nil}
	for start, stop := time.Now(), ctx.Done(); ; {
		p.doubt()
		for _, in := range inputs {
			view := p.view()
			for _, o := range p.core.Step(time.Since(start), view, in) {
				if exit, ok := o.(placement.Exit); ok {
					return p.c.names.inError(exit.Err)
				}
				p.carryOut(working, o)
			}
			p.reportCopies(view)
		}
		p.c.tooFar.Store(p.core.TooFar())
		p.protections.Store(new(p.describe(time.Since(start))))
		inputs = inputs[:0]
		select {
		case <-tick:
			inputs = append(inputs, nil)
		case in := <-p.inputs:
			inputs = append(inputs, in)
		case <-p.part.Inbox().Wake():
			ok, err := p.part.Inbox().Take(&batch)
			if err != nil {
				return err
			}
			for i := 0; ok && i < len(batch); i++ {
				if o, is := batch[i].Body.(*wire.Order); is {
					inputs = append(inputs, placement.Message{Peer: batch[i].From.ID, Order: o})
				}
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
	p.c.names.learn(daemons)
	v := placement.View{Complete: complete, Term: p.c.d.node.Leads(), Cut: p.c.d.node.Cut(), Behind: p.behind()}
	doubters, _ := p.c.d.director.Subscribers(doubtChannel)
	if p.doubts {
		doubters = append(doubters, p.c.d.node.ID())
	}
	distances := p.distances()
	copies := p.allCopies()
	for _, d := range daemons {
		v.Daemons = append(v.Daemons, placement.Daemon{
			ID: d.ID, Shards: p.shardsOf(d.Hosts), Standbys: p.shardsOf(d.Standbys),
			Database: d.Database, Takes: placement.Offer{Shards: d.Takes, Database: d.TakesDatabase}, Connected: d.Connected,
			Doubts: slices.Contains(doubters, d.ID), Distance: distances[d.ID], Copies: copies[d.ID],
		})
	}
	return v
}

func (p *placer) shardsOf(partitions []do.Partition) (shards []int) {
	for _, partition := range partitions {
		if int(partition) < len(p.shards) { // the first of each shard
			shards = append(shards, int(partition))
		}
	}
	return shards
}

func (p *placer) carryOut(ctx context.Context, o placement.Output) {
	self := p.c.d.node.ID()
	switch o := o.(type) {
	case placement.Message:
		p.send(placerChannel(o.Peer), o.Order)
	case placement.Offer:
		p.subscribe(messagedirector.HostChannel(self), o.Shards)
		p.subscribe(messagedirector.DatabaseChannel(self), o.Database)
	case placement.Work:
		working, cancel := context.WithCancel(ctx)
		if o.Op == placement.Protect || o.Op == placement.Yield {
			p.cancels[o.Shard] = cancel
		}
		p.works.Go(func() {
			defer cancel()
			p.input(ctx, p.do(working, o))
		})
	case placement.Cancel:
		p.cancels[o.Shard]()
	case placement.Moved:
		if waits, ok := p.moves.Load(o.Move); ok {
			waits.(chan error) <- p.c.names.inError(o.Err)
		}
	case placement.Reach:
		p.tellReach(o)
	case placement.Abdicate:
		p.c.abdicated.Store(o.Term)
	case placement.Trouble:
		if p.trouble.AllowAbout(o.What, time.Now(), sayAgain) {
			p.c.d.log.Warn("cluster: "+o.What, "err", p.c.names.inError(o.Err))
		}
	}
}

func (p *placer) input(ctx context.Context, in placement.Input) {
	select {
	case p.inputs <- in:
	case <-ctx.Done():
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

// Moved says what a move by hand has done.
type Moved struct {
	From string `json:"from"` // the daemon that had the partition; empty: it was there already
	To   string `json:"to"`

	Shard      int            `json:"shard"`      // of the partition
	Partitions []do.Partition `json:"partitions"` // all of the shard, which move together
}

// MovePartition moves the shard of a partition to the daemon with a name or bus address. Errors are sentences for people.
func (d *Daemon) MovePartition(ctx context.Context, p do.Partition, to string) (Moved, error) {
	c := d.cluster
	if c == nil {
		return Moved{}, errors.New("a single daemon hosts all partitions: moving one requires cluster: true")
	}
	if !slices.Contains(c.partitions, p) {
		return Moved{}, fmt.Errorf("there is no partition %d: they are 0 to %d", p, slices.Max(c.partitions))
	}
	s := c.patientStatus(ctx)
	target, err := s.find(to)
	if err != nil {
		return Moved{}, err
	}
	m := Moved{To: target.title(), Shard: p.Shard(d.cfg.Shards)}
	m.Partitions = c.placer.shards[m.Shard]
	from := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool {
		return slices.ContainsFunc(d.Hosts, func(h Hosts) bool { return slices.Contains(h.Partitions, p) })
	})
	if from < 0 {
		return m, fmt.Errorf("no daemon hosts partition %d right now: try again in a few seconds", p)
	}
	if s.Daemons[from].ID == target.ID {
		return m, nil
	}
	m.From = s.Daemons[from].title()
	if target.State != StateReady && target.State != StateUnready {
		return m, fmt.Errorf("%s is %s: %s", m.To, target.State, target.Reason)
	}
	leads := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool { return slices.Contains(d.Roles, RoleLeader) })
	if leads < 0 {
		return m, placement.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	var done result
	if err = d.node.Ask(ctx, s.Daemons[leads].ID, order{Move: &placement.Move{Shard: m.Shard, To: target.ID}}, &done); done.Error != "" {
		err = errors.New(done.Error)
	}
	return m, err
}

// patientStatus asks again, a few times, while a daemon is silent. The status has neither the address nor the roles of one that is only busy.
func (c *cluster) patientStatus(ctx context.Context) Status {
	const tries = 5
	for try := 1; ; try++ {
		s := c.status(ctx)
		if try == tries || !slices.ContainsFunc(s.Daemons, func(d DaemonStatus) bool { return d.State == StateSilent }) {
			return s
		}
	}
}

// title names a daemon for people.
func (s *DaemonStatus) title() string { return strings.TrimSpace(s.Name + " " + s.Bus) }

// find returns the daemon with a name or a bus address. A dead one counts only if no other one has it.
func (s *Status) find(name string) (*DaemonStatus, error) {
	var found, dead []*DaemonStatus
	for i := range s.Daemons {
		d := &s.Daemons[i]
		switch {
		case d.Name != name && d.Bus != name:
		case d.State == StateDead:
			dead = append(dead, d)
		default:
			found = append(found, d)
		}
	}
	if len(found) == 0 && len(dead) > 0 {
		return dead[0], nil
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("there is no daemon %s: otpd status shows their names and addresses", name)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%d daemons have the name %s: use the address that otpd status shows under BUS", len(found), name)
}

// serveMove is /partitions on the admin port: PUT with partition=N and to=DAEMON moves one.
func (d *Daemon) serveMove(w http.ResponseWriter, r *http.Request) {
	if !d.mayCommand(w, r) {
		return
	}
	q := r.URL.Query()
	p, err := strconv.ParseUint(q.Get("partition"), 10, 16)
	if err != nil {
		http.Error(w, fmt.Sprintf("partition=%s is not a partition number", q.Get("partition")), http.StatusBadRequest)
		return
	}
	moved, err := d.MovePartition(r.Context(), do.Partition(p), q.Get("to"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	WriteJSON(w, moved)
}
