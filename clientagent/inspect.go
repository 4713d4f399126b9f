package clientagent

import (
	"context"
	"errors"
)

// ErrStopped says that the agent has ended.
var ErrStopped = errors.New("clientagent: the agent has stopped")

// Inspect calls f on the agent's goroutine, between two Steps, and waits for it. All clients of the agent wait meanwhile.
func (a *Agent) Inspect(ctx context.Context, f func(*State)) error {
	done := make(chan struct{})
	select {
	case a.orders <- func() { f(a.state); close(done) }:
		<-done
		return nil
	case <-a.ended:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}
