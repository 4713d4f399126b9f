package otpdtest

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// time.Until returns the largest Duration for a date such as the end of a permanent ban.
func TestTimesCenturiesAwayDoNotComeAtOnce(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	game := w.AI("game", kennel)
	const forever = time.Duration(math.MaxInt64)
	var came []string
	note := func(what string) func(context.Context) error {
		return func(context.Context) error { came = append(came, what); return nil }
	}
	game.After(forever, note("After"))
	game.Every(forever, note("Every"))
	game.Tick(forever, func(ctx context.Context, _ time.Duration) error { return note("Tick")(ctx) })
	require.NoError(t, game.DoThen(context.Background(), func(ctx context.Context) error { return game.Sleep(ctx, forever) },
		func(error) { came = append(came, "Sleep") }))
	w.Advance(time.Minute)
	require.Empty(t, came)

	w.SetLink("game", Link{RoundTrip: 10 * time.Millisecond})
	w.Do(game, func(ctx context.Context) error {
		for _, end := range []time.Time{time.Now().Add(forever), time.Now().Add(250 * 365 * 24 * time.Hour), time.Date(2300, 1, 1, 0, 0, 0, 0, time.UTC)} {
			ctx, cancel := context.WithDeadline(ctx, end)
			_, err := game.CountChildren(ctx, yard().Parent)
			cancel()
			require.NoError(t, err, end)
		}
		return nil
	})
}
