package stateserver

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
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
	s.participant.RouteStamped(p.Again, true)
	p.Log.Start()
	server.route()
	s.participant.Route([]wire.Message{p.Resign})
	server.stepAll(p.Inputs)
	server.tick()
	server.route()
	return server, nil
}
