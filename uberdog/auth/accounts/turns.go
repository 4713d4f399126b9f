package accounts

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A login takes a dozen round trips. If thousands ran at once, all would advance at the same pace and time out
// together, and the handlers of players would wait behind each of their steps. So logins take turns.

const (
	// turnTime is how long a login counts against Config.Concurrent. One that takes longer probably waits for
	// something of its own, and must not keep the others out.
	turnTime = 2 * time.Second
	// turnWait is the longest wait for a turn.
	turnWait = time.Minute
	// turnSweep is how often both are checked while logins wait.
	turnSweep = 100 * time.Millisecond
)

// loginTurns limits how many logins run at once. The others wait in order. Its owner is the repository's loop.
type loginTurns struct {
	limit    int
	running  map[do.Channel]time.Time // since when
	waiting  []*turnWaiter            // empty unless running is full
	meanTime time.Duration            // moving average of the length of a turn
	sweeping bool                     // a handler runs sweepTurns
}

type turnWaiter struct {
	session do.Channel
	until   time.Time // a later turn would leave too little time to finish
	resume  func(error)
}

// takeTurn waits until a session's login may run, unless it has its turn already. endTurn must follow in any case.
func (s *service) takeTurn(ctx context.Context, session do.Channel) error {
	t, now := &s.turns, s.now()
	if _, has := t.running[session]; has {
		return nil
	}
	if len(t.running) < t.limit {
		t.running[session] = now
		return nil
	}

	// Even a login without a chance waits. Refused at once, its client would ask again twice a second.
	patience := turnWait
	if left, ok := loop.TimeLeft(ctx, now); ok {
		patience = min(patience, left-min(left/4, turnTime))
	}

	if !t.sweeping {
		t.sweeping = true
		s.afterAnswer(s.sweepTurns)
	}

	ahead := len(t.running) + len(t.waiting)
	s.waiting(session, auth.Place{Ahead: uint32(ahead), Wait: t.meanTime * time.Duration(ahead/t.limit)})

	s.counts.queued.Add(1)
	defer s.counts.queued.Add(-1)

	me := &turnWaiter{session: session, until: now.Add(patience)}
	err := s.locks.wait(ctx, "wait for other logins", func(done func(error)) {
		me.resume = done
		t.waiting = append(t.waiting, me)
	})
	if err != nil {
		t.waiting = slices.DeleteFunc(t.waiting, func(w *turnWaiter) bool { return w == me })
	}
	return err
}

// endTurn passes the turn of a session on, if it has one.
func (s *service) endTurn(session do.Channel) {
	t, now := &s.turns, s.now()
	if since, has := t.running[session]; has {
		delete(t.running, session)
		t.meanTime += (now.Sub(since) - t.meanTime) / 8
		t.grant(now)
	}
}

// grant gives the free turns to the logins that have waited longest.
func (t *loginTurns) grant(now time.Time) {
	for len(t.waiting) > 0 && len(t.running) < t.limit {
		next := t.waiting[0]
		t.waiting = t.waiting[1:]
		t.running[next.session] = now
		next.resume(nil)
	}
}

// sweepTurns ends the turns and the waits that have taken too long, until no login waits.
func (s *service) sweepTurns(ctx context.Context) {
	t := &s.turns
	defer func() { t.sweeping = false }()

	for len(t.waiting) > 0 {
		if err := s.sleep(ctx, turnSweep); err != nil {
			return
		}

		now, all := s.now(), t.waiting
		t.waiting = nil
		for _, w := range all {
			if now.Before(w.until) {
				t.waiting = append(t.waiting, w)
				continue
			}

			// Clients repeat a first login after NotReady, but not after Overload.
			s.counts.turnedAway.Add(1)
			w.resume(auth.Busy(wire.CodeNotReady, ErrBusy.Error(), time.Second))
		}

		maps.DeleteFunc(t.running, func(_ do.Channel, since time.Time) bool { return now.Sub(since) >= turnTime })
		t.grant(now)
	}
}
