//go:build unix

package dev

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The test starts itself in the place of otpd dev. Its child and grandchild hold a pipe open for as long as they live.
func TestChildrenEndWhenDevIsKilled(t *testing.T) {
	const asDev = "OTPD_TEST_AS_DEV"
	if os.Getenv(asDev) != "" {
		game := exec.Command("sh", "-c", "sleep 60 & echo ready; wait")
		game.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // as on macOS, without a signal at the parent's death
		game.ExtraFiles = []*os.File{os.Stdout}

		child := startChild(game, io.Discard, "ready")
		<-child.ready
		_, err := os.Stdout.WriteString("started\n")
		require.NoError(t, err)
		<-child.done
		return
	}

	read, write, err := os.Pipe()
	require.NoError(t, err)
	defer read.Close()

	dev := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	dev.Env = append(os.Environ(), asDev+"=1")
	dev.Stdout = write
	require.NoError(t, dev.Start())
	require.NoError(t, write.Close())

	line, err := bufio.NewReader(read).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "started\n", line)

	require.NoError(t, dev.Process.Kill())
	require.Error(t, dev.Wait())

	require.NoError(t, read.SetReadDeadline(time.Now().Add(30*time.Second)))
	_, err = io.ReadAll(read)
	require.NoError(t, err, "a process has outlived otpd dev")
}
