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
