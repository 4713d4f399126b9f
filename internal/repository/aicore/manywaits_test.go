package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// countingContext counts the calls of Err.
type countingContext struct {
	context.Context
	calls *int
}

func (c countingContext) Err() error {
	*c.calls++
	return c.Context.Err()
}

func TestBusyLoopDoesNotCheckThousandsOfContextsInEachRound(t *testing.T) {
	const waits = 1000
	x := newAITest(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var calls int
	var ended []int
	for i := range waits {
		sleep := func(ctx context.Context) error { return x.a.Sleep(ctx, time.Hour) }
		x.a.Do(countingContext{ctx, &calls}, sleep, func(err error) {
			require.ErrorIs(t, err, context.Canceled)
			ended = append(ended, i)
		})
	}

	calls = 0
	for range 100 {
		x.tick(int64(10 * time.Microsecond))
	}
	require.LessOrEqual(t, calls, waits)

	cancel()
	x.tick(x.a.Next() - x.now)
	require.Len(t, ended, waits)
	require.IsIncreasing(t, ended)
}
