package loop

import (
	"bytes"
	"errors"
	"runtime"
)

// Game engines lock goroutines to threads, and may call Poll and Close on different ones. Go ends the process if a
// coroutine is resumed with other locks than it was made with. So the scheduler notes where each one was made:
//
//   - A handler starts on the thread that polls, because it may draw.
//   - One that has started on an ordinary goroutine can continue from anywhere.
//   - One that has started on a locked thread can continue only there. Elsewhere it fails with errOtherThread.

var errOtherThread = errors.New("the handler has waited on a locked thread (runtime.LockOSThread), and cannot " +
	"continue on another one: call Poll on the same goroutine until it has ended")

// thread is the id of a goroutine that is locked to its thread, or one of the constants below.
type thread int64

const (
	// anyThread stands for all ordinary goroutines. A scheduler without a Loop of its own assumes it.
	anyThread thread = 0
	// noThread is the scheduler's thread between two calls of the game.
	noThread thread = -1
	// unknownThread is its thread during a call, until a handler needs it: finding out takes microseconds.
	unknownThread thread = -2
)

// currentThread reads the first line of the stack: "goroutine 1 [running, locked to thread]:".
func currentThread() thread {
	var buf [64]byte
	if bytes.Contains(buf[:runtime.Stack(buf[:], false)], []byte("locked to thread")) {
		return thread(GoroutineID())
	}
	return anyThread
}

// borrowThread is called when the game lets handlers run. If it reports true, returnThread must follow.
func (d *Scheduler) borrowThread() bool {
	if d.thread != noThread {
		return false
	}
	d.thread = unknownThread
	return true
}

// returnThread leaves no idle coroutine on a locked thread, since the game may never call from there again.
func (d *Scheduler) returnThread() {
	if d.thread > anyThread {
		d.stopIdle()
	}
	d.thread = noThread
}

// here returns the thread on which handlers start now. Afterwards, all idle coroutines belong to it.
func (d *Scheduler) here() thread {
	if d.thread == unknownThread {
		d.thread = currentThread()
		if d.thread != anyThread {
			d.stopIdle()
		}
	}
	return d.thread
}

func (d *Scheduler) stopIdle() {
	for _, c := range d.idle {
		d.retire(c)
	}
	d.idle = nil
}

// switchTo calls resume, which switches to the coroutine, with the locks that the coroutine was made with.
func (d *Scheduler) switchTo(c *coroutine, resume func()) {
	switch here := d.here(); c.thread {
	case here:
		resume()
	case anyThread:
		d.thread = anyThread
		done := make(chan struct{})
		go func() {
			defer close(done)
			resume()
		}()
		<-done
		d.thread = here
	default:
		d.abandon(c)
	}
}

// abandon fails a waiting handler without resuming it. Its goroutine stays for as long as the process.
func (d *Scheduler) abandon(c *coroutine) {
	c.dead = true
	c.suspended = false
	d.timers.Stop(&c.timeout)
	d.cancels.Remove(c.waiter)

	if r := c.routine; r != nil {
		c.routine = nil
		r.handler.Abandon(errOtherThread)
	}
}
