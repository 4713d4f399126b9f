//go:build !linux

package link

import (
	"io"
	"net"
)

// promptWrites exist on Linux only. Elsewhere each write waits.
type promptWrites struct{ io.ReadWriter }

func (*promptWrites) begin(*net.TCPConn) {}
func (*promptWrites) begun() bool        { return false }
func (*promptWrites) close()             {}
func (*promptWrites) cork()              {}
func (*promptWrites) uncork()            {}
func (*promptWrites) flushed() bool      { return true }
func (*promptWrites) flush() error       { return nil }
func (*promptWrites) polled() bool       { return false }
