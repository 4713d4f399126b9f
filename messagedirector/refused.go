package messagedirector

import (
	"errors"
	"syscall"
)

// wsaConnectionRefused is WSAECONNREFUSED, which the sockets of Windows return instead of syscall.ECONNREFUSED. No
// other system has an error with this number.
const wsaConnectionRefused = syscall.Errno(10061)

// connectionRefused reports whether a dial has failed because nothing listens at the port.
func connectionRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, wsaConnectionRefused)
}
