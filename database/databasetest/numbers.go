package databasetest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
)

// numbers checks the optional interface database.Numberer.
func (s *suite) numbers(t *testing.T) {
	d := s.openWith(t, avatar(t))
	n, ok := d.Backend.(database.Numberer)
	if !ok {
		return
	}
	run := func(expect, next uint64, all bool, ops ...database.Op) error {
		_, err := d.Do(d.ctx, d.schema, append(ops, database.Op{Kind: database.OpNumber, Expect: expect, Next: next, All: all}))
		return err
	}
	require.NoError(t, run(0, 5, false, d.create(id(1), "Avatar", "Gold", "1"), d.setOf(9, "Gold", "1")))
	require.ErrorIs(t, run(5, 6, true, d.setOf(1, "Gold", "2"), d.setOf(9, "Gold", "2")), database.ErrNotFound)
	if n.CanGoBack() {
		for _, wrong := range [][2]uint64{{0, 5}, {0, 7}, {4, 7}, {6, 7}, {6, 0}, {0, 0}} {
			var other *database.NumberError
			require.ErrorAs(t, run(wrong[0], wrong[1], false, database.Op{Kind: database.OpGet, ID: id(1)}), &other, "%v", wrong)
			require.EqualValues(t, 5, other.Found)
		}
		require.Error(t, run(4, 7, false, d.setOf(1, "Gold", "3")))
	}
	require.NoError(t, run(5, 0, false))
	require.Equal(t, d.values("Avatar", "Gold", "1"), d.all(id(1)))
}
