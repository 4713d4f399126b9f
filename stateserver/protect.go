package stateserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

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
	s.participant.RouteStamped(outputs, false)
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
	err := s.pause(ctx, name)
	if err != nil {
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
