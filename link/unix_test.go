//go:build unix

package link

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// L9: an option of the listening socket is inherited by connections, which can also set their own.
func TestSocketOptions(t *testing.T) {
	const size = 24 << 10
	var networks []string
	conns := make(chan *Conn)
	s := listen(t, Config{Control: func(network, _ string, c syscall.RawConn) error {
		networks = append(networks, network)
		return c.Control(func(fd uintptr) {
			assert.NoError(t, syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, size))
		})
	}}).serve(func(ctx context.Context, c *Conn) {
		conns <- c
		<-ctx.Done()
	})
	require.Subset(t, networks, []string{"tcp4", "udp4"})
	for _, carrier := range []string{"tcp", "tls", "websocket"} {
		_, err := s.dial(carrier).SyscallConn()
		require.NoError(t, err)
		raw, err := (<-conns).SyscallConn()
		require.NoError(t, err)
		require.NoError(t, raw.Control(func(fd uintptr) {
			got, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF)
			assert.NoError(t, err)
			assert.Contains(t, []int{size, 2 * size}, got, "Linux doubles it")
		}))
	}
	s.dial("quic")
	_, err := (<-conns).SyscallConn()
	require.ErrorIs(t, err, errors.ErrUnsupported)
}

// childUser is the variable that makes the test program run child.
const childUser = "LINK_TEST_USER"

// child is a server in a process of its own, which tells one client who it has become.
func child(user string) {
	l, err := Listen(Config{Addrs: []string{"tcp://127.0.0.1:0"}})
	if err == nil {
		defer l.Close()
		err = DropPrivileges(user)
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(l.Addrs()[0])
	ctx, stop := context.WithCancel(context.Background())
	_ = l.Serve(ctx, func(_ context.Context, c *Conn) {
		defer stop()
		groups, _ := os.Getgroups()
		fmt.Fprintln(c, os.Getuid(), os.Geteuid(), os.Getgid(), groups[0], errors.Is(DropPrivileges("0:0"), os.ErrPermission), DropPrivileges(user))
	})
}

// L4. Without root it shows the refusal.
func TestDropPrivileges(t *testing.T) {
	if user := os.Getenv(childUser); user != "" {
		child(user)
		return
	}
	become := func(user string) string {
		cmd := exec.Command(os.Args[0], "-test.run=^TestDropPrivileges$")
		cmd.Env = append(os.Environ(), childUser+"="+user)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		defer func() { assert.NoError(t, cmd.Wait()) }()
		line, _ := bufio.NewReader(out).ReadString('\n')
		if !strings.HasPrefix(line, "tcp://") {
			return line
		}
		c, err := Dial(t.Context(), strings.TrimSpace(line), nil)
		require.NoError(t, err)
		defer c.Close()
		said, err := io.ReadAll(c)
		require.NoError(t, err)
		return string(said)
	}
	require.Contains(t, become("no-such-user"), "create it, or write UID:GID")
	require.Contains(t, become("-1:-1"), "two numbers as UID:GID")
	if os.Geteuid() != 0 {
		require.Contains(t, become("54321:54322"), "only root can change its user")
		return
	}
	require.Equal(t, "54321 54321 54322 54322 true <nil>\n", become("54321:54322"))
	u, err := user.Lookup("daemon")
	require.NoError(t, err)
	for _, name := range []string{u.Username, u.Uid} {
		require.Equal(t, fmt.Sprintln(u.Uid, u.Uid, u.Gid, u.Gid, true, nil), become(name))
	}
}
