package client

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport"
)

// onLockedThread runs fn as the main function of a game engine runs.
func onLockedThread(fn func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		fn()
	}()
	<-done
}

// openInEngine opens a client on a locked thread. Its agent answers only pings.
func openInEngine(t *testing.T, login func(context.Context, *Repository) error) (r *Repository) {
	here, there := transport.Pipe(transport.PipeConfig{NoDatagrams: true})
	served := make(chan struct{})
	go func() {
		defer close(served)
		a := &agent{t: t, conn: there}
		a.welcome()
		for a.next() != nil {
			continue
		}
	}()

	var err error
	config := Config{Registry: registry(t), Version: "1.0", Login: login, Dev: true}
	onLockedThread(func() { r, err = Open(t.Context(), here, config) })
	require.NoError(t, err)
	t.Cleanup(func() {
		r.Close()
		<-served
	})
	return r
}

func TestLoginWaitsForTheFirstPoll(t *testing.T) {
	logins := 0
	r := openInEngine(t, func(context.Context, *Repository) error { logins++; return nil })
	require.Zero(t, logins)

	require.NoError(t, r.Poll())
	require.Equal(t, 1, logins)
}

func TestPollsMayChangeThreads(t *testing.T) {
	r := openInEngine(t, nil)
	var locked []bool
	frame := func() {
		assert.NoError(t, r.Do(func(context.Context) error {
			locked = append(locked, lockedToThread())
			return nil
		}))
		assert.NoError(t, r.Poll())
		assert.True(t, r.loop.OnLoop(), "the goroutine that has polled may use objects")
	}

	frame()
	onLockedThread(frame)
	onLockedThread(func() {
		frame()
		runtime.LockOSThread() // Go counts the locks
		defer runtime.UnlockOSThread()
		frame()
	})
	frame()
	require.Equal(t, []bool{false, true, true, true, false}, locked, "handlers run on the thread that polls")
}

func lockedToThread() bool {
	var buf [64]byte
	return bytes.Contains(buf[:runtime.Stack(buf[:], false)], []byte("locked to thread"))
}

// Ebitengine calls Update on an ordinary goroutine, and main closes the client.
func TestLockedThreadContinuesHandlersThatWait(t *testing.T) {
	r := openInEngine(t, nil)
	var ended []error
	loaded := make(chan error)
	require.NoError(t, r.Do(func(ctx context.Context) error {
		ended = append(ended, r.Offload(ctx, "load", func() error { return <-loaded }))
		ended = append(ended, r.Sleep(ctx, time.Hour))
		return nil
	}))
	require.NoError(t, r.Poll())

	close(loaded)
	onLockedThread(func() {
		for len(ended) == 0 && assert.NoError(t, r.Poll()) {
			runtime.Gosched()
		}
	})
	onLockedThread(r.Close)

	require.Len(t, ended, 2)
	require.NoError(t, ended[0])
	require.ErrorIs(t, ended[1], ErrClosed)
}

func TestHandlerAfterOneThatWaitedStartsOnTheLockedThread(t *testing.T) {
	r := openInEngine(t, nil)
	var resume func(error)
	require.NoError(t, r.Do(func(ctx context.Context) error {
		return r.core.AwaitElsewhere(ctx, "load", func(done func(error)) { resume = done })
	}))
	require.NoError(t, r.Poll())

	locked := false
	r.loop.Post(func() { resume(nil) })
	require.NoError(t, r.Do(func(context.Context) error { locked = lockedToThread(); return nil }))
	onLockedThread(func() { assert.NoError(t, r.Poll()) })
	require.True(t, locked)
}

// Go cannot end such a handler's goroutine, so the test needs a process of its own.
func TestHandlerThatLosesItsThreadFails(t *testing.T) {
	if os.Getenv("OTPD_TEST_CHILD") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "OTPD_TEST_CHILD=1")
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "login: the handler has waited on a locked thread")
		return
	}

	loaded := make(chan error)
	r := openInEngine(t, func(ctx context.Context, r *Repository) error {
		return r.Offload(ctx, "load", func() error { return <-loaded })
	})
	require.NoError(t, r.Do(func(ctx context.Context) error { return r.Sleep(ctx, time.Hour) }))
	onLockedThread(func() { assert.NoError(t, r.Poll()) })

	close(loaded)
	for r.Poll() == nil {
		runtime.Gosched()
	}
	r.Close()
	fmt.Println(r.Err())
	os.Exit(0)
}
