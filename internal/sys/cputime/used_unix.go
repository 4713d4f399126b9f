//go:build unix

package cputime

import (
	"syscall"
	"time"
)

// Parts returns the CPU time that this process has used in the program and in the kernel.
func Parts() (program, kernel time.Duration) {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // fails only for an invalid argument
	return time.Duration(r.Utime.Nano()), time.Duration(r.Stime.Nano())
}
