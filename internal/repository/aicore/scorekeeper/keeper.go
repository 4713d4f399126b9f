// Package scorekeeper is an AI process's part in leaderboards. It is a pure core on top of a [aicore.State].
//
// A process has a board's waiting changes applied whenever it has committed one, or wants to read the board. That takes
// rounds, each in a handler of its own, which all of its readers share. Package scores has the rows and the rounds.
// Nothing here is needed for a board to be right: a process that dies only leaves work for the next reader.
package scorekeeper

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/wire"
)

// Keeper keeps the boards of one AI process up to date. It belongs to the loop of its State.
type Keeper struct {
	repo *aicore.State

	id       uint64 // for scores.Store; 0 until it is needed
	lastMade int64  // the time of the last change
	boards   map[string]*board
	sweeping bool
}

// Attach gives an engine its Keeper.
func Attach(repo *aicore.State) *Keeper {
	k := &Keeper{repo: repo, boards: map[string]*board{}}
	repo.AddFeature(k)
	return k
}

// what names the handlers and waits of this package.
const what = "leaderboard"

// lanes is how many rows are read at a time. These reads take turns with the game's writes, so with few lanes a busy
// game would insert changes faster than they are applied.
const lanes = 250

// store returns the way to the cluster's boards.
func (k *Keeper) store() (*scores.Store, error) {
	classes, ok := scores.ClassesIn(k.repo.ClusterSchema)
	if !ok {
		return nil, fmt.Errorf("%w: call boards.Register", repository.ErrSchema)
	}

	if k.id == 0 {
		k.id = k.repo.Config.Random() | 1
	}
	return &scores.Store{
		Classes: classes, Keeper: k.id, Ask: k.ask, Each: k.each, Random: k.repo.Config.Random,
		Now: func() time.Time { return time.Unix(0, k.repo.Now()) },
	}, nil
}

func (k *Keeper) ask(ctx context.Context, to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
	return k.repo.Request(ctx, what, to, build)
}

// each runs tasks in handlers of their own.
func (k *Keeper) each(ctx context.Context, n int, task func(ctx context.Context, i int) error) error {
	next := 0
	lane := func(ctx context.Context) error {
		for next < n {
			next++
			if err := task(ctx, next-1); err != nil {
				next = n
				return err
			}
		}
		return nil
	}

	defer func() { next = n }() // the caller may have run out of time
	return k.repo.RunAll(ctx, what, slices.Repeat([]func(context.Context) error{lane}, min(n, lanes)))
}

// Stamp gives a change its time, which is later than that of all earlier changes of this process.
func (k *Keeper) Stamp(c *scores.Change) error {
	if err := k.repo.CheckLoop("change "+what, do.ID{}); err != nil {
		return err
	}
	if _, err := k.store(); err != nil {
		return err
	}

	k.lastMade = max(k.repo.Now(), k.lastMade+1)
	c.Made = k.lastMade
	return nil
}

// Watch has the changes that a write inserts applied, once it is committed.
func (k *Keeper) Watch(w *aicore.Write) {
	if names := k.changedBy(w.Ops); len(names) > 0 {
		w.Done = append(w.Done, func(err error) {
			if err == nil {
				k.catchUp(names)
			}
		})
	}
}

// Committed does the same for the ops of a committed transaction.
func (k *Keeper) Committed(ops []aicore.Op) { k.catchUp(k.changedBy(ops)) }

// changedBy returns the names of the boards for which some ops insert changes.
func (k *Keeper) changedBy(ops []aicore.Op) (names []string) {
	for i := range ops {
		if p := &ops[i]; k.id != 0 && p.Kind == aicore.OpInsert && p.Object.Class.Name() == scores.ChangeClass {
			names = append(names, scores.BoardOfChange(p.Fields))
		}
	}
	return names
}

func (k *Keeper) catchUp(names []string) {
	for _, name := range names {
		b := k.board(name)
		b.written = b.ask()
	}
}

// Read lets the running handler query the boards. It first waits for the changes that this process has sent so far.
// All waits count as queries, so the method of a message may read, and a handler can run again.
func (k *Keeper) Read(ctx context.Context, read func(*scores.Store) error) error {
	if err := k.repo.CheckLoop("read "+what, do.ID{}); err != nil {
		return err
	}
	s, err := k.store()
	if err != nil {
		return err
	}

	defer k.repo.BeginReading()()
	if err := k.repo.Scheduler.SavePoint(what); err != nil {
		return err
	}
	if err := k.repo.AwaitRowWrites(ctx, what, aicore.Reading{Class: s.Change}); err != nil {
		return err
	}
	return read(s)
}

// Board returns a board with all changes that this process has committed, and with those that others have committed
// until maxAge ago. It is for the function of Read.
func (k *Keeper) Board(ctx context.Context, name string, maxAge time.Duration) (*scores.Board, error) {
	return k.board(name).await(ctx, maxAge)
}
