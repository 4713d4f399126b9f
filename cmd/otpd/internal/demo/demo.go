package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/browser"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/link"
)

// Options are what `otpd demo` is told.
type Options struct {
	Bots  int
	For   time.Duration // 0: until ctx ends
	Hz    int
	DB    string
	Data  string
	Seed  uint64
	JSON  bool
	Split bool
	// Cluster is how many daemons share the world, each a process; 0: one. It needs a PostgreSQL, and starts one if DB is empty.
	Cluster int
	Shards  int           // of the world; 0: one
	Replace time.Duration // after which another daemon of the cluster is replaced, as in an update; 0: none is
	Chaos   bool          // one daemon of the cluster after the other is killed, and started again
	From    string        // the program of the daemons that are replaced, an otpd of an earlier release, say; empty: this one
	Record  string        // empty: recorded in Data while For is above 0, and kept only when the check fails

	Out  io.Writer // lines for people, and the JSON object
	Errs io.Writer // what child processes log
	Log  *slog.Logger
}

// demo is one run.
type demo struct {
	opts     Options
	world    world
	page     *page
	bots     []*tavern.Bot
	kills    atomic.Int64 // by Options.Chaos
	receipts *receipts
	passing  bool // the database ends with this run
	record   string
	keep     bool // the recordings, whatever happens

	stopBots context.CancelFunc
	wg       sync.WaitGroup

	stood       standstill
	settled     time.Time     // end of the login phase
	before      sum           // what there was then
	stoodBefore time.Duration // and how long the machine had stood still
}

// loginPhase is how long bots get to log in before figures count. It goes on until the last one has.
const loginPhase = 2 * time.Second

// Run shows the world and returns what happened. An error says why it could not, or was not as it should be.
func Run(ctx context.Context, opts Options) (s Summary, err error) {
	if opts.Cluster > 0 && opts.DB == "" {
		url, stop, err := startDatabase(ctx)
		if err != nil {
			return Summary{}, err
		}
		defer func() { err = errors.Join(err, stop()) }()
		opts.DB = url
		return run(ctx, &demo{opts: opts, passing: true})
	}
	return run(ctx, &demo{opts: opts})
}

func run(ctx context.Context, d *demo) (Summary, error) {
	opts := &d.opts
	if err := d.prepare(); err != nil {
		return Summary{}, err
	}
	started := time.Now()
	if err := d.startWorld(ctx); err != nil {
		return Summary{}, err
	}
	d.say("world up in %v: clients %v, admin http://%s, data %s, seed %d (password hashes are cheap ones, for the demo only)",
		time.Since(started).Round(time.Millisecond), d.world.addrs(), d.world.adminAddr(), opts.Data, opts.Seed)
	d.say("console: %s", d.world.consoleLink())
	var err error
	if d.page, err = showPage(d.world); err != nil {
		return Summary{}, errors.Join(err, d.world.stop())
	}
	if w, ok := d.world.(*local); ok {
		d.say("JSON lines: %s (for nc, and examples/panda3d)", w.daemon.Endpoints()[1].HostPort())
	}
	d.say("walk there yourself: %s", d.page.url)
	if w, ok := d.world.(*split); ok && opts.Cluster > 0 {
		d.say("%s", w.toTry())
	}
	d.startBots()
	updated := d.update(ctx)
	d.watch(ctx)
	if err := updated(); err != nil {
		return Summary{}, errors.Join(err, d.page.stop(), d.world.stop())
	}
	summary, failure := d.finish()
	d.stopBots()
	d.wg.Wait()
	remember := d.receipts.save
	if d.passing {
		remember = func([]*tavern.Bot) error { return d.receipts.forget() }
	}
	failure = errors.Join(failure, d.page.stop(), d.world.stop(), remember(d.bots))
	d.tidyRecord(failure)
	return summary, failure
}

func (d *demo) say(format string, args ...any) {
	fmt.Fprintf(d.opts.Out, format+"\n", args...)
}

// prepare touches nothing of a demo or daemon that runs on the same directory.
func (d *demo) prepare() error {
	return daemon.Prepare(d.opts.Data, func() (err error) {
		if d.receipts, err = loadReceipts(d.opts.Data, d.opts.DB); err != nil {
			return err
		}
		d.record, d.keep = d.opts.Record, d.opts.Record != ""
		if d.record == "" && d.opts.For > 0 && d.opts.Cluster == 0 {
			d.record = filepath.Join(d.opts.Data, "record")
			return os.RemoveAll(d.record)
		}
		return nil
	})
}

// config is the daemon's: free ports on loopback.
func (d *demo) config() daemon.Config {
	return daemon.Config{
		Listen: "127.0.0.1:0", Data: d.opts.Data, DB: d.opts.DB, Dev: true, Migrate: "auto", Partitions: 16, Shards: max(d.opts.Shards, 1), Agents: 1,
		Bus: "127.0.0.1:0", Admin: "127.0.0.1:0", Heartbeat: 30 * time.Second, Linger: 30 * time.Second, Record: d.record,
		LogLevel: "warn", LogFormat: "auto", Sums: "gold=Avatar.Gold, avatars=Avatar",
	}
}

func (d *demo) startWorld(ctx context.Context) (err error) {
	switch {
	case d.opts.Cluster > 0:
		d.world, err = startCluster(ctx, d.config(), d.opts.From, d.opts.Cluster, d.opts.Errs)
		return err
	case d.opts.Split:
		d.world, err = startSplit(ctx, d.config(), "", []string{d.opts.Data}, d.opts.Errs)
		return err
	}
	cfg := d.config()
	cfg.Bus = "" // nobody joins
	cfg.Listen += ",tcp://127.0.0.1:0"
	d.world, err = startLocal(ctx, cfg, d.opts.Log)
	return err
}

func (d *demo) startBots() {
	ctx, stop := context.WithCancel(context.Background())
	d.stopBots = stop
	d.wg.Go(func() { d.stood.watch(ctx) })
	addrs := d.world.addrs()
	dialer := new(client.Dialer)
	for i := range d.opts.Bots {
		name := fmt.Sprintf("%s-%03d", d.nameOf(i%len(addrs)), i+1)
		known := d.receipts.known(name)
		bot := tavern.NewBot(tavern.BotConfig{
			At: agentOf(i, addrs, d.world), TLS: link.Pinned(d.world.pin()),
			Name: name, Password: "password of " + name, Known: known,
			Seed: d.opts.Seed + uint64(i), Hz: d.opts.Hz, Dialer: dialer, Log: d.opts.Log,
		})
		d.bots = append(d.bots, bot)
		d.wg.Go(func() { bot.Run(ctx) })
	}
}

// nameOf begins the names of the bots at an agent.
func (d *demo) nameOf(agent int) string {
	if d.opts.Cluster > 0 {
		return serverName(agent)
	}
	return "bot"
}

// watch prints a line each second until the time is over.
func (d *demo) watch(ctx context.Context) {
	if d.opts.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.opts.For)
		defer cancel()
	}
	began := time.Now()
	settle := time.NewTimer(min(loginPhase, max(d.opts.For/4, 100*time.Millisecond)))
	if d.opts.For == 0 {
		settle.Reset(loginPhase)
	}
	defer settle.Stop()
	second := time.Tick(time.Second)
	last := d.sum()
	for {
		select {
		case <-ctx.Done():
			return
		case <-settle.C:
			if slices.ContainsFunc(d.bots, func(b *tavern.Bot) bool { return b.Stats.Logins.Load() == 0 }) {
				settle.Reset(100 * time.Millisecond)
				continue
			}
			d.settled, d.before, d.stoodBefore = time.Now(), d.sum(), d.stood.sum()
		case now := <-second:
			s := d.sum()
			stats, err := d.world.stats(ctx)
			if ctx.Err() != nil {
				return
			}
			if err != nil && d.opts.Cluster == 0 { // else one is about to end
				d.opts.Log.Warn("no figures from the daemon", "err", err)
			}
			d.say("%s", line(now.Sub(began), s, last, stats))
			last = s
		}
	}
}

// finish brings the world to rest, compares, and sums up.
func (d *demo) finish() (Summary, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	moving := d.sum()
	if d.settled.IsZero() {
		d.settled = time.Now()
	}
	measured, stood := time.Since(d.settled), d.stood.sum()-d.stoodBefore
	ended, killed := d.world.gone()
	schema, err := schema()
	if err = errors.Join(d.rest(ctx), err); err != nil {
		return Summary{}, err
	}
	f, err := d.compare(ctx, schema)
	if err != nil {
		return Summary{}, err
	}
	for _, line := range f.diffs {
		d.say("diverged: %s", line)
	}
	persisted, err := d.receipts.compare(d.bots)
	s := d.summary(moving, measured, &f, persisted)
	s.StoodStill, s.Ended, s.Killed = stood.Seconds(), len(ended), len(killed)+int(d.kills.Load())
	return s, errors.Join(err, s.judge(d.opts, measured))
}

// tidyRecord keeps the recordings of a run that failed, and says where they are.
func (d *demo) tidyRecord(failure error) {
	switch {
	case d.record == "":
	case failure != nil:
		d.say("the recorded inputs are in %s: otpd replay %s", d.record, d.record)
	case !d.keep:
		if err := os.RemoveAll(d.record); err != nil {
			d.opts.Log.Warn("recordings not removed", "err", err)
		}
	}
}

func schema() (*do.Schema, error) {
	r, err := tavern.AIRegistry()
	if err != nil {
		return nil, err
	}
	return r.Schema(), nil
}

// page shows the world in browsers of this machine.
type page struct {
	url    string
	server *http.Server
	done   chan error
}

// showPage serves the street's page, and what it needs to connect to the world.
func showPage(w world) (*page, error) {
	schema, err := schema()
	if err != nil {
		return nil, err
	}
	mux := daemon.Pages(func(r *http.Request) daemon.ClientInfo { return w.way(r.Context()) }, func() *do.Schema { return schema })
	// The demo chooses the daemon for each connection, so the page needs no other addresses.
	mux.HandleFunc("GET /agents", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("[]")) })
	mux.Handle("GET /", http.FileServerFS(browser.Pages))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &page{url: "http://" + l.Addr().String(), server: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}, done: make(chan error, 1)}
	go func() { p.done <- p.server.Serve(l) }()
	return p, nil
}

func (p *page) stop() error {
	err := p.server.Close()
	if served := <-p.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}
