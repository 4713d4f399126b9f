package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestAIAsksAgainUntilTheWorldHasItsLevel(t *testing.T) {
	x := newIsleTest(t)
	answer := func(level uint64) { x.step(&wire.Shard{Protocol: level, Partitions: []do.Partition{0, 1}}) }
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
		answer(wire.BusProtocol - 1)
	}
	require.False(t, x.a.Shards.Since(wire.BusProtocol))
	require.Equal(t, 1, questions())

	answer(wire.BusProtocol - 1)
	require.Equal(t, 1, questions())

	answer(wire.BusProtocol)
	require.True(t, x.a.Shards.Since(wire.BusProtocol))
	require.Zero(t, questions())
}
