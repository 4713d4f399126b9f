package main

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
)

func TestMetricsCountUnknownOutcomes(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	require.InDelta(
		t, time.Now().Add(transport.DevLifetime).Unix(), s.metric("otpd_certificate_expiry_timestamp_seconds"),
		time.Hour.Seconds(),
	)
	game := start(t, nil, hello(t), "ai", s.join)
	stand([]*server{s}, s, "Flippy")
	const unknown = `otpd_calls_unknown_total{agent="1"}`
	require.Zero(t, s.metric(unknown))
	w := watch(t, s) // a player who still had to connect might come after the game is dead, and be refused
	game.signal(syscall.SIGSTOP)
	s.until(func() bool { // the game's threads stop one by one
		var err error
		w.do(func(ctx context.Context) error {
			gate, missing := client.UberDOG[Gate](w.r, do.WellKnown(1))
			if missing == nil {
				_, err = gate.Enter.Call(ctx, "Duke")
			}
			return missing
		})
		return err != nil
	}, "a call fails")
	s.until(func() bool { return s.metric(unknown) == 1 }, "the call is counted")
	s.until(func() bool { return s.metric("otpd_nodes_dead_total") == 1 }, "the game is declared dead")
}

// The only daemon of a cluster is killed, so nobody has its objects.
func TestMetricsCountWhatACrashLoses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	s := serveWith(t, db)
	game, err := ai.Connect(t.Context(), ai.Config{
		URL: "file:" + filepath.Join(s.data, daemon.JoinFile), Registry: registered(t, Square{}), Log: slog.New(slog.DiscardHandler), Timeout: patience,
	})
	require.NoError(t, err)
	drive(t, game.Run)
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		return game.CreateWait(ctx, do.New[Square](), ai.Place{ID: dollhouse})
	}))
	lost := func() float64 {
		all := game.Metrics()
		return all[slices.IndexFunc(all, func(m ai.Metric) bool { return m.Name == "otpd_ai_objects_lost_total" })].Value
	}
	require.Zero(t, lost())
	s.kill()
	s = serve(t, s.data, clustered(db)...)
	s.until(func() bool { return s.metric("otpd_partitions_lost_total") == 9 && lost() == 1 }, "both have counted their losses")
}

// OpenTelemetry's variables may be set for all programs of a machine.
func TestDaemonRunsWithATraceProtocolThatItLacks(t *testing.T) {
	t.Parallel()
	p := start(t, []string{"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:0", "OTEL_EXPORTER_OTLP_PROTOCOL=grpc"},
		otpd(t), "run", "--dev", "--data="+t.TempDir(), "--listen=127.0.0.1:0", "--bus=", "--admin=")
	p.says("the daemon sends no traces")
	p.says(`"msg":"ready"`)
}
