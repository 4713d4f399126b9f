//go:build !linux

package link

import "time"

func tcpRoundTrip(Conn) time.Duration { return 0 }
