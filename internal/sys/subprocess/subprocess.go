// Package subprocess starts other programs and waits for their end, for commands, benchmarks and tests.
package subprocess

import (
	"context"
	"errors"
	"os/exec"
	"time"
)

// Process is a program that was started. It is safe for concurrent use.
type Process struct {
	Cmd  *exec.Cmd
	Done chan struct{} // closed when it has ended, and its output is written
	Err  error         // of its end; valid when Done is closed
}

// Start starts a command. If that fails, the Process has ended with the same error.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd, Done: make(chan struct{})}
	if p.Err = cmd.Start(); p.Err != nil {
		close(p.Done)
		return p, p.Err
	}
	go func() {
		p.Err = cmd.Wait()
		close(p.Done)
	}()
	return p, nil
}

// Ended reports whether Done is closed.
func (p *Process) Ended() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

// Wait waits for the end of a process that was told to end, and returns Err. It kills one that takes longer than limit.
func (p *Process) Wait(limit time.Duration) error {
	if !p.Ended() {
		defer time.AfterFunc(limit, func() { _ = p.Cmd.Process.Kill() }).Stop()
	}
	<-p.Done
	return p.Err
}

// Await asks every 10 ms until the answer is yes or an error. It fails if the process or ctx ends first, or after limit.
func (p *Process) Await(ctx context.Context, limit time.Duration, ask func() (bool, error)) error {
	for late := time.After(limit); ; {
		if yes, err := ask(); yes || err != nil {
			return err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-p.Done:
			return errors.New("it stopped unexpectedly")
		case <-late:
			return context.DeadlineExceeded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
