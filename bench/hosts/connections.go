//go:build linux

package main

import (
	"context"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/internal/sys/sleep"
)

const connectionsQuery = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'otpd'"

// connections counts the daemons' connections to PostgreSQL.
type connections struct{ now, peak atomic.Int64 }

func (cs *connections) String() string {
	return fmt.Sprintf("%d connections to PostgreSQL, at most %d so far", cs.now.Load(), cs.peak.Load())
}

// watch counts four times a second, until ctx ends.
func (cs *connections) watch(ctx context.Context, address string) error {
	conn, err := pgx.Connect(ctx, address)
	if err != nil {
		return err
	}

	go func() {
		defer func() { _ = conn.Close(ctx) }()
		for sleep.For(ctx, 250*time.Millisecond) {
			var n int64
			if err := conn.QueryRow(ctx, connectionsQuery).Scan(&n); err != nil && ctx.Err() == nil {
				log.Print("count the connections: ", err)
			}
			cs.now.Store(n)
			cs.peak.Store(max(n, cs.peak.Load()))
		}
	}()
	return nil
}
