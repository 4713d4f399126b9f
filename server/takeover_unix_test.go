//go:build unix

package server_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestIdleDaemonThatWasReplacedInAPauseExits(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	first := newCounter(t, testpg.URL(t))
	paused := first.start().says(`"ready"`)
	require.NoError(t, paused.cmd.Process.Signal(syscall.SIGSTOP))
	next := newCounter(t, first.db).start("--go-on").says(`"ready"`)

	require.NoError(t, paused.cmd.Process.Signal(syscall.SIGCONT))
	paused.says("another daemon has taken over").exits(1)
	next.countsOn()
}
