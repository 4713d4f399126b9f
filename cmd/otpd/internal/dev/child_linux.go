package dev

import "syscall"

// ownGroup also has the kernel end the process if otpd dev is killed.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
