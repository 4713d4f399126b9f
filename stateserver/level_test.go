package stateserver

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// An AI process sends nothing that is newer than this answer.
func TestStateAnswersWithTheLevelOfItsWorld(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	d.SetLevel(wire.NewestLevel - 1)

	cfg := Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1}
	server, err := NewServer(cfg, d.Join("state"), Options{})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()

	ai := newPeer(t, d, do.AI(do.WellKnown(7)))
	answer := func() wire.Level {
		ai.send(wire.ShardsChannel(), &wire.AskShard{Protocol: uint64(wire.NewestLevel)})
		return wire.Level(ai.until(is[*wire.Shard]).Body.(*wire.Shard).Protocol)
	}
	require.Equal(t, wire.NewestLevel-1, answer())

	d.SetLevel(wire.NewestLevel)
	require.Equal(t, wire.NewestLevel, answer())

	cancel()
	require.NoError(t, <-ended)
}

func TestPromotedStandbyKnowsTheLevelBeforeItsFirstInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p, _ := newCompleteStandby(t, firstRecord(t))
		p.Director().SetLevel(wire.NewestLevel - 1)

		var levels []wire.Level
		keep := func(im *Images) { levels = append(levels, im.state.level) } // which runs before each output
		server, err := s.Promote(2, Options{Keep: keep})
		require.NoError(t, err)
		server.Leave()
		require.Equal(t, wire.NewestLevel-1, levels[0])
	})
}
