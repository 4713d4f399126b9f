package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBacklogServesTheNewestFirstOnlyWhenItIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conns := make([]net.TCPConn, maxBacklog)
		left := map[*net.TCPConn]bool{}
		b := newBacklog(func(c *net.TCPConn) bool { return left[c] })
		for i := range conns {
			b.add(&conns[i])
		}
		require.True(t, b.full())

		left[&conns[7]] = true
		time.Sleep(pruneEvery) // of this bubble
		require.False(t, b.full())
		require.Same(t, &conns[0], b.next())

		left[&conns[maxBacklog-1]] = true
		time.Sleep(inOrderFor) // of this bubble
		require.Same(t, &conns[maxBacklog-2], b.next())

		b.close()
		require.Nil(t, b.next())
	})
}
