package messagerow

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/idscan"
	"github.com/otpd/otpd/wire"
)

// index is the rows of messages in the order of their targets.
type index struct {
	rows    []Row
	queries int
}

func (x *index) ask(q wire.DBSelect) (*wire.DBFound, error) {
	x.queries++
	found := new(wire.DBFound)
	for _, row := range x.rows {
		behind := cmp.Or(row.Target.Compare(readID(q.Order[0].Value)), row.ID.Compare(q.After)) > 0
		if behind && len(found.Objects) < int(q.Limit) {
			found.Objects = append(found.Objects, wire.DBObject{DO: row.ID, Fields: row.Fields()})
		}
	}
	return found, nil
}

func TestScanVisitsTheMessagesOfItsTargetsOnce(t *testing.T) {
	for seed := range uint64(30) {
		random, x := rand.New(rand.NewPCG(seed, 0)), new(index)
		var targets, all, firsts []do.ID
		for n := range uint64(40) {
			target, wanted := do.NewID(1, 1, n), random.IntN(3) == 0
			if wanted {
				targets = append(targets, target, target)
			}

			for i := range []uint64{0, 0, 1, 2, idscan.Page, 3 * idscan.Page}[random.IntN(6)] {
				id := do.NewID(1, int64(100-n), i)
				x.rows = append(x.rows, Row{ID: id, Target: target})
				if wanted {
					all = append(all, id)
				}
				if wanted && i == 0 {
					firsts = append(firsts, id)
				}
			}
		}
		slices.Reverse(targets)

		for more, want := range map[bool][]do.ID{true: all, false: firsts} {
			var got []do.ID
			require.NoError(t, Scan(targets, x.ask, func(row Row) bool {
				got = append(got, row.ID)
				return more
			}))
			require.Equal(t, want, got)
		}
	}
}

func TestScanOfManyTargetsWithoutMessagesIsOneQuery(t *testing.T) {
	x := &index{rows: []Row{{ID: do.NewID(1, 1, 1), Target: do.NewID(1, 5, 0)}}}
	var targets []do.ID
	for n := range uint64(10_000) {
		targets = append(targets, do.NewID(do.Partition(n%4), 9, n))
	}

	require.NoError(t, Scan(targets, x.ask, func(Row) bool { panic("that message is for another object") }))
	require.Equal(t, 1, x.queries)
}
