package collector

import (
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// machine has /proc/self/cgroup, and files below /sys/fs/cgroup as pairs of name and content.
func machine(groups string, files ...string) fstest.MapFS {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(groups)}}
	for i := 0; i < len(files); i += 2 {
		root["sys/fs/cgroup/"+files[i]] = &fstest.MapFile{Data: []byte(files[i+1] + "\n")}
	}
	return root
}

func TestCgroupLimit(t *testing.T) {
	const v1 = "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/\n"
	for name, c := range map[string]struct {
		root fstest.MapFS
		want int64
	}{
		"not Linux":           {fstest.MapFS{}, 0},
		"v2 in a container":   {machine("0::/\n", "memory.max", "1000"), 1000},
		"v2 without a limit":  {machine("0::/\n", "memory.max", "max"), 0},
		"v2 for a service":    {machine("0::/a.slice/otpd.service\n", "a.slice/otpd.service/memory.max", "1000", "a.slice/memory.max", "2000"), 1000},
		"v2, a lower parent":  {machine("0::/pod/otpd\n", "pod/otpd/memory.max", "max", "pod/memory.max", "500"), 500},
		"v1 in a container":   {machine(v1, "memory/memory.limit_in_bytes", "1000"), 1000},
		"v1 on the host":      {machine(v1, "memory/docker/1f/memory.limit_in_bytes", "1000"), 1000},
		"v1 without a limit":  {machine(v1, "memory/memory.limit_in_bytes", "9223372036854771712"), 0},
		"another one's group": {machine("0::/mine\n", "other/memory.max", "1000"), 0},
	} {
		require.Equal(t, c.want, cgroupLimit(c.root), name)
	}
}

func TestContainerLimitAppliesUnlessGOMEMLIMITIsSet(t *testing.T) {
	root, before := machine("0::/\n", "memory.max", "10000000000"), debug.SetMemoryLimit(-1)
	for env, want := range map[string]int64{"": 9_000_000_000, "off": before, "20GiB": before} {
		undo := limitMemory(root, func(string) string { return env })
		require.Equal(t, want, debug.SetMemoryLimit(-1), env)
		undo()
		require.Equal(t, before, debug.SetMemoryLimit(-1))
	}
}

func FuzzCgroupLimit(f *testing.F) {
	f.Add("0::/../..//a\n4:memory:\n:", "-1")
	f.Fuzz(func(t *testing.T, groups, limit string) {
		n := cgroupLimit(machine(groups, "memory.max", limit, "memory/memory.limit_in_bytes", limit))
		require.True(t, n >= 0 && n < unlimited, n)
	})
}
