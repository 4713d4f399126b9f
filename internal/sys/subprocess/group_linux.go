package subprocess

import "syscall"

// OwnGroup keeps a terminal's signals from a process. On Linux the kernel sends it orphaned if its parent is killed.
func OwnGroup(orphaned syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: orphaned}
}
