package linktest

import (
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Between FreeAddr and the start of a daemon nothing listens there, and yet no other test may get the address.
func TestFreeAddrIsGivenOnce(t *testing.T) {
	given := map[string]bool{}
	for range 400 {
		addr := FreeAddr(t)
		require.False(t, given[addr], "%s was given twice", addr)
		given[addr] = true
	}
}

// A child process has copies of all sockets of its parent until it runs its program.
func TestFreeAddrIsFreeWhileChildrenStart(t *testing.T) {
	var starter sync.WaitGroup
	t.Cleanup(starter.Wait)
	starter.Go(func() {
		for t.Context().Err() == nil {
			_ = exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$").Run()
		}
	})
	for range 400 {
		l, err := net.Listen("tcp", FreeAddr(t))
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}
