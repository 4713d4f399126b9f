//go:build linux

package main

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/rig/relay"
)

const (
	// linkQueue is how long a UDP packet may wait for a slow link. Later ones are lost. TCP waits in the sockets.
	linkQueue = 500 * time.Millisecond
	// segment is how many bytes of TCP arrive together.
	segment = 1400
)

// slowLink limits what players receive to a number of bytes a second.
type slowLink struct {
	rate int

	mu   sync.Mutex
	free time.Time // when all that is queued will have passed
}

// startSlowLink starts a relay on loopback that leads to a port there.
func startSlowLink(to, rate int) (*relay.Relay, error) {
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	if err != nil {
		return nil, err
	}

	l := &slowLink{rate: rate}
	return relay.New(port, relay.Path{To: fmt.Sprint("127.0.0.1:", to), Write: l.write, Divert: l.divert}), nil
}

// enqueue returns how long it takes until so many further bytes have passed. It returns false if the queue is full.
func (l *slowLink) enqueue(size int) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	wait := max(0, time.Until(l.free))
	if wait > linkQueue {
		return wait, false
	}

	wait += time.Duration(size) * time.Second / time.Duration(l.rate)
	l.free = time.Now().Add(wait)
	return wait, true
}

func (l *slowLink) write(to net.Conn, b []byte, toServer, _ bool) error {
	for len(b) > 0 {
		size := min(len(b), segment)
		if !toServer {
			wait, _ := l.enqueue(size) // one segment at a time never fills the queue
			time.Sleep(wait)
		}

		if _, err := to.Write(b[:size]); err != nil {
			return err
		}
		b = b[size:]
	}
	return nil
}

func (l *slowLink) divert(_ relay.Fault, toServer bool, packet []byte, send func()) (taken bool) {
	if toServer {
		return false
	}

	if wait, ok := l.enqueue(len(packet)); ok {
		time.AfterFunc(wait, send)
	}
	return true
}
