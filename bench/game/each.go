//go:build released

package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
)

// tickEach stands in for ai.TickEach when build.sh builds the game for a commit that lacks it.
func tickEach[T any](repo *ai.Repository, period time.Duration, fn func(context.Context, *T, time.Duration) error) {
	repo.Tick(period, func(ctx context.Context, dt time.Duration) (err error) {
		for _, o := range ai.FindAll[T](repo) {
			err = errors.Join(err, fn(ctx, o, dt))
		}
		return err
	})
}
