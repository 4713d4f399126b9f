package daemon

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/subjects"
	"github.com/otpd/otpd/internal/daemon/cpu"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
)

// Daemon is a running process of server roles.
type Daemon struct {
	// Set before Start returns, then read-only.
	given      Config // the configuration at the start
	cfg        Config // the same with the number of partitions that the cluster has
	log        *slog.Logger
	director   *messagedirector.Director
	backend    *sqldb.Backend
	guard      devGuard
	inherited  string // with handsOff: the settings that production has recorded
	hosting    hosting
	world      world
	worldID    do.ID       // of the database
	fileGone   atomic.Bool // see errFileGone
	production production
	dbDeadline time.Time // until which this start waits for its database
	reached    int64     // the latest time of the earlier runs: see clockRecord
	backups    backups
	game       Hosted
	ais        []*runningAI // of game
	bids       bids
	acme       *acmeManager         // nil without a domain
	cluster    *cluster             // nil: there is one daemon
	entered    *cluster             // the same, but set as soon as this daemon is among those in the database
	authority  *authority.Authority // of the cluster, or nil
	resealing  bool                 // the authority is sealed with a token other than the first
	agents     []*clientagent.Pool
	sockets    []transport.Sockets   // of each agent
	node       *messagedirector.Node // nil without a bus
	admin      *admin                // nil without one
	gateway    *routes.Gateway       // nil until the bus runs
	records    recordings
	traces     traces
	load       cpu.Meter
	agencies   agencies
	superseded *clientagent.Superseded // nil: there are none
	written    []string                // files of the data directory that are removed at the end
	unlock     func() error            // releases the data directory; nil if it is not locked
	onStep     func(startStep)         // see origin

	// Each group of roles has a context of its own, so that they can end in order.
	stages []*stage

	cert    atomic.Pointer[certified] // the present certificate
	changes chan change               // requests for the goroutine of keep

	api atomic.Pointer[subjects.API] // nil until the agents run

	adminKey   string // allows to drain by the admin port
	drainOrder sync.Mutex
	draining   atomic.Pointer[draining] // changed with drainOrder held; nil: it does not drain

	stopBy atomic.Pointer[time.Time] // see leaveDeadline; nil: the daemon is not stopping

	loading atomic.Int64 // games in this process that are loading their worlds: see holdReadiness

	up     atomic.Bool // Start is done: others may ask how this daemon is
	once   sync.Once
	failed chan error // the first role that ended on its own
	ended  chan struct{}
	err    error // valid once ended is closed

	restrictions sqldb.Restrictions // with which the agents have started

	hasRunInProduction bool // the data has, and this is dev mode: see guardData
}

// stage is a group of roles that end together.
type stage struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Director returns the daemon's director, for AIs in the same process.
func (d *Daemon) Director() *messagedirector.Director { return d.director }

// Addrs returns the addresses for clients, one for each agent.
func (d *Daemon) Addrs() []net.Addr {
	addrs := make([]net.Addr, len(d.agents))
	for i, a := range d.agents {
		addrs[i] = a.Addr()
	}
	return addrs
}

// AdminAddr returns the address of the admin port, empty if there is none.
func (d *Daemon) AdminAddr() string {
	if d.admin == nil {
		return ""
	}
	return d.admin.addr()
}

// BusAddr returns the address at which AI processes join, empty without a bus.
func (d *Daemon) BusAddr() string {
	if d.node == nil {
		return ""
	}
	u, err := url.Parse(d.node.URL())
	if err != nil {
		return ""
	}
	return u.Host
}

// JoinURL returns the URL with which AI processes and tools join, including the credential. It is empty without a bus.
func (d *Daemon) JoinURL() string {
	if d.node == nil {
		return ""
	}
	return d.node.URL()
}

// Pin returns the SHA-256 by which a client can recognise the daemon: that of the certificate, or of the cluster's authority if that has
// issued it.
func (d *Daemon) Pin() [32]byte {
	cert := d.cert.Load().Certificate
	if root := authority.Root(cert); d.authority != nil && root == d.authority.Pin() {
		return root
	}
	return transport.Pin(cert)
}

// Start starts all roles, or none: after an error, those that were started are stopped again, and the database
// and the saved world are left so that the program before this one can run on them.
func Start(ctx context.Context, cfg Config, log *slog.Logger) (*Daemon, error) {
	return start(ctx, cfg, log, origin{})
}

// origin is what a daemon gets besides its settings, from its program or from the daemon before it.
type origin struct {
	game     Hosted
	given    *Config    // the settings of the first start, without the ports that were chosen then
	cert     *certified // the old certificate, which clients know
	schema   *do.Schema // replaces the schema of the database
	adminKey string     // the old one, so that an open console goes on

	onStep func(startStep) // lets a test kill the start after a step; may be nil
}

// startStep names a step of a start after which the database or the world's files are in a new state.
type startStep string

const (
	epochRaised   startStep = "epoch raised"
	fileReading   startStep = "reading the file"
	fileDecoded   startStep = "file decoded"
	fileRead      startStep = "file read"
	fileInherited startStep = "file inherited"
	journalOpened startStep = "journal opened"
	statesStarted startStep = "states started"
	journalFilled startStep = "journal filled"
	worldServed   startStep = "world served"
	gameStarted   startStep = "game started"
	startEnded    startStep = "start ended"
)

func (d *Daemon) reach(step startStep) {
	if d.onStep != nil {
		d.onStep(step)
	}
}

func start(ctx context.Context, cfg Config, log *slog.Logger, from origin) (d *Daemon, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := checkTravel(cfg, from.game.TimeOffset); err != nil {
		return nil, err
	}
	d = &Daemon{given: cfg, cfg: cfg, log: log, changes: make(chan change), adminKey: cmp.Or(from.adminKey, crand.Text()), failed: make(chan error, 64), ended: make(chan struct{})}
	d.game, d.acme = from.game, newACME(cfg, log)
	d.onStep = from.onStep
	if from.given != nil {
		d.given = *from.given
	}
	d.bids.began = time.Now()
	for _, a := range d.game.AIs {
		d.ais = append(d.ais, &runningAI{HostedAI: a})
	}
	defer func() {
		if err != nil {
			err = errors.Join(d.explainFullDisk(d.explainGuard(err)), d.stop(nil))
			d = nil
		}
	}()
	if err := d.becomeUser(); err != nil {
		return d, err
	}
	if d.director, err = messagedirector.New(messagedirector.Config{
		Log: log, PeerLimit: cfg.BusQueue << 20, PeersLimit: cfg.BusQueues << 20, TimeOffset: d.game.TimeOffset,
	}); err != nil {
		return d, err
	}
	d.resumeClock()
	var schema *do.Schema
	if cfg.Schema != "" {
		if schema, err = d.readSchema(cfg.Schema); err != nil {
			return d, err
		}
	}
	if !cfg.issues() {
		if err := d.ownCertificate(from.cert); err != nil {
			return d, err
		}
	}
	if err := os.MkdirAll(cfg.Data, 0o700); err != nil {
		return d, fmt.Errorf("data directory: %w", err)
	}
	if d.unlock, err = Lock(cfg.Data); err != nil {
		return d, fmt.Errorf("data directory: %w", err)
	}
	d.dbDeadline = time.Now().Add(cfg.DBWait)
	if err := d.awaitDatabase(ctx, d.admit); err != nil {
		return d, err
	}
	d.makeRoomToStart()
	if !cfg.trusted() && !cfg.issues() {
		cert, err := sameAsBefore(cfg.Data, d.cert.Load(), d.realNow())
		if err != nil {
			return d, err
		}
		d.cert.Store(cert)
	}
	stale := []string{JoinFile}
	if cfg.Cluster {
		stale = nil
	}
	if err := clearFiles(cfg.Data, stale...); err != nil {
		return d, err
	}
	if err := free(cfg); err != nil { // now, while a refusal has nothing to take back
		return d, err
	}
	if cfg.Record != "" { // now, while a refusal has nothing to take back
		if err := os.MkdirAll(cfg.Record, 0o700); err != nil {
			return d, fmt.Errorf("record: %w", err)
		}
	}
	guard := func(ctx context.Context) error { return d.guardData(ctx, schema, from.schema, d.game.Schema) }
	if err := d.awaitDatabase(ctx, guard); err != nil {
		return d, err
	}
	d.guardLedger()
	d.guardClock()
	if d.game.Steps != nil && d.cfg.RunsSteps() {
		if err := d.game.Steps(ctx); err != nil {
			return d, err
		}
	}
	d.records.dir = cfg.Record
	d.traces.start(d)
	if err := d.startRoles(ctx, schema, from); err != nil {
		return d, err
	}
	d.startGateway()
	if err := d.startGame(ctx); err != nil {
		return d, err
	}
	d.reach(gameStarted)
	if err := d.readRestrictions(ctx); err != nil {
		return d, err
	}
	d.recordProduction(ctx, cfg.PerAddress) // before the first player, and after nearly all that can refuse a start
	d.markProduction(ctx)
	if err := d.startAgents(); err != nil {
		return d, err
	}
	if err := d.awaitAgents(ctx); err != nil {
		return d, err
	}
	d.startAPI()
	if cfg.Admin != "" {
		if d.admin, err = startAdmin(d, cfg.Admin); err != nil {
			return d, err
		}
	}
	d.world.endStart()
	d.reach(startEnded)
	if err := d.writeFiles(); err != nil {
		return d, err
	}
	s, sctx := d.begin()
	if cfg.Cluster {
		d.serve(s, sctx, JoinFile, d.followDaemons)
	}
	d.serve(s, sctx, "settings", func(ctx context.Context) error {
		return d.keep(ctx, time.Tick(lookEvery))
	})
	if d.acme != nil && len(d.agents) > 0 {
		d.serve(s, sctx, "domain", d.followACME)
	}
	d.serve(s, sctx, "backups", d.keepBackups)
	d.serve(s, sctx, "clock", d.watchClock)
	d.serve(s, sctx, "level", d.followLevel)
	if cfg.DB == "" {
		d.serve(s, sctx, DatabaseFile, d.watchDatabaseFile)
	} else if !cfg.Cluster {
		d.serve(s, sctx, "db", d.watchTakeover)
	}
	if cfg.Cluster && d.isProduction() {
		d.serve(s, sctx, productionFile, d.watchCommits)
	}
	d.serve(s, sctx, "health", d.logHealth)
	d.serve(s, sctx, "load", d.load.Run)
	if d.cluster != nil {
		d.serve(s, sctx, "cluster", d.turnAway)
		d.serve(s, sctx, "cluster", d.cluster.spreadRoles)
	}
	d.backend.Keep()
	d.up.Store(true)
	go d.watch()
	return d, nil
}

// startRoles starts the database role, the state servers and the bus.
func (d *Daemon) startRoles(ctx context.Context, schema *do.Schema, from origin) error {
	var opening database.Opening
	again := false
	err := d.awaitDatabase(ctx, func(ctx context.Context) (err error) {
		if again { // the address may lead to another server by now
			if err := d.admit(ctx); err != nil {
				return err
			}
		}
		again = true
		opening, err = d.openDatabase(ctx, schema)
		return err
	})
	if err != nil {
		return err
	}
	d.worldID = opening.Cluster.ID
	d.prepareBackups()
	if d.guard == scratchData {
		d.recordUsage(ctx, sqldb.Usage{Scratch: true})
	}
	if err := d.replaceSchema(ctx, cmp.Or(schema, from.schema)); err != nil {
		return err
	}
	d.readSuperseded(ctx)
	d.hosting.prepare(d)
	if d.cfg.Cluster {
		if err := d.join(ctx, opening); err != nil {
			return err
		}
		if err := d.recertify(); err != nil {
			return err
		}
		if d.followsCrash() {
			d.log.Warn(crashed+" on this data directory: the logs of the other daemons say what has taken over, and any shard that was lost", "lost", lostAgent)
		}
		return d.offerConfigured(ctx, schema)
	}
	if err := d.world.open(ctx); err != nil {
		return err
	}
	if err := errors.Join(d.startDatabase(), d.offerConfigured(ctx, schema)); err != nil {
		return err
	}
	if err := d.startStates(opening.Epoch, opening.Partitions, d.world.of); err != nil {
		return err
	}
	d.reach(statesStarted)
	d.world.begin()
	if err := d.world.serve(ctx); err != nil {
		return err
	}
	d.reach(worldServed)

	// The bus opens last, because what a game sends to a State that has not subscribed yet is lost.
	return d.startBus(ctx, messagedirector.BusConfig{})
}

// Stop ends the daemon in order and waits for it.
func (d *Daemon) Stop() error {
	d.end()
	<-d.ended
	return d.err
}

// end makes watch end the daemon in order.
func (d *Daemon) end() { d.once.Do(func() { d.failed <- nil }) }

// Wait returns when the daemon has ended, with the error of the role that ended it, or nil after Stop.
func (d *Daemon) Wait() error {
	<-d.ended
	return d.err
}

// watch ends the daemon when it is asked to, or when one of its roles ends on its own, because an incomplete daemon serves
// nobody.
func (d *Daemon) watch() {
	reason := d.cause(<-d.failed)
	if why := orderlyFailure(reason); why != "" {
		d.log.Error("the daemon is stopping because "+why, "err", reason)
		if d.cluster != nil {
			d.Drain(Drain{})
		}
		d.err = errors.Join(reason, d.stop(nil))
		close(d.ended)
		return
	}
	if over, ok := errors.AsType[StartOver](reason); ok {
		d.log.Info("the game's classes have changed: restarting the world with them", "difference", over.Difference)
	} else if d.replaced(reason) {
		d.log.Error("the daemon is stopping because it stalled or was cut off, and the others have taken its place: restart it", "err", reason)
	} else if reason != nil {
		d.log.Error("the daemon is stopping because one of its parts failed: fix the cause and restart it", "err", reason)
	}
	if d.cluster != nil && reason != nil {
		for _, a := range d.workers() {
			a.Abandon() // an orderly end would end the sessions, which heirs can adopt, or have adopted already
		}
	}
	d.err = d.stop(reason)
	close(d.ended)
}

// orderlyFailure describes a failure after which the daemon can still save or hand over what it has. It returns "" for
// any other.
func orderlyFailure(reason error) string {
	switch {
	case errors.Is(reason, ai.ErrHung):
		return "its game hangs: restart it"
	case errors.Is(reason, database.ErrNewer):
		return "the upgrade was finished without it: start it with the new release"
	default:
		return ""
	}
}

// cause returns why a part has failed. All parts fail with the daemon's node, and the first that notices it is not to blame.
func (d *Daemon) cause(reason error) error {
	if reason == nil || d.cluster == nil {
		return reason
	}
	if err := d.node.Err(); errors.Is(err, messagedirector.ErrCut) || errors.Is(err, messagedirector.ErrEpochDead) {
		return fmt.Errorf("cluster: %w", err)
	}
	return reason
}

// replaced reports whether the daemon ends because its cluster has gone on without it.
func (d *Daemon) replaced(reason error) bool {
	return d.cluster != nil && (errors.Is(reason, messagedirector.ErrEpochDead) || errors.Is(reason, messagedirector.ErrCut) ||
		errors.Is(reason, database.ErrEpoch))
}

// stop ends everything that runs, in reverse order.
func (d *Daemon) stop(reason error) error {
	d.noteStop(reason)
	errs := []error{reason}
	if d.admin != nil {
		errs = append(errs, d.admin.stop())
	}
	if d.gateway != nil && reason == nil {
		d.gateway.Drain()
	}
	d.awaitPlayersHandlers()
	orderly := d.cluster != nil && reason == nil
	if orderly {
		d.cluster.placer.orderly.Store(true)
	}
	for i := len(d.stages) - 1; i >= 0; i-- {
		d.stages[i].cancel()
		d.stages[i].wg.Wait()
	}
	for _, a := range d.ais {
		errs = append(errs, a.stuck)
	}
	if d.replaced(reason) || (orderly && d.replaced(d.cluster.placer.err)) {
		d.cluster.placer.saveUnclaimed()
	}
	if orderly && d.cluster.placer.err != nil {
		errs = append(errs, fmt.Errorf("cluster: %w", d.cluster.placer.err))
	}
	if !d.cfg.Cluster { // before the world is saved, since its file names the schema
		errs = append(errs, d.undoStart())
	}
	if !d.world.save() {
		errs = append(errs, d.lostRows())
	}
	if d.node != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		// Everything is saved or handed over by now. A process that was connected by way of another ending daemon cannot answer.
		if err := d.node.Close(ctx); errors.Is(err, context.DeadlineExceeded) {
			d.log.Warn("some processes have not acknowledged this daemon's last messages", "err", err)
		} else {
			errs = append(errs, err)
		}
		cancel()
	}
	// Not before: as long as it is on the bus, it may claim the registry. One that was declared dead stays in the status as dead.
	if d.entered != nil && !d.replaced(reason) {
		d.entered.tell(context.Background(), d.entered.daemons.Leave)
	}
	if d.cfg.Cluster { // after it has left, or it would count as another daemon
		errs = append(errs, d.undoStart())
	}
	errs = append(errs, d.endProduction())
	if d.backend != nil {
		errs = append(errs, d.backend.Close())
	}
	errs = append(errs, d.records.close(), d.unbind())
	d.traces.close()
	for _, path := range d.written {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	if d.unlock != nil {
		disk.InheritAll(d.cfg.Data, lastingFiles())
		errs = append(errs, d.unlock())
	}
	return errors.Join(errs...)
}

// begin starts a stage. Its roles run with the returned context.
func (d *Daemon) begin() (*stage, context.Context) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &stage{cancel: cancel}
	d.stages = append(d.stages, s)
	return s, ctx
}

// serve runs one role of a stage. A role that ends before it was told to ends the daemon.
func (d *Daemon) serve(s *stage, ctx context.Context, name string, run func(context.Context) error) {
	s.wg.Go(func() {
		err := run(ctx)
		if errors.Is(err, stateserver.ErrHandedOver) || d.game.Heirs != nil && errors.Is(err, messagedirector.ErrLeft) {
			return
		}
		if err == nil && ctx.Err() == nil {
			err = errors.New("stopped unexpectedly")
		}
		if err != nil {
			d.fail(name, err)
		}
	})
}

// fail stops the daemon because one of its parts cannot continue.
func (d *Daemon) fail(part string, err error) {
	select {
	case d.failed <- fmt.Errorf("%s: %w", part, err):
	default: // another part has failed first
	}
}

// awaitDatabase repeats a step of the start while the database is starting, failing over, or in use by other daemons.
// All steps together wait for db_wait.
func (d *Daemon) awaitDatabase(ctx context.Context, step func(context.Context) error) error {
	const pause = 250 * time.Millisecond
	for waits := false; ; waits = true {
		err := step(ctx)
		if !d.cfg.mayPass(err) || !time.Now().Before(d.dbDeadline) {
			return err
		}
		if !waits {
			d.log.Warn("waiting for the database", "db_wait", d.cfg.DBWait, "err", err)
		}
		if d.backend != nil {
			err = errors.Join(err, d.undoStart(), d.backend.Close())
			d.backend = nil
		}
		if !sleep.For(ctx, pause) {
			return err
		}
	}
}

// mayPass reports whether a start waits for the end of an error of its database.
func (c *Config) mayPass(err error) bool {
	failsOver := errors.Is(err, database.ErrReadOnly) && c.DB != "" // a file does not become writable by itself
	inUse := errors.Is(err, sqldb.ErrOlderDaemons) || errors.Is(err, sqldb.ErrAttended)
	return failsOver || inUse || errors.Is(err, database.ErrUnavailable)
}

// openTime is how long a start gives its database for one step, once it is connected.
const openTime = 10 * time.Second

// openDatabase opens the backend, reads or creates the cluster record, and takes over the partitions, unless other daemons have some.
// schema is the configured one, or nil.
func (d *Daemon) openDatabase(ctx context.Context, schema *do.Schema) (opening database.Opening, err error) {
	address := d.cfg.DB
	if address == "" {
		path := filepath.Join(d.cfg.Data, DatabaseFile)
		address = "sqlite:" + path
		// SQLite would create the file readable by all, which matters if the directory existed before. Its own error says more.
		if f, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o600); err == nil {
			_ = f.Close()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sqldb.ConnectTime(address)+openTime)
	defer cancel()
	backend, err := sqldb.OpenOnTrial(ctx, address)
	if err != nil {
		return opening, fmt.Errorf("db: %w", err) // d.backend stays nil, so that nothing is closed
	}
	d.backend = backend
	backend.UseClock(d.now)
	d.followCommits()
	if d.cfg.forgives() && d.guard != handsOff {
		backend.LetSchemasRaiseLevel()
	}
	if err := d.attend(ctx); err != nil {
		return opening, err
	}
	if _, err := d.storedPartitions(ctx); err != nil {
		return opening, err
	}
	fresh := newID()
	opening, err = database.Read(ctx, d.backend, database.Cluster{
		ID: fresh, Partitions: d.cfg.Partitions, Created: time.Now().UTC().Truncate(time.Microsecond),
	})
	if err != nil {
		return opening, fmt.Errorf("db: %w", err)
	}
	if opening.Cluster.ID == fresh && !d.cfg.Dev {
		d.log.Info("the database was empty, so a new world was created", "data", d.cfg.Data)
	}

	// After Read, which waits for a migration, and before the new epoch takes the database away from another daemon.
	if err := errors.Join(d.fits(ctx, schema), d.gameFits(ctx)); err != nil {
		return opening, err
	}
	level, err := d.readLevel(ctx)
	if err != nil {
		return opening, err
	}
	d.setLevel(level)
	if !d.cfg.Cluster {
		var served uint32
		opening.Epoch, served, err = backend.RaiseUnservedEpoch(ctx, opening.Partitions)
		if err != nil {
			return opening, fmt.Errorf("db: %w", err)
		}
		d.world.prepare(d, opening, served)
		d.reach(epochRaised)
	}

	if made := opening.Cluster.Partitions; made != d.cfg.Partitions {
		d.log.Info(partitionsIgnored, "configured", d.cfg.Partitions, "partitions", made)
		d.cfg.Partitions = made
	}
	return opening, nil
}

// newID returns a random id for an instance, which is no object.
func newID() do.ID {
	return do.NewID(0, time.Now().UnixMilli(), rand.Uint64())
}
