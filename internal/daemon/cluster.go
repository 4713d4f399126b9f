package daemon

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
)

// cluster is this daemon's part in a cluster of several, which meet in the database.
type cluster struct {
	d          *Daemon
	daemons    *sqldb.Daemons
	partitions []do.Partition   // of the cluster
	cert       *tls.Certificate // of this daemon, for the bus
	placer     *placer
	pinger     pinger
	names      names
	abdicated  atomic.Uint64 // see arbiter
	tooFar     atomic.Bool   // the same
	joined     atomic.Bool   // placer is set
	trouble    atomic.Value  // string: what the log has said last about the database; empty: it works

	spreader atomic.Pointer[spreader] // nil until the daemon has started

	given, taken atomic.Uint64 // partitions that moved away from here, and here
	failovers    atomic.Uint64 // shards that a standby here has taken from a dead owner
	lost         atomic.Uint64 // partitions that were claimed here without their objects
}

const (
	beatEvery  = time.Second
	reportTime = 5 * beatEvery / 2 // in which a running daemon beats once the database is back
	orderTime  = 10 * time.Second  // for one order
	hostTime   = 30 * time.Second  // until each partition has a host at the start
)

// alone returns an error if the daemons of a cluster run on the database: a single daemon would take it away from them.
func (d *Daemon) alone(ctx context.Context) error {
	found, err := d.backend.Daemons(ctx)
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("db: a cluster is running on this database %v: join it with cluster: true, or stop it first: %w", found, ErrConfig)
}

// join enters the cluster, connects with its daemons, and waits until each partition has a host.
func (d *Daemon) join(ctx context.Context, opening database.Opening) error {
	route, port, err := routeAddress(d.cfg.busAddress())
	if err != nil {
		return err
	}
	cert, err := d.certify(ctx)
	if err != nil {
		return err
	}
	c := &cluster{d: d, partitions: opening.Partitions, cert: cert}
	me := sqldb.Daemon{ID: newID(), Name: d.cfg.name(), Route: route, Shards: d.cfg.Shards}
	if d.cfg.has(roleAgent) {
		me.Clients = d.cfg.endpoints(0)[0].String()
	}
	others, err := c.enter(ctx, me)
	if err != nil {
		return err
	}
	d.entered = c
	if len(others) == 0 && c.awaitSilent(ctx) {
		if others, err = c.enter(ctx, me); err != nil {
			return err
		}
	}
	if err := c.unreached(ctx, others); err != nil { // no warning: if it lasts, startBus fails with the same list
		d.log.Info("cluster: some daemons do not answer; they may be starting, or may just have stopped", "reason", err)
	}
	var routes []string
	for _, o := range others {
		routes = append(routes, o.Route)
	}
	bus := messagedirector.BusConfig{ID: me.ID, Certificate: cert, RoutePort: port, Routes: routes, Answer: c.answer}
	bus.Name, bus.Arbiter = me.Name, arbiter{c.daemons, &c.abdicated, &c.tooFar}
	if err := d.startBus(ctx, bus); err != nil {
		return errors.Join(err, c.unreached(ctx, others), d.tokenAdvice())
	}
	if err := c.introduce(ctx, route); err != nil {
		return err
	}
	if err := c.adoptWorldFile(ctx, opening.Cluster.ID); err != nil { // not before: it moves the file away
		return err
	}
	if err := d.reseal(ctx); err != nil {
		return err
	}
	if _, err := c.daemons.Beat(ctx); err != nil { // from now on it knows the other processes, and no new daemon leads
		return err
	}
	c.pinger.note(nil, false)
	d.cluster, c.placer = c, newPlacer(c)
	c.joined.Store(true)
	for _, run := range []func(context.Context) error{c.beat, c.ping, c.placer.run} { // the daemon beats until its shards are gone
		s, sctx := d.begin()
		d.serve(s, sctx, "cluster", run)
	}
	return c.complete(ctx)
}

// killedTime is a little longer than a killed daemon counts as alive in the database.
const killedTime = 6 * time.Second

// enter adds this daemon to those in the database, and returns the others. It waits while the database cannot tell who is alive.
func (c *cluster) enter(ctx context.Context, me sqldb.Daemon) ([]sqldb.Daemon, error) {
	for first, began := true, time.Now(); ; first = false {
		daemons, others, err := c.d.backend.Enter(ctx, me)
		if err == nil {
			c.daemons = daemons
		}
		switch differs := errors.Is(err, sqldb.ErrShards); {
		case differs && time.Since(began) > killedTime:
			return nil, fmt.Errorf("shards: %w: %w", err, ErrConfig)
		case !differs && !errors.Is(err, sqldb.ErrFailover):
			return others, err
		case first:
			c.d.log.Info("cluster: waiting 5 s to see which daemons are running", "reason", err)
		}
		time.Sleep(beatEvery / 10) // Enter notices the end of ctx
	}
}

// awaitSilent gives daemons that have not left in order the time to report, and says whether there are any. After an outage of the
// database all look dead, and this one would begin a new world beside theirs.
func (c *cluster) awaitSilent(ctx context.Context) bool {
	if seen, err := c.daemons.Seen(ctx); err == nil && !slices.ContainsFunc(seen, func(s sqldb.Seen) bool { return s.Joined }) {
		return false
	}
	sleep.For(ctx, reportTime)
	return true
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
	waiting, cancel := c.untilStalled(ctx, hostTime)
	defer cancel()
	look := time.Tick(placement.TickEvery / 2)
	for {
		daemons, complete := c.d.node.Daemons()
		if complete && len(c.vacant(daemons)) == 0 && slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool { return d.Database }) {
			return nil
		}
		select {
		case <-look:
		case err := <-c.d.failed:
			return err
		case <-waiting.Done():
			why := cmp.Or(ctx.Err(), context.DeadlineExceeded)
			if role := c.lacks(daemons); role != "" {
				return fmt.Errorf("cluster: no daemon has the role %s: start one: %w", role, why)
			}
			return fmt.Errorf("cluster: no daemon hosts the partitions %v: %w", c.vacant(daemons), why)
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
	tick := time.Tick(beatEvery)
	for lacked := ""; ; {
		daemons, complete := c.d.node.Daemons()
		if role := c.lacks(daemons); complete && role != lacked && c.d.node.Leads() != 0 {
			if lacked = role; role != "" {
				c.d.log.Warn("cluster: waiting for a daemon with this role", "role", role)
			}
		}
		select {
		case <-tick:
			c.tell(ctx, func(ctx context.Context) error { _, err := c.daemons.Beat(ctx); return err })
		case <-ctx.Done():
			return nil
		}
	}
}

// tell writes this daemon's row. The log has the beginning and the end of an outage.
func (c *cluster) tell(ctx context.Context, what func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, beatEvery)
	defer cancel()
	err, trouble := what(ctx), ""
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return
	case errors.Is(err, database.ErrUnavailable):
		trouble = "cluster: the database is away for this daemon: while no daemon reaches it, none can join and there is no failover"
	default: // as when a daemon has stalled with the lock on the table of daemons
		trouble = "cluster: the database answers, but does not record this daemon: joins and failovers wait until it does"
	}
	switch before, _ := c.trouble.Swap(trouble).(string); {
	case trouble == before:
	case err == nil:
		c.d.log.Info("cluster: the database is back")
	default:
		c.d.log.Warn(trouble, "err", err)
	}
}

// order is what one daemon asks of another for an operator, or to join.
type order struct {
	Move     *placement.Move `json:"move,omitempty"`     // you lead: move a shard
	Status   bool            `json:"status,omitempty"`   // say how you are
	Yield    bool            `json:"yield,omitempty"`    // give up a role of the game
	Role     string          `json:"role,omitempty"`     // that role
	Newcomer *newcomer       `json:"newcomer,omitempty"` // it wants to join: say whether you can live with it
	Admin    json.RawMessage `json:"admin,omitempty"`    // answer this question of the admin API

	TakeRole *placement.RoleMove `json:"take_role,omitempty"` // fetch a role from its daemon
	GiveRole *placement.RoleMove `json:"give_role,omitempty"` // give it up when its handlers have ended
	Classes  bool                `json:"classes,omitempty"`   // say which classes your game knows
	Seats    []string            `json:"seats,omitempty"`     // you host partition 0: describe these pools
}

// result is the answer to an order.
type result struct {
	Error  string          `json:"error,omitempty"`
	Unsure bool            `json:"unsure,omitempty"` // Error is errUnsure
	Status *DaemonStatus   `json:"status,omitempty"`
	Admin  json.RawMessage `json:"admin,omitempty"`

	Classes knowledge.Classes     `json:"classes,omitempty"`
	Seats   map[string][]seatLoad `json:"seats,omitempty"`
}

// answer carries out an order.
func (c *cluster) answer(request []byte) []byte {
	var o order
	var done result
	err := json.Unmarshal(request, &o)
	switch {
	case err != nil:
	case o.Admin != nil:
		done.Admin = c.d.answerAPI(o.Admin)
	case o.Status:
		done.Status = new(c.d.own())
	case o.Classes:
		done.Classes = c.d.game.knows()
	case o.Seats != nil:
		done.Seats = c.d.ownSeats(context.Background(), o.Seats)
	case o.Yield:
		err = c.d.yield(o.Role)
	case o.TakeRole != nil:
		err = c.spreader.Load().take(o.TakeRole)
	case o.GiveRole != nil:
		err = c.spreader.Load().give(o.GiveRole)
	case o.Newcomer != nil:
		err = c.accept(c.d.hosting.stateCtx, o.Newcomer)
	case o.Move != nil && c.joined.Load():
		err = c.placer.move(o.Move)
	default:
		err = placement.ErrNoLeader
	}
	if err != nil {
		done.Error, done.Unsure = err.Error(), errors.Is(err, errUnsure)
	}
	b, _ := json.Marshal(done) // cannot fail
	return b
}

// hostname names this machine for people.
func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "otpd"
	}
	return name
}

// local reports whether only this machine reaches an address. BusConfig says what an empty one is.
func local(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == "localhost" || ip != nil && ip.IsLoopback()
}

// tokens returns the tokens that the bus accepts. The daemon itself uses the first.
func (c *Config) tokens() []string {
	if c.BusToken == "" {
		return nil
	}
	tokens := strings.Split(c.BusToken, ",")
	for i := range tokens {
		tokens[i] = strings.Trim(tokens[i], " ")
	}
	return tokens
}

func (c *Config) checkTokens() error {
	for _, token := range c.tokens() {
		if token == "" {
			return errors.New("one of its tokens is empty: remove the extra comma")
		}
		if err := messagedirector.CheckToken(token); err != nil {
			return err
		}
	}
	return nil
}

// startBus serves the bus, if there is one. more is what a daemon of a cluster needs in addition.
func (d *Daemon) startBus(ctx context.Context, more messagedirector.BusConfig) error {
	if d.cfg.Bus == "" {
		return nil
	}
	host, portText, err := net.SplitHostPort(d.cfg.Bus)
	if err != nil {
		return fmt.Errorf("bus: %w", err)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return fmt.Errorf("bus: port %q: %w", portText, ErrConfig)
	}
	more.StartServer = natsserver.Start
	more.Name, more.Host, more.Port, more.Role = cmp.Or(more.Name, d.cfg.NodeName, "otpd"), host, port, d.game.roles()
	more.Program = d.game.release
	more.Token = crand.Text()
	if tokens := d.cfg.tokens(); len(tokens) > 0 {
		more.Token, more.OtherTokens = tokens[0], tokens[1:]
	}

	// A single daemon has no authority. With a fixed token, its join URL has to stay the same at each start.
	if more.Certificate == nil && !local(host) {
		cert, err := authority.Derived(more.Token, d.worldID[:])
		if err != nil {
			return fmt.Errorf("bus: %w", err)
		}
		more.Certificate = &cert
	}

	if d.node, err = d.director.Serve(ctx, more); err != nil {
		return fmt.Errorf("bus: %w", err)
	}
	s, sctx := d.begin()
	d.serve(s, sctx, "bus", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-d.node.Done():
			return d.node.Err()
		}
	})
	return nil
}

// names remembers what the daemons of the cluster are called. Those that are gone stay, since the log has most to say about them.
type names struct{ known sync.Map } // do.ID to string

func (n *names) learn(daemons []messagedirector.DaemonInfo) {
	for _, d := range daemons {
		if n.of(d.ID) == "" {
			n.known.Store(d.ID, d.Name)
		}
	}
}

// of returns "" for a daemon that this one has never met.
func (n *names) of(id do.ID) string {
	name, _ := n.known.Load(id)
	text, _ := name.(string)
	return text
}

// in adds the names to a text of package placement, which knows daemons only by id.
func (n *names) in(text string) string {
	if text != "" {
		n.known.Range(func(id, name any) bool {
			text = strings.ReplaceAll(text, "daemon "+id.(do.ID).String(), "daemon "+name.(string)+" ("+id.(do.ID).String()+")")
			return true
		})
	}
	return text
}

// inError is in for an error, which may be nil.
func (n *names) inError(err error) error {
	if err == nil {
		return nil
	}
	return namedError{err, n.in(err.Error())}
}

type namedError struct {
	err  error
	text string
}

func (e namedError) Error() string { return e.text }
func (e namedError) Unwrap() error { return e.err }
