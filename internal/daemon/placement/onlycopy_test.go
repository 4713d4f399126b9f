package placement

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestOnlyACompleteStandbyReplacesItsOwner(t *testing.T) {
	v := View{Daemons: []Daemon{
		{ID: idOf("a"), Shards: []int{0}, Standbys: []int{1}},
		{ID: idOf("b"), Shards: []int{1}, Standbys: []int{0}, Copies: []int{0}},
		{ID: idOf("c")},
	}}
	require.Equal(t, []do.ID{idOf("b")}, v.OnlyCopies())
}

func TestLastSaveLeavesTheShardToAStandby(t *testing.T) {
	w := newWatcher()
	s := &w.shards[0]
	agreed := s.row()

	w.contest(s)
	save, ok := w.LastSave()
	require.True(t, ok)
	require.Equal(t, agreed, save.Row, "it does not win the contest")

	s.stage = yielded
	_, ok = w.LastSave()
	require.False(t, ok, "the standby may have served the shard")
}
