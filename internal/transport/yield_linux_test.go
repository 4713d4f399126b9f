package transport

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go takes 128 readable files at a time from the system, and only when it has nothing else to do.
func TestYieldLetsAllReadersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const readers = 400
	y := NewYielder()
	defer y.Close()
	woken := 0
	for try := 0; try < 10 && woken < readers; try++ { // Go's monitor may have taken some, and wait for a core itself
		woken = wokenBy(t, y.Yield, readers)
	}
	require.Equal(t, readers, woken)
}

// wokenBy gives some readers something to read, and returns how many of them a function wakes.
func wokenBy(t *testing.T, yield func(), readers int) int {
	var woken atomic.Int64
	var waiting, ended sync.WaitGroup
	var writers []*os.File
	for range readers {
		r, w, err := os.Pipe()
		require.NoError(t, err)
		defer r.Close()
		defer w.Close()
		raw, err := r.SyscallConn()
		require.NoError(t, err)
		writers = append(writers, w)
		waiting.Add(1)
		ended.Go(func() {
			looks := 0
			_ = raw.Read(func(uintptr) bool {
				if looks++; looks == 1 {
					waiting.Done()
				}
				return looks > 1
			})
			woken.Add(1)
		})
	}
	waiting.Wait()
	defer ended.Wait()
	for _, w := range writers {
		_, err := w.Write([]byte{1})
		require.NoError(t, err)
	}
	yield()
	for range readers { // those that are woken run, and Go does not look for more
		runtime.Gosched()
	}
	return int(woken.Load())
}
