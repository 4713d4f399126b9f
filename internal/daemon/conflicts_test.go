package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAgentWithoutItsTCPPortIsReported(t *testing.T) {
	c := Config{Listen: ":7198", Bus: "127.0.0.1:7199", Admin: "127.0.0.1:7180", Agents: 1}
	require.Empty(t, c.Warnings())
	c.Agents = 2
	require.Equal(t, []string{"agents: agent 2 of 2 has no WebSocket, because TCP port 7199 is used by bus: move listen or bus"}, c.Warnings())
	c.Listen = "192.0.2.1:7198"
	require.Empty(t, c.Warnings())
}
