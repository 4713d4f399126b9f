package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Until a State has answered, the AI knows of no shard that it could ask, and would report that all is on disk.
func TestFlushWaitsUntilTheShardsAreKnown(t *testing.T) {
	x := newAITest(t)
	flush := func(ctx context.Context) error { return x.a.FlushRows(ctx, false) }

	result := x.do(flush)
	x.tick(4 * coretest.Second)
	require.ErrorIs(t, *result, coretest.ErrPending)
	x.tick(coretest.Second)
	require.ErrorIs(t, *result, wire.CodeNotReady)
	require.Empty(t, x.sent())

	result = x.do(flush)
	x.step(shardOf(0, 1, 2, 3))
	asked := x.one().(*wire.FlushPlaces)
	require.ErrorIs(t, *result, coretest.ErrPending)
	x.step(&wire.PlacesFlushed{Context: asked.Context})
	require.NoError(t, *result)
}

func TestCommittedHandlerRunsOnceTheShardsAreKnown(t *testing.T) {
	x, ran := newAITest(t), false
	x.do(func(ctx context.Context) error {
		_, err := x.a.RunForCommit(ctx, func(context.Context) error { ran = true; return nil })
		return err
	})
	require.False(t, ran)

	x.step(shardOf(0, 1, 2, 3))
	require.True(t, ran)
}

func TestRowsDoNotWaitUntilTheShardsAreKnown(t *testing.T) {
	x := newAITest(t)
	x.do(func(context.Context) error {
		row := do.New[coretest.AvatarAI]()
		row.Name = "Row"
		_, err := x.a.Insert(row)
		return err
	})
	require.Len(t, x.one().(*wire.Bundle).Rows, 1)
}
