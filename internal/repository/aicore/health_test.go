package aicore

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// timedAI returns an AI for which each handler takes as long as *takes says.
func timedAI(t *testing.T) (x *isleTest, takes *time.Duration) {
	var clock time.Duration
	takes = new(time.Duration)
	return newIsleTest(t, func(c *Config) {
		c.Stopwatch = func() time.Duration { clock += *takes; return clock }
	}), takes
}

func TestHealthHasTheSlowestRunOfEachHandler(t *testing.T) {
	x, takes := timedAI(t)
	crabs := []*CrabAI{x.crab("a", coretest.StreetAt), x.crab("b", coretest.StreetAt)}
	snap := func(crab int, ms time.Duration) {
		*takes = ms * time.Millisecond
		x.tick(1)
		x.update(sailor, crabs[crab].ID(), "Snap", coretest.Encode(t, "hey"))
		x.settle()
	}
	snap(0, 500)
	require.Empty(t, x.a.Health().Slow, "handlers without a context are only timed while somebody looks")
	snap(0, 9)
	require.Empty(t, x.a.Health().Slow)
	snap(0, 10)
	snap(1, 30)
	snap(0, 20)
	require.Equal(t, []wire.Incident{
		{Handler: "OnSnap", Class: "Crab", DO: crabs[1].ID(), Unix: x.now, Count: 3, Took: int64(30 * time.Millisecond)},
	}, x.a.Health().Slow)
}

func TestHealthForgetsTheHandlerThatWasNotSlowForLongest(t *testing.T) {
	x, takes := timedAI(t)
	*takes = time.Second
	run := func(n int) {
		x.a.Spawn(&Handler{What: fmt.Sprint(n), Task: func(context.Context) error { return nil }})
		x.tick(1)
	}
	for n := range 64 {
		run(n)
	}
	run(0)
	run(64)
	var names []string
	for _, slow := range x.a.Health().Slow {
		names = append(names, slow.Handler)
	}
	require.Len(t, names, 64)
	require.Subset(t, names, []string{"0", "2", "64"})
	require.NotContains(t, names, "1")
}

func TestHealthHasTheLatestPanics(t *testing.T) {
	x := newIsleTest(t)
	for n := range 20 {
		x.a.Do(t.Context(), func(context.Context) error { panic(fmt.Sprint(n, strings.Repeat(" oops", 1000))) }, nil)
	}
	x.a.Do(t.Context(), func(context.Context) error { return errTooPoor }, nil)
	h := x.a.Health()
	require.EqualValues(t, 20, h.Panics)
	require.Len(t, h.Panicked, 16)
	require.Contains(t, h.Panicked[0].Text, "handler panicked: 4 oops")
	require.Contains(t, h.Panicked[15].Text, "handler panicked: 19 oops")
	require.Len(t, h.Panicked[15].Text, 4096)
}
