package daemon

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
)

// cluster is this daemon's part in a cluster of several. The daemons meet in the database. One of them leads: it says who hosts which
// partition. Each shard has a state server of its own, and moves as a whole.
type cluster struct {
	d          *Daemon
	daemons    *sqldb.Daemons
	partitions []do.Partition   // of the cluster
	cert       *tls.Certificate // of this daemon, for the bus
	host       *messagedirector.Participant
	ended      chan struct{} // closed when host takes nothing any more
	moves      sync.Mutex    // held while a partition moves away, and for host.Route

	given, taken atomic.Uint64 // partitions that moved away from here, and here
	leaves       atomic.Bool   // the daemon ends
	refused      sync.Map      // partitions that the daemon did not host to which this one gave them

	deciding sync.Mutex // held while the leader looks and gives orders
	leader   leader     // Guarded by deciding.
}

const (
	beatEvery = time.Second
	orderTime = 10 * time.Second // for one order
	hostTime  = 30 * time.Second // until each partition has a host at the start
)

// alone returns an error if the daemons of a cluster run on the database: a single daemon would take it away from them.
func (d *Daemon) alone(ctx context.Context) error {
	found, err := d.backend.Daemons(ctx)
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("db: the daemons of a cluster run on it %v: join them with cluster: true, or end them first: %w", found, ErrConfig)
}

// join enters the cluster, connects with its daemons, and waits until each partition has a host.
func (d *Daemon) join(ctx context.Context, partitions []do.Partition) error {
	route, port, err := routeAddress(d.cfg.busAddress())
	if err != nil {
		return err
	}
	cert, err := d.certify(ctx)
	if err != nil {
		return err
	}
	c := &cluster{d: d, partitions: partitions, cert: cert, ended: make(chan struct{})}
	me := sqldb.Daemon{ID: newID(), Name: hostname(), Route: route, Shards: d.cfg.Shards}
	if d.cfg.has(roleAgent) {
		me.Clients = d.cfg.Listen
	}
	others, err := c.enter(ctx, me)
	if err != nil {
		return err
	}
	if err := c.unreached(ctx, others); err != nil { // those that died a moment ago are among them
		d.log.Warn("cluster: this daemon cannot join while these live", "err", err)
	}
	var routes []string
	for _, o := range others {
		routes = append(routes, o.Route)
	}
	bus := messagedirector.BusConfig{ID: me.ID, Certificate: cert, Arbiter: c.daemons, RoutePort: port, Routes: routes, Answer: c.answer}
	bus.Name = me.Name
	if err := d.startBus(ctx, bus); err != nil {
		return errors.Join(err, c.unreached(ctx, others))
	}
	if err := c.introduce(ctx, route); err != nil {
		return err
	}
	if _, err := c.daemons.Beat(ctx); err != nil { // from now on it knows the other processes, and no new daemon leads
		return err
	}
	d.cluster = c
	c.host = d.director.Join("cluster")
	s, sctx := d.begin()
	for _, run := range []func(context.Context) error{c.beat, c.lead, c.take} {
		d.serve(s, sctx, "cluster", run)
	}
	return c.complete(ctx)
}

// enter adds this daemon to those in the database, and returns the others. After a failover that takes some seconds.
func (c *cluster) enter(ctx context.Context, me sqldb.Daemon) (others []sqldb.Daemon, err error) {
	for first := true; ; first = false {
		c.daemons, others, err = c.d.backend.Enter(ctx, me)
		switch {
		case errors.Is(err, sqldb.ErrShards):
			return nil, fmt.Errorf("shards: %w: %w", err, ErrConfig)
		case !errors.Is(err, sqldb.ErrFailover):
			return others, err
		case first:
			c.d.log.Info("cluster: the database was restarted, has failed over or is a copy: waiting 5 s for running daemons to report")
		}
		time.Sleep(beatEvery / 10) // Enter notices the end of ctx
	}
}

// routeAddress returns where the other daemons connect: the port behind that of the bus.
func routeAddress(bus string) (addr string, port int, err error) {
	host, text, err := net.SplitHostPort(bus)
	if err != nil {
		return "", 0, fmt.Errorf("bus: %w", err)
	}
	if port, err = strconv.Atoi(text); err != nil {
		return "", 0, fmt.Errorf("bus: port %q: %w", text, ErrConfig)
	}
	port++
	for tries := 0; text == "0"; tries++ {
		port = 20_000 + rand.IntN(12_000) // below the ports that the system gives to others meanwhile
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			err = l.Close()
		}
		if err == nil {
			break
		}
		if tries == 10 {
			return "", 0, fmt.Errorf("bus: %w", err)
		}
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), port, nil
}

// complete waits until each partition has a host, and somebody the database role.
func (c *cluster) complete(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	look := time.NewTicker(leadEvery / 4)
	defer look.Stop()
	for {
		daemons, complete := c.d.node.Daemons()
		if complete && len(c.vacant(daemons)) == 0 && slices.ContainsFunc(daemons, hasDatabase) {
			return nil
		}
		select {
		case <-look.C:
		case err := <-c.d.failed:
			return err
		case <-ctx.Done():
			if role := c.lacks(daemons); role != "" {
				return fmt.Errorf("cluster: no daemon has the role %s: start one: %w", role, ctx.Err())
			}
			return fmt.Errorf("cluster: nobody hosts the partitions %v: %w", c.vacant(daemons), ctx.Err())
		}
	}
}

// vacant returns the partitions that no daemon hosts.
func (c *cluster) vacant(daemons []messagedirector.DaemonInfo) []do.Partition {
	return slices.DeleteFunc(slices.Clone(c.partitions), func(p do.Partition) bool {
		return slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool { return slices.Contains(d.Hosts, p) })
	})
}

// beat tells the others in the database that this daemon lives.
func (c *cluster) beat(ctx context.Context) error {
	tick := time.NewTicker(beatEvery)
	defer tick.Stop()
	tell := func(ctx context.Context, what func(context.Context) error) {
		ctx, cancel := context.WithTimeout(ctx, beatEvery)
		defer cancel()
		if err := what(ctx); err != nil && ctx.Err() == nil {
			c.d.log.Warn("cluster: while the database is away, no daemon can join, and none takes over from one that dies", "err", err)
		}
	}
	for {
		select {
		case <-tick.C:
			tell(ctx, func(ctx context.Context) error { _, err := c.daemons.Beat(ctx); return err })
		case <-ctx.Done():
			tell(context.WithoutCancel(ctx), c.daemons.Leave)
			return nil
		}
	}
}

// order is what one daemon asks of another.
type order struct {
	Host     []do.Partition `json:"host,omitempty"`     // take these over, which nobody hosts
	Database bool           `json:"database,omitempty"` // take the database role over
	Term     uint64         `json:"term,omitempty"`     // in which the sender of the two above leads: one that was cut off may not know the present leader
	Give     []do.Partition `json:"give,omitempty"`     // hand these over
	To       do.ID          `json:"to"`                 // to this daemon
	Back     []do.Partition `json:"back,omitempty"`     // these, which you gave, are not hosted here
	Taken    bool           `json:"taken,omitempty"`    // answer when you have taken in what was sent of a partition
	Lead     bool           `json:"lead,omitempty"`     // you lead: have whoever hosts these give them
	Status   bool           `json:"status,omitempty"`   // say how you are
	Newcomer *newcomer      `json:"newcomer,omitempty"` // it wants to join: say whether you can live with it
}

// result is the answer to an order.
type result struct {
	Error  string        `json:"error,omitempty"`
	Status *DaemonStatus `json:"status,omitempty"`
}

// ask gives an order to a daemon, which may be this one, and waits until it is carried out.
func (c *cluster) ask(ctx context.Context, to do.ID, o order) error {
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	var done result
	if err := c.d.node.Ask(ctx, to, o, &done); err != nil {
		return err
	}
	if done.Error != "" {
		return errors.New(done.Error)
	}
	return nil
}

// answer carries out an order.
func (c *cluster) answer(request []byte) []byte {
	var o order
	err := json.Unmarshal(request, &o)
	if err == nil && o.Database {
		err = c.leads(o.Term)
	}
	if err == nil && o.Database && c.d.hosting.databaseServer() == nil {
		err = c.d.startDatabase()
	}
	if err == nil && len(o.Host) > 0 {
		err = c.takeOver(o.Host, o.Term)
	}
	for _, p := range o.Give {
		switch {
		case err != nil:
		case o.Lead:
			err = c.moveByHand(p, o.To)
		default:
			err = c.give(p, o.To)
		}
	}
	if err == nil && o.Newcomer != nil {
		err = c.accept(c.d.hosting.stateCtx, o.Newcomer)
	}
	if err == nil && o.Taken {
		err = c.caughtUp()
	}
	for _, p := range o.Back {
		c.refused.Store(p, true)
	}
	var done result
	if err != nil {
		done.Error = err.Error()
	}
	if o.Status {
		s := c.d.own()
		done.Status = &s
	}
	b, _ := json.Marshal(done) // cannot fail
	return b
}

// errEnds says that a daemon does not take what it was sent.
var errEnds = errors.New("the daemon ends")

// caughtUp waits until the daemon has taken in what it was sent of partitions.
func (c *cluster) caughtUp() error {
	for {
		select {
		case <-c.ended:
			return errEnds
		default:
		}
		if c.host.Inbox().Stats().Bytes == 0 {
			return nil
		}
		time.Sleep(time.Millisecond / 10)
	}
}

// leads returns an error if the daemon that led in a term does not lead any more.
func (c *cluster) leads(term uint64) error {
	ctx, cancel := context.WithTimeout(c.d.hosting.stateCtx, orderTime)
	defer cancel()
	return c.daemons.Leads(ctx, term)
}

// hostname names this machine for people.
func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "otpd"
	}
	return name
}
