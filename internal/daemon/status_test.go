package daemon

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// A program that is refused keeps its link until it ends, but it will never take the role.
func TestRefusedProgramIsNoStandby(t *testing.T) {
	cfg := Config{
		Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Partitions: 16, Shards: 1, Agents: 1,
		Heartbeat: time.Minute,
	}
	d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop()) }()

	joined, roles := d.processes([]messagedirector.PeerStats{
		{Node: do.WellKnown(1), Name: "refused", Role: "game"},
		{Node: do.WellKnown(2), Name: "accepted", Role: "game", Speaks: wire.NewestLevel},
	})
	require.Len(t, joined, 1)
	require.Equal(t, "accepted", joined[0].Name)
	require.Equal(t, []AIRole{{Role: "game", Waiting: joined}}, roles)
}
