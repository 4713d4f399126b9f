package ai

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHistory(t *testing.T) {
	t.Parallel()
	at := func(ms int) time.Time { return time.UnixMilli(int64(1e12 + ms)) }
	h := History[float64]{Between: func(a, b, f float64) float64 { return a + (b-a)*f }}
	is := func(want float64, seen time.Time, now int, why string) {
		t.Helper()
		got, ok := h.At(seen, at(now))
		require.True(t, ok)
		require.InDelta(t, want, got, 1e-9, why)
	}
	_, ok := h.At(at(0), at(0))
	require.False(t, ok)
	for ms := 0; ms <= 10_000; ms += 40 {
		h.Add(at(ms), float64(ms))
		is(float64(max(0, ms-500)), time.Time{}, ms, "at most 500 ms back, and not before the first value")
	}
	require.Len(t, h.samples, 14)
	is(9_790, at(9_790), 10_000, "between two values")
	is(9_900, at(20_000), 9_900, "not after now")
	is(10_000, at(11_900), 12_000, "after the last value")
	h.Add(at(12_000), 0)
	h.Add(at(12_000), 10_100)
	is(10_000, at(11_700), 12_000, "it stood")
	is(10_050, at(11_900), 12_000, "until shortly before the next value")
	h.Between = nil
	is(10_000, at(11_900), 12_000, "without Between")
	is(10_100, at(12_000), 12_000, "without Between")
}
