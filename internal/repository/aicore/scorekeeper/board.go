package scorekeeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// maxRetryPause is the longest pause after a round that has failed.
const maxRetryPause = 2 * time.Second

// board is what a process knows of one board. Each commit and each reader takes a ticket, and a ticket is served when
// the board has all changes that were committed before it was taken.
type board struct {
	k    *Keeper
	name string

	asked   uint64 // the last ticket that was taken
	written uint64 // the last one that a commit of this process has taken
	served  attempt
	view    *scores.Board // as of served; nil: no ticket is served yet

	// open has the rounds whose tickets are not served, because another process applies the changes or many wait.
	open []attempt

	busy     bool // a round is running, or its timer is
	failures int  // of rounds, in a row
	failure  error
	readers  loop.Waitlist
	waiting  int  // readers, also those that were woken and have not looked yet
	warned   bool // of scores for another order
}

// attempt is the start of a round.
type attempt struct {
	ticket uint64 // the last one that was taken
	began  int64
	newest string // see scores.Round
}

func (k *Keeper) board(name string) *board {
	b := k.boards[name]
	if b == nil {
		b = &board{k: k, name: name}
		k.boards[name] = b
	}
	return b
}

// ask takes a ticket.
func (b *board) ask() uint64 {
	b.asked++
	if !b.busy {
		b.startRound()
	}
	return b.asked
}

func (b *board) await(ctx context.Context, maxAge time.Duration) (*scores.Board, error) {
	ticket := b.written
	if b.view == nil || b.k.repo.Now()-b.served.began >= int64(maxAge) {
		ticket = b.ask()
	}

	b.waiting++
	defer func() { b.waiting-- }()

	failures := b.failures
	isServed := func() bool { return b.served.ticket >= ticket }
	err := b.readers.Until(&b.k.repo.Scheduler, ctx, what, func() bool { return isServed() || b.failures > failures })
	switch {
	case err != nil:
		return nil, err
	case !isServed():
		return nil, b.failure
	}
	return b.view, nil
}

func (b *board) startRound() {
	b.busy = true

	var a attempt
	var round scores.Round
	task := func(ctx context.Context) error {
		s, err := b.k.store()
		if err != nil {
			return err
		}

		a.ticket, a.began = b.asked, b.k.repo.Now()
		round, err = s.Apply(ctx, b.name)
		a.newest = round.Newest
		return err
	}
	b.k.repo.Spawn(&aicore.Handler{What: what, Task: task, Durable: true, After: func(err error) {
		if err != nil {
			b.fail(err)
		} else {
			b.learn(a, round)
		}
		b.readers.Wake(&b.k.repo.Scheduler)
	}})
}

// learn serves tickets by a round, and decides on the next one.
func (b *board) learn(a attempt, round scores.Round) {
	b.failures = 0
	b.open = append(b.open, a)
	for i, earlier := range slices.Backward(b.open) {
		if round.Has(earlier.newest) {
			b.served, b.view = earlier, round.Board
			b.open = b.open[i+1:]
			break
		}
	}
	b.note(round)

	unserved := b.served.ticket < b.asked
	switch {
	case round.Behind, unserved && round.Newest == "":
		b.goOnAfter(0)
	case unserved, round.Applied: // other processes leave their changes to this one for a while
		b.goOnAfter(scores.Pause)
	default:
		b.busy = false
	}
}

// note tells the game's developers what a round has met.
func (b *board) note(round scores.Round) {
	if round.Dropped {
		b.k.sweep()
	}
	if round.Reversed > 0 && !b.warned {
		b.warned = true
		b.k.repo.Report(fmt.Errorf("boards: %q has got scores with other options than its first score had, and keeps "+
			"its order: pass the same options to Named everywhere, or use a new name", b.name))
	}
}

func (b *board) fail(err error) {
	b.failures++
	b.failure = err
	if b.failures == 1 {
		b.k.reportTrouble(fmt.Sprintf("apply the scores of %q", b.name), err)
	}
	b.goOnAfter(backoff.Doubling{First: scores.Pause, Max: maxRetryPause}.After(b.failures))
}

// goOnAfter starts the next round after a pause. A process that is leaving only goes on for its readers.
func (b *board) goOnAfter(pause time.Duration) {
	b.k.repo.Timers.After(pause, func() {
		if b.k.repo.Works() || b.waiting > 0 {
			b.startRound()
			return
		}
		b.busy, b.view = false, nil
	})
}

// reportTrouble reports why work has failed, unless that is an outage, which others report.
func (k *Keeper) reportTrouble(work string, err error) {
	// CodeDBError is temporary, but no outage: it may be about the rows of this board alone.
	isOutage := func(c wire.Code) bool { return c.Temporary() && c != wire.CodeDBError }
	if wire.HasCode(err, isOutage) || errors.Is(err, loop.ErrClosed) || errors.Is(err, loop.ErrUnanswered) {
		return
	}
	k.repo.Report(fmt.Errorf("boards: %s: %w", work, err))
}
