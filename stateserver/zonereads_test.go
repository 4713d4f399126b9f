package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// In a busy world some question is always open. Touched rows must not pile up there, and none that a read needs may be forgotten.
func TestTouchedRowsAreKeptOnlyWhileAQuestionNeedsThem(t *testing.T) {
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{0}, Epoch: 1})
	require.NoError(t, err)
	zr := &s.reads
	row := func(n int) do.ID { return do.NewID(0, 1, uint64(n+1)) }
	var reads []*zoneRead
	for n := range 20 * pageRows {
		r := &zoneRead{next: []*wire.DBSelect{{}}}
		zr.ask(r, new(wire.Outbox))
		s.touch(row(n))
		if reads = append(reads, r); n < 3 {
			continue
		}
		oldest := reads[n-3]
		require.GreaterOrEqual(t, zr.touched[row(n-3)], oldest.since, "touched after the question")
		require.Less(t, zr.touched[row(n-3)], reads[n-2].since, "touched before the question")
		require.Less(t, len(zr.touched), 2*pageRows)
		zr.cancel(oldest)
	}
}
