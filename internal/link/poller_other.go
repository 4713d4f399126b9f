//go:build !linux

package link

import (
	"net"
	"os"
)

// Poller exists on Linux only. Elsewhere it takes no connection, and each has a goroutine.
type Poller struct{}

// Polled is a connection of a Poller.
type Polled struct{}

// NewPoller returns a Poller.
func NewPoller() (*Poller, error) { return &Poller{}, nil }

// Add returns nil.
func (*Poller) Add(Conn, int, func([]byte, error)) *Polled { return nil }

// Poll returns an error at once.
func (*Poller) Poll() (more bool, err error) { return false, net.ErrClosed }

// Close does nothing.
func (*Poller) Close() {}

// Pause does nothing.
func (*Polled) Pause() {}

// Resume does nothing.
func (*Polled) Resume() {}

func (*Polled) closing() *os.File { return nil }
