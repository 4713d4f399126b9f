package stateserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Options configure the goroutine that runs a State. The zero value is useful.
type Options struct {
	Log *slog.Logger // nil: nothing is logged
	// Record is called with every input before its Step, ticks included. An error ends the recording and is logged. See
	// wire.Recorder and Config.Text.
	Record func(wire.Message) error
	// Now returns the time. If it is nil, the director's clock is used.
	Now func() time.Time
	// World has the objects of a daemon that has ended: see Remains.
	World *wire.Replica
	// Keep is called on the State's goroutine before anybody hears of what has changed, for Images.Follow and
	// Images.Journal.
	Keep func(*Images)
	// JournalFailed reports whether Keep is losing the changes. It may be nil.
	JournalFailed func() bool
	// Grace limits how long Run continues after its context has ended, to write unsaved changes; 0: 5 s.
	Grace time.Duration
}

// Server owns a State and connects it with a message director.
type Server struct {
	// Set before run, then read-only.
	participant *messagedirector.Participant
	options     Options
	asks        chan func(*State)
	done        chan struct{}   // closed when Run has ended
	life        context.Context // ends with Run

	// Owned by Run.
	state    *State
	log      *Log
	batch    []wire.Message
	record   func(wire.Message) error
	handed   error              // set by Retire: Run ends with it
	unrouted int                // outputs that were held when route was last called
	end      context.CancelFunc // of life
	protection

	standbys atomic.Pointer[standbysAt] // as of the last batch, for any goroutine
	counters atomic.Pointer[Counters]   // as of the last batch, for any goroutine
}

// NewServer makes a State and its Server for a participant that has just joined. It subscribes to the partitions, so messages
// for their objects arrive from now on. Run handles them.
func NewServer(cfg Config, p *messagedirector.Participant, options Options) (*Server, error) {
	state, err := New(cfg)
	if err != nil {
		return nil, err
	}
	s := newServer(NewLog(state), p, options)
	s.tellLevel()
	s.log.Start()
	if options.World != nil {
		s.tick()
		s.step(wire.Message{To: []do.Channel{s.state.self}, Body: options.World})
	}
	s.route()
	return s, nil
}

func newServer(log *Log, p *messagedirector.Participant, options Options) *Server {
	options.Log = cmp.Or(options.Log, slog.New(slog.DiscardHandler))
	if options.Now == nil {
		options.Now = p.Director().Now
	}
	options.Grace = cmp.Or(options.Grace, 5*time.Second)
	s := &Server{
		participant: p, options: options, state: log.State(), log: log, record: options.Record,
		asks: make(chan func(*State)), done: make(chan struct{}),
	}
	s.life, s.end = context.WithCancel(context.Background())
	return s
}

// Leave ends a server that will not run.
func (s *Server) Leave() { s.participant.Leave() }

// Keep calls Options.Keep on the server's goroutine, until that has had all pages of Images.Journal. The server goes on
// between the calls.
func (s *Server) Keep(ctx context.Context) error {
	for morePages := true; morePages; {
		err := s.Inspect(ctx, func(st *State) {
			s.options.Keep(st.Images())
			morePages = st.changed != nil && len(st.changed.known) > 0
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Last returns all that the State knew when Run ended, for the next daemon. It is nil if another daemon has taken over.
func (s *Server) Last() *wire.Replica {
	<-s.done
	if s.state.Deposed() {
		return nil
	}
	return s.state.Images().All()
}

// Counters returns the State's counters as of the last batch of messages. It can be called on any goroutine.
func (s *Server) Counters() Counters { return *s.counters.Load() }

// ErrHandedOver is what Run returns after Retire: another server has the objects.
var ErrHandedOver = errors.New("handed over")

// ErrStopped is returned by Inspect after the server has ended.
var ErrStopped = errors.New("stateserver: stopped")

// Inspect runs f on the server's goroutine between two Steps and waits for it. f may read the State, for example with Scan, but
// must not keep a reference to it.
func (s *Server) Inspect(ctx context.Context, f func(*State)) error {
	ran := make(chan struct{})
	ask := func(st *State) {
		defer close(ran)
		f(st)
	}
	select {
	case s.asks <- ask:
		<-ran
		return nil
	case <-s.done:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Run drives the State: it takes all messages in the inbox, advances the clock, steps through the messages and routes the
// results. When ctx ends, it writes unsaved changes for at most Options.Grace and leaves. It returns nil then, otherwise the
// reason why the participant ended, or ErrDeposed, or ErrHandedOver.
func (s *Server) Run(ctx context.Context) error {
	s.state.relieve = func() {
		if !s.log.Stamps() { // a record never ends in the middle of a Step
			s.route()
		}
	}
	defer close(s.done)
	defer s.leave()
	timer := time.NewTimer(0)
	defer timer.Stop()
	stop := ctx.Done()
	var grace <-chan time.Time
	// A promoted standby may have taken the signal for what is in the inbox.
	for err := s.take(); ; {
		if err != nil {
			return fmt.Errorf("stateserver: %w", err)
		}
		if s.state.Deposed() {
			s.options.Log.Error("another daemon has taken over the database, so this one is stopping: run only one of them", "err", ErrDeposed)
			return ErrDeposed
		}
		if grace != nil && s.state.Idle() && s.log.Idle() {
			return nil
		}
		s.arm(timer)
		wake := s.participant.Inbox().Wake()
		if !s.reads() {
			wake = nil
		}
		select {
		case <-wake:
			err = s.take()
		case <-s.acks:
			err = s.takeAcks()
		case synced := <-s.round:
			err = s.settle(synced)
		case <-timer.C:
			if !s.paused {
				s.tick()
			}
			s.route()
		case ask := <-s.asks:
			ask(s.state)
			err = s.handed
		case <-stop:
			end := time.NewTimer(s.options.Grace)
			defer end.Stop()
			if stop, grace = nil, end.C; s.paused { // a standby may have taken its place
				err = ErrHandedOver
			} else {
				s.state.rows.stop()
				s.state.departures.stop()
				err = s.take() // the last messages of participants that have left
			}
		case <-grace:
			s.options.Log.Error("the database lacks some changes at shutdown",
				"err", ErrStopped, "objects", s.Counters().Dirty)
			return nil
		}
	}
}

func (s *Server) leave() {
	s.end()
	s.participant.EndSwap(true)
	s.participant.Leave()
	if s.link != nil {
		s.link.Leave()
	}
}

// arm sets the timer to the time of the State's next Tick, or of the log's next record.
func (s *Server) arm(timer *time.Timer) {
	next := s.log.Next()
	if tick := s.state.Next(); tick != 0 && !s.paused {
		next = earlier(next, tick)
	}
	if next == 0 {
		timer.Stop()
		return
	}
	timer.Reset(time.Duration(next - s.options.Now().UnixNano()))
}

// routeAt is the number of outgoing messages after which they are routed in the middle of a batch, so that their receivers do
// not idle during a long one.
const routeAt = 1024

// take steps through all messages in the inbox.
func (s *Server) take() error {
	ok, err := s.participant.Inbox().Take(&s.batch)
	if err != nil || !ok {
		return err
	}
	s.tick()
	s.stepAll(s.batch)
	s.participant.Inbox().Worked()
	s.route()
	return nil
}

func (s *Server) stepAll(inputs []wire.Message) {
	for i := range inputs {
		if s.log.Repeated(&inputs[i]) {
			continue
		}
		s.step(inputs[i])
		if s.log.Held() >= s.unrouted+routeAt {
			s.route()
		}
	}
}

// tellLevel tells the State the level of its world, if that has changed.
func (s *Server) tellLevel() {
	if level := s.participant.Director().Level(); level != s.state.level {
		s.step(wire.Message{Body: &wire.LevelIs{Level: level}})
	}
}

// tellJournal tells the State whether its journal has failed, if that has changed.
func (s *Server) tellJournal() {
	if failed := s.options.JournalFailed; failed != nil && failed() != s.state.rows.journalFailed {
		s.step(wire.Message{Body: &wire.JournalIs{Failed: !s.state.rows.journalFailed}})
	}
}

// tick tells the State the time, the level and how its journal is.
func (s *Server) tick() {
	s.tellLevel()
	s.tellJournal()
	s.step(wire.Message{Body: &wire.Tick{Unix: s.options.Now().UnixNano()}})
}

func (s *Server) recordInput(m wire.Message) {
	if s.record == nil {
		return
	}
	if err := s.record(m); err != nil {
		s.options.Log.Error("recording stopped: free some disk space, and restart the daemon to begin a new one", "err", err)
		s.record = nil
	}
}

// step passes one input to the State. Refusals are only logged, because the sender gets an answer.
func (s *Server) step(m wire.Message) {
	if s.record != nil {
		s.recordInput(m)
	}
	if err := s.log.Step(m); errors.Is(err, ErrLost) {
		s.options.Log.Error("stateserver: a value is in memory only: fix the constraint, trigger or row that makes the database reject it", "err", err)
	} else if errors.Is(err, errNotLoaded) {
		s.options.Log.Error("stateserver: persistent objects stay in the database: fix or remove their rows", "err", err)
	} else if errors.Is(err, errGridKept) {
		s.options.Log.Error("stateserver: a grid was changed without a migration", "err", err)
	} else if errors.Is(err, errWentBack) {
		s.options.Log.Error("stateserver: all active objects are written again. Check the rows of the others: they may lack acknowledged changes, or half of one", "err", err)
	} else if err != nil {
		s.options.Log.Debug("refused", "err", err, "channel", m.From)
	}
}

// route sends the messages of the last Steps, and publishes the counters.
func (s *Server) route() {
	if s.options.Keep != nil {
		s.options.Keep(s.state.Images())
	}
	c := s.state.Counters() // first, so that whoever has an answer finds it counted
	s.counters.Store(&c)
	if s.log.Stamps() {
		s.routeRecords()
	} else {
		_, outputs := s.log.Ready(0)
		s.participant.Route(outputs)
		s.log.Advance()
	}
	s.unrouted = s.log.Held()
}
