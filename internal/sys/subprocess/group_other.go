//go:build unix && !linux

package subprocess

import "syscall"

func OwnGroup(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
