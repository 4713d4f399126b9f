package stateserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Standby follows the Server of a shard in another daemon, and can take its place without the loss of a message. It connects a LogReader
// with a message director. Its methods can be called on any goroutine.
type Standby struct {
	// Set by NewStandby, then read-only.
	participant *messagedirector.Participant
	log         *slog.Logger
	promoted    chan struct{} // closed by Promote

	status atomic.Pointer[StandbyStatus]

	runs sync.Mutex // held by Run

	mu sync.Mutex
	// Guarded by mu.
	reader *LogReader // nil after Promote or the end of Run
	cfg    Config
	out    wire.Outbox
	batch  []wire.Message
}

// StandbyStatus describes a Standby.
type StandbyStatus struct {
	Complete bool   // it may be promoted
	Epoch    uint32 // of the owner; 0 before the first record
	Objects  uint64
}

// NewStandby makes a standby for the partitions of cfg, for a participant that has just joined, and subscribes. The Instance, Epoch and Schema
// of cfg come from the owner, which must then call Server.Attach with the same name. No name may be used twice. log may be nil.
func NewStandby(name do.ID, cfg Config, p *messagedirector.Participant, log *slog.Logger) *Standby {
	s := &Standby{
		participant: p, log: cmp.Or(log, slog.New(slog.DiscardHandler)), promoted: make(chan struct{}), reader: NewLogReader(name, cfg), cfg: cfg,
	}
	s.status.Store(&StandbyStatus{})
	s.reader.Start(&s.out)
	p.Route(s.out.Messages)
	s.out.Reset()
	return s
}

// Run takes in records. It returns nil after Promote. It also returns nil when ctx ends, or an error if a record is missing, too much is kept, or the
// participant has ended. In these cases the participant leaves.
func (s *Standby) Run(ctx context.Context) error {
	s.runs.Lock()
	defer s.runs.Unlock()
	select {
	case <-s.promoted: // the inbox is the server's
		return nil
	default:
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer s.end()
	wake, listening := s.participant.Inbox().Wake(), false
	var synced chan error
	for {
		select {
		case <-wake:
		case err := <-synced:
			if err != nil && ctx.Err() == nil {
				return fmt.Errorf("stateserver: standby: %w", err)
			}
			listening = err == nil
		case <-s.promoted:
			return nil
		case <-ctx.Done():
			return nil
		}
		if err := s.read(listening); err != nil {
			return err
		}
		if synced == nil && s.Status().Epoch != 0 {
			synced = make(chan error, 1)
			go func() { synced <- s.participant.Sync(ctx) }()
		}
	}
}

func (s *Standby) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader != nil {
		s.reader = nil
		s.status.Store(&StandbyStatus{})
		s.participant.Leave()
	}
}

func (s *Standby) read(listening bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil {
		return nil
	}
	if listening {
		s.reader.Listens()
	}
	return s.take()
}

// take steps through all messages in the inbox. Called under mu.
func (s *Standby) take() error {
	inbox, now := s.participant.Inbox(), s.participant.Director().Now().UnixNano()
	if _, err := inbox.Take(&s.batch); err != nil {
		return fmt.Errorf("stateserver: standby: %w", err)
	}
	defer inbox.Worked()
	_ = s.reader.Step(wire.Message{Body: &wire.Tick{Unix: now}}, &s.out) // an error comes again with the next message
	for i := range s.batch {
		if err := s.reader.Step(s.batch[i], &s.out); err != nil {
			return err
		}
		if len(s.out.Messages) > 0 {
			s.cfg = s.reader.cfg
			s.status.Store(&StandbyStatus{Complete: s.reader.Complete(), Epoch: s.cfg.Epoch, Objects: uint64(len(s.reader.State().objects))})
			s.participant.Route(s.out.Messages)
			s.out.Reset()
		}
	}
	return nil
}

// Status describes the standby as of its last record.
func (s *Standby) Status() StandbyStatus { return *s.status.Load() }

// Config returns the configuration of the shard's State as of the last record.
func (s *Standby) Config() Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cfg
}

// Promote makes the standby the owner of its shard, and returns a Server that hosts the partitions and must be run. epoch is the owner's
// after Server.Pause, and otherwise a higher one, which fences the owner's writes. Options.World is not used. The error wraps ErrIncomplete
// if the standby is not complete or has ended.
func (s *Standby) Promote(epoch uint32, options Options) (*Server, error) {
	server, err := s.promote(epoch, options)
	if err == nil { // until Run has returned, it may take the signal for what comes into the inbox
		s.runs.Lock()
		defer s.runs.Unlock()
	}
	return server, err
}

func (s *Standby) promote(epoch uint32, options Options) (*Server, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil {
		return nil, fmt.Errorf("stateserver: promote: %w", ErrIncomplete)
	}
	if err := s.take(); err != nil {
		return nil, err
	}
	p, err := s.reader.Promote(epoch)
	if err != nil {
		return nil, fmt.Errorf("stateserver: promote: %w", err)
	}
	s.reader = nil
	close(s.promoted)
	s.log.Debug("promoted", "outputs", len(p.Again), "inputs", len(p.Inputs))
	server := newServer(p.Log, s.participant, options)
	if state := p.Log.State(); options.Record != nil { // a replay begins with what the standby had
		server.recordInput(wire.Message{Body: &wire.Tick{Unix: state.now}})
		server.recordInput(wire.Message{To: []do.Channel{state.self}, Body: state.Images().All()})
	}
	s.participant.RouteStamped(p.Again)
	server.tellLevel()
	p.Log.Start()
	server.route()
	s.participant.Route([]wire.Message{p.Resign})
	server.stepAll(p.Inputs)
	server.tick()
	server.route()
	return server, nil
}

// protection is the part of a Server that talks to its standbys. It is owned by Run.
type protection struct {
	// link sends the records. Acknowledgements have its inbox to themselves, so they are read while the State reads nothing.
	link  *messagedirector.Participant
	acks  <-chan struct{}
	acked []wire.Message

	round     chan error // receives when the open round has waited for all nodes; nil: none is open
	nextRound int64

	paused bool
	idle   chan struct{} // closed when the log is idle; nil: nobody waits for that
}

// roundEvery is the time between two rounds of the log.
const roundEvery = int64(250 * time.Millisecond)

// Attach begins to fill the Standby with this name, which must have subscribed. Outputs wait for it from now on, until Detach: the server
// never drops a standby by itself. When too much is held, the server stops reading its inbox.
func (s *Server) Attach(ctx context.Context, name do.ID) error {
	return s.Inspect(ctx, func(*State) {
		if s.log.reader(name) != nil {
			return
		}
		if s.link == nil {
			s.link = s.participant.Director().Join(s.participant.Name() + " log")
			s.acks = s.link.Inbox().Wake()
		}
		s.link.Route([]wire.Message{{To: []do.Channel{director}, Body: &wire.AddChannels{Channels: []do.Channel{s.log.Attach(name)}}}})
		s.route()
	})
}

// Detach forgets a standby, and sends the outputs that waited for it. The caller must have made sure that it is never promoted.
func (s *Server) Detach(ctx context.Context, name do.ID) error {
	return s.Inspect(ctx, func(*State) {
		if s.log.reader(name) != nil {
			s.log.Detach(name)
			s.link.Route([]wire.Message{{To: []do.Channel{director}, Body: &wire.RemoveChannels{Channels: []do.Channel{ackChannel(name)}}}})
			s.route()
		}
	})
}

// Standbys describes the standbys that are attached. Time in which an acknowledgement waits for this server does not count as silence.
// It can be called on any goroutine.
func (s *Server) Standbys() []ReaderStatus {
	seen := s.standbys.Load()
	if seen == nil || len(seen.all) == 0 {
		return nil
	}
	all, unread := slices.Clone(seen.all), seen.link.Inbox().Stats().Age
	for i := range all {
		if all[i].Silent > 0 {
			all[i].Silent = max(0, all[i].Silent+time.Duration(s.options.Now().UnixNano()-seen.at)-unread)
		}
	}
	return all
}

// standbysAt is the result of Log.Standbys at a time.
type standbysAt struct {
	all  []ReaderStatus
	at   int64
	link *messagedirector.Participant
}

// routeRecords is route for a State that has had a standby.
func (s *Server) routeRecords() {
	now := s.options.Now().UnixNano()
	records, outputs := s.log.Ready(now)
	if len(records) > 0 {
		s.link.Route(records)
	}
	s.participant.RouteStamped(outputs)
	s.log.Advance()
	s.standbys.Store(&standbysAt{s.log.Standbys(now), now, s.link})
	if s.idle != nil && s.log.Idle() {
		close(s.idle)
		s.idle = nil
	}
	if s.round == nil && !s.paused && s.log.Next() != 0 && (now >= s.nextRound || s.log.AwaitsRound()) {
		round := make(chan error, 1)
		s.round, s.nextRound = round, now+roundEvery
		s.log.BeginRound()
		go func() { round <- s.participant.Deliver(s.life) }()
	}
}

// settle ends a round. It does not count unless the State has handled all that has come.
func (s *Server) settle(synced error) (err error) {
	if synced == nil && s.reads() {
		if err = s.take(); err == nil {
			s.log.Settle()
		}
	}
	s.round = nil
	s.route()
	return err
}

func (s *Server) takeAcks() error {
	if _, err := s.link.Inbox().Take(&s.acked); err != nil {
		return err
	}
	for i := range s.acked {
		s.log.Acknowledged(&s.acked[i])
	}
	s.link.Inbox().Worked()
	s.route()
	return nil
}

// reads reports whether the State gets inputs now.
func (s *Server) reads() bool { return !s.paused && !s.log.Full() }

// Pause stops the State, so that a complete standby can be promoted with the same epoch. It returns when that has everything, and all
// outputs have arrived. Retire or Resume must follow. After an error, which may wrap ErrIncomplete, the server goes on.
func (s *Server) Pause(ctx context.Context, name do.ID) error {
	if err := s.pause(ctx, name); err != nil {
		return errors.Join(fmt.Errorf("stateserver: pause: %w", err), s.Resume(context.WithoutCancel(ctx)))
	}
	return nil
}

func (s *Server) pause(ctx context.Context, name do.ID) error {
	var failed error
	ifComplete := func(f func()) error {
		stopped := s.Inspect(ctx, func(*State) {
			if !slices.ContainsFunc(s.log.Standbys(0), func(r ReaderStatus) bool { return r.Name == name && r.Complete }) {
				failed = ErrIncomplete
				return
			}
			f()
			s.route()
		})
		return errors.Join(stopped, failed)
	}
	if err := ifComplete(func() {}); err != nil {
		return err
	}
	if err := s.participant.BeginSwap(ctx); err != nil {
		return err
	}
	// The first time the State stops, and the second time the standby learns that the outputs have arrived.
	for i, step := range []func(){func() { failed, s.paused = s.take(), true }, s.log.Stopped} {
		idle := make(chan struct{})
		if err := ifComplete(func() { step(); s.idle = idle }); err != nil {
			return err
		}
		select {
		case <-idle:
		case <-s.done:
			return ErrStopped
		case <-ctx.Done():
			return ctx.Err()
		}
		if i == 0 {
			if err := s.participant.Deliver(ctx); err != nil {
				return err
			}
		}
	}
	return ifComplete(func() {}) // Detach makes the log idle, too
}

// Resume has the State go on after Pause. The caller must know that no standby was promoted or will be.
func (s *Server) Resume(ctx context.Context) error {
	return s.Inspect(ctx, func(*State) {
		s.paused, s.idle = false, nil
		s.log.Continue()
		s.participant.EndSwap(false)
	})
}

// Retire ends the server because a standby has taken its place. It sends nothing more, and Run returns ErrHandedOver. Retire waits for that.
func (s *Server) Retire() {
	_ = s.Inspect(context.Background(), func(*State) { s.handed = ErrHandedOver }) // an error means that it has ended already
	<-s.done
}
