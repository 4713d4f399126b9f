package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// ServerConfig configures a Server. The zero value means the defaults, but State.Partitions is required.
type ServerConfig struct {
	State    Config
	Log      *slog.Logger   // none: nothing is logged
	Recorder *wire.Recorder // none: nothing is recorded; owned by Run. An error ends the recording and is logged

	// Observer, if set, sees the messages of the State, for traces. With one the role also receives wire.TraceCommit.
	Observer wire.Observer

	// Replace is called once, if State.Replace is set and the world has to start over. It must not block.
	Replace func(*Replacement)

	CallTimeout time.Duration // for one work of the backend, or for each wire.ChunkRows rows of it; default 4 s, and more if PostgreSQL is far away
	// SchemaTimeout is for a change of the schema, which may build an index over all rows of a table; default 10 min. All other
	// work waits for it.
	SchemaTimeout time.Duration
	DrainTimeout  time.Duration // how long earlier requests may take after Run's ctx has ended, before they fail; default 5 s
	FirstBackoff  time.Duration // before the first question whether the database is back, then doubled; default 50 ms
	MaxBackoff    time.Duration // default 1 s
}

func (c ServerConfig) withDefaults() ServerConfig {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.CallTimeout = cmp.Or(max(c.CallTimeout, 0), 4*time.Second)
	c.SchemaTimeout = cmp.Or(max(c.SchemaTimeout, 0), 10*time.Minute)
	c.DrainTimeout = cmp.Or(max(c.DrainTimeout, 0), 5*time.Second)
	c.FirstBackoff = cmp.Or(max(c.FirstBackoff, 0), 50*time.Millisecond)
	c.MaxBackoff = cmp.Or(max(c.MaxBackoff, 0), time.Second)
	return c
}

// Server runs a State between a director and a backend. The goroutine of Run owns the State. Workers call the backend.
type Server struct {
	// Set before run, then read-only.
	cfg     ServerConfig
	backend Backend
	part    *messagedirector.Participant

	// Owned by run.
	state    *State
	out      wire.Outbox
	failures int  // how many works in a row found the database away
	checking bool // see check
	ending   bool // new requests are refused
	wasAway  bool
	refused  wire.Code        // Counters.Refusing when it was last logged
	full     time.Time        // when the disk was last seen to be full
	relapsed bool             // it was full again soon after it had room
	errors   uint64           // Counters.Errors when they were last logged
	told     throttle.Limiter // of the errors
	version  uint32           // of the schema record for which complete was last woken

	jobs     chan job
	outcomes chan wire.Message
	changed  chan struct{}            // wakes complete
	counters atomic.Pointer[Counters] // as of the last turn of run
	writes   atomic.Uint64
}

// job is work that starts after a delay.
type job struct {
	work  Work
	delay time.Duration
}

// refresh is how often the State gets a Tick if nothing else happens, for the metrics.
const refresh = time.Second

// errorsEvery is the time between two log lines about objects that cannot be read or written.
const errorsEvery = 10 * time.Second

// NewServer joins the director, so that the service can be reached from now on. Run handles the requests. The caller closes the
// backend after Run.
func NewServer(d *messagedirector.Director, b Backend, cfg ServerConfig) (*Server, error) {
	state, err := New(cfg.State)
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg.withDefaults(), backend: b, part: d.Join("database"), state: state, changed: make(chan struct{}, 1)}
	// Besides the batches, a reading of the schema, a probe, a check and work for a grid and for sanctions may run.
	room := state.cfg.Workers + state.cfg.laneWidth() + 5
	s.jobs, s.outcomes = make(chan job, room), make(chan wire.Message, room)
	s.counters.Store(&Counters{})
	state.Start(&s.out)
	if cfg.Observer != nil {
		s.out.SendTo(do.Control(do.RoleDirector), service, &wire.AddChannels{Channels: []do.Channel{wire.TraceChannel()}})
	}
	s.flush()
	return s, nil
}

// Run serves until ctx ends, then answers the earlier requests, refuses later ones, and returns nil. Other errors come from the director.
// If the cause of ctx's end is ErrUnavailable, it does not wait for the database: the earlier requests fail as in an outage.
func (s *Server) Run(ctx context.Context) error {
	calls, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var workers sync.WaitGroup
	for range cap(s.jobs) {
		workers.Go(func() { s.call(calls) })
	}
	if c, ok := s.backend.(Completer); ok {
		workers.Go(func() { s.complete(calls, c) })
	}
	err := s.loop(ctx, cancel)
	cancel()
	close(s.jobs)
	workers.Wait()
	s.part.Leave()
	if r := s.cfg.Recorder; r != nil {
		s.recorded(r.Flush())
	}
	if err != nil {
		return fmt.Errorf("database: run: %w", err)
	}
	return nil
}

// loop feeds the State until ctx has ended and everything is answered. abort fails all calls of the backend.
func (s *Server) loop(ctx context.Context, abort func()) error {
	ticker := time.NewTicker(refresh)
	defer ticker.Stop()
	ending, late := ctx.Done(), (<-chan time.Time)(nil)
	var batch []wire.Message
	for {
		s.turn()
		if s.ending && s.state.Idle() && !s.checking { // only now may another daemon take the role
			s.out.SendTo(do.Control(do.RoleDirector), service, &wire.RemoveChannels{Channels: []do.Channel{service}})
			s.flush()
			err := s.take(&batch)
			s.flush()
			return err
		}
		wake := s.part.Inbox().Wake()
		if c := s.Counters(); !c.Known && !c.Away {
			wake = nil // requests at the start wait, instead of being refused as not ready
		}
		var due <-chan time.Time
		if wait := s.state.queue.due - s.state.now; wait > 0 {
			due = time.After(time.Duration(wait))
		}
		select {
		case <-due:
		case <-wake:
			if err := s.take(&batch); err != nil {
				return err
			}
		case m := <-s.outcomes:
			s.outcome(m)
		case <-ticker.C:
			s.check()
			if r := s.cfg.Recorder; r != nil {
				s.recorded(r.Flush())
			}
		case <-ending:
			ending = nil
			if errors.Is(context.Cause(ctx), ErrUnavailable) {
				abort()
			}
			s.check()
			timer := time.NewTimer(s.cfg.DrainTimeout)
			defer timer.Stop()
			late = timer.C
			if err := s.take(&batch); err != nil {
				return err
			}
			s.ending = true
		case <-late:
			s.cfg.Log.Error("database: requests were still unanswered at shutdown", "waiting", s.state.Counters().Waiting)
			abort()
		}
	}
}

// flush sends what is in the outbox.
func (s *Server) flush() {
	s.writes.Store(s.state.writes)
	s.part.Route(s.out.Messages)
	s.out.Reset()
}

// turn gives the State a Tick after a group of inputs, sends its messages, and hands its work to the workers.
func (s *Server) turn() {
	s.step(wire.Message{From: service, Body: &wire.Tick{Unix: s.part.Director().Now().UnixNano()}})
	if s.cfg.Observer != nil {
		s.cfg.Observer.Sent(s.out.Messages)
	}
	s.flush()
	for _, w := range s.state.Work() {
		j := job{work: w}
		if w.Kind == WorkReadSchema {
			j.delay = s.backoff()
		}
		s.jobs <- j // never blocks: there is room for all work of the State
	}
	if s.version != s.state.version {
		s.version = s.state.version
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
	if r := s.state.Replacement(); r != nil && s.cfg.Replace != nil {
		s.cfg.Replace(r)
		s.cfg.Replace = nil
	}
	c := s.state.Counters()
	s.counters.Store(&c)
	if c.Away != s.wasAway {
		s.wasAway = c.Away
		if c.Away {
			s.cfg.Log.Warn("database: away", "err", c.Reason)
		} else {
			s.cfg.Log.Info("database: back")
		}
	}
	s.tellErrors(&c)
	s.tellRefusal(&c)
}

// tellRefusal logs whether the database takes writes. A full disk may take small ones, such as the probe, between those that it refuses.
// Once it has done so, it has to take all of them for errorsEvery.
func (s *Server) tellRefusal(c *Counters) {
	now := s.part.Director().Now()
	wasFull := now.Sub(s.full) < errorsEvery
	if c.Refusing == wire.CodeDiskFull {
		s.full = now
	}
	switch {
	case c.Refusing == s.refused:
	case c.Refusing != wire.CodeOK:
		s.refused, s.relapsed = c.Refusing, wasFull && c.Refusing == wire.CodeDiskFull
		s.cfg.Log.Error("database: takes no writes: "+c.Refusing.String(), "err", c.Reason)
	case !s.relapsed || !wasFull:
		s.refused = wire.CodeOK
		s.cfg.Log.Info("database: takes writes again")
	}
}

// check has the database's number compared, so that a failover is repaired even if nobody asks for anything.
func (s *Server) check() {
	if n, ok := s.backend.(Numberer); ok && n.CanGoBack() && !s.checking && !s.state.away && len(s.state.batches) == 0 {
		s.checking = true
		s.jobs <- job{work: Work{Kind: WorkBatch, numbering: s.state.numbering()}}
	}
}

// tellErrors logs that some objects cannot be read or written: at once the first time, then every errorsEvery.
func (s *Server) tellErrors(c *Counters) {
	now := s.part.Director().Now()
	if c.Errors == s.errors || !s.told.Allow(now, errorsEvery) {
		return
	}
	s.cfg.Log.Error("database: some objects cannot be read or written; others can", "times", c.Errors-s.errors, "err", c.LastError)
	s.errors = c.Errors
}

// take gives the State the messages from the director. A server that is ending refuses requests as the director does when nobody has the
// role, so that their senders ask the next daemon. Otherwise it would never be idle under load.
func (s *Server) take(batch *[]wire.Message) error {
	ok, err := s.part.Inbox().Take(batch)
	if err != nil || !ok {
		return err
	}
	for _, m := range *batch {
		if s.ending {
			if refusal, ok := messagedirector.Nobody(&m); ok {
				s.out.Messages = append(s.out.Messages, refusal)
				continue
			}
		}
		s.step(m)
	}
	s.part.Inbox().Worked()
	return nil
}

// outcome gives the State the outcome of a work.
func (s *Server) outcome(m wire.Message) {
	code, text := wire.CodeOK, ""
	switch b := m.Body.(type) {
	case *wire.DBSchemaIs:
		code, text = b.Code, b.Reason
		s.tellBack(b.Back)
		if code == wire.CodeOK && text != "" {
			s.cfg.Log.Warn("set aside: " + text)
		}
		if code == wire.CodeNotReady {
			s.cfg.Log.Warn("database: a new schema has to wait until the tables can be changed", "err", text)
		}
	case *wire.DBWorked:
		code, text = b.Code, b.Text
		s.tellBack(b.Back)
		s.checking = s.checking && b.Work != 0
	}
	if code == wire.CodeAway { // turn logs when it begins and when it is over
		s.cfg.Log.Debug("database: backend failed", "err", text)
	}
	s.step(m)
	if s.state.away {
		s.failures++
	} else {
		s.failures = 0
	}
}

// tellBack logs that the database has gone back.
func (s *Server) tellBack(found []wire.DBBack) {
	for _, b := range found {
		to := time.Unix(0, int64(b.Number)).UTC()
		if b.Repaired > 0 {
			s.cfg.Log.Warn("database: has gone back, and missing transactions were written again", "to", to, "transactions", b.Repaired)
			continue
		}
		s.cfg.Log.Error("database: has gone back further than can be repaired. All active objects are written again. Check the rows of "+
			"the others, and rows that were created or deleted since: they may lack acknowledged changes, or half of one", "to", to)
	}
}

// recorded ends the recording after an error.
func (s *Server) recorded(err error) {
	if err != nil {
		s.cfg.Log.Error("database: recording stopped: free some disk space, and restart the daemon to begin a new one", "err", err)
		s.cfg.Recorder = nil
	}
}

// step records an input and gives it to the State. A refusal is no error of the server.
func (s *Server) step(m wire.Message) {
	if o := s.cfg.Observer; o != nil {
		o.Received(m)
		if _, only := m.Body.(*wire.TraceCommit); only {
			return
		}
	}
	if r := s.cfg.Recorder; r != nil {
		s.recorded(r.Record(&m))
	}
	err := s.state.Step(m, &s.out)
	var refusal *Refusal
	switch {
	case err == nil:
	case errors.As(err, &refusal):
		s.cfg.Log.Debug("database: refused", "from", m.From, "do", refusal.DO, "err", err)
	default:
		s.cfg.Log.Warn("database: step", "from", m.From, "err", err)
	}
}

// backoff returns how long to wait before reading the schema record: nothing the first time, then ever longer, with jitter, so
// that many processes do not come at once.
func (s *Server) backoff() time.Duration {
	d := backoff.Doubling{First: s.cfg.FirstBackoff, Max: s.cfg.MaxBackoff}.After(s.failures)
	return d/2 + rand.N(d/2+1)
}

// workTrips is how many round trips to the database a work may take on top of CallTimeout. A write that is refused takes up to 40, and waits
// for those of other workers. With a fixed timeout it would begin again and again on a slow link.
const workTrips = 100

// call is a worker.
func (s *Server) call(ctx context.Context) {
	for j := range s.jobs {
		// A State wakes this role and the agents at the same time. With one processor, the players would otherwise
		// wait for a commit, and for its sync, too: Go takes milliseconds to notice a system call that blocks.
		runtime.Gosched()

		if j.delay > 0 {
			timer := time.NewTimer(j.delay)
			select {
			case <-timer.C:
			case <-ctx.Done():
				timer.Stop()
			}
		}
		timeout := s.cfg.CallTimeout
		if far, ok := s.backend.(interface{ RoundTrip() time.Duration }); ok {
			timeout += workTrips * far.RoundTrip()
		}
		timeout *= time.Duration(j.work.chunks())
		if j.work.Kind == WorkWriteSchema {
			timeout = s.cfg.SchemaTimeout
		}
		limited, cancel := context.WithTimeout(ctx, timeout)
		s.outcomes <- j.work.Run(limited, s.backend) // never blocks: there is room for all running work
		cancel()
	}
}

// completeAgain is the time after which tables that could not be completed are tried again.
const completeAgain = time.Minute

// complete has the backend complete the tables for each new schema record, and for the first one that is read.
func (s *Server) complete(ctx context.Context, c Completer) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-again:
		}
		err := c.Complete(ctx)
		if again = nil; err == nil || ctx.Err() != nil {
			continue
		}
		again = time.After(completeAgain)
		if !errors.Is(err, ErrUnavailable) { // turn logs that
			s.cfg.Log.Warn("database: some queries are slow until the tables are complete: run otpd migrate up as their owner", "err", err)
		}
	}
}

// Counters returns the counters after the last turn of Run. Any goroutine may call it.
func (s *Server) Counters() Counters { return *s.counters.Load() }

// Writes returns how many batches have stored something. A batch is counted before it is answered. Any goroutine may
// call it.
func (s *Server) Writes() uint64 { return s.writes.Load() }

// LastSchema returns the cluster's schema as the role knew it, nil if it knew none. It may only be called after Run has returned.
func (s *Server) LastSchema() *do.Schema { return s.state.Schema() }

// Ready returns why the role cannot serve now, nil if it can. Any goroutine may call it.
func (s *Server) Ready() error {
	switch c := s.Counters(); {
	case c.Away:
		return &awayError{c.Reason}
	case c.Refusing != wire.CodeOK:
		return fmt.Errorf("database: takes no writes: %w", c.Refusing.Err(c.Reason))
	case !c.Known:
		return fmt.Errorf("database: the schema record was not read yet: %w", wire.CodeNotReady)
	}
	return nil
}

// awayError is ErrUnavailable with the reason that the database gave.
type awayError struct{ reason string }

func (e *awayError) Error() string { return "database: away: " + e.reason }
func (e *awayError) Unwrap() error { return ErrUnavailable }
