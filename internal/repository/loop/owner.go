package loop

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"strconv"
	"sync/atomic"
	"unsafe"
)

// owner knows, in dev mode, which goroutine is the repository's loop, so that touching objects on another one is an
// error.
type owner struct {
	goroutine atomic.Uint64     // 0: there is none
	onLoop    [64]atomic.Uint64 // places in the stacks of coroutines: see OnLoop
}

// GoroutineID is the number of the running goroutine, from the first line of its stack: "goroutine 7 [running]:".
func GoroutineID() uint64 {
	var buf [64]byte
	b := buf[:runtime.Stack(buf[:], false)]
	b = bytes.TrimPrefix(b, []byte("goroutine "))
	if i := bytes.IndexByte(b, ' '); i > 0 {
		b = b[:i]
	}
	n, _ := strconv.ParseUint(string(b), 10, 64)
	return n
}

// OwnLoop makes the calling goroutine the loop.
func (d *Scheduler) OwnLoop() { d.owner.goroutine.Store(GoroutineID()) }

// OnLoop reports, in dev mode, whether the calling goroutine is the loop, or runs a handler of it.
func (d *Scheduler) OnLoop() bool {
	loop := d.owner.goroutine.Load()
	if !d.cfg.Dev || loop == 0 {
		return false
	}
	// GoroutineID takes many microseconds, and handlers ask all the time. One that has asked from the same place in its
	// stack is the same goroutine, unless its stack has moved since, and another one has got that memory and asks from
	// the very same depth.
	var here byte
	handler := d.running.Load()
	place := uint64(uintptr(unsafe.Pointer(&here))) ^ handler<<47
	known := &d.owner.onLoop[place*0x9e3779b97f4a7c15>>58]
	if handler != 0 && known.Load() == place {
		return true
	}
	me := GoroutineID()
	if me == handler {
		known.Store(place)
	}
	return me == loop || me == handler
}

// CheckLoop fails, in dev mode, when the caller is not on the loop. The error has both stacks.
func (d *Scheduler) CheckLoop() error {
	loop := d.owner.goroutine.Load()
	if !d.cfg.Dev || loop == 0 || d.OnLoop() {
		return nil
	}
	return fmt.Errorf("%w: use Do\n\nthe caller:\n%s\nthe loop:\n%s", ErrOffLoop, stackOf(GoroutineID()), stackOf(loop))
}

// InHandler reports whether the calling goroutine is that of the running handler. Any goroutine may call it.
func (d *Scheduler) InHandler() bool {
	handler := d.running.Load()
	return handler != 0 && GoroutineID() == handler
}

// handlerStack is the stack of the running handler, or of the loop itself.
func (d *Scheduler) handlerStack() []byte {
	return stackOf(cmp.Or(d.running.Load(), d.owner.goroutine.Load()))
}

// stackOf is the stack of a goroutine.
func stackOf(id uint64) []byte {
	var buf []byte
	for size := 1 << 20; len(buf) == cap(buf) && size <= 64<<20; size *= 8 {
		// a busy process has thousands of goroutines
		buf = make([]byte, size)
		buf = buf[:runtime.Stack(buf, true)]
	}
	head := []byte("goroutine " + strconv.FormatUint(id, 10) + " ")
	for part := range bytes.SplitSeq(buf, []byte("\n\n")) {
		if bytes.HasPrefix(part, head) {
			return append(bytes.Clone(part), '\n')
		}
	}
	return []byte("(ended)\n")
}
