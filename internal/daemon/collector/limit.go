package collector

import (
	"io/fs"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// limitMemory sets Go's soft memory limit below that of the process's container or service, so that garbage is collected before the
// kernel kills the process. Go does not read that limit itself. root is the file system. undo restores the limit from before.
func limitMemory(root fs.FS, getenv func(string) string) (undo func()) {
	limit := cgroupLimit(root)
	if limit == 0 || getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	before := debug.SetMemoryLimit(limit / 10 * 9) // the rest is for what Go does not count: the program, SQLite, socket buffers
	return func() { debug.SetMemoryLimit(before) }
}

// unlimited is where limits stop being real. Version 1 of cgroups has a number near 2^63 for "none".
const unlimited = 1 << 60

// cgroupLimit returns the lowest memory limit of the process's control group and its ancestors in bytes, 0 if there is none. The
// files are described in cgroups(7).
func cgroupLimit(root fs.FS) (lowest int64) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems than Linux have none
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3) // hierarchy, controllers, path
		if len(parts) != 3 {
			continue
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(parts[1], ","), "memory") {
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if parts[1] != "" {
			continue
		}
		// A container may see the host's path for its group, while that group is mounted as the root. Going up finds it, too.
		for group := path.Clean("/" + parts[2]); ; group = path.Dir(group) {
			value, _ := fs.ReadFile(root, path.Join(mount, group, file))
			n, err := strconv.ParseInt(strings.TrimSpace(string(value)), 10, 64) // version 2 has "max" for "none"
			if err == nil && n > 0 && n < unlimited && (lowest == 0 || n < lowest) {
				lowest = n
			}
			if group == "/" {
				break
			}
		}
	}
	return lowest
}
