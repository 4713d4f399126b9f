package rawio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// Receive reads from a socket. It returns EAGAIN if nothing has arrived, and 0 bytes at the end of the stream.
func Receive(fd uintptr, p []byte) (int, unix.Errno) {
	return call(unix.SYS_RECVFROM, fd, unsafe.Pointer(unsafe.SliceData(p)), len(p), 0)
}

// Message is struct mmsghdr of recvmmsg(2) and sendmmsg(2).
type Message struct {
	unix.Msghdr
	Length uint32
}

// ReceiveMessages reads several datagrams, and returns their number. It returns EAGAIN if none has arrived.
func ReceiveMessages(fd uintptr, ms []Message) (int, unix.Errno) {
	return call(unix.SYS_RECVMMSG, fd, unsafe.Pointer(unsafe.SliceData(ms)), len(ms), 0)
}

// Send writes as much of p as the socket takes. It returns EAGAIN if there was no room for all of it.
func Send(fd uintptr, p []byte) (sent int, errno unix.Errno) {
	for sent < len(p) && errno == 0 {
		var n int
		n, errno = call(unix.SYS_SENDTO, fd, unsafe.Pointer(&p[sent]), len(p)-sent, unix.MSG_NOSIGNAL)
		sent += n
	}
	return sent, errno
}

// SendMessages writes several datagrams, and returns their number. It returns an error only if the first was not sent,
// and EAGAIN if there was no room for it.
func SendMessages(fd uintptr, ms []Message) (int, unix.Errno) {
	return call(unix.SYS_SENDMMSG, fd, unsafe.Pointer(unsafe.SliceData(ms)), len(ms), 0)
}

// call makes a system call on an array without blocking, and repeats it if a signal interrupts it.
func call(trap, fd uintptr, array unsafe.Pointer, length int, flags uintptr) (int, unix.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(trap, fd, uintptr(array), uintptr(length), flags|unix.MSG_DONTWAIT, 0, 0)
		if errno == 0 {
			return int(n), 0
		}
		if errno != unix.EINTR {
			return 0, errno
		}
	}
}
