package scorekeeper

import (
	"context"
	"maps"
	"time"

	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/scores"
)

const (
	// reviewEvery is how often a process looks for work that others have left.
	reviewEvery = time.Minute
	// neglectedAfter is how long a change has to wait to count as such work.
	neglectedAfter = 10 * time.Second
)

// Start begins the reviews, if the game has boards. It is called when the game is ready.
func (k *Keeper) Start() {
	game := k.repo.Config.Registry
	if game == nil {
		return
	}
	if _, ok := scores.ClassesIn(game.Schema()); ok {
		k.repo.Timers.Add(k.repo.Now()+int64(reviewEvery), int64(reviewEvery), k.review)
	}
}

// review forgets the boards that are not in use, and takes up what a crash has left.
func (k *Keeper) review() {
	maps.DeleteFunc(k.boards, func(_ string, b *board) bool { return !b.busy && b.waiting == 0 })
	if !k.repo.Works() {
		return
	}

	k.sweep()
	k.inBackground("look for waiting scores", func(ctx context.Context, s *scores.Store) error {
		names, err := s.Neglected(ctx, neglectedAfter)
		for _, name := range names {
			k.board(name).ask()
		}
		return err
	}, func() {})
}

// sweep removes the rows of dropped boards. It pauses for as long as it works, which leaves the database to the game.
func (k *Keeper) sweep() {
	if k.sweeping {
		return
	}

	k.sweeping = true
	k.inBackground("remove a dropped board", func(ctx context.Context, s *scores.Store) error {
		for k.repo.Works() {
			began := s.Now()
			more, err := s.Sweep(ctx)
			if !more {
				return err
			}
			if err := k.repo.Sleep(ctx, s.Now().Sub(began)); err != nil {
				return err
			}
		}
		return nil
	}, func() { k.sweeping = false })
}

// inBackground runs work that the next review repeats if it fails.
func (k *Keeper) inBackground(name string, work func(context.Context, *scores.Store) error, ended func()) {
	task := func(ctx context.Context) error {
		s, err := k.store()
		if err != nil {
			return err
		}
		return work(ctx, s)
	}

	k.repo.Spawn(&aicore.Handler{What: what, Task: task, Durable: true, After: func(err error) {
		ended()
		if err != nil {
			k.reportTrouble(name, err)
		}
	}})
}
