//go:build !linux

package link

import (
	"net"
	"syscall"
	"time"
)

func keepLittle(*net.TCPConn) {}

func limitUnacknowledged(syscall.Conn, time.Duration) {}
