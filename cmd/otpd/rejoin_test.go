package main

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/transport"
)

// rings waits until the square and its bell exist, and rings the bell for the n-th time.
func (s *server) rings(player string, n int) {
	s.t.Helper()
	s.until(func() bool { return len(s.truth()) == 2 }, "the square and its bell")
	start(s.t, nil, hello(s.t), "ring", s.pin, s.addr, player).says(fmt.Sprintf("rung %d times", n))
}

// The daemon is killed and started again, at the same address or at another one. The AI process joins again, finds out which
// objects are gone, and restores them. It warns of that, but not of a clean restart.
func TestAIOutlivesTheDaemon(t *testing.T) {
	for _, moves := range []bool{false, true} {
		t.Run(map[bool]string{false: "same address", true: "other address"}[moves], func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			s := serve(t, data, "--bus="+linktest.FreeAddr(t))
			join, args := "file:"+filepath.Join(data, daemon.JoinFile), []string(nil)
			if !moves {
				u, err := url.Parse(s.join)
				require.NoError(t, err)
				join, args = s.join, []string{"--bus=" + u.Host, "--bus-token=" + u.User.Username()}
			}
			bell := start(t, nil, hello(t), "ai", join)
			s.rings("Flippy", 1)
			s.signal(syscall.SIGINT).succeeds()
			s = serve(t, data, args...)
			bell.says("the daemon has shut down")
			bell.says("rejoined the cluster")
			require.NotContains(t, bell.errs.String()+s.errs.String(), "WARN")

			s.kill()
			s = serve(t, data, args...)
			s.rings("Duke", 2)

			s.kill()
			require.NoError(t, daemon.ForgetWorld(data)) // as in a power cut
			s = serve(t, data, args...)
			s.rings("Duke", 1)
			bell.says("WARN")
			bell.signal(syscall.SIGINT).succeeds()
		})
	}
}

// An AI process is stopped until the cluster has declared it dead and deleted its objects. When it continues, it joins again as
// a new node.
func TestAIThatWasDeclaredDeadJoinsAgain(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	bell := start(t, nil, hello(t), "ai", s.join)
	s.rings("Flippy", 1)
	bell.signal(syscall.SIGSTOP)
	s.until(func() bool { return len(s.truth()) == 0 }, "its will is run")
	bell.signal(syscall.SIGCONT)
	bell.says("rejoined the cluster")
	s.rings("Duke", 1)
}

// An AI process tries all addresses that it was given.
func TestAIJoinsAtAnyAddress(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	u, err := url.Parse(s.join)
	require.NoError(t, err)
	u.Host = linktest.FreeAddr(t) // nobody listens there
	start(t, nil, hello(t), "ai", u.String()+","+s.join)
	s.rings("Flippy", 1)
	require.Regexp(t, `(?m)^otpd_node_queue_bytes\{name="hello",node="[0-9a-f-]{36}"\} \d`, s.get("http://"+s.admin+"/metrics"))
}

// After its daemon was killed, a player is told by the next daemon that the session is gone. Otherwise the player would look at
// a frozen world until the connection times out.
func TestPlayerOfADeadDaemonHearsOfTheNext(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := serve(t, data, "--listen="+linktest.FreeAddr(t))
	player, err := transport.Dial(t.Context(), s.addr, s.tls())
	require.NoError(t, err)
	t.Cleanup(func() { _ = player.Close(0, "") })
	s.kill()
	next := serve(t, data, "--listen="+s.addr)
	ended := make(chan error, 1)
	go func() {
		_, err := player.Read(make([]byte, 1))
		ended <- err
	}()
	next.until(func() bool {
		_, _ = player.Write(make([]byte, 100)) // nobody receives it
		select {
		case err = <-ended:
			return true
		default:
			return false
		}
	}, "the player's connection ends")
	require.ErrorContains(t, err, "stateless reset")
}

// A daemon first removes the files that a killed one has left in its data directory, before it does anything that can fail.
func TestStaleFilesAreRemoved(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := serve(t, data)
	s.kill()
	require.NotEmpty(t, leftBehind(t, data))
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = taken.Close() }()
	next := start(t, nil, otpd(t), "run", "--dev", "--data="+data, "--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus="+taken.Addr().String())
	require.NotZero(t, next.wait())
	require.Empty(t, leftBehind(t, data))
}
