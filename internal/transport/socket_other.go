//go:build !linux

package transport

import (
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"
)

func tcpRoundTrip(Conn) time.Duration { return 0 }

func keepLittle(*net.TCPConn) {}

func hasHungUp(*net.TCPConn) (hungUp bool, first int) { return false, -1 }

func limitUnacknowledged(syscall.Conn, time.Duration) {}

// Yielder lets others run. On Linux these include everybody who has something to read.
type Yielder struct{}

// NewYielder returns one, which must be closed.
func NewYielder() *Yielder { return &Yielder{} }

// Yield lets others run.
func (*Yielder) Yield() { runtime.Gosched() }

// Close does nothing.
func (*Yielder) Close() {}

// holder is the plain socket: other systems send one packet with each call, and hold none for a Beat.
type holder struct{ *net.UDPConn }

func newHolder(udp *net.UDPConn, _ <-chan struct{}) (*holder, error) { return &holder{udp}, nil }

func (*holder) connect(net.Addr) (disconnect func())  { return func() {} }
func (*holder) addWorkers(_, _ int)                   {}
func (*holder) release() uint64                       { return 0 }
func (*holder) waited(net.Addr) (time.Duration, bool) { return 0, false }

// promptWrites exist on Linux only. Elsewhere each write waits.
type promptWrites struct{ io.ReadWriter }

func (*promptWrites) begin(*net.TCPConn) {}
func (*promptWrites) begun() bool        { return false }
func (*promptWrites) close()             {}
func (*promptWrites) cork()              {}
func (*promptWrites) uncork()            {}
func (*promptWrites) send() bool         { return true }
func (*promptWrites) flush() error       { return nil }
func (*promptWrites) polled() bool       { return false }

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

// PollNow returns an error at once.
func (*Poller) PollNow() (more bool, err error) { return false, net.ErrClosed }

// Close does nothing.
func (*Poller) Close() {}

// Pause does nothing.
func (*Polled) Pause() {}

// Resume does nothing.
func (*Polled) Resume() {}

func (*Polled) closing() *os.File { return nil }
