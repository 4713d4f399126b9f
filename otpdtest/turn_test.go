package otpdtest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// locker starts a program that needs a lock, and tells whether it has had it.
func locker(w *World, mu *sync.Mutex) *atomic.Bool {
	had := new(atomic.Bool)
	w.Start("locker", func(context.Context) error {
		mu.Lock()
		defer mu.Unlock()
		had.Store(true)
		return nil
	})
	return had
}

func TestProgramKeepsItsTurnBehindAShortLock(t *testing.T) {
	w := New(t, registry(t))
	var mu sync.Mutex
	mu.Lock()
	time.AfterFunc(20*time.Millisecond, mu.Unlock)
	require.True(t, locker(w, &mu).Load())
}

func TestWorldGoesOnBesideALongLock(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	var mu sync.Mutex
	mu.Lock()
	had := locker(w, &mu)
	w.Advance(time.Second)
	require.False(t, had.Load())
	mu.Unlock()
	w.Advance(time.Second)
	require.True(t, had.Load())
}
