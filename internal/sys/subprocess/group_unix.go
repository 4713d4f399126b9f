//go:build unix

package subprocess

import (
	"os"
	"syscall"
)

// Interrupt signals a process and those that it has started, such as the compilers of go build.
func Interrupt(p *os.Process) error { return syscall.Kill(-p.Pid, syscall.SIGINT) }
