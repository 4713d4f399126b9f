package daemon

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDatabaseIsSlowOnlyIfAllPingsAre(t *testing.T) {
	var l latency
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	pings := func(n int, took time.Duration) {
		for range n {
			l.note(log, took)
		}
	}
	pings(19, time.Second)
	pings(1, time.Millisecond)
	pings(19, time.Second)
	require.Empty(t, text.String())
	pings(30, 40*time.Millisecond)
	require.EqualValues(t, 40*time.Millisecond, l.slow.Load())
	pings(1, time.Millisecond)
	require.Zero(t, l.slow.Load())
	require.Regexp(t, `^.*WARN.*slowly.*round_trip=40ms\n.*INFO.*quickly again"\n$`, text.String())
}
