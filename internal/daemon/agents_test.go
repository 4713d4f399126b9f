package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Players who come at once are spread, although the agents do not count them yet.
func TestLeastLoadedAgent(t *testing.T) {
	d := &Daemon{agencies: agencies{asked: time.Now().Add(time.Hour), agents: []Agent{{Address: "one", Sessions: 3}, {Address: "two", Sessions: 1}, {Address: "three", Sessions: 2}}}}
	var sent []string
	for range 6 {
		to, ok := d.leastLoaded(t.Context())
		require.True(t, ok)
		sent = append(sent, to)
	}
	require.Equal(t, []string{"two", "two", "three", "one", "two", "three"}, sent)
	d.agencies.agents = nil
	_, ok := d.leastLoaded(t.Context())
	require.False(t, ok)
}

func TestUnreachableAgentIsTheLastChoice(t *testing.T) {
	lost, full := Agent{Address: "lost", Unreachable: true}, Agent{Address: "full", Sessions: 1000}
	require.Equal(t, full, *least([]Agent{lost, full}))
	require.Equal(t, full, *least([]Agent{full, lost}))
	require.Equal(t, lost, *least([]Agent{lost}))
}
