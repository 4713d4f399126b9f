package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// The program is built, because parts of package testing behave differently outside of a test.
func TestProgramRunsAllKinds(t *testing.T) {
	tier.Integration(t)
	args := strings.Fields("run -buildvcs=false . -seed 2 -seeds 1 -towns 1 -forests 1")
	out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)

	for _, line := range []string{"1 seeds from 2", "1 towns from 2", "Logins", "1 forests from 2", "a cell wakes"} {
		require.Contains(t, string(out), line)
	}
}

func TestFlagsThatWouldBeIgnoredAreRefused(t *testing.T) {
	_, err := parse(strings.Fields("-towns 5 -rough 3"))
	require.ErrorContains(t, err, "the other flags are for -seeds")

	_, err = parse(strings.Fields("-dungeons 5"))
	require.ErrorContains(t, err, `unexpected argument "5"`)

	c, err := parse(strings.Fields("-forests 5 -tail 10 -only ann"))
	require.NoError(t, err)
	require.Len(t, c.kinds, 1)
}
