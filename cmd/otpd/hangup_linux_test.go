package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
)

// Closing the terminal of a daemon ends it in order. Otherwise it would continue without anybody who can see or stop it.
func TestTerminalIsClosed(t *testing.T) {
	t.Parallel()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	raw, err := master.SyscallConn() // unlike Fd, this keeps reads from blocking Close
	require.NoError(t, err)
	var number, unlocked int32
	for request, at := range map[uintptr]*int32{syscall.TIOCSPTLCK: &unlocked, syscall.TIOCGPTN: &number} {
		require.NoError(t, raw.Control(func(fd uintptr) {
			_, _, failed := syscall.Syscall(syscall.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(at)))
			require.Zero(t, failed)
		}))
	}
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)

	data := t.TempDir()
	cmd := exec.Command(otpd(t), "run", "--dev", "--data="+data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	require.NoError(t, terminal.Close())
	p := &process{t: t, cmd: cmd, done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(p.kill)
	go func() { _, _ = io.Copy(&p.out, master) }() // it ends when the terminal is closed
	p.file(data, daemon.ReadyFile)
	require.NoError(t, master.Close())
	require.Zero(t, p.wait(), p.out.String())
	require.Empty(t, leftBehind(t, data))
	require.NoFileExists(t, filepath.Join(data, daemon.JoinFile))
}
