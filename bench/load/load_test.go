//go:build linux

package load

import (
	"crypto/tls"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestInputsAreSentWhileABurstIsRead(t *testing.T) {
	r := &run{zero: time.Now(), players: []*player{{}}}
	require.NoError(t, r.open())
	defer r.close()

	for range 40 {
		pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
		require.NoError(t, err)
		defer unix.Close(pair[1])

		c := &webSocket{socket: socket{fd: pair[0]}}
		c.tls = tls.Client(&c.socket, &tls.Config{}) // which discards what is read
		r.tcp.conns[int32(c.fd)] = c
		event := &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(c.fd)}
		require.NoError(t, unix.EpollCtl(r.tcp.fd, unix.EPOLL_CTL_ADD, c.fd, event))

		_, err = unix.Write(pair[1], []byte{0})
		require.NoError(t, err)
	}

	var unread []int // at each chance to send
	_, err := r.until(t.Context(), math.MaxInt64, func() bool {
		n, _ := unix.EpollWait(r.tcp.fd, make([]unix.EpollEvent, 40), 0)
		unread = append(unread, n)
		return n == 0
	})
	require.NoError(t, err)
	require.Equal(t, []int{24, 8, 0}, unread)
}
