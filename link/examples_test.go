package link

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// startExample builds and starts an example, and returns the addresses and the pin that it logs.
func startExample(t *testing.T, name, listen string) (cmd *exec.Cmd, addrs []string, pin [32]byte) {
	program := filepath.Join(t.TempDir(), name)
	out, err := exec.Command("go", "build", "-o", program, "../examples/"+name).CombinedOutput()
	require.NoError(t, err, "%s", out)
	cmd = exec.CommandContext(t.Context(), program, "-listen", listen)
	log, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if m := regexp.MustCompile(`listening on \[(.*)\](?:, pin (\w+))?`).FindStringSubmatch(lines.Text()); m != nil {
			_, err = hex.Decode(pin[:], []byte(m[2]))
			require.NoError(t, err)
			return cmd, strings.Fields(m[1]), pin
		}
	}
	require.FailNow(t, name+" has ended")
	return nil, nil, pin
}

func TestEchoExample(t *testing.T) {
	cmd, addrs, pin := startExample(t, "echo", "tcp://127.0.0.1:0,tls://127.0.0.1:0,127.0.0.1:0")
	for _, addr := range append(addrs, "ws://"+addrs[2]) {
		c, err := Dial(t.Context(), addr, Pinned(pin))
		require.NoError(t, err)
		echoes(t, c)
		require.NoError(t, c.Close())
	}
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.NoError(t, cmd.Wait())
}

func TestLineChatExample(t *testing.T) {
	_, addrs, _ := startExample(t, "linechat", "tcp://127.0.0.1:0")
	var conns [2]*Conn
	var heard [2]*bufio.Reader
	for i := range conns {
		c, err := Dial(t.Context(), addrs[0], nil)
		require.NoError(t, err)
		defer c.Close()
		conns[i], heard[i] = c, bufio.NewReader(c)
		line, _ := heard[i].ReadString('\n')
		require.Equal(t, fmt.Sprintln("welcome,", c.LocalAddr()), line)
	}
	_, err := io.WriteString(conns[0], "hi \x1b[2J\n")
	require.NoError(t, err)
	for _, h := range heard {
		line, _ := h.ReadString('\n')
		require.Equal(t, conns[0].LocalAddr().String()+`: "hi \x1b[2J"`+"\n", line)
	}
}
