package stateserver

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/otpd/otpd/wire"
)

// settleTime is how long a server that hands over waits for the database. Whoever waits for an answer of it after that hears nothing.
const settleTime = 200 * time.Millisecond

// settle handles all that was sent before, and waits until the database has answered. For other States it does not wait: what they say
// is on its way to the next server.
func (s *Server) drain() error {
	limit, timer := time.NewTimer(settleTime), time.NewTimer(0)
	defer limit.Stop()
	defer timer.Stop()
	for {
		if err := s.take(); err != nil || s.state.Written() {
			return err
		}
		s.arm(timer)
		select {
		case <-s.participant.Inbox().Wake():
		case <-timer.C:
			s.tick()
			s.route()
		case <-limit.C:
			return nil
		}
	}
}

// copyAtOnce is how many objects are copied while nobody is answered, before a server hands over.
const copyAtOnce = 1000

// Copy returns a part of the snapshot for a server on another node, see Take, while this one still answers. Part 0 begins anew, and later
// ones include what has changed since. enough says that nearly nothing is left, or that objects change faster than they can be copied. If
// no Stop follows, call Images.Unfollow.
func (s *Server) Copy(ctx context.Context, number uint32) (part *wire.Replica, enough bool, err error) {
	if number == 0 {
		var changes *changes
		if err := s.Inspect(ctx, func(st *State) { st.Images().Follow(); changes = st.changed }); err != nil {
			return nil, false, err
		}
		changes.order()
		s.copies = uint32(2 * len(changes.known) / copyAtOnce)
	}
	err = s.Inspect(ctx, func(st *State) {
		part = st.Images().Part(number, copyAtOnce)
		part.More, enough = true, st.changed.left() < copyAtOnce || number >= s.copies
	})
	return part, enough, err
}

// Stop ends a server whose participant has departed, and returns the last part of its snapshot. Run returns ErrHandedOver.
func (s *Server) Stop(number uint32) (last *wire.Replica, err error) {
	stopped := s.Inspect(context.Background(), func(st *State) {
		if err = s.drain(); err == nil {
			st.Images().Unsaid(s.participant.TakeBack())
			last = st.Images().Part(number, math.MaxInt)
		}
		s.handed = cmp.Or(err, ErrHandedOver)
	})
	return last, cmp.Or(stopped, err)
}

// HandOver ends the server and calls send with each part of its snapshot. After an error the server goes on, unless the last part failed.
//
// Deprecated: use Copy, the participant's Depart, and Stop.
func (s *Server) HandOver(ctx context.Context, send func(*wire.Replica) error) (err error) {
	var part *wire.Replica
	var number uint32
	for enough := false; !enough && err == nil; number++ {
		if part, enough, err = s.Copy(ctx, number); err == nil {
			err = send(part)
		}
	}
	if err == nil {
		_, err = s.participant.Depart(ctx)
	}
	if err == nil {
		part, err = s.Stop(number)
	}
	if err != nil {
		_ = s.Inspect(context.Background(), func(st *State) { st.Images().Unfollow() })
		return err
	}
	_ = s.participant.Sync(ctx) // a node that does not answer is about to be declared dead
	return send(part)
}
