package main

// #cgo CFLAGS: -fvisibility=hidden
// #include "mailbox.h"
import "C"

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
)

const (
	// maxProcs keeps Go's threads and caches from growing with the player's cores.
	maxProcs = 2
	// gcPercent is half of Go's default. The heap is small, and a collection stops no thread of the game.
	gcPercent = 50
	// maxError is the length of Info.Error that always fits the mailbox. JSON needs up to six bytes for one.
	maxError = C.MAILBOX_INFO / 8
	// memoryPause is how long Put waits after malloc has failed.
	memoryPause = 10 * time.Millisecond
)

// A library has no other place to start from.
func init() {
	runtime.GOMAXPROCS(maxProcs)
	debug.SetGCPercent(gcPercent)
	log.SetOutput(io.Discard) // stderr is the host's, and quic-go would warn of small UDP buffers there
	go dispatch()
}

// dispatch passes the mailbox's events on. It never waits for a handle, and is the only goroutine that waits in C.
func dispatch() {
	var boxes sync.Map
	for {
		event := C.mailbox_wait()
		if event.opened {
			b := newBox(event.handle)
			boxes.Store(b.handle, b)
			go func() {
				b.describe(C.OTPD_CLOSED, run(b))
				b.release()
				boxes.Delete(b.handle)
			}()
		}

		if b, ok := boxes.Load(event.handle); ok {
			b.(*box).wake(bool(event.released))
		}
	}
}

// box implements mailbox.Box with the queues in C.
type box struct {
	handle     C.otpd
	sent, room chan struct{} // wake Take and Put
	released   <-chan struct{}
	release    func()
	putting    sync.Mutex // an event wakes only one Put
}

func newBox(handle C.otpd) *box {
	ctx, cancel := context.WithCancel(context.Background())
	return &box{
		handle:   handle,
		sent:     make(chan struct{}, 1),
		room:     make(chan struct{}, 1),
		released: ctx.Done(),
		release:  cancel,
	}
}

func (b *box) wake(released bool) {
	if released {
		b.release()
	}

	for _, waiter := range []chan struct{}{b.sent, b.room} {
		select {
		case waiter <- struct{}{}:
		default:
		}
	}
}

func (b *box) Take() ([]byte, bool) {
	for {
		if message, ok := b.poll(); ok {
			return message, true
		}

		select {
		case <-b.sent:
		case <-b.released:
			return b.poll() // the game may have sent a message just before
		}
	}
}

func (b *box) poll() ([]byte, bool) {
	m := C.mailbox_take(b.handle)
	if m == nil {
		return nil, false
	}

	defer C.free(unsafe.Pointer(m))
	return C.GoBytes(unsafe.Add(unsafe.Pointer(m), C.sizeof_mailbox_message), m.length), true
}

func (b *box) Put(message []byte) {
	b.putting.Lock()
	defer b.putting.Unlock()

	for {
		var retry <-chan time.Time
		switch C.mailbox_put(b.handle, unsafe.Pointer(unsafe.SliceData(message)), C.int32_t(len(message))) {
		case 0:
			return
		case C.MAILBOX_NO_MEMORY:
			retry = time.After(memoryPause)
		}

		select {
		case <-b.room:
		case <-retry:
		case <-b.released:
			return
		}
	}
}

func (b *box) Released() <-chan struct{} { return b.released }

func (b *box) Describe(info mailbox.Info) {
	if info.Carrier == "" {
		b.describe(C.OTPD_CONNECTING, info)
	} else {
		b.describe(C.OTPD_OPEN, info)
	}
}

func (b *box) describe(state C.int32_t, info mailbox.Info) {
	if len(info.Error) > maxError {
		info.Error = strings.ToValidUTF8(info.Error[:maxError], "")
	}

	text, _ := json.Marshal(info) // cannot fail for this type
	C.mailbox_describe(b.handle, state, unsafe.Pointer(&text[0]), C.int32_t(len(text)))
}
