package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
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
	"github.com/otpd/otpd/internal/transport"
)

// Options are what `otpd demo` is told.
type Options struct {
	Bots  int
	For   time.Duration // 0: until ctx ends
	Hz    int
	DB    string
	Data  string
	Seed  uint64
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
	world    *world
	page     *page
	console  *page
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
	var err error
	if d.console, err = showConsole(d.world, opts.Data); err != nil {
		return Summary{}, errors.Join(err, d.world.stop())
	}
	d.say("console: %s", d.console.url)
	if d.page, err = showPage(d.world); err != nil {
		return Summary{}, errors.Join(err, d.console.stop(), d.world.stop())
	}
	if d.world.local != nil {
		d.say("JSON lines: %s (for nc)", d.world.local.Endpoints()[1].HostPort())
	}
	d.say("walk there yourself: %s", d.page.url)
	if opts.Cluster > 0 {
		d.say("%s", d.world.toTry())
	}
	d.startBots()
	updated := d.update(ctx)
	d.watch(ctx)
	if err := updated(); err != nil {
		return Summary{}, errors.Join(err, d.page.stop(), d.console.stop(), d.world.stop())
	}
	summary, failure := d.finish()
	d.stopBots()
	d.wg.Wait()
	remember := d.receipts.save
	if d.passing {
		remember = func([]*tavern.Bot) error { return d.receipts.forget() }
	}
	failure = errors.Join(failure, d.page.stop(), d.console.stop(), d.world.stop(), remember(d.bots))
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
		Workers: 1, // so that one recording shows what all bots were sent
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
			At: agentOf(i, addrs, d.world), TLS: transport.Pinned(d.world.sum),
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
func showPage(w *world) (*page, error) {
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
	return servePage(l, "http://"+l.Addr().String(), mux), nil
}

func servePage(l net.Listener, url string, handler http.Handler) *page {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	p := &page{url: url, server: server, done: make(chan error, 1)}
	go func() { p.done <- p.server.Serve(l) }()
	return p
}

func (p *page) stop() error {
	err := p.server.Close()
	if served := <-p.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

// Summary is the JSON object at the end of a run. Percentiles and rates leave the login phase out.
type Summary struct {
	Bots              int     `json:"bots"`
	Sessions          int     `json:"sessions"` // alive at the end
	Objects           int     `json:"objects"`  // alive at the end
	Partitions        int     `json:"partitions"`
	PartitionsUsed    int     `json:"partitions_used"` // with objects in them at the end
	Updates           uint64  `json:"updates"`
	Deliveries        uint64  `json:"deliveries"`
	Datagrams         uint64  `json:"datagrams"` // received by bots and by the agents
	P50               float64 `json:"p50_ms"`    // from the intended send to the receipt by another client
	P99               float64 `json:"p99_ms"`
	ZoneChanges       uint64  `json:"zone_changes"`
	InterestsOpened   uint64  `json:"interests_opened"`
	InterestsDone     uint64  `json:"interests_done"`
	CallsOK           uint64  `json:"calls_ok"`
	CallsFailed       uint64  `json:"calls_failed"`
	Relogins          uint64  `json:"relogins"`
	SessionsFailed    uint64  `json:"sessions_failed"`
	Diverged          int     `json:"diverged"`
	PersistedAccounts int     `json:"persisted_accounts"`
	Trades            uint64  `json:"trades"`    // of mugs for gold, among bots
	GoldLost          int64   `json:"gold_lost"` // that the bots came with, did not drink, and have not; below 0: from nowhere
	MugsLost          int64   `json:"mugs_lost"`
	ClockErrorP99     float64 `json:"clock_error_ms_p99"`
	MeanInView        float64 `json:"mean_in_view"`
	Seconds           float64 `json:"seconds"`       // measured, without the login phase
	StoodStill        float64 `json:"stood_still_s"` // of these, how long the machine did not let the bots run
	Repairs           uint64  `json:"repairs"`
	Gaps              uint64  `json:"gaps"`
	Panics            uint64  `json:"frame_panics"`
	Seed              uint64  `json:"seed"`
	Ended             int     `json:"daemons_ended"`  // in order, of a cluster. Whoever was logging in there had to do it again
	Killed            int     `json:"daemons_killed"` // calls that were open there have an unknown outcome
}

// sum is what all bots have done so far.
type sum struct {
	Summary           // its counters
	viewSum, viewSeen uint64
	latency, clock    *tavern.Histogram
}

func (d *demo) sum() sum {
	s := sum{latency: &tavern.Histogram{}, clock: &tavern.Histogram{}}
	for _, b := range d.bots {
		st := &b.Stats
		s.Updates += st.Updates.Load()
		s.Deliveries += st.Deliveries()
		in, _ := st.Datagrams()
		s.Datagrams += in
		s.ZoneChanges += st.ZoneChanges.Load()
		s.InterestsOpened += st.InterestsOpened.Load()
		s.InterestsDone += st.InterestsDone.Load()
		s.CallsOK += st.CallsOK.Load()
		s.CallsFailed += st.CallsFail.Load()
		s.Relogins += st.Relogins.Load()
		s.Trades += st.Trades.Load()
		s.SessionsFailed += st.Failures.Load()
		s.viewSum += st.ViewSum.Load()
		s.viewSeen += st.ViewSeen.Load()
		s.latency.Merge(&st.Latency)
		s.clock.Merge(&st.Clock)
	}
	return s
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// line is what a person reads each second.
func line(at time.Duration, s, last sum, stats daemon.Stats) string {
	sessions, objects := 0, uint64(0)
	for _, a := range stats.Agents {
		sessions += a.Sessions
	}
	for _, st := range stats.States {
		objects += st.Objects
	}
	s.latency.Subtract(last.latency) // s is a copy of counts; last stays as it is
	text := fmt.Sprintf("%4ds  %4d sessions  %5d objects  %6d updates/s  %7d deliveries/s  p50 %6.2f ms  p99 %7.2f ms  %4d zone changes  %4d calls",
		int(at.Round(time.Second).Seconds()), sessions, objects, s.Updates-last.Updates, s.Deliveries-last.Deliveries,
		ms(s.latency.Quantile(0.5)), ms(s.latency.Quantile(0.99)), s.ZoneChanges-last.ZoneChanges, s.CallsOK-last.CallsOK)
	s.latency.Merge(last.latency)
	if s.CallsFailed > 0 || s.SessionsFailed > 0 {
		text += fmt.Sprintf("  (%d calls failed, %d sessions failed)", s.CallsFailed, s.SessionsFailed)
	}
	return text
}

// summary sums up: moving is what had been done when movement ended.
func (d *demo) summary(moving sum, measured time.Duration, f *finding, persisted int) Summary {
	end := d.sum()
	latency := moving.latency
	if d.before.latency != nil {
		latency.Subtract(d.before.latency)
	}
	s := end.Summary
	s.Bots, s.Objects, s.Partitions, s.PartitionsUsed = d.opts.Bots, len(f.truth), f.stats.Partitions, partitionsOf(f.truth)
	s.P50, s.P99, s.ClockErrorP99 = ms(latency.Quantile(0.5)), ms(latency.Quantile(0.99)), ms(end.clock.Quantile(0.99))
	s.GoldLost, s.MugsLost, s.Diverged, s.PersistedAccounts = f.lost.gold, f.lost.mugs, len(f.diffs), persisted
	s.Seconds, s.Seed = measured.Seconds(), d.opts.Seed
	if end.viewSeen > 0 {
		s.MeanInView = float64(end.viewSum) / float64(end.viewSeen)
	}
	s.Sessions = f.sessions()
	for _, a := range f.stats.Agents {
		s.Datagrams += a.DatagramsIn
		s.Repairs += a.Repairs
		s.Gaps += a.Gaps
		s.Panics += a.Panics
	}
	return s
}

// partitionsOf counts the partitions, those of created objects, that have some.
func partitionsOf(truth []daemon.Object) int {
	seen := map[string]bool{}
	for _, o := range truth {
		if len(o.ID) == 36 {
			seen[o.ID[:4]] = true
		}
	}
	return len(seen)
}

// ErrWorld is wrapped by the errors of a run that was not as it should be.
var ErrWorld = errors.New("the world was not as it should be")

// judge says what is wrong with a run: any divergence, an interest that was not completed, a call that failed; and,
// in runs of 5 s and more, too little of what makes a world for the time that the machine let it run.
func (s *Summary) judge(opts Options, measured time.Duration) error {
	var errs []error
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: %s", ErrWorld, fmt.Sprintf(format, args...)))
	}
	if s.Diverged > 0 {
		bad("%d differences between views and truth", s.Diverged)
	}
	for what, lost := range map[string]int64{"gold": s.GoldLost, "mugs": s.MugsLost} {
		switch {
		case lost > 0:
			bad("%d %s too few", lost, what)
		case lost < 0:
			bad("%d %s too many", -lost, what)
		}
	}
	if s.InterestsDone != s.InterestsOpened {
		bad("%d interest operations begun, %d completed", s.InterestsOpened, s.InterestsDone)
	}
	if s.CallsFailed > 0 && s.Ended+s.Killed == 0 {
		bad("%d calls failed", s.CallsFailed)
	}
	if s.SessionsFailed > 0 && s.Ended+s.Killed == 0 {
		bad("%d sessions ended otherwise than by a logout", s.SessionsFailed)
	}
	if s.Panics > 0 {
		bad("%d bugs were caught while frames were checked", s.Panics)
	}
	if s.Sessions != s.Bots {
		bad("%d sessions at the end for %d bots", s.Sessions, s.Bots)
	}
	if opts.For < 5*time.Second || s.Bots == 0 {
		return errors.Join(errs...)
	}
	// What 100 bots do in 10 s, of which the login phase takes 2.
	scale := float64(s.Bots) / 100 * max(measured.Seconds()-s.StoodStill, 0) / 8
	least := func(what string, have, want float64) {
		if have < want {
			bad("%s: %.1f, at least %.1f expected; something hangs, or this machine is busy with other work", what, have, want)
		}
	}
	if s.Bots >= 20 {
		least("objects in view on average", s.MeanInView, 8*float64(s.Bots)/100)
		least("trades", float64(s.Trades), math.Floor(15*scale))
		least("deliveries per update", float64(s.Deliveries)/float64(max(s.Updates, 1)), 5*float64(s.Bots)/100)
	}
	least("zone changes", float64(s.ZoneChanges), math.Floor(200*scale))
	least("calls", float64(s.CallsOK), math.Floor(100*scale))
	least("logouts with return", float64(s.Relogins), math.Floor(50*scale))
	least("datagrams", float64(s.Datagrams), 1)
	least("partitions", float64(s.Partitions), 4)
	return errors.Join(errs...)
}

// Text is the summary for people.
func (s *Summary) Text() string {
	killed := ""
	if s.Killed > 0 {
		killed = fmt.Sprintf("  %d daemons killed; only calls and logins that were under way there may have failed\n", s.Killed)
	}
	return fmt.Sprintf(`
%d bots, %d sessions, %d objects in %d partitions; %.1f s measured (seed %d)
  %d updates, %d deliveries, %d datagrams; latency p50 %.2f ms, p99 %.2f ms; clock error p99 %.3f ms
  %d zone changes, %d of %d interest operations done, %.1f objects in view on average
  %d trades, which lost %d gold and %d mugs
  %d calls answered, %d failed; %d logouts with return; %d sessions failed; %d accounts of earlier runs found
  this machine stood still for %.1f s; %d views repaired, %d gaps; diverged: %d
`, s.Bots, s.Sessions, s.Objects, s.PartitionsUsed, s.Seconds, s.Seed, s.Updates, s.Deliveries, s.Datagrams, s.P50, s.P99, s.ClockErrorP99,
		s.ZoneChanges, s.InterestsDone, s.InterestsOpened, s.MeanInView, s.Trades, s.GoldLost, s.MugsLost, s.CallsOK, s.CallsFailed, s.Relogins, s.SessionsFailed,
		s.PersistedAccounts, s.StoodStill, s.Repairs, s.Gaps, s.Diverged) + killed
}
