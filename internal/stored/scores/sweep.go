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
		rows, err := s.changeTable().Range(from, afterAllNames()).First(ctx, 1)
		if err != nil || len(rows) == 0 {
			return names, err
		}

		oldest := &rows[0].Value
		if s.Now().Sub(time.Unix(0, oldest.Made)).Abs() >= age {
			names = append(names, boardOf(oldest))
		}
		from = max(afterChanges(boardOf(oldest)), justAfter(oldest.Key))
	}
}

// sweepPage is how many rows one transaction of a sweep removes.
const sweepPage = 250

// Sweep removes some rows of a dropped board, or some old tombstones. It reports false if there were none, or if
// another process is removing them.
func (s *Store) Sweep(ctx context.Context) (more bool, _ error) {
	dropped, err := s.boardTable().Range(droppedPrefix, droppedPrefix+afterAll).First(ctx, 1)
	if err != nil {
		return false, err
	}

	garbage := s.entryTable().Range(tombstonePrefix, tombstoneKey(s.Now().Add(-tombstoneLife)))
	if len(dropped) > 0 {
		garbage = s.entries(readBoard(&dropped[0]), "", afterAll)
	}
	rows, err := garbage.First(ctx, sweepPage)

	switch {
	case err != nil:
	case len(rows) > 0:
		writes := make([]wire.DBWrite, len(rows))
		for i := range rows {
			writes[i] = s.entryTable().Delete(rows[i].ID)
		}
		err = s.Ask.Commit(ctx, writes...)
	case len(dropped) > 0:
		err = s.Ask.Commit(ctx, s.boardTable().Delete(dropped[0].ID))
	default:
		return false, nil
	}

	if isRace(err) {
		return false, nil
	}
	return err == nil, err
}
