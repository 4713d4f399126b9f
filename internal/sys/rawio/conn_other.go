//go:build !linux || race

package rawio

import "net"

// Wrap returns c. The race detector needs ordinary calls to learn that a write happens before the read of its bytes.
func Wrap(c net.Conn) net.Conn { return c }
