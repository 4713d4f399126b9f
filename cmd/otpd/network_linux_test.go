package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// machines are network namespaces, with the test as the router between them.
type machines struct {
	t    *testing.T
	pids []int // of the processes that hold the namespaces
}

// ownDatabase is the environment variable that tells a test that it runs in a network of its own, and which database it is to use.
const ownDatabase = "OTPD_TEST_DATABASE"

// inOwnNetwork runs the test again, in a process that has a network of its own, and returns false when that has ended.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(ownDatabase) != "" {
		return true
	}
	args := []string{"-test.run=^" + t.Name() + "$", "-test.v=" + strconv.FormatBool(testing.Verbose()), "-test.timeout=0"}
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), ownDatabase+"="+testpg.URL(t), ownDaemon+"="+otpd(t))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		const admin, netAdmin = 21, 12 // CAP_SYS_ADMIN and CAP_NET_ADMIN
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
		cmd.SysProcAttr.AmbientCaps = []uintptr{admin, netAdmin}
	}
	var out output
	cmd.Stdout, cmd.Stderr = &out, &out
	if testing.Verbose() {
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	}
	require.NoError(t, cmd.Start(), "it needs network namespaces: run it as root, or allow them to all users")
	require.NoError(t, cmd.Wait(), "%s", &out)
	return false
}

func machine(i int) string { return fmt.Sprintf("10.77.%d.1", i+1) }

func newMachines(t *testing.T, count int) *machines {
	m := &machines{t: t}
	m.ip("link set lo up")
	require.NoError(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0))
	for i := range count {
		holder := exec.Command("cat") // until its input ends, with this process at the latest
		holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		in, err := holder.StdinPipe()
		require.NoError(t, err)
		require.NoError(t, holder.Start())
		t.Cleanup(func() { _ = in.Close(); _ = holder.Wait() })
		m.pids = append(m.pids, holder.Process.Pid)
		name, router := fmt.Sprint("machine", i), fmt.Sprintf("10.77.%d.254", i+1)
		m.ip(fmt.Sprintf("link add %s type veth peer name eth0 netns %d", name, holder.Process.Pid))
		m.ip("addr add " + router + "/24 dev " + name)
		m.ip("link set " + name + " up")
		for _, command := range []string{"link set lo up", "addr add " + machine(i) + "/24 dev eth0", "link set eth0 up", "route add default via " + router} {
			m.run(m.on(i, append([]string{"ip"}, strings.Fields(command)...)...)...)
		}
	}
	return m
}

func (m *machines) ip(command string) { m.run(append([]string{"ip"}, strings.Fields(command)...)...) }

func (m *machines) run(command ...string) {
	m.t.Helper()
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	require.NoError(m.t, err, "%v: %s", command, out)
}

// on returns the command that runs a program on a machine.
func (m *machines) on(i int, program ...string) []string {
	return append([]string{"nsenter", "--net", "--target", strconv.Itoa(m.pids[i])}, program...)
}
