//go:build unix

package dev

import (
	"os"
	"syscall"
)

// interrupt signals a process and those that it has started, such as the compilers of go build.
func interrupt(p *os.Process) error { return syscall.Kill(-p.Pid, syscall.SIGINT) }
