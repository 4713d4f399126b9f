//go:build linux

package main

import (
	"context"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// connections counts the daemons' connections to PostgreSQL.
type connections struct{ now, peak atomic.Int64 }

func (cs *connections) String() string {
	return fmt.Sprintf("%d connections to PostgreSQL, at most %d so far", cs.now.Load(), cs.peak.Load())
}

// watch counts twice a second, until ctx ends.
func (cs *connections) watch(ctx context.Context, database *testpg.Server) {
	for sleep.For(ctx, 500*time.Millisecond) {
		n, err := database.Connections(ctx, "otpd")
		if err == nil {
			cs.now.Store(n)
			cs.peak.Store(max(n, cs.peak.Load()))
		} else if ctx.Err() == nil {
			log.Print("count the connections: ", err)
		}
	}
}
