package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// The command needs no source tree, ends with the totals, and says what is wrong with a driver. The clients themselves are tested in
// internal/conform.
func TestConformCommand(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	driver := built.build(t, "github.com/otpd/otpd/cmd/otpd/internal/conform/godriver/run", "")
	for _, c := range []struct {
		name            string
		args            []string
		status          int
		totals, problem string
	}{
		{"passes", []string{"--run=^(view_enter|latest_late)$", "--timeout=2m", "--", driver, "-carrier=websocket"}, 0, "1 passed, 0 failed, 1 skipped", ""},
		{"client fails", []string{"--run=^view_enter$", "--timeout=2m", "--", driver, "-carrier=pigeon"}, 1, "0 passed, 1 failed, 0 skipped", "1 of 1 scenarios failed"},
		{"driver dies", []string{"--run=^view_enter$", "--", "sh", "-c", "exit 3"}, 1, "0 passed, 1 failed, 0 skipped", "the driver ended before the suite did: exit status 3"},
		{"driver never connects", []string{"--run=^view_enter$", "--timeout=10ms", "--", "sleep", "600"}, 1, "0 passed, 1 failed, 0 skipped", "the driver did not connect to ws://"},
		{"no such driver", []string{"--", "./nothing"}, 1, "", "start the driver"},
		{"no such scenario", []string{"--run=nothing", "--", driver}, 2, "", `no scenario matches "nothing"`},
		{"writes", []string{"--write=out"}, 0, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out, problem strings.Builder
			cmd := exec.Command(otpd(t), append([]string{"conform"}, c.args...)...)
			cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), &out, &problem
			require.Equal(t, c.status, exitOf(cmd.Run()), "%s%s", &out, &problem)
			lines := strings.Split(strings.TrimSpace(out.String()), "\n")
			require.Equal(t, c.totals, lines[len(lines)-1])
			require.Contains(t, problem.String(), c.problem)
			if c.name == "writes" {
				require.FileExists(t, cmd.Dir+"/out/vectors.json")
			}
		})
	}
}
