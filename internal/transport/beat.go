package transport

import (
	"net"
	"time"
)

// Beat lets one worker of an agent say when the packets of QUIC and WebTransport are processed. While all Beats of a
// listener are on, its packets are held until any of them calls Release. Then the goroutines of all connections run
// together, which costs much less than waking the process for each. hold_linux.go says which packets are never held.
//
// A Beat has an effect only on Linux, and only for a listener from Listen. Set and Release belong to one goroutine.
type Beat struct {
	sockets  []*holder
	on       bool
	released uint64 // the packets that all sockets had released at the last Release
}

// NewBeat returns a Beat that is off.
func NewBeat(l Listener) *Beat {
	var sockets []*holder
	if l, ok := l.(*listener); ok {
		for _, p := range l.quics {
			sockets = append(sockets, p.udp)
		}
	}
	return newBeat(sockets)
}

func newBeat(sockets []*holder) *Beat {
	for _, h := range sockets {
		h.addWorkers(1, 0)
	}
	return &Beat{sockets: sockets}
}

// Set says whether the worker calls Release regularly. Turning a Beat off releases the held packets.
func (b *Beat) Set(on bool) {
	if on == b.on {
		return
	}

	b.on = on
	change := -1
	if on {
		change = 1
	}
	for _, h := range b.sockets {
		h.addWorkers(0, change)
	}
}

// Release passes the held packets to their connections, which may still be decrypting them when it returns. It returns
// how many packets were released since its last call, including those that other workers have released.
func (b *Beat) Release() int {
	before := b.released
	b.released = 0
	for _, h := range b.sockets {
		b.released += h.release()
	}
	return int(b.released - before)
}

// Waited returns for how long the newest packet from an address was held. So whatever has just been read from that
// address arrived at least so long ago. It is safe for concurrent use.
func (b *Beat) Waited(remote net.Addr) time.Duration {
	var least time.Duration
	found := false
	for _, h := range b.sockets {
		if waited, ok := h.waited(remote); ok && (!found || waited < least) {
			least = waited
			found = true
		}
	}
	return least
}
