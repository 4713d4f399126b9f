package daemon

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// sameSignal is how long further signals count as the first one. A terminal signals all processes of a command, and the parent
// process (timeout, npm, an IDE) often passes the signal on.
const sameSignal = time.Second

// UntilSignal returns a context that ends with SIGINT or SIGTERM. A second signal, a moment later, ends the process at once. The
// signals stay caught until the process ends, so that it is not killed during an orderly exit.
func UntilSignal() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) })
	return ctx
}

// OutliveLogReader keeps the process running when the program that reads its output has exited. It catches SIGPIPE instead of ignoring
// it, which child processes would inherit.
func OutliveLogReader() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// UntilTerminated returns two contexts for a daemon. One ends with SIGINT or SIGTERM. The other ends when the daemon is to wait for
// nobody: with SIGINT, or with a second signal, a moment after SIGTERM. The next one ends the process at once.
func UntilTerminated() (told, hurried context.Context) {
	told, tell := context.WithCancel(context.Background())
	hurried, hurry := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		if <-signals == syscall.SIGTERM {
			tell()
			same := time.Now().Add(sameSignal)
			for s := <-signals; s == syscall.SIGTERM && time.Now().Before(same); s = <-signals {
			}
		}
		hurry()
		tell()
		time.AfterFunc(sameSignal, func() { signal.Stop(signals) })
	}()
	return told, hurried
}
