package dev

import (
	"math/rand/v2"

	"github.com/otpd/otpd/internal/rig/relay"
)

// A port is chosen here, and opened later by the daemon or by Vite. Meanwhile the system could give it to any new
// socket, so it comes from below the range that Linux, macOS and Windows use for those.
const (
	firstQuietPort = 20_000
	quietPorts     = 12_000
	portTries      = 100
)

// takePort opens a port of the loopback address. With the number 0, it chooses a free one.
func takePort(number uint16) (port relay.Port, err error) {
	if number != 0 {
		return relay.Listen(localhost, number)
	}

	for range portTries {
		port, err = relay.Listen(localhost, firstQuietPort+rand.N[uint16](quietPorts))
		if err == nil {
			break
		}
	}
	return port, err
}
