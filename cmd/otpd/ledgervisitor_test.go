package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// visitor is a player who logs in, earns one gold and leaves, again and again. After a failure it tries again, as a person would.
type visitor struct {
	l     *ledger
	name  string
	addrs string
	cfg   client.Config

	// Guarded by the ledger's mu.
	hero         do.ID
	gold, doubts int64 // the last answer, and the calls since then that had none
	visits       int
	last, pause  time.Duration // when the last visit succeeded, and the longest time without one
}

// invite adds a visitor who knows some addresses of the cluster of a daemon.
func (l *ledger) invite(of *server, addrs string, by client.Carrier) {
	l.visitors = append(l.visitors, &visitor{l: l, name: fmt.Sprint("visitor-", len(l.visitors)), addrs: addrs, cfg: client.Config{
		Registry: pitClasses(l.t), TLS: of.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience, Dialer: l.dialer, Carrier: by,
	}})
}

func (v *visitor) play() {
	for ctx := v.l.t.Context(); !v.l.stopped.Load() && ctx.Err() == nil; time.Sleep(v.l.pace) { // the pace of a player
		began := v.l.now()
		if err := v.visit(ctx); err != nil && ctx.Err() == nil {
			v.l.t.Logf("%s fails after %v: %v", v.name, (v.l.now() - began).Round(time.Millisecond), err)
		}
	}
}

func (v *visitor) visit(ctx context.Context) error {
	r, err := client.Dial(ctx, v.addrs, v.cfg)
	if err != nil {
		return err
	}
	session, leave := context.WithCancel(ctx)
	defer leave()
	v.l.playing.Go(func() { _ = r.Run(session) }) // its error is also that of the calls
	return r.DoWait(ctx, func(ctx context.Context) error {
		if err := login(ctx, r, v.name); err != nil {
			return err
		}
		hero, err := client.AwaitOwn[Hero](ctx, r)
		if err != nil {
			return fmt.Errorf("await the hero: %w", err)
		}
		v.l.locked(func() { v.doubts++ })
		gold, err := hero.Earn.Call(ctx, 1)
		if err == nil {
			v.l.locked(func() { v.book(hero.ID(), gold) })
		}
		return err
	})
}

func (v *visitor) book(hero do.ID, gold int64) {
	l := v.l
	if gold <= v.gold || gold > v.gold+v.doubts || v.visits > 0 && hero != v.hero {
		l.faults = append(l.faults, fmt.Sprintf("%s had hero %s with %d gold, and after %d calls has %s with %d", v.name, v.hero, v.gold, v.doubts, hero, gold))
	}
	v.hero, v.gold, v.doubts, v.visits = hero, gold, 0, v.visits+1
	v.pause, v.last = max(v.pause, l.now()-v.last), l.now()
}

// audit checks the row of a visitor who has stopped.
func (v *visitor) audit(t require.TestingT, conn *pgx.Conn) {
	var gold int64
	require.NoError(t, conn.QueryRow(v.l.t.Context(), `SELECT "Gold" FROM "Hero" WHERE otpd_id = $1`, [16]byte(v.hero)).Scan(&gold))
	require.True(t, v.gold <= gold && gold <= v.gold+v.doubts, "%s was told of %d gold, and the row has %d", v.name, v.gold, gold)
}
