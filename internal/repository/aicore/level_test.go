package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestAIAsksAgainUntilTheWorldHasItsLevel(t *testing.T) {
	x := newIsleTest(t)
	answer := func(level wire.Level) {
		x.step(&wire.Shard{Protocol: uint64(level), Partitions: []do.Partition{0, 1}})
	}
	questions := func() (count int) {
		x.a.TakeOutput()
		x.tick(int64(askLevelEvery))
		for _, m := range x.a.TakeOutput() {
			if _, ok := m.Body.(*wire.AskShard); ok {
				count++
			}
		}
		return count
	}
	require.Zero(t, questions())

	for range 3 { // one answer of each State
		answer(wire.NewestLevel - 1)
	}
	require.False(t, x.a.Shards.SurelySince(wire.NewestLevel))
	require.Equal(t, 1, questions())

	answer(wire.NewestLevel - 1)
	require.Equal(t, 1, questions())

	answer(wire.NewestLevel)
	require.True(t, x.a.Shards.SurelySince(wire.NewestLevel))
	require.Zero(t, questions())

	x.a.Away(x.now)
	require.False(t, x.a.Shards.SurelySince(wire.NewestLevel), "the next daemon may have a lower level")
}
