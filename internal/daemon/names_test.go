package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector"
)

// Alpha owns the shard and has a game that waits, when it is cut off.
func TestTheLogOfAFailoverNamesDaemonsAndTheCause(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	db, w := testpg.URL(t), &watched{t: t}
	start := func(name string, game Hosted) (*Daemon, func() string) {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		require.NoError(t, err)
		d, err := StartWith(t.Context(), Config{
			Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Migrate: "auto", Partitions: 8, Shards: 1, Agents: 1,
			DB: db, Cluster: true, BusToken: "secret", World: "never", NodeName: name,
		}, slog.New(slog.NewTextHandler(log, nil)), game)
		require.NoError(t, err)
		t.Cleanup(func() { _, _ = d.Stop(), log.Close() })
		return d, func() string { text, _ := os.ReadFile(log.Name()); return string(text) }
	}
	alpha, ofAlpha := start("alpha", Hosted{AIs: []HostedAI{{Run: func(ctx context.Context, director *messagedirector.Director, _ func(ai.Measured)) error {
		_, err := ai.Connect(ctx, ai.Config{Director: director, Registry: do.NewRegistry(), Guest: true, Log: slog.New(slog.DiscardHandler)})
		return err
	}}}})
	_, ofBeta := start("beta", Hosted{})
	w.until("the shard has a standby", func() bool { // the log says so a moment before it counts
		shards := alpha.Status(t.Context()).Shards
		return len(shards) > 0 && !shards[0].Standby.IsZero()
	})

	alpha.node.Abandon()
	require.ErrorIs(t, alpha.Wait(), messagedirector.ErrCut)
	require.Regexp(t, `stopping because it stalled or was cut off.* err="cluster: messagedirector: node alpha `, ofAlpha())
	w.until("beta takes over", func() bool { return strings.Contains(ofBeta(), "its standby here has taken over") })
	require.NotContains(t, ofBeta(), "lease not renewed")
	for log, other := range map[string]string{ofAlpha(): "beta", ofBeta(): "alpha"} {
		for _, line := range regexp.MustCompile(`.* node=.*`).FindAllString(log, -1) {
			require.Contains(t, line, " name="+other)
		}
	}
}

func TestErrorsOfThePlacementNameDaemons(t *testing.T) {
	var n names
	beta := do.WellKnown(2)
	n.learn([]messagedirector.DaemonInfo{{ID: beta, Name: "beta"}})
	n.learn(nil) // it is gone
	err := n.inError(fmt.Errorf("daemon %s was %w", beta, placement.ErrSlow))
	require.ErrorIs(t, err, placement.ErrSlow)
	require.ErrorContains(t, err, "daemon beta ("+beta.String()+") was")
	require.NoError(t, n.inError(nil))
}
