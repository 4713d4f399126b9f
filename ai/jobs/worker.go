package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Config configures a worker. The zero value is useful.
type Config struct {
	Concurrency int           // jobs that run at once; 0: 8
	Poll        time.Duration // how often it looks for jobs that other processes have added; 0: 1 s
	Lease       time.Duration // time after which another worker takes the job of a dead one; 0: 30 s
	// Keep is how long a job that was done is remembered, so that its key is not done again; to the day; 0: 7 days.
	Keep time.Duration
	Log  *slog.Logger // nil: slog's default
}

// Policy says how often and how fast a job is repeated. The zero value is useful.
type Policy struct {
	Attempts int           // 0: 5
	Backoff  time.Duration // mean pause before the second attempt, which doubles with each further one; 0: 1 s
	Longest  time.Duration // longest pause between two attempts; 0: 5 min
	Timeout  time.Duration // of one attempt; 0: 30 s
}

// Task is a job that is running.
type Task struct {
	ID      do.ID
	Name    string
	Key     string // as it was added
	Attempt int    // 1 for the first
	Last    bool   // no other attempt follows
	Created time.Time
}

// Due returns the time for which the job was scheduled, cut to milliseconds. It is the same in each attempt, so it identifies one run of
// a repeating job. After an outage it is the first time that was missed.
func (t Task) Due() time.Time { return dueOf(t.ID) }

// handler handles the jobs of one name.
type handler struct {
	name   string
	policy Policy
	run    func(ctx context.Context, t Task, args string) error
	stats  stats

	revived bool // the jobs that other builds have parked are waiting again
}

// Worker runs jobs. Except for Metrics, its methods are called on the repository's loop, or before that runs.
type Worker struct {
	// Set by NewWorker, then read-only.
	r   *ai.Repository
	cfg Config
	id  do.ID

	// Owned by the loop.
	handlers []*handler // ascending by name
	turn     int        // index of the handler whose jobs come first next time
	running  map[do.ID]*run
	found    []*run // jobs that were due when it last looked, and did not fit
	full     bool   // when it last looked, there were more than it looked at
	looking  bool
	again    bool // look was called while it was looking
	started  bool
	stopping bool
	cleaning bool
	cleaned  string // the day of the last cleaning
	timers   []*ai.Timer
}

// NewWorker makes a worker. Start makes it look for jobs.
func NewWorker(r *ai.Repository, cfg Config) (*Worker, error) {
	cfg.Concurrency = cmp.Or(cfg.Concurrency, 8)
	cfg.Poll = cmp.Or(cfg.Poll, time.Second)
	cfg.Lease = cmp.Or(cfg.Lease, 30*time.Second)
	cfg.Keep = cmp.Or(cfg.Keep, 7*24*time.Hour)
	if cfg.Concurrency < 1 || cfg.Poll < 0 || cfg.Lease < 0 || cfg.Keep < 0 {
		return nil, fmt.Errorf("jobs: %w: a setting is negative", ErrConfig)
	}
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	return &Worker{r: r, cfg: cfg, id: do.NewID(0, r.Now().UnixMilli(), random().Uint64()), running: make(map[do.ID]*run)}, nil
}

// Handle sets the function for the jobs of a name. f runs as a handler on the repository's loop. Its context ends at the
// policy's timeout, when the lease is lost (ErrLease is its cause), or with the repository. A job whose arguments are not an
// A fails at once.
//
// The job ends in the last transaction of f, which is all that f does after its last wait. So that takes effect exactly
// once. What f has done before can happen twice, even at the same time: after a crash, and when the database is slow.
// That includes requests to a service, and changes by Commit, Transact or Store.
//
// If f returns ai.CodeConflict, or its last transaction meets a conflict or an outage, the run does not count as an
// attempt, unless it has saved, sent or offloaded something. After 70 such runs in a row, further ones do.
//
// A member of A with was= in its do tag gets the value that a waiting job has under that name, and so does the earlier
// member after a rollback. A job fails if it looks as if a member was renamed without that tag. See
// https://github.com/otpd/otpd/blob/main/docs/games/jobs.md.
func Handle[A any](w *Worker, name string, p Policy, f func(ctx context.Context, t Task, args A) error) error {
	if err := checkName(name); err != nil {
		return err
	}
	p.Attempts = cmp.Or(p.Attempts, 5)
	p.Backoff = cmp.Or(p.Backoff, time.Second)
	p.Longest = cmp.Or(p.Longest, 5*time.Minute)
	p.Timeout = cmp.Or(p.Timeout, 30*time.Second)
	switch {
	case p.Attempts < 0 || p.Backoff < 0 || p.Longest < p.Backoff || p.Timeout < 0:
		return fmt.Errorf("jobs: handle %s: %w: a setting is negative, or the longest pause is shorter than the first", name, ErrConfig)
	case w.started:
		return fmt.Errorf("jobs: handle %s: %w: the worker has already started", name, ErrConfig)
	case slices.ContainsFunc(w.handlers, func(h *handler) bool { return h.name == name }):
		return fmt.Errorf("jobs: handle %s: %w: it already has a handler", name, ErrConfig)
	}
	w.handlers = append(w.handlers, &handler{name: name, policy: p, run: func(ctx context.Context, t Task, text string) error {
		args, err := decode[A](text)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrPermanent, err)
		}
		return f(ctx, t, args)
	}})
	slices.SortFunc(w.handlers, func(a, b *handler) int { return cmp.Compare(a.name, b.name) })
	return nil
}

// Start begins to look for jobs.
func (w *Worker) Start() {
	if w.started {
		return
	}
	w.started = true
	w.timers = []*ai.Timer{
		w.r.Every(w.cfg.Poll, w.look),
		w.r.Every(w.cfg.Lease/3, w.prolong),
	}
	w.Look()
}

// Look makes the worker look for jobs now, as after an Add in the same process. Otherwise it looks each Poll.
func (w *Worker) Look() {
	if w.started && !w.stopping {
		_ = w.r.Do(w.look) // it only fails when the repository is closed
	}
}

// Stop takes no more jobs. It waits, in a handler, until the running ones have ended, or ctx has.
func (w *Worker) Stop(ctx context.Context) error {
	w.stopping = true
	for len(w.running) > 0 {
		if err := w.r.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	for _, t := range w.timers {
		w.r.Stop(t)
	}
	return nil
}

// most is how many jobs of a state are looked at at once. Of those that wait it is several times what fits, since others
// take some meanwhile.
const most = 1000

// look finds jobs that are due, and begins as many as fit.
func (w *Worker) look(ctx context.Context) error {
	if w.looking || w.stopping {
		w.again = true
		return nil
	}
	w.looking, w.again = true, false
	defer func() {
		w.looking = false
		if w.again {
			w.Look()
		}
	}()
	w.found, w.full = nil, false
	w.turn++
	var err error
	for i := range w.handlers {
		h := w.handlers[(i+w.turn)%len(w.handlers)]
		if err == nil && !h.revived {
			err = w.revive(ctx, h)
			h.revived = err == nil
		}

		// Jobs that were begun already come first.
		for _, s := range []State{Taken, Retried, Waiting} {
			if err == nil {
				err = w.lookAt(ctx, h, s)
			}
		}
	}
	w.fill()
	if err == nil {
		w.clean()
	} else if !errors.Is(err, ai.ErrClosed) {
		w.cfg.Log.Warn("jobs: could not query for due jobs", "err", err) // the next look tries again
	}
	return nil
}

// fill begins the found jobs as long as they fit.
func (w *Worker) fill() {
	for len(w.found) > 0 && len(w.running) < w.cfg.Concurrency && !w.stopping {
		t := w.found[0]
		w.found = w.found[1:]
		if w.running[t.id] == nil {
			w.begin(t)
		}
	}
}

// lookAt finds jobs of one name and state.
func (w *Worker) lookAt(ctx context.Context, h *handler, s State) error {
	// Only waiting jobs are returned in the order in which they are due.
	limit := most
	if s == Waiting {
		limit = min(most, 8*w.cfg.Concurrency)
	}
	rows, err := ai.Query[Job](ctx, w.r, "State", s.in(h.name), limit)
	if err != nil {
		return err
	}
	now := w.r.Now()
	found := len(rows)
	rows = slices.DeleteFunc(rows, func(row ai.Row[Job]) bool { return row.Object.Due.After(now) })
	if s == Waiting {
		h.stats.behind(now, rows)
		w.full = w.full || found == limit && len(rows) == found
	}
	// Each worker begins at another job, since several look at once.
	random().Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	for _, row := range rows {
		w.found = append(w.found, &run{h: h, id: row.ID, row: row.Version, job: detached(row.Object)})
	}
	return nil
}

// clean removes jobs that were done long ago, once a day and at the start. There may be many, so it runs in a handler of its
// own.
func (w *Worker) clean() {
	now := w.r.Now()
	today := now.UTC().Format(time.DateOnly)
	if w.cleaning || w.cleaned == today {
		return
	}
	w.cleaning = true
	_ = w.r.Do(func(ctx context.Context) error { // it only fails when the repository is closed
		err := w.forgetBefore(ctx, now.Add(-w.cfg.Keep))
		w.cleaning = false
		switch {
		case err == nil:
			w.cleaned = today
		case !errors.Is(err, ai.ErrClosed):
			w.cfg.Log.Warn("jobs: could not delete an old job", "err", err) // the next look tries again
		}
		return nil
	})
}

// forgetBefore deletes jobs that were done on the days before one.
func (w *Worker) forgetBefore(ctx context.Context, day time.Time) error {
	for _, h := range w.handlers {
		for back := range daysBack {
			if err := w.forget(ctx, doneOn(h.name, day.AddDate(0, 0, -1-back))); err != nil {
				return err
			}
		}
	}
	return nil
}

// daysBack is for how many days before the kept ones clean looks for jobs. Older jobs were removed on earlier days, or stay
// if there was no worker for that long.
const daysBack = 60

// forget deletes the rows of a state.
func (w *Worker) forget(ctx context.Context, state string) error {
	for {
		rows, err := ai.Query[Job](ctx, w.r, "State", state, 1000)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			_, err := w.r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBDelete{Context: c, DO: row.ID} })
			if err != nil && !errors.Is(err, ai.CodeNoObject) {
				return err
			}
		}
	}
}

// stats are a handler's counters, which Metrics reads on other goroutines.
type stats struct {
	taken, done, retried, failed, lost atomic.Uint64
	running                            atomic.Int64
	late                               atomic.Int64 // nanoseconds that the first of those that wait is due
}

func (s *stats) ended(state State) {
	switch state {
	case Done:
		s.done.Add(1)
	case Retried:
		s.retried.Add(1)
	}
}

// behind takes the jobs that are due and not taken, in their order.
func (s *stats) behind(now time.Time, due []ai.Row[Job]) {
	late := time.Duration(0)
	for _, row := range due {
		late = max(late, now.Sub(row.Object.Due))
	}
	s.late.Store(int64(late))
}

// Metrics returns the numbers of this worker: see ai.MetricsHandler.
func (w *Worker) Metrics() []ai.Metric {
	var out []ai.Metric
	each := func(name, help string, counter bool, value func(*stats) float64) {
		for _, h := range w.handlers {
			out = append(out, ai.Metric{Name: "otpd_jobs_" + name, Help: help, Counter: counter, Labels: []string{"job", h.name}, Value: value(&h.stats)})
		}
	}
	count := func(name, help string, of func(*stats) *atomic.Uint64) {
		each(name+"_total", help, true, func(s *stats) float64 { return float64(of(s).Load()) })
	}
	count("taken", "Attempts started by this worker.", func(s *stats) *atomic.Uint64 { return &s.taken })
	count("done", "Jobs completed by this worker.", func(s *stats) *atomic.Uint64 { return &s.done })
	count("retried", "Failed attempts that will be retried.", func(s *stats) *atomic.Uint64 { return &s.retried })
	count("failed", "Jobs that failed permanently.", func(s *stats) *atomic.Uint64 { return &s.failed })
	count("lost", "Attempts whose lease was lost.", func(s *stats) *atomic.Uint64 { return &s.lost })
	each("running", "Attempts running now.", false, func(s *stats) float64 { return float64(s.running.Load()) })
	each("late_seconds", "How overdue the oldest waiting job was at this worker's last poll.", false,
		func(s *stats) float64 { return time.Duration(s.late.Load()).Seconds() })
	return out
}
