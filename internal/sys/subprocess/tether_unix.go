//go:build unix

package subprocess

import (
	"os"
	"os/exec"
	"syscall"
)

// watchdog kills its own process group when its input ends. It ignores the signal of Interrupt.
const watchdog = `trap '' INT; read -r line; kill -s KILL 0`

// Tether makes sure that a process and its children end when this process does, even if this one is killed. The
// process must have been started with OwnGroup. Call release when it has ended.
//
// macOS has no signal at a parent's death. So a shell joins the group, and reads from a pipe that only this process
// holds open. That needs no help from the tethered program, which may hang.
func Tether(p *os.Process) (release func(), err error) {
	shell := exec.Command("/bin/sh", "-c", watchdog)
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.Pid}

	if _, err := shell.StdinPipe(); err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, err
	}

	return func() {
		_ = shell.Process.Kill() // it may have ended with its group
		_ = shell.Wait()         // reports that signal
	}, nil
}
