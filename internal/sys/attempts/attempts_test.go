package attempts

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var start = time.Unix(1e9, 0)

func TestAttemptsPerKey(t *testing.T) {
	l := Limiter{Burst: 3, Interval: time.Second}
	allowed := func(key string, after time.Duration) bool { return l.Take(key, start.Add(after)) == 0 }
	for range 3 {
		require.True(t, allowed("flippy", 0))
	}
	require.Equal(t, time.Second, l.Take("flippy", start), "when there will be one")
	require.True(t, allowed("duke", 0), "others are not concerned")

	require.False(t, allowed("flippy", 999*time.Millisecond))
	require.True(t, allowed("flippy", time.Second))
	require.False(t, allowed("flippy", time.Second))

	l.GiveBack("flippy")
	require.True(t, allowed("flippy", time.Second))
	require.False(t, allowed("flippy", time.Second))

	l.Reset("flippy")
	require.True(t, allowed("flippy", time.Second))
}

func TestABucketHoldsNoMoreThanItsBurst(t *testing.T) {
	l := Limiter{Burst: 1, Interval: time.Second}
	require.Zero(t, l.Take("flippy", start))
	l.GiveBack("flippy")
	l.GiveBack("flippy")

	for _, now := range []time.Time{start, start.Add(time.Hour)} {
		require.Zero(t, l.Take("flippy", now))
		require.Equal(t, time.Second, l.Take("flippy", now))
	}
}

func TestNoLimit(t *testing.T) {
	for _, burst := range []int{-1, 0, math.MaxInt} {
		l := Limiter{Burst: burst, Interval: time.Minute}
		for range 100 {
			require.Zero(t, l.Take("flippy", start))
		}
	}
}

func TestAClockThatIsSetBackLocksNobodyOut(t *testing.T) {
	l := Limiter{Burst: 2, Interval: time.Second}
	require.Zero(t, l.Take("flippy", start.Add(time.Hour)))
	require.Zero(t, l.Take("flippy", start))
	require.Equal(t, time.Second, l.Take("flippy", start))
	require.Zero(t, l.Take("flippy", start.Add(time.Second)))
}

func TestManyKeysTakeBoundedMemory(t *testing.T) {
	l := Limiter{Burst: 2, Interval: time.Second}
	for i := range 3 * MaxKeys {
		require.Zero(t, l.Take(strconv.Itoa(i), start))
		require.LessOrEqual(t, len(l.buckets), MaxKeys)
	}

	require.Zero(t, l.Take("later", start.Add(time.Hour)))
	require.Len(t, l.buckets, 1, "full buckets are forgotten")
}

func TestManyKeysLockOthersOutOfAStrictLimiterOnlyForAWhile(t *testing.T) {
	l := Limiter{Burst: 2, Interval: time.Minute, Strict: true}
	for i := range MaxKeys {
		l.Take(strconv.Itoa(i), start)
	}

	require.Positive(t, l.Take("new", start))
	require.Zero(t, l.Take("0", start))
	require.Zero(t, l.Take("new", start.Add(2*time.Minute)))
}
