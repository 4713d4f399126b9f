// Package mailboxtest has a handle of libotpd in memory, for tests that need no C compiler.
package mailboxtest

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
)

// Capacity is how many messages each queue holds.
const Capacity = 256

// patience is how long a test waits before it fails.
const patience = time.Minute

// Handle is the game's side. Unlike the functions of the library, its methods wait.
type Handle struct {
	t                testing.TB
	fromGame, toGame chan []byte
	released, done   chan struct{}
	release          sync.Once
	info             atomic.Pointer[mailbox.Info]
}

// Open starts a mode. The handle is closed at the end of the test.
func Open(t testing.TB, run mailbox.Mode, options mailbox.Options) *Handle {
	h := &Handle{
		t:        t,
		fromGame: make(chan []byte, Capacity),
		toGame:   make(chan []byte, Capacity),
		released: make(chan struct{}),
		done:     make(chan struct{}),
	}
	h.info.Store(&mailbox.Info{})

	go func() {
		defer close(h.done)
		h.info.Store(new(run(box{h}, options)))
	}()
	t.Cleanup(func() {
		h.Close()
		h.Wait()
	})
	return h
}

// Send queues a message, unless the mode has returned. It must not be called after Close.
func (h *Handle) Send(message []byte) {
	select {
	case h.fromGame <- bytes.Clone(message):
	case <-h.done:
	}
}

// Receive waits for the next message. It returns nil after the last one.
func (h *Handle) Receive() []byte {
	h.t.Helper()
	select {
	case message := <-h.toGame:
		return message
	case <-h.done:
	case <-time.After(patience):
		h.t.Fatal("the game gets no message")
	}
	return h.Poll()
}

// Poll returns the next message, or nil if none is waiting.
func (h *Handle) Poll() []byte {
	select {
	case message := <-h.toGame:
		return message
	default:
		return nil
	}
}

// Info returns the current Info.
func (h *Handle) Info() mailbox.Info { return *h.info.Load() }

// Close releases the handle.
func (h *Handle) Close() {
	h.release.Do(func() {
		close(h.released)
		close(h.fromGame)
	})
}

// Wait waits until the mode has returned, and returns the final Info.
func (h *Handle) Wait() mailbox.Info {
	h.t.Helper()
	select {
	case <-h.done:
	case <-time.After(patience):
		h.t.Fatal("the handle does not end")
	}
	return h.Info()
}

// box is the library's side.
type box struct{ *Handle }

func (b box) Take() ([]byte, bool) {
	select {
	case message, ok := <-b.fromGame:
		return message, ok
	case <-b.done:
		return nil, false
	}
}

func (b box) Put(message []byte) {
	select {
	case b.toGame <- bytes.Clone(message):
	case <-b.released:
	case <-b.done:
	}
}

func (b box) Released() <-chan struct{} { return b.released }

func (b box) Describe(info mailbox.Info) { b.info.Store(&info) }
