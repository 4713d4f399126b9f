// Package rawio reads and writes sockets by system calls that Go's scheduler is not told of. An ordinary call wakes the
// scheduler's monitor thread, which costs a process that often sleeps more than the call itself. None of these calls
// blocks: goroutines wait in Go's network poller, as usual.
//
// The calls exist only on Linux. [Wrap] can be used on any system.
package rawio
