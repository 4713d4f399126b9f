package transport

import (
	"container/list"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCollectorIsSeenWhileItMarks(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	chain := list.New() // takes a while to mark
	for range 200_000 {
		chain.PushBack(nil)
	}
	defer runtime.KeepAlive(chain)
	var c collector
	seen := false
	for try := 0; try < 100 && !seen; try++ {
		require.False(t, c.marks())
		var over atomic.Bool
		go func() {
			runtime.GC()
			over.Store(true)
		}()
		for !over.Load() {
			seen = c.marks() || seen
			runtime.Gosched()
		}
	}
	require.True(t, seen)
	require.False(t, c.marks())
}
