package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	storeLoginsEvery = 2 * time.Second
	loginsAtOnce     = 1000    // in one statement. On SQLite, the world's writes wait for it
	maxWaitingLogins = 1 << 17 // while the database does not take them
	deniedPause      = 5 * time.Minute

	sweepRecordsEvery = time.Hour
	sweepRecordsPause = 100 * time.Millisecond // between pages
)

// KeepLastLogins stores the logins at this daemon's agents in batches, so that no login waits for that. It stores the
// last batch when ctx ends.
func (s *Server) KeepLastLogins(ctx context.Context) {
	waiting := map[do.ID]time.Time{}
	warned := false

	for sleep.For(ctx, storeLoginsEvery) {
		err := s.storeLogins(ctx, RequestTime, waiting)
		if !errors.Is(err, database.ErrDenied) || errors.Is(err, database.ErrReadOnly) {
			continue // other parts report an outage of the database
		}

		if !warned {
			s.Log.Warn("last logins are not stored", "err", err)
			warned = true
		}
		sleep.For(ctx, deniedPause)
	}

	if err := s.storeLogins(context.WithoutCancel(ctx), s.Patience, waiting); err != nil {
		s.Log.Debug("some last logins are not stored", "err", err)
	}
}

// storeLogins adds the agents' logins to waiting, and removes those that it has stored.
func (s *Server) storeLogins(ctx context.Context, limit time.Duration, waiting map[do.ID]time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	s.takeLogins(ctx, waiting)
	if len(waiting) == 0 {
		return nil
	}
	if _, err := s.AccountClass(ctx); LacksAccounts(err) {
		clear(waiting)
		return nil
	}

	for accounts := range slices.Chunk(slices.Collect(maps.Keys(waiting)), loginsAtOnce) {
		batch := map[do.ID]time.Time{}
		for _, id := range accounts {
			batch[id] = waiting[id]
		}
		if err := s.Database.Records().SetLogins(ctx, batch); err != nil {
			return err
		}

		for _, id := range accounts {
			delete(waiting, id)
		}
	}
	return nil
}

func (s *Server) takeLogins(ctx context.Context, waiting map[do.ID]time.Time) {
	for _, a := range s.Agents {
		var taken map[do.ID]time.Time
		_ = a.Inspect(ctx, func(state *clientagent.State) { taken = state.TakeLogins() }) // else it keeps them

		for id, at := range taken {
			if at.After(waiting[id]) && len(waiting) < maxWaitingLogins {
				waiting[id] = at
			}
		}
	}
}

// SweepRecords erases the notes and last logins of accounts that are gone, until ctx ends. Auth's deletion does that
// at once. This is for rows that went in another way, and for what was written during a deletion.
func (s *Server) SweepRecords(ctx context.Context) {
	for after := ""; ; {
		attempt, cancel := context.WithTimeout(ctx, RequestTime)
		next, err := s.Database.Records().Sweep(attempt, after)
		cancel()
		if err != nil {
			s.Log.Debug("the records of deleted accounts were not swept", "err", err)
		}

		after = next
		pause := sweepRecordsPause
		if after == "" {
			pause = sweepRecordsEvery
		}
		if !sleep.For(ctx, pause) {
			return
		}
	}
}
