package main

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// Players trade while their daemon is drained, and then while the next one is killed. The daemons differ in their
// number of workers, as they do by default on different machines.
func TestWorkersDrainAndFailOver(t *testing.T) {
	const players, adopted = 12, `otpd_sessions_adopted_total{agent="1"}`
	db := testpg.URL(t)
	daemon := func(workers string) *server {
		return serve(t, t.TempDir(), inChaos(db, "--workers="+workers, "--write-every=250ms")...)
	}

	drained, killed := daemon("3"), daemon("2")
	began := time.Now()
	game := newPit(t, ai.Config{URL: killed.join, Name: "pit"}, 0)
	l := newLedger(t, game, func() time.Duration { return time.Since(began) })
	for range players {
		l.enter(drained, drained.addr)
	}
	l.play()
	protected(drained, killed)

	drained.signal(syscall.SIGTERM).succeeds()
	l.goesOn()
	require.Zero(t, killed.metric(adopted), "the sessions were handed over")

	heir := daemon("3")
	protected(killed, heir)
	l.goesOn()
	require.Equal(t, players, l.expose(killed))
	killed.kill()
	l.goesOn()

	l.stop()
	l.audit(db)
	heir.until(func() bool { return heir.metric(adopted) == players }, "it has adopted all")
}
