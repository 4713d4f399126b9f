package messagedirector

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/registry"
)

func TestOnlyAnElectionExcusesAFailedRenewal(t *testing.T) {
	const lease = 3 * time.Second
	nobody := fmt.Errorf("swap: %w", nats.ErrNoResponders)
	require.True(t, electing(nobody, time.Second, lease))
	require.False(t, electing(nobody, 2*lease, lease), "nobody gets elected")
	require.True(t, electing(context.DeadlineExceeded, lease+time.Second, lease), "the leader's machine is gone")
	require.False(t, electing(context.DeadlineExceeded, 2*lease, lease), "the leader stays, and does not answer")
	require.False(t, electing(nats.ErrMaxPayload, 0, lease))
}

func TestNodeThatSaidGoodbyeIsNotReportedDead(t *testing.T) {
	var log strings.Builder
	left, dropped, silent := do.WellKnown(1), do.WellKnown(2), do.WellKnown(3)
	k := &keeper{node: &Node{director: &Director{}, bus: bus{log: slog.New(slog.NewTextHandler(&log, nil))}, gone: map[do.ID]bool{left: true, dropped: false}}}
	k.declared(registry.Record{Node: left})
	require.Empty(t, log.String())
	k.declared(registry.Record{Node: dropped})
	k.declared(registry.Record{Node: silent})
	require.Equal(t, 2, strings.Count(log.String(), "node declared dead"))
}

func TestDaemonWarnsOfADeathThatAGameHasDeclared(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })

	d, err := New(Config{Log: slog.New(slog.NewTextHandler(log, nil))})
	require.NoError(t, err)
	daemon, err := d.Serve(context.Background(), BusConfig{
		StartServer: StartNATS, NodeConfig: NodeConfig{Name: "daemon", Lease: time.Minute},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, daemon.Close(context.Background())) })

	_, victim := connect(t, daemon, "victim")
	_, witness := connect(t, daemon, "witness")
	declareDead(t, daemon, victim, witness.id)

	require.Eventually(t, func() bool {
		text, err := os.ReadFile(log.Name())
		return err == nil && strings.Contains(string(text), `level=WARN msg="node declared dead"`)
	}, 20*time.Second, 10*time.Millisecond)
}
