package cputime

import (
	"syscall"
	"time"
)

// Parts returns the CPU time that this process has used in the program and in the kernel.
func Parts() (program, kernel time.Duration) {
	var created, exited, inKernel, inProgram syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err == nil {
		err = syscall.GetProcessTimes(self, &created, &exited, &inKernel, &inProgram)
	}
	if err != nil {
		return 0, 0 // late timers show the load, too
	}
	ticks := func(t syscall.Filetime) time.Duration { // in units of 100 ns
		return time.Duration(uint64(t.HighDateTime)<<32|uint64(t.LowDateTime)) * 100
	}
	return ticks(inProgram), ticks(inKernel)
}
