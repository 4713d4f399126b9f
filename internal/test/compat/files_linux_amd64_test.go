package compat

import (
	"net"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestEachListenerLogsTheLimitOfFiles(t *testing.T) {
	tier.Integration(t)
	m := newMachine(t, buildSundial(t))
	m.boot(m.program, "--dev")

	var limit unix.Rlimit
	pid := m.daemon.Process.Pid
	require.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit))
	require.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: limit.Max}, nil))

	for name, addr := range map[string]string{"players": m.addr, "admin": m.admin, "bus": m.bus} {
		conn, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		m.daemon.says(`"listener":"` + name + `"`)
		require.NoError(t, conn.Close())
	}

	require.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &limit, nil))
	m.get("/healthz")
	require.Len(t, regexp.MustCompile(`limit of open files.*LimitNOFILE`).FindAllString(m.daemon.end(), -1), 3)
}
