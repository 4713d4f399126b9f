package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

func TestLinksDelayCalls(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	w.SetLink("game", Link{RoundTrip: 30 * time.Millisecond})
	w.SetLink("flippy", Link{RoundTrip: 100 * time.Millisecond})
	w.AI("game", kennel)
	flippy := w.Client("flippy", climb, look)
	w.Advance(time.Second)

	before := w.Now()
	_, err := Call(flippy, &client.FindAll[Dog](flippy)[0].Fetch, "cat")
	require.ErrorContains(t, err, "dogs do not fetch cats")
	require.Equal(t, 130*time.Millisecond, w.Now().Sub(before))
}

// Kite is an object with a value that travels in datagrams, and one that does not.
type Kite struct {
	do.Object
	Height int32 `do:"required,broadcast,latest"`
	Line   int32 `do:"required,broadcast"`
}

type watchedKite struct {
	Kite
	heights, lines []int32
}

func (k *watchedKite) OnHeight(int32) { k.heights = append(k.heights, k.Height) }
func (k *watchedKite) OnLine(int32)   { k.lines = append(k.lines, k.Line) }

func TestLossTakesDatagramsAndHoldsUpStreams(t *testing.T) {
	t.Parallel()
	fly := func() *watchedKite {
		r := registry(t)
		require.NoError(t, r.Behave(func() *watchedKite { return &watchedKite{} }))
		w := New(t, r, Seed(3))
		kite := do.New[Kite]()
		game := w.AI("game", kennel, func(ctx context.Context, r *ai.Repository) error {
			return r.CreateWait(ctx, kite, ai.Place{At: yard()})
		})
		flippy := w.Client("flippy", climb, look)
		w.SetLink("flippy", Link{RoundTrip: 100 * time.Millisecond, Jitter: 10 * time.Millisecond, Loss: 0.25})
		for range 400 {
			w.Do(game, func(context.Context) error { kite.Height++; return kite.Save() })
			w.Do(game, func(context.Context) error { kite.Line++; return kite.Save() })
			w.Advance(50 * time.Millisecond)
		}
		w.Advance(5 * time.Second)
		return client.FindAll[watchedKite](flippy)[0]
	}
	k := fly()
	require.InDelta(t, 300, len(k.heights), 30)
	require.EqualValues(t, 400, k.Height, "the last value is repeated")
	require.Len(t, k.lines, 400)
	require.IsIncreasing(t, k.lines)
	require.Equal(t, k.heights, fly().heights, "the same seed loses the same packets")
}

func TestNothingPassesALinkThatLosesAll(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	w.AI("game", kennel)
	flippy := w.Client("flippy", climb, look)
	w.Saw("game")
	w.SetLink("flippy", Link{Loss: 1})
	require.NoError(t, client.FindAll[Dog](flippy)[0].Bark.Send("woof"))
	w.Advance(time.Second)
	require.Empty(t, w.Saw("game"))
	w.SetLink("flippy", Link{})
	w.Advance(minResend)
	require.Equal(t, "Dog.Bark \"woof\"\n", w.Saw("game"))
}

func TestWhatIsUnderWayIsLostInACrash(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	w.AI("game", kennel)
	flippy := w.Client("flippy", climb, look)
	w.Saw("game")
	w.SetLink("flippy", Link{RoundTrip: time.Second})
	require.NoError(t, client.FindAll[Dog](flippy)[0].Bark.Send("woof"))
	w.Advance(100 * time.Millisecond)
	w.Kill("flippy")
	w.SetLink("game", Link{RoundTrip: time.Second})
	w.RestartDaemon()
	w.Advance(10 * time.Second)
	require.NotContains(t, w.Saw("game"), "woof")
}
