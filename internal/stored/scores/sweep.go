package scores

import (
	"context"
	"time"

	"github.com/otpd/otpd/wire"
)

// Neglected returns the names of the boards with a change that has waited for some time, as after a crash of its
// process. It asks once for each board that has any change.
func (s *Store) Neglected(ctx context.Context, age time.Duration) (names []string, _ error) {
	for from := ""; ; {
		rows, err := s.first(ctx, keyRange{s.Change, from, afterAllNames()}, 1)
		if err != nil || len(rows) == 0 {
			return names, err
		}

		oldest := readChange(&rows[0])
		if s.Now().Sub(time.Unix(0, oldest.Made)).Abs() >= age {
			names = append(names, oldest.Board)
		}
		from = max(s.changes(oldest.Board).to, justAfter(keyOf(&rows[0])))
	}
}

// sweepPage is how many rows one transaction of a sweep removes.
const sweepPage = 250

// Sweep removes some rows of a dropped board, or some old tombstones. It reports false if there were none, or if
// another process is removing them.
func (s *Store) Sweep(ctx context.Context) (more bool, _ error) {
	dropped, err := s.first(ctx, keyRange{s.Board, droppedPrefix, droppedPrefix + afterAll}, 1)
	if err != nil {
		return false, err
	}

	garbage := keyRange{s.Entry, tombstonePrefix, tombstoneKey(s.Now().Add(-tombstoneLife))}
	if len(dropped) > 0 {
		garbage = s.entries(readBoard(&dropped[0]), "", afterAll)
	}
	rows, err := s.first(ctx, garbage, sweepPage)

	switch {
	case err != nil:
	case len(rows) > 0:
		err = s.removeAll(ctx, s.Entry, rows)
	case len(dropped) > 0:
		err = s.commit(ctx, []wire.DBWrite{removal(s.Board, dropped[0].DO)})
	default:
		return false, nil
	}

	if isRace(err) {
		return false, nil
	}
	return err == nil, err
}
