package worldfile

import (
	"os"
	"strings"
)

// BootID names the time since the machine was started. A file that was not ended in order is complete only within that time: what the
// operating system had not written to the disk yet is lost with a power cut. It is empty if it is not known.
func BootID() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b))
}
