// Package sleep waits in a way that a context can end.
package sleep

import (
	"context"
	"time"
)

// For waits for a time, and returns false if ctx ends before that.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Call returns the result of f, or the error of ctx if that ends first. f then goes on by itself.
func Call[T any](ctx context.Context, f func() (T, error)) (T, error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return *new(T), ctx.Err()
	}
}
